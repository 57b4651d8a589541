/* What each shard keeps to authenticate callers. It starts zeroed; other threads may read only `metrics`. */
#ifndef ROUTE_TENANCY_SHARD_H
#define ROUTE_TENANCY_SHARD_H

#include "core/metrics_print.h"
#include "route/tenancy/keys.h"

struct tenancy_metrics {
	metric lockouts, lockout_refusals;
};

struct tenancy_shard {
	struct key_cache keys;
	struct tenancy_metrics metrics;
};

/* `shards` names each shard's struct tenancy_metrics. */
void tenancy_metrics_print(struct metrics_shards shards, struct text *text);

#endif
