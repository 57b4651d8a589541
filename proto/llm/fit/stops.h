/*
 * Stop sequences that the provider does not get. The gateway cuts the answer where the first of them ends, as if the
 * model had stopped there. The model still writes, and bills, the rest.
 */
#ifndef PROTO_LLM_FIT_STOPS_H
#define PROTO_LLM_FIT_STOPS_H

#include "proto/llm/chat/chat.h"

enum { FIT_STOP_BYTES_MAX = 256 }; /* bounds the work for each event; a longer one cuts nothing */

struct fit_stops {
	struct slice list[CHAT_STOPS_MAX];
	unsigned count;
	struct fit_stopping { /* of one choice of a stream */
		struct text text;
		size_t sent_bytes; /* of `text`; the rest may begin a stop, and is held */
		bool called, stopped;
	} choices[CHAT_CHOICES_MAX];
};

/* Copies the chat's stops. NULL: out of memory. */
struct fit_stops *fit_stops_of(const struct chat *chat, struct arena *arena);

/* True: the parts had a stop, and now end before it. */
bool fit_stops_cut_parts(const struct fit_stops *stops, struct chat_parts *parts);

/*
 * Takes a stream's event, and may shorten its text or change its finish. The text lasts until the next event.
 * 1; 0: the client does not get this event; -ENOMEM. Unless it is a text, send fit_stops_release() before it.
 */
int fit_stops_take_event(struct fit_stops *stops, struct arena *arena, struct chat_event *event);

/* Returns the held text, which has turned out to begin no stop. */
struct slice fit_stops_release(struct fit_stops *stops, uint32_t choice);

#endif
