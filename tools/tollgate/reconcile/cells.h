/*
 * Dates and amounts as people's spreadsheets write them. One cell may have several readings, such as 01/02/2026 or
 * 1.234, so these give all of them, and the rest of its file has to tell which holds. Pure.
 */
#ifndef TOOLS_TOLLGATE_RECONCILE_CELLS_H
#define TOOLS_TOLLGATE_RECONCILE_CELLS_H

#include "core/zone.h"

enum date_order { ORDER_DMY, ORDER_MDY, ORDER_YMD, DATE_ORDERS };
enum decimal_mark { MARK_POINT, MARK_COMMA, DECIMAL_MARKS };

struct readings {
	unsigned valid;              /* a bit for each order or mark in which the cell is valid */
	int64_t values[DATE_ORDERS]; /* days since 1970, or nano-USD */
	bool has_time;               /* it says more than a day */
	bool is_zoned_midnight;      /* it is midnight in another zone */
};

/* A time with an offset, or in Unix's count, gives the day in `zone`. Any other is in that zone already. */
struct readings cell_day(struct slice cell, const struct zone *zone);
struct readings cell_usd(struct slice cell);

bool cell_has_word(struct slice cell, const char *const *words); /* in any case; "CostUSD" has two words */
bool cell_is_words(struct slice cell, const char *const *names); /* its letters alone, in lower case, are a name */
bool cell_has_other_currency(struct slice cell);                 /* than USD, by its sign or a usual code */

#endif
