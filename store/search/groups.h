/* Sorts a search's receipts into groups, by the query's one or two dimensions. A receipt is in one for each of its
 * tags. */
#ifndef STORE_SEARCH_GROUPS_H
#define STORE_SEARCH_GROUPS_H

#include "core/zone.h"
#include "store/export/figures.h"
#include "store/search/search.h"

enum { GROUP_SHORTCUTS = 4096 };

/* One side of a pair, in the current segment. */
struct axis {
	const struct column *column; /* NULL if every row has `value` */
	uint32_t value;
	uint64_t unit_ns;        /* 0 unless the axis is a time */
	int64_t ahead_ns;        /* of that time's clocks */
	const struct zone *zone; /* replaces ahead_ns where the clocks may change within the segment */
	bool skips_empty;        /* set for every tag column but the first */
};

struct groups {                             /* zeroed at first */
	struct names names;                 /* a group's name is both values, with a NUL between */
	uint32_t numbers[SEGMENT_ROWS_MAX]; /* each row's group in the current pass; 0: none */
	/* Private to groups.c. */
	struct zone zone;
	struct axis firsts[RECEIPT_TAGS_MAX], seconds[RECEIPT_TAGS_MAX];
	unsigned second_count;
	/* Caches the group of a pair of values in the current columns, to avoid comparing texts. */
	struct shortcut {
		uint32_t first, second, number;
	} shortcuts[GROUP_SHORTCUTS];
};

int groups_begin(struct groups *groups, const struct store_query *query); /* 0; -ESRCH: no such time zone */

/* Fetches the current segment's columns, and returns how many passes it takes. Check search->error afterwards. */
unsigned groups_open(struct groups *groups, struct search *search);
int groups_pass(struct groups *groups, const struct search *search, unsigned pass); /* 0, -E2BIG, -ENOMEM, -EBADMSG */

/* Returns the number of the group that has all of a summary's calls; -ENODATA: there is none; or as groups_pass(). */
int groups_of_summary(struct groups *groups, const struct store_query *query, const struct summary *summary);

/* The JSON of a response up to its first row, and of a row up to its figures. */
void groups_print_head(const struct store_query *query, struct text *json);
void groups_print_names(const struct store_query *query, struct slice name, struct text *json);

/* A group's mark is a short stand-in for its name, and the same at all nodes. */
enum { GROUP_MARK_BYTES = 16 };
void groups_print_mark(struct slice name, struct text *text);
int groups_compare_marks(const void *left, const void *right);

struct group {
	struct figure_sums sum;
	struct slice name;              /* breakdown_print() sets it */
	uint32_t label;                 /* among `labels`; only in sums by user */
	uint64_t first_ns, first_place; /* of its earliest receipt; only in sums of runs */
};

/* A breakdown, wherever its sums were made. */
struct group_sums {
	struct group *groups;      /* by their name's number minus one */
	const struct names *names; /* as in `struct groups` */
	const struct figure_sums *total;
	const struct names *labels; /* with `kv`, the workspaces in which it has the users' names; else those names */
	struct kv *kv;
};

int breakdown_print(const struct group_sums *sums, struct store_query *query);      /* spoils the groups; 0, -ENOMEM */
void breakdown_print_csv_head_end(bool has_keys, bool has_users, struct text *csv); /* what follows the dimensions */

#endif
