/* Statements for ClickHouse, and its rows. Text from outside the program is only ever a bound parameter. */
#ifndef ROUTE_OUTPUTS_SINKS_HISTORY_SQL_H
#define ROUTE_OUTPUTS_SINKS_HISTORY_SQL_H

#include "route/outputs/sinks/history.h"
#include "route/outputs/sinks/receiver.h"
#include "store/export/figures.h"

enum { SQL_BYTES = 65536 };

/* One statement at a time, on the sinks' thread. It is zeroed at first. */
struct sql {
	struct receiver *table;
	struct text text, parameters; /* of the body, and of the URL */
	unsigned count;               /* of bound values */
	struct post post;
	struct timer ended; /* runs the owner's callback, in which it may free the statement or begin another */
	char text_memory[SQL_BYTES], parameter_memory[SQL_BYTES], head[SQL_BYTES + RECEIVER_HEAD_BYTES];
};

void sql_begin(struct sql *sql);
void sql_add(struct sql *sql, const char *pattern, struct slice value); /* $ binds `value`, and @ is the table's name */
void sql_add_time(struct sql *sql, const char *before, uint64_t wall_ns); /* rounded up to the table's microseconds */
void sql_add_node_key(struct sql *sql, uint64_t id); /* under which the progress table has a node of a cluster */
void sql_post(struct sql *sql, struct slice body, void (*ended)(struct timer *timer));
void sql_fini(struct sql *sql);

/* Narrows a copy of the query's filter to its workspace and days. False: the host does not know its time zone. */
bool history_filter(const struct store_query *query, struct receipt_filter *filter);

/* The first yields one byte: whether the table has all that the query needs. */
void history_write_check(
	struct sql *sql, const struct history_ask *ask, const struct receipt_filter *filter, struct slice node);
/* Yields a byte for whether the table has unknown nodes, and one for each absent node that says if it lacks rows. */
void history_write_counts(struct sql *sql, const struct history_ask *ask);
void history_write_query(struct sql *sql, const struct store_query *query, const struct receipt_filter *filter);

static inline bool history_sums(enum store_query_kind kind, enum figure figure)
{
	return figure_traits[figure].column &&
	       (kind == STORE_QUERY_BREAKDOWN || (FIGURES_OF_SPEND | FIGURES_OF_UNPRICED) >> figure & 1);
}

/*
 * Reads the rows of that query, which are RowBinary, and fills in its results. 0, or -errno with the query unchanged.
 *
 *   receipts   the record
 *   groups     HISTORY_NAMES texts, u8 whether the total counts the row, u64 requests, and then
 *                of a histogram: u64 errors
 *                of latencies:   u64 errors, and for each timing an array of times and one of their counts
 *                of money:       an i64 for each figure that history_sums() accepts, and a user's name
 *   people     as in store/search/people.h
 */
enum { HISTORY_FIRST, HISTORY_SECOND, HISTORY_WORKSPACE, HISTORY_DAY, HISTORY_NAMES };
int history_read_rows(struct store_query *query, struct slice rows);

#endif
