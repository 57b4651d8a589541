/* What the folders above see of model calls: their routes, their state on a shard, and their metrics. */
#ifndef ROUTE_SERVE_MODEL_SHARD_H
#define ROUTE_SERVE_MODEL_SHARD_H

#include "route/serve/model/state/shard.h"

extern const struct call_kind model_call_kind;
extern const struct route *const model_call_routes[];

/* Takes zeroed memory and sets calls->models. Returns 0 or -ENOMEM; call model_shard_fini() either way. */
int model_shard_init(struct model_shard *shard, struct call_shard *calls);
void model_shard_fini(struct model_shard *shard);

void model_shard_drain(struct model_shard *shard); /* refuses the calls that wait for room */

/* Call before the server is aborted. Ends the calls that have no client. */
void model_shard_abort(struct model_shard *shard);

/* Responds with the plan that request->key would get for this body. No provider is called, and nothing is counted. */
void call_explain(struct request *request, enum api api);

/* Any thread may call these. The first sums the metric at `offset` in struct model_shard over all shards. */
uint64_t model_shards_sum(const struct services *services, size_t offset);
void model_metrics_print(const struct services *services, struct text *text);
struct metrics_shards cache_shards(const struct services *services, const void *bases[static SETTINGS_SHARDS_MAX]);

#define MODEL_SHARDS_SUM(services, member) model_shards_sum(services, offsetof(struct model_shard, member))

#endif
