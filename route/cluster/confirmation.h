/* Which members have a change that an operator made here. `seq` is that of its record; 0: none was written. */
#ifndef ROUTE_CLUSTER_CONFIRMATION_H
#define ROUTE_CLUSTER_CONFIRMATION_H

#include "core/clock.h"
#include "route/cluster/cluster.h"

#define CONFIRMATION_WAIT_NS NS_PER_S /* how long the response waits for them */

bool confirmation_is_awaited(const struct gossip *gossip, uint64_t seq); /* from a live member */

/* False for a member that has left or was declared lost, since it serves nobody. */
bool confirmation_is_owed(const struct cluster *cluster, const struct gossip_member *member);

/* The names of those that lack it, as JSON with commas between. The caller frees it. NULL: out of memory. */
char *confirmation_list_missing(const struct cluster *cluster, uint64_t seq);

#endif
