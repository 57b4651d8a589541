/* Appends to a query's response, which grows in query->json. The functions return 0 or -ENOMEM. */
#ifndef STORE_SEARCH_PAGE_H
#define STORE_SEARCH_PAGE_H

#include "store/store.h"

int page_add(struct store_query *query, struct slice bytes);

/* Prints the receipt in the query's format, and increments query->count. */
int page_add_receipt(struct store_query *query, const struct receipt *receipt, uint64_t place);

#endif
