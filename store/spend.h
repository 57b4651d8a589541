/* What was spent, by a dimension of the running totals (counters.h), over all time or over days. */
#ifndef STORE_SPEND_H
#define STORE_SPEND_H

#include "store/kv.h"
#include "store/store.h"

/* An export goes by name, `limit` rows a query, so that new spend cannot move a row from one piece to another. */
struct spend_export {
	bool daily; /* a row for each day and name, by day */
	/* A statement's rows add up to all spend: see gather_statement(). One by tag has the values of one tag. */
	bool is_statement;
	struct slice tag;
	size_t last_bytes;
	char last[COUNTER_KEY_BYTES_MAX]; /* the name at which the piece before ended, if the query has a cursor */
};

/* In the reader's thread, after the counters' rows were written: fills in query->json and result. */
void spend_answer(struct kv *kv, struct store_query *query);

#endif
