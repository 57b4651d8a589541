/*
 * The health of a named upstream, whatever it serves. Each shard has its own breaker and counts for it, and sends the
 * other shards an update when that breaker opens, probes or closes. One shard, the upstream's owner, also receives all
 * outcomes and decides on the error rate. A function that takes `own` runs in that shard's thread.
 */
#ifndef ROUTE_ROUTING_HEALTH_HEALTH_H
#define ROUTE_ROUTING_HEALTH_HEALTH_H

#include "core/metrics.h"
#include "core/shard.h"
#include "route/routing/health/balance.h"
#include "route/routing/health/breaker.h"

/* What a node reports to its cluster about an upstream. The numbers go over the wire. */
enum health_fact {
	HEALTH_FACT_OPEN,        /* the breaker is open; for 0 ns means that it has closed */
	HEALTH_FACT_COOLING,     /* the upstream has stated a time to wait */
	HEALTH_FACT_ALL_COOLING, /* the same for all upstreams that share its credential */
	HEALTH_FACT_OVERLOADED   /* as HEALTH_FACT_COOLING, after a 503 */
};

struct health_listener {
	void (*tell)(void *context, const char *upstream, enum health_fact fact, uint64_t for_ns, struct shard *from);
	void *context;
};

/* The shards of one process. */
struct health_group {
	unsigned shard_count;
	_Atomic(struct health_shard *) *shards; /* by index; NULL: not open */
	struct health_listener listener;        /* set before the first shard opens; zero without a cluster */
};

struct health_shard {
	struct shard *shard;
	const struct health_group *group;
	struct timer report_timer;
	struct health_report *reports; /* the list of those that wait for the timer */
};

/* Outcomes on one shard, on their way to the upstream's owner: report.c. */
struct health_report {
	struct letter message;
	struct health_report *next;
	bool listed;
	atomic_bool away; /* the message was sent, and the owner has not read it yet */
	struct health *health;
	struct health_shard *owner;
	struct breaker_rules rules, new_rules;
	uint32_t samples, failures;         /* in the message, like `rules` */
	uint32_t new_samples, new_failures; /* gathered for the next message */
};

/* One shard's state of an upstream. Other threads may read the metrics. */
struct health_state {
	struct breaker breaker;
	struct health_report report;
	metric in_flight, shown_breaker, shown_until_ns, success_ns, attempts, failures, openings;
};

/* Updates point to it, so it must live until all shards have stopped. */
struct health {
	const char *name;
	struct health_state *states; /* by the shard's index */
	unsigned owner;              /* a shard's index */
	atomic_bool open_at_peers;   /* enough other nodes of the region have opened its breaker */
};

void health_shard_open(struct health_shard *own, struct shard *shard, const struct health_group *group);
void health_shard_stop(struct health_shard *own);  /* drops the reports that wait */
void health_shard_close(struct health_shard *own); /* after all shards have stopped */

/* Borrows `name`. Consecutive values of `number` spread the owners over the shards. False: out of memory. */
bool health_init(struct health *health, const char *name, size_t number, const struct health_group *group);
void health_fini(struct health *health);

/* The input of balance_choose(). The caller keeps the latencies, since only it knows which calls are comparable. */
static inline struct balance_option health_balance_option(
	const struct health_state *state, uint64_t weight, const struct latency_ewma *latency, uint64_t now_ns)
{
	return (struct balance_option){weight, *latency, (uint32_t)metric_get(&state->in_flight),
		balance_warm_percent(state->breaker.closed_ns, now_ns)};
}

/* Counts a call, even one that breaker_allows() would refuse. True: the call is the breaker's probe. */
bool health_begin(struct health *health, struct health_shard *own);

/* Counts a probe as a success before its end. Only a fault then still ends it as a probe. */
enum breaker_change health_pass_probe(
	struct health *health, const struct breaker_rules *rules, struct health_shard *own);

enum health_outcome {
	HEALTH_SERVED,    /* in `took_ns` */
	HEALTH_ANSWERED,  /* with a refusal that is not the upstream's fault */
	HEALTH_ABANDONED, /* nothing is known */
	HEALTH_OUTRUN,    /* it would have taken longer than `took_ns` */
	HEALTH_FAULT
};

struct health_end {
	enum health_outcome outcome;
	bool probe; /* what health_begin() returned */
	uint64_t took_ns;
	struct latency_ewma *latency; /* receives the sample */
	const struct breaker_rules *rules;
};

/* The two halves of health_end(), for a call that counts as failed while it goes on. */
enum breaker_change health_count(struct health *health, const struct health_end *end, struct health_shard *own);

static inline void health_leave(struct health *health, struct health_shard *own)
{
	metric_add(&health->states[own->shard->index].in_flight, (uint64_t)-1);
}

static inline enum breaker_change health_end(
	struct health *health, const struct health_end *end, struct health_shard *own)
{
	health_leave(health, own);
	return health_count(health, end, own);
}

/* Closes the breaker on every shard and forgets its failures. */
void health_reset(struct health *health, struct health_shard *own);

/* A message to other shards. A user with more state per upstream puts it first in a struct of its own. */
struct health_update {
	struct letter message;
	void (*apply)(const struct health_update *update); /* runs in the thread of `to` */
	struct health *health;
	struct shard *to;
	uint64_t until_ns;
	uint64_t stagger_ns; /* each further receiver gets an `until_ns` that is this much later */
	uint32_t count;      /* doublings, successful probes, or failures in a row */
	bool by_rate;
};

/* Posts a copy of `bytes` at `update` to each open shard but `from`, which need not be one of the group. */
void health_broadcast(
	const struct health_update *update, size_t bytes, const struct health_group *group, struct shard *from);

/* Reports a fact to the cluster, if there is one. */
void health_publish(const struct health *health, enum health_fact fact, uint64_t for_ns, struct health_shard *own);

/* Between health.c and report.c. The second runs in the owner's thread. */
void health_report_outcome(struct health *health, const struct health_end *end, struct health_shard *own);
void health_take_report(const struct health_report *report);

#endif
