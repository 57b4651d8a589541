/*
 * One shard's part of the limits: its leases, its pending settlements and its metrics.
 * Other threads may read only `shard` and `metrics`.
 */
#ifndef ROUTE_METERING_LIMITS_SHARD_H
#define ROUTE_METERING_LIMITS_SHARD_H

#include "core/metrics_print.h"
#include "core/shard.h"
#include "route/metering/limits/meter.h"

struct escrow_alert;
struct limit_book;
struct limit_shard;
struct limit_subject;
struct limit_table;

struct limit_metrics {
	metric refusals[LIMIT_KINDS];
	metric budget_refusals[BUDGET_PLACES][BUDGET_WINDOWS];
	metric balance_refusals;
	metric unreachable;         /* calls refused because their money is out of reach */
	metric budget_overruns;     /* calls that cost more than was reserved for them */
	metric messages;            /* sent to owner shards */
	metric leased;              /* requests admitted from a lease, without a message */
	metric credentials_limited; /* candidates skipped because their credential's limit was reached */
	metric addresses_shared;    /* decisions on addresses that have no meter of their own */
};

/* What limits need from the rooms above them. Each hook runs in the shard's thread. */
struct limit_hooks {
	/* The owner shard has booked money for the subject (`refusal` is NULL), or has refused it. */
	void (*budgets_changed)(struct limit_shard *owner, const struct limit_subject *subject, uint32_t day,
		const struct budget_refusal *refusal);
	/* Keeps the current table alive until the result is passed to release_table(). */
	void *(*hold_table)(struct limit_shard *own);
	void (*release_table)(void *hold);
	/* Replaces budgets_changed() in a cluster, and runs at the workspace's home. The scope's id ends in a NUL. */
	void (*cluster_alert)(struct limit_shard *owner, const char *workspace, const struct escrow_alert *alert);
};

struct limit_shard {
	struct shard *shard;
	struct limit_book *book;
	_Atomic(struct limit_shard *) *peers; /* all shards by index; the book owns the array */
	unsigned shard_count;
	bool clustered;
	const struct limit_hooks *hooks;
	const struct limit_table *table; /* the current one, set by whoever configures the shard */
	struct list leases;              /* the oldest first */
	struct timer timer;              /* the oldest lease's end */
	struct list owing;               /* debtors with settlements for an owner shard, the oldest first */
	struct timer owed_timer;
	unsigned telling;      /* how many messages with settlements await a reply */
	struct list holds;     /* hold.h */
	uint32_t holds_moment; /* whose windows they are in */
	struct limit_metrics metrics;
};

/* Sets up a shard's limits, on its own thread. Other shards may send it messages from then on. */
void limit_shard_open(
	struct limit_shard *own, struct shard *shard, struct limit_book *book, const struct limit_hooks *hooks);
bool limit_shard_idle(const struct limit_shard *own); /* it holds no lease and owes no settlement */
void limit_shard_close(struct limit_shard *own);      /* after all shards have stopped */

/* Prints the metrics of limits and budgets. `shards` names each shard's struct limit_metrics. */
void limit_metrics_print(struct metrics_shards shards, const struct limit_book *book, struct text *text);

#endif
