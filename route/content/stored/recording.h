/* A bounded copy of the events that a stream sent to its client, for modules that store the events or their text. */
#ifndef ROUTE_CONTENT_STORED_RECORDING_H
#define ROUTE_CONTENT_STORED_RECORDING_H

#include "core/arena.h"
#include "core/text.h"
#include "proto/json/json.h"

struct recording {
	struct text events;
	size_t bytes_max;
	bool cut; /* More was sent than the recording holds. */
};

void recording_add(struct recording *recording, struct arena *arena, struct slice bytes);

/* Returns the first choice's text, in any dialect. Overwrites the view. NULL data: no events, or out of memory. */
struct slice recording_text(struct recording *recording, struct arena *arena, struct json_parser *json);

#endif
