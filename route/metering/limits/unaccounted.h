/*
 * Unaccounted money is what a provider may have billed for calls that a crash or a cut left without a full receipt.
 * This module keeps track of the budgets that hold some, so that a sum need not visit all of them.
 */
#ifndef ROUTE_METERING_LIMITS_UNACCOUNTED_H
#define ROUTE_METERING_LIMITS_UNACCOUNTED_H

#include "route/metering/money/budget.h"

struct limit_book;

/* As budget_lose(), on the owner shard. */
void limit_lose(
	struct limit_book *book, const struct budget_scope *scopes, unsigned count, uint32_t moment, int64_t nusd);

/* The sums include this meter from now on. Any thread, as all below. */
void limit_watch(struct limit_book *book, struct budget_meter *meter);

/* What this node holds in the balances, and in the budgets of the month of `moment`, by their place. */
void limit_sum_unaccounted(const struct limit_book *book, uint32_t moment, int64_t sums_nusd[static BUDGET_PLACES]);

/* What all nodes hold in a balance, less what was released. */
int64_t limit_balance_unaccounted_nusd(const struct limit_book *book, struct balance_meter *balance);

#endif
