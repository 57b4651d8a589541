/*
 * Rebuilds the semantic indexes from the entries that an earlier process stored. The vault's thread reads a small
 * batch, and the next only when that is done, so it and the offload threads can serve calls in between.
 */
#ifndef ROUTE_CONTENT_CACHE_REINDEX_H
#define ROUTE_CONTENT_CACHE_REINDEX_H

#include "route/content/cache/storage.h"
#include "route/content/semantic/semantic.h"

/* Encodes what an entry needs, besides its question, to be indexed again. NULL data: out of memory. */
struct slice cache_indexing_encode(const struct question *question, const struct ulid *request_id, struct arena *arena);

struct cache_reindex { /* Set the first four members and zero the rest. */
	struct semantic *semantic;
	struct store *store;
	size_t entries_max, bytes_max;
	uint64_t began_ns, began_wall_ns;
	struct reindexed *batch;
	unsigned pending; /* unfinished jobs of the batch */
	bool swept;       /* The sweep has finished, or the store failed. */
	struct vault_sweep sweep;
	struct store_sealed sealed;
};

void cache_reindex_start(struct cache_reindex *reindex, struct shard *shard);
void cache_reindex_fini(struct cache_reindex *reindex); /* after all threads have stopped; accepts a zeroed struct */

#endif
