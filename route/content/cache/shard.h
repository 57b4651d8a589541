/* One shard's part of the response cache. It belongs to the shard's thread; any thread may read its metrics. */
#ifndef ROUTE_CONTENT_CACHE_SHARD_H
#define ROUTE_CONTENT_CACHE_SHARD_H

#include "core/metrics_print.h"
#include "route/content/cache/flight.h"
#include "route/content/cache/reindex.h"
#include "route/content/cache/storage.h"

enum cache_status { CACHE_MISS, CACHE_HIT, CACHE_SEMANTIC, CACHE_SHARED, CACHE_STATUSES };

struct cache_shard {
	metric calls[CACHE_STATUSES];
	metric savings_nusd, followers;
	struct cache_storage storage;
	struct flight_table flights;
	struct cache_reindex reindex; /* only one shard uses this */
};

struct cache_shard *cache_shard_open(void); /* NULL: out of memory */
void cache_shard_close(struct cache_shard *shard);

const char *cache_status_name(unsigned status);

/* `shards` holds each shard's struct cache_shard. */
void cache_metrics_print(struct metrics_shards shards, struct text *text);

#endif
