/*
 * The meters of one scope (a key, a team, a workspace under its plan), and the decision over all scopes of a request at
 * once: it is admitted by all of them or leaves no trace in any. Pure; one shard, the scope's owner, is the only one
 * that touches them.
 */
#ifndef ROUTE_METERING_LIMITS_METER_H
#define ROUTE_METERING_LIMITS_METER_H

#include "route/metering/money/allowance.h"
#include "route/metering/money/budget.h"
#include "route/metering/limits/kind.h"

struct limit_sliding {
	struct limit_window window;
	struct limit_pace pace; /* decides instead of the window when the scope is smooth */
};

/* A meter has one member for each kind; the kind's span gives its type. */
#define LIMIT_SLIDING_TYPE struct limit_sliding
#define LIMIT_DAILY_TYPE struct limit_day
#define LIMIT_AT_ONCE_TYPE uint64_t
#define LIMIT_METER_MEMBER(kind, name, unit, counts, span, window_ns) span##_TYPE name;
struct limit_meter {
	LIMIT_KIND_TABLE(LIMIT_METER_MEMBER)
};

/* A scope as one configuration has it: the limits are the configuration's, what was used outlives it. */
struct limit_scope {
	struct limit_meter *meter;
	struct limit_settings limits; /* at least one is set */
	enum limit_place place;
};

/* Which of a call's tokens a `tpm` counts. `cached_tokens` are a part of `tokens`. */
static inline uint64_t limit_counted_tokens(bool counts_cached, uint64_t tokens, uint64_t cached_tokens)
{
	if (counts_cached)
		return tokens;
	return cached_tokens < tokens ? tokens - cached_tokens : 0;
}

struct limit_time {
	uint64_t now_ns, wall_ns;
};

/* What one candidate costs at most, and whether the workspace's balance pays it. */
struct limit_price {
	int64_t nusd;
	bool hosted;
	const struct allowance *allowance; /* of so many tokens what is left is free; NULL: nothing */
	uint64_t tokens;
	const struct limit_subject *subject; /* with the bounds of its model; NULL in all prices: the request's own */
};

struct limit_ask {
	uint64_t tokens; /* reserved for this request */
	uint32_t lease;  /* how many requests like it the asker would like to admit by itself */
	int64_t nusd;    /* what it costs at most; the first price, then the one that was chosen */
	uint32_t moment; /* budget_moment(): in whose windows it is held against budgets */
	bool hosted;     /* and against the workspace's balance; likewise */
	bool may_wait;   /* the asker counts a refusal by a limit, once it is final */
	bool may_wait_for_money; /* likewise one for money */
	/* Of its candidates, in the order of trying: the first that fits is reserved. 0: nothing costs anything. */
	unsigned price_count;
	const struct limit_price *prices;  /* good until the answer is there */
	const struct allowance *allowance; /* of the one that was chosen, */
	uint64_t allowance_tokens;         /* and what of it was reserved */
};

static inline int64_t limit_ask_balance_nusd(const struct limit_ask *ask)
{
	return ask->hosted ? ask->nusd : 0;
}

/* What is left of the tightest limit of a sort, after the request. */
struct limit_view {
	uint64_t limit; /* 0: there is none */
	uint64_t remaining;
	uint64_t reset_ns; /* monotonic: when all of it is free */
};

struct limit_answer {
	bool admitted;
	bool cut_off;           /* decided by cluster.limits_cut_off */
	enum limit_kind kind;   /* refused: by which limit, */
	enum limit_place place; /* whose, */
	uint64_t limit;         /* of how much, */
	uint64_t fits_ns;       /* until when; LIMIT_NEVER_NS: it is more than the limit */
	struct limit_view requests, tokens;
	/* When that was decided: where it was debited, if it was, for giving back. */
	uint64_t debited_ns, day;
	/* What was debited besides and is the asker's until lease_until_ns. */
	uint32_t lease_requests;
	uint64_t lease_tokens, lease_until_ns;
	int64_t lease_nusd;
	unsigned chosen;  /* of the ask's prices */
	bool over_budget; /* refused by a budget, and this one; the fields above say nothing then */
	struct budget_refusal budget;
};

void limit_meter_init(struct limit_meter *meter);
void limit_meter_set_lease(struct limit_meter *meter, uint64_t lease_ns); /* instead of LIMIT_LEASE_NS; up to 2 s */

/*
 * Decides and debits. A lease is a small part of what is left, so that what lies unused elsewhere refuses nobody for
 * long: of the least that is left a 4 * shards-th, and at most LIMIT_LEASE_REQUESTS_MAX. Scopes that pace or bound
 * concurrency lend nothing.
 */
enum { LIMIT_LEASE_REQUESTS_MAX = 64 };
void limit_decide(const struct limit_scope *scopes, unsigned count, unsigned shards, const struct limit_time *time,
	const struct limit_ask *ask, struct limit_answer *answer);

/* These two decide nothing: one fills in the answer's views, the other debits even beyond a limit. */
void limit_look(
	const struct limit_scope *scopes, unsigned count, const struct limit_time *time, struct limit_answer *answer);
void limit_debit(const struct limit_scope *scopes, unsigned count, const struct limit_time *time, uint64_t requests,
	uint64_t tokens, uint64_t in_flight);

/* What came of something that was admitted: given back where it was debited, debited on top now, released. */
struct limit_return {
	uint64_t debited_ns, day;
	uint64_t requests, tokens;         /* unused */
	uint64_t excess_tokens;            /* used beyond what was reserved */
	bool ended;                        /* one request in flight less */
	int64_t reserved_nusd;             /* not reserved any more */
	int64_t used_nusd;                 /* spent, whatever had been reserved */
	uint32_t budget_moment;               /* ask.moment */
	bool hosted;                       /* ask.hosted */
	int64_t balance_reserved_nusd;     /* of reserved_nusd, what the balance held */
	int64_t balance_used_nusd;         /* of used_nusd, what the balance pays */
	int64_t lost_nusd, balance_lost_nusd; /* stay unaccounted in the budgets, and in the balance */
	const struct allowance *allowance; /* ask.allowance, and what of it was reserved and used */
	uint64_t free_reserved_tokens, free_used_tokens;
};

void limit_give_back(const struct limit_scope *scopes, unsigned count, const struct limit_time *time,
	const struct limit_return *back);

#endif
