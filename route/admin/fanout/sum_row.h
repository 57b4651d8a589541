/* A row of sums as JSON: its numbers are figures, which add exactly, and its other members name it. Pure. */
#ifndef ROUTE_ADMIN_FANOUT_SUM_ROW_H
#define ROUTE_ADMIN_FANOUT_SUM_ROW_H

#include "core/text.h"
#include "proto/json/json.h"

enum figure {
	FIGURE_REQUESTS,
	FIGURE_PROMPT_TOKENS,
	FIGURE_COMPLETION_TOKENS,
	FIGURE_SPEND,
	FIGURE_CACHE_SAVINGS,
	FIGURE_ERRORS,
	FIGURE_DELETED,
	FIGURES
};

struct sum_row {
	struct slice order; /* its names, with a NUL between them, as the store orders rows */
	struct slice names; /* as they are printed, each with a comma behind it */
	uint32_t present;   /* a bit for each figure */
	int64_t figures[FIGURES];
};

/* What the texts of a row take at most, and what it takes when printed. */
static inline size_t sum_row_bytes(struct slice json)
{
	return 4 * json.size + 512;
}

/* The row's texts go to `texts`. False: it is malformed, or they do not fit. Unknown figures are skipped. */
bool sum_row_read(struct sum_row *row, const struct json_parser *json, json_ref object, bool csv, struct text *texts);
int sum_row_compare(const struct sum_row *a, const struct sum_row *b); /* by name */
void sum_row_add(struct sum_row *sum, const struct sum_row *row);
void sum_row_print(const struct sum_row *row, bool csv, struct text *text); /* without braces or line end */

#endif
