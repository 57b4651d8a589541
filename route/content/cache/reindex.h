/*
 * Refills the semantic indexes from the entries that an earlier process stored. The vault's thread makes jobs of a few
 * entries, and is asked for more when those are done, so both it and the offload threads serve calls in between.
 */
#ifndef ROUTE_CONTENT_CACHE_REINDEX_H
#define ROUTE_CONTENT_CACHE_REINDEX_H

#include "route/content/cache/storage.h"
#include "route/content/semantic/semantic.h"

/* What an entry needs besides its question to be indexed again. NULL data: memory is out. */
struct slice cache_indexing_encode(const struct question *question, const struct ulid *request_id, struct arena *arena);

struct cache_reindex { /* zeroed but for the first four */
	struct semantic *semantic;
	struct store *store;
	size_t entries_max, bytes_max;
	uint64_t began_ns, began_wall_ns;
	struct reindexed *batch;
	unsigned pending; /* jobs of the batch */
	bool swept;       /* to the end, or to a failure of the store */
	struct vault_sweep sweep;
	struct store_sealed sealed;
};

void cache_reindex_start(struct cache_reindex *reindex, struct shard *shard);
void cache_reindex_fini(struct cache_reindex *reindex); /* after all threads have stopped; also of a zeroed one */

#endif
