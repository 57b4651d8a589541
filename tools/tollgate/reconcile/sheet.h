/* The rows of a CSV file as spreadsheets and consoles save it. Its bytes are not converted. */
#ifndef TOOLS_TOLLGATE_RECONCILE_SHEET_H
#define TOOLS_TOLLGATE_RECONCILE_SHEET_H

#include "core/slice.h"

#include <csv.h>

enum { SHEET_COLUMNS_MAX = 1024 };

#define EXPECTED_CSV " (expected a file that was saved as \"CSV UTF-8\")"

struct sheet_place {
	size_t offset;
	unsigned line; /* from 1 */
};

struct sheet_row {
	struct sheet_place start;
	unsigned count;
	struct slice cells[SHEET_COLUMNS_MAX]; /* without quotes, and without blanks at their ends */
};

struct sheet {
	char *memory;
	struct slice text;
	struct sheet_place first; /* of its rows */
	char separators[4];       /* those that it may have, the least likely in a text first */
	/* Private to sheet.c. */
	struct csv_parser parser;
	struct sheet_place next;
	struct sheet_row *row;
	char *texts; /* of the row's cells */
	size_t texts_size, texts_capacity;
	bool has_ended_row;
	const char *problem;
};

/* These return NULL, or what is wrong and what was expected. sheet_close() follows sheet_open() in any case. */
const char *sheet_open(struct sheet *sheet, const char *path);
const char *sheet_problem(const struct sheet *sheet); /* of the row at which sheet_next() has returned false */
void sheet_close(struct sheet *sheet);

/* Unless it is strict, a stray quote is text, and so may hide the rows after it. */
void sheet_seek(struct sheet *sheet, struct sheet_place place, char separator, bool is_strict);
bool sheet_next(struct sheet *sheet, struct sheet_row *row); /* The cells last until the next call. */

static inline struct slice sheet_cell(const struct sheet_row *row, unsigned column)
{
	return column < row->count ? row->cells[column] : SLICE("");
}

#endif
