/* What a call that lacks room has: routing/capacity.c notes where, and the files of queue/ let it wait. */
#ifndef ROUTE_SERVE_MODEL_STATE_WAIT_H
#define ROUTE_SERVE_MODEL_STATE_WAIT_H

#include "route/routing/deployments/family.h"
#include "route/routing/queue/queue.h"
#include "route/serve/call/money_wait.h"
#include "route/serve/model/state/cache.h"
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

/*
 * What a call may still wait for while other calls have reserved the money: its own model, and then any that fits. It
 * tries out of turn as each stage ends. A stream can be kept alive, so it waits longer for its model.
 */
enum money_stage { MONEY_FOR_MODEL, MONEY_TO_FIT, MONEY_NOT_AT_ALL };
#define MONEY_STREAM_STAGE_NS (180 * NS_PER_S)
#define MONEY_WAIT_NS (225 * NS_PER_S) /* both stages together */

struct money_wait {
	enum money_stage stage;
	uint64_t since_ns;     /* 0: it has never lacked money */
	uint64_t skipped_line; /* whose reservations have made this try skip a candidate; 0: none */
	uint64_t lone_account; /* in which it has told other nodes that it waits; 0: none */
	unsigned try_count;
	unsigned earlier_attempts; /* how many the call had made when it last started over */
	bool keeps_alive;          /* its head has gone out for that alone */
	bool is_lacking;           /* at its last try */
	bool is_behind_lone_call;  /* and would starve it by a try out of turn */
	bool has_queried;          /* a provider for its prompt's count, which copies the prompt */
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
	uint64_t room_deadline_ns; /* by max_wait_ms; 0: it has lacked nothing but money */
	struct money_wait money;
	struct timer money_pause; /* of a call that cannot start over, and so waits outside the queue */
	uint64_t money_pause_ns;  /* its length */
	struct list link;         /* in shard->waits, from when it parks until it begins or ends */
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

/* Nobody waits for a shadow, and the lines of a batch and replays have no queue. */
static inline bool call_has_queue(const struct model_call *call)
{
	return !call->shadow && !call->inputs.replayed && call->base.kind->steps[CALL_QUEUE].run;
}

static inline enum money_stage call_money_stage(const struct model_call *call)
{
	return call->wait ? call->wait->money.stage : MONEY_FOR_MODEL;
}

/* A call cannot start over once its response has begun, its upload has passed, or it may have cost money. */
static inline bool call_can_start_over(const struct model_call *call)
{
	const struct call_bill *bill = &call->bill;

	if (call->cache && call->cache->lingers) /* it has no client, and its followers wait by themselves */
		return false;
	if (call->request->head_sent &&
		(call->stream.first_content_ns || !call->wait || !call->wait->money.keeps_alive))
		return false;
	return !call->payload.upload && !bill->earlier.cost.total_nusd && !bill->earlier.usage.prompt_tokens;
}

/* At its turn a call starts over, so after a failure it would spend its attempts on the same candidates again. */
static inline bool call_loses_no_attempt(const struct model_call *call)
{
	const struct call_wait *wait = call->wait;
	unsigned count = call->attempts.count;

	return wait ? count == wait->throttled_count || count == wait->money.earlier_attempts : !count;
}

static inline bool call_may_queue_for_money(const struct model_call *call)
{
	const struct call_wait *wait = call->wait;

	return call_has_queue(call) && call_money_stage(call) != MONEY_NOT_AT_ALL && !(wait && wait->over) &&
	       call_loses_no_attempt(call) && call_can_start_over(call);
}

/*
 * Whether the call waits for money that other calls have reserved. It does not if it has its turn and may not queue
 * again, since it would hold up its line.
 */
static inline bool call_awaits_money(const struct model_call *call)
{
	return call_money_stage(call) != MONEY_NOT_AT_ALL && call_has_queue(call) &&
	       (call_may_queue_for_money(call) || !call->wait || !call->wait->has_turn);
}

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
