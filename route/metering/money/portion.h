/*
 * How much of a budget's remainder one call may reserve for an answer that will probably be far shorter. Other calls
 * cannot use what it holds, so it gets only a portion. Pure. Any thread may ask, but only the owner shard's result is
 * exact.
 */
#ifndef ROUTE_METERING_MONEY_PORTION_H
#define ROUTE_METERING_MONEY_PORTION_H

#include "route/metering/money/budget.h"

enum portion {
	PORTION_TINY,    /* a 1024th: so little that nobody has to weigh it against other calls */
	PORTION_SMALL,   /* what other calls leave of a quarter, and else up to a 32nd; a tiny one at least */
	PORTION_MATCHED, /* a small one, or up to a quarter: as much as the asker holds beyond all other calls */
	PORTION_LARGE,   /* all that is wanted if it fits, and else a quarter or, near the end, three */
	PORTION_UNSPENT, /* all that would be left if no call were under way */
	PORTION_LEFT,    /* all that is left */
};

/* The room in one account, in nano-USD or in tokens. */
struct portion_room {
	int64_t left, reserved;
};

struct portion_ask {
	enum portion portion;
	int64_t wanted;
	int64_t held;   /* the part of `reserved` that the asking call holds */
	int64_t spared; /* what it would hold besides, had its prompt not been counted */
};

/* Returns at most ask->wanted. */
int64_t portion_of(struct portion_room room, const struct portion_ask *ask);

/* The smallest portion that any of the accounts gives. */
int64_t portion_of_budgets(
	const struct budget_scope *scopes, unsigned count, uint32_t moment, const struct portion_ask *ask);

/*
 * The same in a cluster, where a node borrows what it reserves, calls wait for that, and its death blocks it. There a
 * small portion is a quarter only for a call that is alone in its accounts at its node.
 */
int64_t portion_of_leased(struct portion_room room, const struct portion_ask *ask);
int64_t portion_of_leased_budgets(
	const struct budget_scope *scopes, unsigned count, uint32_t moment, const struct portion_ask *ask);

#endif
