/* Decides whether a response is fit to cache. A client that cannot use one retries, and must then reach a provider. */
#ifndef ROUTE_CONTENT_CACHE_SOUNDNESS_H
#define ROUTE_CONTENT_CACHE_SOUNDNESS_H

#include "route/content/cache/digest.h"
#include "route/content/cache/entry.h"

/* What the request asked for. */
struct cache_wish {
	bool json;
	unsigned choice_count;
};

/*
 * For a chat or a completion. True: every choice ended naturally and has content, every tool call's arguments are a
 * JSON object, and the text is JSON if that was requested. Also false when out of memory. Overwrites the view.
 */
bool cache_entry_is_sound(
	const struct cache_entry *entry, struct cache_wish wish, struct arena *arena, struct json_parser *json);

/* For a chat. True: so is the stream's entry. False says nothing about it. Overwrites the view. */
bool cache_digest_is_sound(const struct stream_digest *digest, enum api api, struct cache_wish wish,
	struct arena *arena, struct json_parser *json);

#endif
