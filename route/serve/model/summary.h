/* A stream's summary is a comment before its last event, or a member of that event where comments are refused. */
#ifndef ROUTE_SERVE_MODEL_SUMMARY_H
#define ROUTE_SERVE_MODEL_SUMMARY_H

#include "route/content/guardrails/events.h"
#include "route/providers/dialects/dialect.h"

#include <assert.h>

/* Writes what precedes the summary's JSON. Returns the rest of the `last` event, for summary_close(). */
static inline struct slice summary_open(const struct dialect *client, struct slice last, struct text *end)
{
	const char *brace;

	if (!client->refuses_comments) {
		text_literal(end, SUMMARY_COMMENT);
		return last;
	}
	brace = memrchr(last.data, '}', last.size);
	assert(brace); /* the event is an object */
	text_add(end, slice_of(last.data, (size_t)(brace - last.data)));
	text_literal(end, ",\"x-llm-gateway\":");
	return slice_after(last, (size_t)(brace - last.data));
}

static inline void summary_close(const struct dialect *client, struct slice rest, struct text *end)
{
	if (!client->refuses_comments)
		text_literal(end, "\n\n");
	text_add(end, rest);
}

#endif
