/* What the calls of one shard share, whatever their kind, and their metrics. */
#ifndef ROUTE_SERVE_CALL_SHARD_H
#define ROUTE_SERVE_CALL_SHARD_H

#include "core/metrics_print.h"
#include "core/tally.h"
#include "route/serve/call/overload.h"
#include "route/serve/request/route.h"
#include "store/hook_report.h"

struct hook_metrics {
	metric verdicts[HOOK_VERDICTS], characters, asked, latency_ns; /* `asked`: the checks that sent something */
};

struct call_metrics {
	metric requests[API_COUNT][STATUS_CLASSES];
	metric cost_nusd, receipts_skipped, overload_refusals;
	metric guardrail_values, guardrail_blocks, guardrail_hook_failures;
	struct histogram latency_ns;
	struct hook_metrics hooks[HOOK_KINDS];
};

/* How many refusals of one key and status left a receipt in that second. */
enum { REFUSAL_SLOTS = 256 };
struct refusal_slot {
	const struct key_settings *key;
	uint32_t status, second, count;
};

/* Bytes of bodies that are not parsed yet: body.c. */
struct body_shard {
	uint64_t bytes;
	struct list calls; /* that have such bytes */
	struct tally by_workspace, by_address;
	uint64_t crowded_workspace, crowded_until_ns; /* a hash of the last one that had filled its share */
};

/* Bytes of the conversations that WebSockets hold: route/serve/websocket/history.c. */
struct history_shard {
	uint64_t bytes;
	struct tally by_workspace;
};

struct revocation {
	struct list calls;              /* those that have a key and a client */
	const struct snapshot *current; /* NULL: the keys have never changed */
	struct timer timer;
};

/* It belongs to its shard's thread; any thread may read the metrics. Every worker of a gateway is one of these. */
struct call_shard {
	struct worker worker;
	struct call_metrics metrics;
	struct refusal_slot refusals[REFUSAL_SLOTS];
	struct revocation revocation;
	struct body_shard bodies;
	struct history_shard histories;
	struct tally sockets; /* open WebSockets, by core/share_tally.h */
	struct overload overload;
	struct guard_tools *guard_tools;
	struct guard_tools *offload_guard_tools[OFFLOAD_LANES]; /* only that lane uses them */
	uint32_t offloaded;         /* calls whose work is on the offload thread, or waits for it */
	struct model_shard *models; /* each kind has its own state, into which the shared steps do not look */
	struct mcp_servers *mcp_servers;
	struct mcp_shard *mcp;
	struct job_shard *jobs; /* of batches */
	struct tally questions; /* those that wait for a hook's reply: guard_send.c */
	uint64_t question_room; /* 0: not known yet */
};

static inline struct call_shard *call_shard_of(struct worker *worker)
{
	return container_of(worker, struct call_shard, worker);
}

void call_shard_init(struct call_shard *shard); /* takes zeroed memory; the caller fills in `worker` */
void call_shard_fini(struct call_shard *shard);

/* Any thread may call these. The first lists the call_shard of each running shard. */
struct metrics_shards call_shards(const struct services *services, const void *bases[static SETTINGS_SHARDS_MAX]);
uint64_t call_shards_sum(const struct services *services, size_t offset);
void call_metrics_print(const struct services *services, struct text *text);

#define CALL_SHARDS_SUM(services, member) call_shards_sum(services, offsetof(struct call_shard, member))

#endif
