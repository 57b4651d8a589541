/* What was spent, by a dimension of the running totals (counters.h), over all time or over days. */
#ifndef STORE_SPEND_H
#define STORE_SPEND_H

#include "store/kv.h"
#include "store/store.h"

enum {
	SPEND_NAMES_MAX = 1000000, /* that one query holds in memory; beyond, its range has to be narrower */
	SPEND_ROWS_MAX = 262144,   /* of edges, of a day's summaries, and of what other nodes or ClickHouse sum */
};

/* An export goes by name, `limit` rows a query, so that new spend cannot move a row from one piece to another. */
struct spend_export {
	bool daily; /* a row for each day and name, by day */
	/* A statement's rows add up to all spend: see gather_statement(). One by tag has the values of one tag. */
	bool is_statement;
	bool is_of_month; /* any statement, whose expired receipts count too: search/summaries.h */
	bool names_teams; /* a row of CSV ends with the name that the query's namer has for its workspace, NUL and team */
	struct slice tag;
	struct spend_rows *statement; /* all its rows: the first piece gathers them, for spend_export_fini() */
	struct edges *edges; /* of days in the query's time zone: the first piece sums them, for spend_export_fini() */
	bool has_all_in_edges; /* the caller has made `edges`, and the counters are not read */
	size_t last_bytes;
	char last[COUNTER_KEY_BYTES_MAX]; /* the name at which the piece before ended, if the query has a cursor */
};

static inline bool spend_is_split(const struct store_query *query)
{
	return query->then == DIMENSION_MODEL || query->then == DIMENSION_PROVIDER || query->then == DIMENSION_USER ||
	       query->then == DIMENSION_CREDENTIAL || query->then == DIMENSION_REQUESTED_MODEL;
}

/* Reads a statement's `then`. False: its rows cannot be split by that. */
static inline bool spend_read_then(struct slice name, struct store_query *query)
{
	query->then = 0;
	while (query->then < DIMENSION_NONE && !slice_equal(name, slice_of_string(dimension_names[query->then])))
		query->then++;
	return spend_is_split(query);
}

/* A user's name belongs to a workspace, which a key's row does not have. */
static inline bool spend_has_user_names(const struct store_query *query)
{
	return query->dimension == COUNTER_USER || (query->then == DIMENSION_USER && query->dimension != COUNTER_KEY);
}

static inline bool spend_has_filter(const struct store_query *query)
{
	const struct slice *equals = query->filter.equals;

	return equals[DIMENSION_TEAM].data || equals[DIMENSION_KEY].data || equals[DIMENSION_USER].data;
}

/* The running totals know one dimension at a time. Such a query has a `spend_export` in any format. */
static inline bool spend_needs_receipts(const struct store_query *query)
{
	return spend_is_split(query) || spend_has_filter(query);
}

/* In the reader's thread, after the counters' rows were written: fills in query->json and result. */
bool spend_answer(struct kv *kv, struct store_query *query); /* false: call again for the next slice */

void spend_export_fini(struct spend_export *export); /* while no query runs */

#endif
