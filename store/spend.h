/* What was spent, by a dimension of the running totals (counters.h), over all time or over days. */
#ifndef STORE_SPEND_H
#define STORE_SPEND_H

#include "store/kv.h"
#include "store/store.h"

enum { SPEND_ROWS_MAX = 262144 }; /* days times names; beyond, the range has to be narrower */

/* An export goes by name, `limit` rows a query, so that new spend cannot move a row from one piece to another. */
struct spend_export {
	bool daily; /* a row for each day and name, by day */
	/* A statement's rows add up to all spend: see gather_statement(). One by tag has the values of one tag. */
	bool is_statement;
	struct slice tag;
	struct edges *edges; /* of days in the query's time zone: the first piece sums them, for spend_export_fini() */
	bool has_all_in_edges; /* the caller has made `edges`, and the counters are not read */
	size_t last_bytes;
	char last[COUNTER_KEY_BYTES_MAX]; /* the name at which the piece before ended, if the query has a cursor */
};

/* In the reader's thread, after the counters' rows were written: fills in query->json and result. */
bool spend_answer(struct kv *kv, struct store_query *query); /* false: call again for the next slice */

void spend_export_fini(struct spend_export *export); /* while no query runs */

#endif
