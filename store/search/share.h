/*
 * The spend of some teams or workspaces alone. The running totals know it by day, workspace and team. Any other sum,
 * any in a time zone, and any that spend_needs_receipts(), comes from receipts. It is exact or refused: the totals tell
 * how many receipts there were.
 */
#ifndef STORE_SEARCH_SHARE_H
#define STORE_SEARCH_SHARE_H

#include "store/search/edges.h"

/*
 * For such a query of spend. It fills in query->spend_export->edges with all rows of the answer, and those of
 * workspaces. Its errors are those of edges_collector, and -E2BIG.
 */
extern const struct collector share_collector;

/* Widens a filter of whole days to one that the running totals know, and counts its calls by them. 0 or -errno. */
int share_count(struct kv *kv, struct receipt_filter *filter, uint64_t *calls);

#endif
