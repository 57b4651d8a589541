/* Whether a response is worth keeping. A client that cannot use one asks again, and must then reach a provider. */
#ifndef ROUTE_CONTENT_CACHE_SOUNDNESS_H
#define ROUTE_CONTENT_CACHE_SOUNDNESS_H

#include "route/content/cache/entry.h"

/* What the request asked for. */
struct cache_wish {
	bool json;
	unsigned choice_count;
};

/*
 * Of a chat or a completion. True: each choice came to its natural end and has content, the arguments of each tool call
 * are a JSON object, and a text is JSON if that was the wish. False also when memory is out. It takes the view.
 */
bool cache_entry_is_sound(
	const struct cache_entry *entry, struct cache_wish wish, struct arena *arena, struct json_parser *json);

#endif
