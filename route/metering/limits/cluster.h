/* What the book of limits has in a cluster. */
#ifndef ROUTE_METERING_LIMITS_CLUSTER_H
#define ROUTE_METERING_LIMITS_CLUSTER_H

#include "route/metering/escrow/service.h"
#include "route/metering/limits/limits.h"
#include "route/metering/totals/totals.h"

/* Opens the escrow and the totals, before anything is bound and before cluster_start(). False: out of memory. */
bool limit_book_join(struct limit_book *book, struct cluster *cluster, struct store *store);
struct escrow_service *limit_book_escrow(const struct limit_book *book); /* NULL: there is no cluster */
struct totals *limit_shard_totals(const struct limit_shard *shard);      /* likewise */
bool limit_shard_awaits_owner(const struct limit_shard *shard);          /* a new cluster has no owner node yet */

/* These tell what a balance or allowance has paid beyond this node's receipts. Any thread. */
const struct escrow_share *limit_balance_share(const struct limit_book *book, struct balance_meter *balance);
int64_t limit_allowance_elsewhere(const struct limit_book *book, const struct allowance *allowance, uint32_t day);

#endif
