/*
 * Answers a query of the store from the ClickHouse table instead. The query is already parsed and bound to its caller.
 * history_sql.c translates it, and history_rows.c hands the table's rows to the store's own writers of responses.
 */
#ifndef ROUTE_OUTPUTS_SINKS_HISTORY_H
#define ROUTE_OUTPUTS_SINKS_HISTORY_H

#include "core/text.h"
#include "store/spend.h"

struct cluster;
struct receiver;
struct sink_home;

enum { HISTORY_ABSENT_MAX = 100 }; /* so that clients accept the header that names them */

/* A node that is down or gone, and what the daily totals say about it. */
struct history_node {
	uint64_t id;
	struct slice name;
	uint64_t receipts;
	char first_date[sizeof("2026-01-31") - 1]; /* of those receipts */
	bool is_unsure;                            /* it may have had more */
	bool is_missing;                           /* Out: the table may lack some of its receipts. */
};

/* Those that have a share in a sum. Their receipts are counted in these UTC days, both included, and these bounds. */
struct history_absent {
	struct history_node *nodes;
	unsigned count;
	uint32_t from_day, to_day;
	const struct bounds *bounds;
	struct text header;   /* room for their names, which the asker writes */
	bool totals_have_all; /* the daily totals can answer the query for all of them */
};

static inline bool history_suits_totals(const struct store_query *query)
{
	return query->kind == STORE_QUERY_SPEND && !query->time_zone.data && !spend_needs_receipts(query);
}

/* Its owner keeps it, and the query, until done() runs on the query's shard. */
struct history_ask {
	struct letter message;
	void (*done)(struct letter *message);
	/* A query of spend has a `spend_export`, and gets only that one's `edges`: the store prints them. */
	struct store_query *query;
	const struct cluster *cluster; /* NULL: the node is alone */
	struct slice workspace;        /* the only one of the caller's key; NULL data: the query tells */
	struct history_absent absent;
	bool resumes;        /* an earlier piece of this response came from the table */
	bool answered;       /* Out. If false, the query is unchanged. */
	struct sinks *sinks; /* private to sinks.c */
};

/* On the sinks' thread. `table` is NULL if no sink answers queries. */
void history_answer(struct history_ask *ask, struct sink_home *home, struct receiver *table);
void history_cancel(struct sink_home *home); /* so that a stop need not wait */

/*
 * A list's cursor has this bit, a tick of time, and how many receipts of that tick were listed. The nodes can go on
 * from it, although they repeat those few.
 */
#define HISTORY_CURSOR (UINT64_C(1) << 62)
enum { HISTORY_TICK_NS = 16000, HISTORY_TIES_BITS = 14 };

/* Returns the time before which the rest of the list lies; 0 if the cursor is not the table's. */
static inline uint64_t history_cursor_end_ns(uint64_t cursor)
{
	return cursor >> 62 == 1 ? (((cursor - HISTORY_CURSOR) >> HISTORY_TIES_BITS) + 1) * HISTORY_TICK_NS : 0;
}

static inline uint64_t history_cursor_ties(uint64_t cursor)
{
	return cursor % (1u << HISTORY_TIES_BITS);
}

#endif
