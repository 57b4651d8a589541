/* Reads the running totals (counters.h) that a query of spend covers, and adds up each name's days on the way. */
#ifndef STORE_SPEND_TOTALS_H
#define STORE_SPEND_TOTALS_H

#include "store/kv.h"
#include "store/store.h"

struct spend_rows { /* zeroed: empty */
	struct spend_row {
		size_t at, size; /* of its name, among the names */
		struct counter counter;
	} *list;
	size_t count, capacity;
	char *names;
	size_t names_size, names_capacity;
};

int spend_rows_append(struct spend_rows *rows, struct slice name, const struct counter *counter); /* -E2BIG, -ENOMEM */
void spend_rows_fini(struct spend_rows *rows);

static inline struct slice spend_row_name(const struct spend_rows *rows, const struct spend_row *row)
{
	return slice_of(rows->names ? rows->names + row->at : "", row->size);
}

/* Any result but 0 ends the reading, and an error is its result. */
typedef int spend_visit(void *context, struct slice name, const struct counter *sum);

/*
 * Visits the names that follow `after` (NULL data: all) in their order. In a daily export a name begins with its day.
 * The memory that this takes grows with the days, and not with the names.
 */
int spend_totals_read(
	struct kv *kv, const struct store_query *query, struct slice after, spend_visit *visit, void *context);

#endif
