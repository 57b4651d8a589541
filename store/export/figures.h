/*
 * The figures of statements, breakdowns and other sums. One table names them, so that they are read, added and printed
 * alike whether they come from the running totals, the search index, other nodes or ClickHouse.
 */
#ifndef STORE_EXPORT_FIGURES_H
#define STORE_EXPORT_FIGURES_H

#include "core/text.h"
#include "store/counters.h"

/* Responses have them in this order. */
enum figure {
	FIGURE_REQUESTS,
	FIGURE_PROMPT_TOKENS,
	FIGURE_COMPLETION_TOKENS,
	FIGURE_SPEND,
	FIGURE_SAVINGS_PARTS,                                  /* one for each part */
	FIGURE_SAVINGS = FIGURE_SAVINGS_PARTS + SAVINGS_PARTS, /* computed from the parts when it is printed */
	FIGURE_ERRORS,
	FIGURE_DELETED,
	FIGURE_CACHED_TOKENS,
	FIGURE_CACHE_WRITE_TOKENS,
	FIGURE_MISS,
	FIGURE_UNPRICED,
	FIGURE_COUNT
};

/* Sets, with a bit for each figure. The running totals lack those of the prompt cache, so only a breakdown has them. */
enum {
	FIGURES_OF_SPEND = (2 << FIGURE_SAVINGS) - 1,
	FIGURES_OF_CACHE = 1 << FIGURE_CACHED_TOKENS | 1 << FIGURE_CACHE_WRITE_TOKENS | 1 << FIGURE_MISS,
	FIGURES_OF_UNPRICED = 1 << FIGURE_UNPRICED, /* the last column of a CSV */
};

struct figure_sums {
	struct counter counter;
	uint64_t errors, deleted, cached_tokens, cache_write_tokens;
	int64_t miss_nusd;
};

struct figure_traits {
	const char *name;
	bool is_usd;        /* it is kept in nano-USD; else it is a count */
	size_t offset;      /* in struct figure_sums */
	const char *column; /* that ClickHouse sums, or NULL */
};

extern const struct figure_traits figure_traits[FIGURE_COUNT];

int64_t *figure_in(struct figure_sums *sums, enum figure figure); /* any but FIGURE_SAVINGS */

/* Reads a number as it is printed, and adds its figure to `set`. Skips an unknown name. False: a bad number. */
bool figures_read(struct figure_sums *sums, uint32_t *set, struct slice name, struct slice number);
void figures_add(struct figure_sums *sum, const struct figure_sums *more); /* stays at the end of the range */
void figures_negate(struct figure_sums *sums);

/* Both put commas only between the figures. In JSON, the calls without a price follow the spend if there are any. */
void figures_print(const struct figure_sums *sums, uint32_t set, bool csv, struct text *text);
void figures_print_csv_head(uint32_t set, struct text *csv);

#endif
