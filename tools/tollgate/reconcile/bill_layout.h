/* Where a bill's table begins in its file, and which of its columns have the days and the USD. */
#ifndef TOOLS_TOLLGATE_RECONCILE_BILL_LAYOUT_H
#define TOOLS_TOLLGATE_RECONCILE_BILL_LAYOUT_H

#include "core/utf8.h"
#include "tools/tollgate/cli/command.h"
#include "tools/tollgate/reconcile/sheet.h"

enum { BILL_NAME_BYTES = 128 };

struct bill_layout {
	char separator;
	struct sheet_place header;
	unsigned column_count, day_column, usd_column;
	unsigned end_column; /* says when a row's usage ended; day_column if none does */
	char day_name[BILL_NAME_BYTES], usd_name[BILL_NAME_BYTES];
	bool may_be_foreign;                  /* the name of the amounts' column does not say USD */
	bool has_currency[SHEET_COLUMNS_MAX]; /* the columns that say which currency a row's amount is in */
};

/* These return false, bill_refuse() always, after a line on stderr. Line 0 is the file as a whole. */
bool bill_find_layout(const struct arguments *arguments, struct sheet *sheet, struct bill_layout *layout);
bool bill_check_utf8(const struct arguments *arguments, unsigned line, struct slice text);
__attribute__((format(printf, 3, 4))) bool bill_refuse(
	const struct arguments *arguments, unsigned line, const char *format, ...);

/* For "%.*s": as much of a cell as a message needs. */
#define CELL_ARGUMENTS(cell) (int)utf8_cut(cell, 60).size, (cell).data

#define EXPECTED_USD "expected USD: export the bill in USD, or convert it in a column \"USD\""

#endif
