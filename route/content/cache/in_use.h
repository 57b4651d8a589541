/*
 * The large entries that a shard's calls are serving. A slow client holds its entry for long, so all readers of an
 * entry share one copy. Each function runs on the shard's thread.
 */
#ifndef ROUTE_CONTENT_CACHE_IN_USE_H
#define ROUTE_CONTENT_CACHE_IN_USE_H

#include "core/list.h"
#include "core/metrics.h"
#include "route/content/cache/key.h"

enum { CACHE_SHARED_BYTES_MIN = 32 * 1024, CACHE_IN_USE_BUCKETS = 256 };

struct cache_in_use {
	struct list buckets[CACHE_IN_USE_BUCKETS];
	metric bytes; /* any thread may read it */
};

struct cache_copy {
	struct slice value; /* within `block`, or else behind this struct */
	struct cache_in_use *table;
	struct list link;
	unsigned reader_count;
	char *block;
};

void cache_in_use_init(struct cache_in_use *table);

/*
 * A copy with these bytes, which has one more reader. `value` lies in the malloc'ed *block; a new copy takes that over
 * and clears *block. Without a `block`, a new copy allocates its own. NULL: memory is out.
 */
struct cache_copy *cache_copy_hold(
	struct cache_in_use *table, const struct cache_key *key, struct slice value, char **block);

void cache_copy_release(struct cache_copy *copy); /* NULL does nothing */

#endif
