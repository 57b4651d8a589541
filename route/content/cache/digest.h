/*
 * A stream in short, from which soundness.h can judge it. An attempt knows which deltas only repeat the one before with
 * another text. The digest has all other events as they were sent, and for each run of such deltas a single line:
 * DIGEST_RUN_MARK and their texts, as JSON writes them. No event begins with that mark. It is never stored. Pure.
 */
#ifndef ROUTE_CONTENT_CACHE_DIGEST_H
#define ROUTE_CONTENT_CACHE_DIGEST_H

#include "core/arena_text.h"

#define DIGEST_RUN_MARK SLICE("+")

struct stream_digest { /* Starts zeroed. */
	struct text lines;
	size_t event_bytes;
	bool ends_in_run;
	bool is_lost; /* It lacks a part of the stream, and says nothing. */
};

/* A digest that outgrows its bound, or finds no memory, is lost. */
void digest_add_events(struct stream_digest *digest, struct slice bytes, struct arena *arena);
void digest_add_repeat(struct stream_digest *digest, struct slice text, struct arena *arena);

#endif
