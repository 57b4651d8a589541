/* A bounded copy of the events that a stream sent to its client, for those who keep them or their text. */
#ifndef ROUTE_CONTENT_KEPT_RECORDING_H
#define ROUTE_CONTENT_KEPT_RECORDING_H

#include "core/arena.h"
#include "core/text.h"
#include "proto/json/json.h"

struct recording {
	struct text events;
	size_t bytes_max;
	bool cut; /* more was sent than it holds */
};

void recording_add(struct recording *recording, struct arena *arena, struct slice bytes);

/* The text of the first choice, in whichever dialect. Takes the view. NULL data: no events, or memory is out. */
struct slice recording_text(struct recording *recording, struct arena *arena, struct json_parser *json);

#endif
