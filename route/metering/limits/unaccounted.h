/*
 * Unaccounted money is what a provider may have billed for calls that were cut off, beyond their receipts.
 * This module keeps track of the budgets that hold some, so that a sum need not visit all of them.
 */
#ifndef ROUTE_METERING_LIMITS_UNACCOUNTED_H
#define ROUTE_METERING_LIMITS_UNACCOUNTED_H

#include "route/metering/money/budget.h"

struct limit_book;

/* Includes the meter in limit_sum_unaccounted() from now on. Any thread may call this and the functions below. */
void limit_watch(struct limit_book *book, struct budget_meter *meter);

/* Sums this node's unaccounted money by place, over the balances and the budgets of the month of `moment`. */
void limit_sum_unaccounted(const struct limit_book *book, uint32_t moment, int64_t sums_nusd[static BUDGET_PLACES]);

/* Returns the unaccounted money of all nodes in a balance, less what was released. */
int64_t limit_balance_unaccounted_nusd(const struct limit_book *book, struct balance_meter *balance);

#endif
