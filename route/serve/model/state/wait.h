/* What a call that lacks room has: routing/capacity.c notes where, and the files of queue/ let it wait. */
#ifndef ROUTE_SERVE_MODEL_STATE_WAIT_H
#define ROUTE_SERVE_MODEL_STATE_WAIT_H

#include "route/routing/deployments/family.h"
#include "route/routing/queue/queue.h"
#include "route/serve/model/state/call.h"
#include "route/serve/request/max_wait.h"

#include <sys/param.h>

/* The queue of a node, which its first shard owns: queue/owner.c. */
struct node_queue {
	struct queue queue;
	struct worker *owner;
	struct timer timer;
	struct letter freed;
	atomic_bool freed_posted;
};

/* What the call alone knows of an entry of its ticket. */
struct wait_entry {
	const struct deployment_option *option; /* NULL: the line is a limit's */
	bool had_turn;                          /* so the call may pass those that wait there */
};

/* In the call's arena. Once the call has joined the queue, the owner has the ticket, but for its entries during a turn.
 */
struct call_wait {
	struct model_call *call;
	bool joined; /* the request is held until the owner has heard of its end */
	bool parked, has_turn, over;
	enum call_step refusal;   /* goes with call->error if no room comes */
	unsigned returning_count; /* of reservations that are on their way back */
	unsigned throttled_count; /* attempts that a provider refused with 429 */
	uint64_t parked_ns;
	struct list link; /* in shard->waits, from when it parks until it begins or ends */
	struct timer deadline;
	struct wait_entry entries[QUEUE_ENTRIES_MAX];
	/* The messages, each with what it carries. */
	struct worker *owner;
	struct shard *home;
	struct letter waits, reply, begins, leaves;
	void (*replied)(struct call_wait *wait);
	int turn_entry;         /* of the reply; -1: the call may not wait */
	uint64_t room_ns;       /* of such a reply; 0: not known */
	uint32_t begun_entries; /* a bit for each */
	uint64_t used_tokens;
	struct queue_ticket ticket;
};

/* NULL: no call waits on this node. */
static inline struct node_queue *call_busy_queue(const struct model_call *call)
{
	return atomic_load_explicit(&call->shard->busy_queue, memory_order_acquire);
}

/* Lines are named by the addresses of what outlives reloads. */
static inline uint64_t line_of_provider(const struct deployment_option *option)
{
	return (uintptr_t)option->of->provider;
}

/* A provider's 429 holds for one family of APIs, so each has its line. */
static inline uint64_t line_of_deployment(const struct model_call *call, const struct deployment_option *option)
{
	return (uintptr_t)deployment_for_api(option->of, call->payload.api);
}

static inline uint64_t line_of_limit(const struct limit_scope *scope, enum limit_kind kind)
{
	return (uintptr_t)scope->meter + kind;
}

/*
 * A call that is beyond its share of a `tpm` waits in a further line, with those of about its size. So it holds back no
 * call that has much more hope of fitting.
 */
enum { SIZE_LINES = 8 };

static inline uint64_t line_of_size(const struct limit_scope *scope, uint64_t tokens)
{
	return line_of_limit(scope, LIMIT_KINDS) + MIN(tokens * SIZE_LINES / scope->limits.tpm, SIZE_LINES - 1);
}

#endif
