/*
 * Edits a stream of server-sent events in a client's dialect. The deltas of one text form a channel, which the editor
 * sees as pieces. Text still held back when a channel ends is sent in an extra event, before the one that ends it.
 */
#ifndef ROUTE_CONTENT_GUARDRAILS_EVENTS_H
#define ROUTE_CONTENT_GUARDRAILS_EVENTS_H

#include "proto/json/shape.h"
#include "route/content/guardrails/walk.h"

#define SUMMARY_COMMENT ": x-llm-gateway " /* no delta follows it */

struct event_filter { /* Set the first three members and zero the rest. */
	struct guard_editor *editor;
	bool (*concerns)(
		const struct guard_editor *editor, struct slice event); /* false: skip it unread. May be NULL. */
	bool repeats;           /* Of events that differ only in a delta, the editor need see the rest only once. */
	struct text unfinished; /* the start of an incomplete event */
	struct text edited, out;
	struct channel *channels;
	unsigned channel_count;
	int64_t next_sequence, added_events; /* the Responses API numbers its events */
	bool numbered;
	/* With `repeats`: the last event's delta, if nothing else in it was edited. The next mostly has its shape. */
	struct channel *repeated; /* NULL: there is none */
	struct text *gathered;    /* as in struct walk; may be NULL */
	struct json_shape shape;
};

/* Accepts the gateway's output, split at any byte. Returns whole events, valid until the next call. */
struct slice event_filter_add(struct event_filter *filter, struct slice bytes);

/* Whether these bytes may bypass the filter, provided that its editor has no interest in them. */
static inline bool event_filter_may_skip(const struct event_filter *filter, struct slice bytes)
{
	return !filter->unfinished.size && !filter->added_events && slice_ends_with(bytes, SLICE("\n\n"));
}

#endif
