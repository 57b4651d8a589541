/* Reads the amounts of budgets and balances, for reports and for routing. Nothing here changes an account. */
#ifndef ROUTE_METERING_MONEY_BUDGET_REPORT_H
#define ROUTE_METERING_MONEY_BUDGET_REPORT_H

#include "route/metering/money/budget.h"

struct text;

int64_t budget_reset_nusd(const struct budget_meter *meter, enum budget_window window,
	uint32_t period); /* forgiven, not released; < 0: carried */

/* Returns what all nodes hold as unaccounted in the window of `moment`, less what was released. Any thread. */
int64_t budget_unaccounted_nusd(const struct budget_meter *meter, enum budget_window window, uint32_t moment);
int64_t balance_unaccounted_nusd(const struct balance_meter *balance); /* without a cluster's other nodes */

/*
 * Returns the spent percentage of the tightest monthly budget, rounded down and without reservations, or -1 if no month
 * is limited. Any shard may call it.
 */
int64_t budget_month_percent(const struct budget_scope *scopes, unsigned count, uint32_t moment);

/* Returns what the receipts of a cluster's other nodes add to an account, some seconds late. Any thread. */
int64_t budget_used_elsewhere_nusd(const struct budget_meter *meter, enum budget_window window, uint32_t period);

/* What is spent in the window of `moment` on all nodes: all of it, and what counts since the last reset. Any thread. */
int64_t budget_booked_nusd(const struct budget_meter *meter, enum budget_window window, uint32_t moment);
int64_t budget_spent_nusd(const struct budget_meter *meter, enum budget_window window, uint32_t moment);

/* Returns what calls under way have reserved in the meter, over both of its daily accounts. */
int64_t budget_meter_reserved(const struct budget_meter *meter);

/* Returns what further calls could reserve of a limited window. Any thread. */
int64_t budget_remaining_nusd(const struct budget_scope *scope, enum budget_window window, uint32_t moment);

/* Appends that window as members of a JSON object, from "window" to "resets_at". Any thread. */
void budget_print_window(
	const struct budget_scope *scope, enum budget_window window, uint32_t moment, struct text *json);

#endif
