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
	struct slice value; /* points into `block`, or else just after this struct */
	struct cache_in_use *table;
	struct list link;
	unsigned reader_count;
	char *block;
};

void cache_in_use_init(struct cache_in_use *table);

/*
 * Finds or makes a copy of `value` and adds a reader to it. `value` lies in the malloc'ed *block; a new copy takes
 * ownership and clears *block. Without a `block`, a new copy allocates its own. NULL: out of memory.
 */
struct cache_copy *cache_copy_hold(
	struct cache_in_use *table, const struct cache_key *key, struct slice value, char **block);

void cache_copy_release(struct cache_copy *copy); /* accepts NULL */

#endif
