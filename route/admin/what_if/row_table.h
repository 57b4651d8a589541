/* Rows by name, which start as zeros. Unlike those of rows.h they have no order, and are found several times as fast.
 */
#ifndef ROUTE_ADMIN_WHAT_IF_ROW_TABLE_H
#define ROUTE_ADMIN_WHAT_IF_ROW_TABLE_H

#include "store/search/names.h"

struct row_table { /* zeroed: empty */
	struct names names;
	void **rows; /* by their name's number */
	size_t count, capacity;
};

void *row_table_add(struct row_table *table, struct slice name, size_t size); /* finds or creates; NULL: no memory */
void *row_table_find(const struct row_table *table, struct slice name);       /* NULL: there is none */
void row_table_fini(struct row_table *table);

#endif
