/* What the rooms above see of model calls: their routes, their state on a shard, and their metrics. */
#ifndef ROUTE_SERVE_MODEL_SHARD_H
#define ROUTE_SERVE_MODEL_SHARD_H

#include "core/tally.h"
#include "route/serve/attempt/shard.h"
#include "route/content/kept/content.h"
#include "route/serve/request/route.h"

struct call;

enum token_kind { TOKENS_PROMPT, TOKENS_COMPLETION, TOKENS_CACHED, TOKENS_REASONING, TOKEN_KINDS };

struct call_metrics {
	metric requests[API_COUNT][STATUS_CLASSES];
	metric retries, retries_refused, hedges, hedges_won, streams, streams_continued;
	metric tokens[TOKEN_KINDS];
	metric cost_nusd;
	metric shadows_compared, shadows_agreed, shadow_agreement_permille, shadows_failed, shadows_left_out;
	metric receipts_skipped;
	metric guardrail_values, guardrail_blocks, guardrail_hook_failures;
	struct histogram latency_ns, overhead_ns, first_token_ns;
};

/* How many refusals of one key and status left a receipt in that second. */
enum { REFUSAL_SLOTS = 256 };
struct refusal_slot {
	const struct key_settings *key;
	uint32_t status, second, count;
};

/* Bytes of bodies that are not parsed yet, and of large events of streams: body.c. */
struct body_shard {
	uint64_t bytes;
	struct tally by_workspace, by_address;
};

struct revocation {
	struct list calls;              /* that have a key and a client */
	const struct snapshot *current; /* NULL: it has never changed */
	struct timer timer;
};

/* It belongs to its shard's thread; any thread may read the metrics. Every worker of a gateway is one of these. */
struct call_shard {
	struct worker worker;
	const struct call_step_row *steps;
	struct analysis_terms *terms;
	struct guard_tools *guard_tools;
	struct cache_shard *cache;
	struct spares spare_calls;
	unsigned shadow_count; /* under way */
	struct content_shard content;
	struct call_metrics metrics;
	struct refusal_slot refusals[REFUSAL_SLOTS];
	struct revocation revocation;
	struct attempt_shard attempts;
	struct body_shard bodies;
	struct list usage_waits; /* of calls whose clients have left: unfinished.c */
	bool aborting;
};

/* Of zeroed memory; `worker` is the caller's to fill in. -ENOMEM, and it has to be finished all the same. */
int call_shard_init(struct call_shard *shard);
void call_shard_fini(struct call_shard *shard);

/* Before the server is aborted: no call waits any longer without a client. */
void call_shard_abort(struct call_shard *shard);

/* revocation.c: calls end with their key. `current` stays valid until the next change. */
void revocation_init(struct revocation *revocation);
void revocation_watch(struct call *call); /* in the turn in which its key was accepted */
void revocation_keys_changed(struct call_shard *shard, const struct snapshot *current);

extern const struct route *const call_routes[];

/* Answers with the plan that request->key would get for this body. Nobody is called, and nothing is counted. */
void call_explain(struct request *request, enum api api);

/* Any thread: the metric at `offset` in struct call_shard over all shards; all of them as Prometheus text. */
uint64_t call_shards_sum(const struct services *services, size_t offset);
void call_metrics_print(const struct services *services, struct text *text);
void call_cache_metrics_print(const struct services *services, struct text *text);

#define CALL_SHARDS_SUM(services, member) call_shards_sum(services, offsetof(struct call_shard, member))

#endif
