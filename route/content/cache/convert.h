/* Converts a whole response to stream events and back, in the neutral form. Pure. */
#ifndef ROUTE_CONTENT_CACHE_CONVERT_H
#define ROUTE_CONTENT_CACHE_CONVERT_H

#include "proto/llm/chat/chat.h"

/* Emits all events except the final CHAT_EVENT_END. */
void convert_to_events(const struct chat_answer *answer, struct chat_sink *sink);

/* A sink that builds a whole response from copies of its events. */
struct cache_collector {
	struct chat_sink sink;
	struct chat chat; /* owns the parts; `err` reports a failure */
	struct collected_choice {
		struct chat_answer *answer;
		struct slice *field; /* the field that grew last */
		struct text text;    /* that field's buffer */
	} choices[CHAT_CHOICES_MAX];
};

struct cache_collector *collector_make(struct arena *arena);             /* NULL: out of memory */
struct chat_answer *collector_answer(struct cache_collector *collector); /* NULL: no response, or a failure */

#endif
