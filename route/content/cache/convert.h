/* From a whole answer to a stream's events and back, in the neutral form. Pure. */
#ifndef ROUTE_CONTENT_CACHE_CONVERT_H
#define ROUTE_CONTENT_CACHE_CONVERT_H

#include "proto/llm/chat/chat.h"

/* All events but the last one, CHAT_EVENT_END. */
void convert_to_events(const struct chat_answer *answer, struct chat_sink *sink);

/* A sink that copies what it is told. */
struct collector {
	struct chat_sink sink;
	struct chat chat; /* owns the parts; `err` tells of a failure */
	struct collected_choice {
		struct chat_answer *answer;
		struct slice *field; /* that grew last */
		struct text text;    /* its memory */
	} choices[CHAT_CHOICES_MAX];
};

struct collector *collector_make(struct arena *arena);             /* NULL: memory is out */
struct chat_answer *collector_answer(struct collector *collector); /* NULL: it has none, or failed */

#endif
