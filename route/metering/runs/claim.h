/*
 * What one call holds of its run's bounds. As with a budget, it claims its reservation before it goes
 * upstream, and settles what it came to afterwards.
 *
 * A claim is added to the run's row first, and judged then. So of claims that race on several shards, processes or
 * nodes (peers.h), at least one counts the others. If they do not fit together, each that sees this withdraws and tries
 * again after a random pause.
 */
#ifndef ROUTE_METERING_RUNS_CLAIM_H
#define ROUTE_METERING_RUNS_CLAIM_H

#include "route/metering/limits/meter.h"
#include "route/metering/money/room.h"
#include "route/metering/runs/peers.h"

enum run_verdict { RUN_GRANTED, RUN_OUT_OF_TIME, RUN_OUT_OF_CALLS, RUN_OUT_OF_MONEY, RUN_UNREACHABLE };

/* A claim's first ask is the call's admission, which also counts the call. Later ones are for more money. */
struct run_ask {
	const struct limit_price *prices; /* the first that fits is claimed */
	unsigned price_count;             /* 0: see below */
	int64_t nusd;
	bool is_flexible;    /* what is left is welcome too */
	bool may_run_alone;  /* all of `nusd` is granted if no other call holds any money */
	int64_t output_nusd; /* claimed with the first price if all of it fits */
};

/* It belongs to one shard, and lives until no callback is due. */
struct run_claim {
	/* The owner sets these, and zeroes the rest. Of the exchange: its cluster (or NULL), table, id and shard. */
	struct run_exchange exchange;
	const struct run_settings *bounds;
	void (*done)(struct run_claim *claim); /* runs once for each function below that has returned false */
	/* Out. */
	struct run_amount held;
	enum run_verdict verdict;
	bool may_fit_later;       /* it was refused for what open calls hold */
	unsigned chosen;          /* of the prices */
	struct run_totals totals; /* on which the verdict rests */
	bool settled;
	/* Private to claim.c. */
	struct run_ask ask;
	struct run_hold hold;
	struct run_amount tried; /* added to the row, and not judged yet */
	int64_t excess_nusd;     /* the part of `held` that the row leaves out, since the call runs alone */
	int64_t output_nusd;     /* the part of that which is for ask.output_nusd */
	struct timer pause;
	uint64_t tried_ns;
	unsigned conflicts;
	bool busy, fresh;
};

struct budget_room run_claim_room(struct run_claim *claim); /* in the budget, as far as this node knows */

/* Asks the run's limits for room. True: claim->verdict is set already. Only one ask may be under way at a time. */
bool run_claim_ask(struct run_claim *claim, const struct run_ask *ask);

/* Whether an admission that is under way fits with its first price, unless other nodes know of more. */
static inline bool run_claim_is_likely(const struct run_claim *claim)
{
	return claim->tried.calls && !claim->chosen;
}

/* Whether the admission under way has found no room for the call's whole output. */
static inline bool run_claim_lacks_output(const struct run_claim *claim)
{
	return claim->ask.output_nusd && !claim->output_nusd;
}

void run_claim_keep(struct run_claim *claim, int64_t nusd); /* gives back the money beyond that */

/* Keeps so much of what is held as unaccounted, or else as spent. Call it before that money is given back. */
void run_claim_lose(struct run_claim *claim, int64_t nusd);

/* Books what was used in place of what is held. An ask that is under way ends without a
 * verdict. */
bool run_claim_settle(struct run_claim *claim, struct run_amount used);

#endif
