/* What the model calls of one shard share. */
#ifndef ROUTE_SERVE_MODEL_STATE_SHARD_H
#define ROUTE_SERVE_MODEL_STATE_SHARD_H

#include "route/content/stored/content.h"
#include "route/serve/attempt/shard.h"
#include "route/serve/call/shard.h"

enum token_kind { TOKENS_PROMPT, TOKENS_COMPLETION, TOKENS_CACHED, TOKENS_REASONING, TOKEN_KINDS };

enum { MODEL_RATION_SLOTS = 256, MODEL_CALLER_SLOTS = 4096 };

struct model_metrics {
	metric retries, retries_refused, hedges, hedges_won, streams, streams_continued;
	metric count_queries, count_queries_failed;
	metric tokens[TOKEN_KINDS];
	metric shadows_compared, shadows_agreed, shadow_agreement_permille, shadows_failed, shadows_left_out;
	metric queued;
	struct histogram overhead_ns, first_token_ns, queued_ns;
};

/* The shard's thread owns this; any thread may read the metrics. */
struct model_shard {
	const struct call_kind *kind; /* model_call_kind, unless a test traces the steps */
	struct analysis_terms *terms;
	struct cache_shard *cache;
	struct json_parser *reshaping; /* of events on their way out, while the view is in use; NULL: none so far */
	struct freelist spare_calls;
	_Atomic(struct node_queue *) busy_queue; /* the queue's owner sets it while calls wait on any shard */
	struct node_queue *own_queue;            /* NULL: this shard does not own it, or no call has waited yet */
	struct list waits;                       /* its calls that wait for room */
	unsigned shadow_count;                   /* shadows in flight */
	struct content_shard content;
	struct model_metrics metrics;
	struct attempt_shard attempts;
	struct list usage_waits; /* calls whose clients have left: unfinished.c */
	struct list backgrounds; /* background.c */
	bool aborting;
	uint64_t rations_paid_ns[MODEL_RATION_SLOTS]; /* by model; when the samples so far are earned: sample.c */
	uint64_t queries_paid_ns[MODEL_RATION_SLOTS]; /* likewise by key: count_query.c */
	/* By call_caller_slot(), for all shards. */
	_Atomic uint32_t doubts_paid_s[MODEL_CALLER_SLOTS];   /* billing/limits.c */
	_Atomic uint32_t hang_ups_paid_s[MODEL_CALLER_SLOTS]; /* billing/unfinished.c */
	_Atomic uint8_t aside_counts[MODEL_CALLER_SLOTS];     /* billing/unfinished.c */
	_Atomic int64_t abandoned_nusd[MODEL_CALLER_SLOTS];   /* likewise, but by account */
};

#endif
