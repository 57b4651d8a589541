/*
 * How much of a budget's remainder one call may reserve for an answer that will probably be far shorter. It gets its
 * floor as far as that is free. Other calls cannot use what it holds, so beyond the floor it gets only a portion. Pure.
 * Any thread may ask, but only the owner shard's result is exact.
 */
#ifndef ROUTE_METERING_MONEY_PORTION_H
#define ROUTE_METERING_MONEY_PORTION_H

#include "route/metering/money/budget.h"

enum portion {
	PORTION_SHARED, /* what other calls leave of a quarter, and then less and less */
	PORTION_WHOLE,  /* all that is wanted if it fits, and else a quarter or, near the end, three */
};

enum { PORTION_TINY_PARTS = 1024 }; /* so little of what is left that nobody has to weigh it against other calls */

/* The room in one account, in nano-USD or in tokens. */
struct portion_room {
	int64_t left, reserved;
};

/* `wanted` and `floor` come on top of what the call holds. */
struct portion_ask {
	enum portion portion;
	int64_t wanted, floor;
	int64_t held;        /* the part of `reserved` that the asking call holds */
	int64_t held_output; /* the part of that which counts towards the portion */
	bool prompt_counted;
	bool leased; /* in a cluster, where a node sees only its own calls, and its death blocks what they hold */
};

/* Returns how much of an account's room one call may reserve, at most ask->wanted. */
int64_t portion_of(struct portion_room room, const struct portion_ask *ask);

/* Returns the smallest portion that any of the accounts gives. */
int64_t portion_of_budgets(
	const struct budget_scope *scopes, unsigned count, uint32_t moment, const struct portion_ask *ask);

/* Each amount is the least of all accounts, or INT64_MAX if nothing is limited. */
struct budget_room {
	int64_t left_nusd;
	int64_t idle_nusd;    /* what is left once all calls have ended; batches and idle sessions keep theirs */
	int64_t unspent_nusd; /* what would be left if nothing were reserved but a dead node's part of a run */
	const struct budget_scope *tightest; /* has the least left; NULL: nothing is limited */
};

struct budget_room budget_room_of(const struct budget_scope *scopes, unsigned count, uint32_t moment);

/* Returns the most that a call can get by waiting for other calls. */
static inline int64_t budget_refusal_idle_nusd(const struct budget_refusal *refusal)
{
	return budget_refusal_unspent_nusd(refusal) - refusal->batches_nusd;
}

#endif
