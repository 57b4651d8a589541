/* What the folders above see of model calls: their routes, their state on a shard, and their metrics. */
#ifndef ROUTE_SERVE_MODEL_SHARD_H
#define ROUTE_SERVE_MODEL_SHARD_H

#include "route/content/kept/content.h"
#include "route/serve/attempt/shard.h"
#include "route/serve/call/shard.h"

enum token_kind { TOKENS_PROMPT, TOKENS_COMPLETION, TOKENS_CACHED, TOKENS_REASONING, TOKEN_KINDS };

enum { MODEL_RATION_SLOTS = 256 };

struct model_metrics {
	metric retries, retries_refused, hedges, hedges_won, streams, streams_continued;
	metric tokens[TOKEN_KINDS];
	metric shadows_compared, shadows_agreed, shadow_agreement_permille, shadows_failed, shadows_left_out;
	struct histogram overhead_ns, first_token_ns;
};

/* The shard's thread owns this; any thread may read the metrics. */
struct model_shard {
	const struct call_kind *kind; /* model_call_kind, unless a test traces the steps */
	struct analysis_terms *terms;
	struct memo *memo; /* the offload thread uses it too */
	struct cache_shard *cache;
	struct spares spare_calls;
	unsigned shadow_count; /* shadows in flight */
	struct content_shard content;
	struct model_metrics metrics;
	struct attempt_shard attempts;
	struct list usage_waits; /* calls whose clients have left: unfinished.c */
	struct list backgrounds; /* background.c */
	bool aborting;
	uint64_t rations_paid_ns[MODEL_RATION_SLOTS]; /* by model; when the samples so far are earned: sample.c */
};

extern const struct call_kind model_call_kind;
extern const struct route *const model_call_routes[];

/* Takes zeroed memory and sets calls->models. Returns 0 or -ENOMEM; call model_shard_fini() either way. */
int model_shard_init(struct model_shard *shard, struct call_shard *calls);
void model_shard_fini(struct model_shard *shard);

/* Call before the server is aborted. Ends the calls that have no client. */
void model_shard_abort(struct model_shard *shard);

/* Responds with the plan that request->key would get for this body. No provider is called, and nothing is counted. */
void call_explain(struct request *request, enum api api);

/* Any thread may call these. The first sums the metric at `offset` in struct model_shard over all shards. */
uint64_t model_shards_sum(const struct services *services, size_t offset);
void model_metrics_print(const struct services *services, struct text *text);

#define MODEL_SHARDS_SUM(services, member) model_shards_sum(services, offsetof(struct model_shard, member))

#endif
