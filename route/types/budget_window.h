/* The windows in which a budget bounds spend. An array of amounts has one for each, in this order. */
#ifndef ROUTE_TYPES_BUDGET_WINDOW_H
#define ROUTE_TYPES_BUDGET_WINDOW_H

#include <stdint.h>

enum budget_window { BUDGET_DAILY, BUDGET_WEEKLY, BUDGET_MONTHLY, BUDGET_WINDOWS };

/* Initialises an array of amounts with a copy of another. */
#define BUDGET_AMOUNTS(nusd) {(nusd)[BUDGET_DAILY], (nusd)[BUDGET_WEEKLY], (nusd)[BUDGET_MONTHLY]}
_Static_assert(BUDGET_WINDOWS == 3, "BUDGET_AMOUNTS() names each window");

/* An amount of -1 bounds nothing. */
static inline bool budget_has_amount(const int64_t nusd[static BUDGET_WINDOWS])
{
	for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++)
		if (nusd[window] >= 0)
			return true;
	return false;
}

#endif
