/*
 * How much money a call's accounts have for it, and when it may run alone in one that is smaller than its reservation.
 * Pure. Any thread may ask, but only the owner shard's result is exact.
 */
#ifndef ROUTE_METERING_MONEY_ROOM_H
#define ROUTE_METERING_MONEY_ROOM_H

#include "route/metering/money/budget.h"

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

/* Returns all but the last hundredth, for which no call waits. Whoever has this much of an account is alone in it. */
static inline int64_t budget_nearly_all_nusd(int64_t idle_nusd)
{
	enum { LAST_PARTS = 100 };

	return idle_nusd - idle_nusd / LAST_PARTS;
}

/* A call that leaves a quarter of an account to others fits beside small calls. For a larger one, they have to wait. */
static inline bool budget_is_most_of(int64_t nusd, int64_t idle_nusd)
{
	enum { SPARE_PARTS = 4 };

	return nusd > idle_nusd - idle_nusd / SPARE_PARTS;
}

/* The rest is for a call that holds `held_nusd` of its budgets, wants `nusd` more, and may run alone. */

/* Returns how much of `nusd` has to be left in an account with so much idle money. It may be negative. */
static inline int64_t budget_lone_claim_nusd(int64_t idle_nusd, int64_t held_nusd, int64_t nusd)
{
	int64_t missing_nusd = budget_nearly_all_nusd(idle_nusd) - held_nusd;

	return idle_nusd > 0 && missing_nusd < nusd ? missing_nusd : nusd;
}

/*
 * Whether the call needs most of the idle money, and other calls are in its way. In a cluster it then does not take
 * what is left: its node would hold nearly all of the account for as long as it waits, and could die with that.
 */
static inline bool budget_waits_for_most(int64_t left_nusd, int64_t idle_nusd, int64_t held_nusd, int64_t nusd)
{
	return left_nusd < nusd && budget_is_most_of(add_nusd(held_nusd, nusd), idle_nusd) &&
	       add_nusd(held_nusd, left_nusd) < budget_nearly_all_nusd(idle_nusd);
}

int64_t budget_window_idle_nusd(const struct budget_scope *scope, enum budget_window window, uint32_t moment);

/*
 * Reserves all of `nusd` in every account, if each has room for it or has no other calls. Otherwise it reserves
 * nothing, and fills *refusal. An account in which the call runs alone counts only nearly all of its idle money as
 * reserved, so small calls pass. For the owner shard, and never for a balance.
 */
[[nodiscard]] bool budget_claim_alone(const struct budget_scope *scopes, unsigned count, uint32_t moment,
	int64_t held_nusd, int64_t nusd, struct budget_refusal *refusal);

#endif
