/*
 * The running totals are by UTC's days, and a month in a time zone may begin and end within two of those. These edges
 * are summed from receipts, and from the summaries of expired ones. They are exact or not at all: the totals tell how
 * many receipts each of the two days had.
 */
#ifndef STORE_SEARCH_EDGES_H
#define STORE_SEARCH_EDGES_H

#include "core/zone.h"
#include "store/search/search.h"

struct edge_row {
	struct slice name; /* the dimension (u8), and then the name as the totals have it */
	struct counter sum;
};

struct edges {
	uint32_t from_day, to_day; /* the whole days between them */
	struct edge_row *rows;     /* of the query's dimension, and of workspaces; sorted by name */
	size_t count;
	/* Private to edges.c. */
	size_t capacity;
	struct names names;
};

/*
 * For a query of spend whose days are in its time zone. It fills in query->spend_export->edges, or fails with -ESRCH if
 * there is no such zone, and with -ENODATA if receipts have expired.
 */
extern const struct collector edges_collector;

size_t edges_find(const struct edges *edges, struct slice name); /* the first row that is not before `name` */
void edges_close(struct edges *edges);                           /* accepts NULL */

/* Rows that were summed elsewhere bring their users' names, in rows of this dimension: workspace, user and name. */
#define EDGES_USER_NAME COUNTER_DIMENSIONS
struct slice edges_user_name(const struct edges *edges, struct slice user); /* accepts NULL; NULL data: none */

/* The dimensions that make up a name of the running totals. A call without a value in the second is in no such row. */
extern const struct total_name {
	enum dimension first, second;
} total_names[COUNTER_DIMENSIONS];

/* Calls that share the query's total_names. A call comes once for each tag, and is `in_total` with the first. */
struct edge_calls {
	struct slice workspace, first, second;
	uint32_t day;
	bool in_total;
	struct counter sum;
	struct slice then; /* only where spend_is_split() */
};

/* Whether "name=value" is of the statement's tag. Where a receipt repeats a name, its first value counts. */
bool edges_is_statement_tag(const struct store_query *query, struct slice tag);

int edges_add_calls(struct edges *edges, const struct store_query *query, const struct edge_calls *calls);

/* For collectors of such rows. `columns` has COLUMN_BLOOM places, and edges_fetch() fills some, or sets search->error.
 */
uint64_t edges_day_start_ns(const struct zone *zone, uint32_t day);
void edges_fetch(struct search *search, const struct column **columns, unsigned first, unsigned end);
int edges_add_call(struct edges *edges, const struct search *search, const struct column *const *columns, size_t row);
/* A name is `prefix`, and then the parts with a NUL between; `parts` ends with one that has NULL data. */
int edges_add(struct edges *edges, enum counter_dimension dimension, struct slice prefix, const struct slice *parts,
	const struct counter *sum);
void edges_sort(struct edges *edges); /* after the last edges_add() */

#endif
