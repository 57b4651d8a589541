/*
 * What nodes tell each other about third parties: open breakers, the cooldowns that providers state, and lockouts.
 * Hints are soft records. One that is lost costs a node the call by which it finds out for itself.
 */
#ifndef ROUTE_OUTPUTS_CLUSTER_HINTS_CLUSTER_HINTS_H
#define ROUTE_OUTPUTS_CLUSTER_HINTS_CLUSTER_HINTS_H

#include "core/shard.h"
#include "core/slice.h"

struct cluster;
struct fleet;
struct lockout;

/* Before cluster_start() and before the first shard opens. NULL: memory is out. */
struct cluster_hints *cluster_hints_open(struct cluster *cluster, struct fleet *fleet, struct lockout *lockout);
void cluster_hints_close(
	struct cluster_hints *cluster_hints); /* after the cluster's thread has stopped; NULL is nothing */

/* On a shard that has just locked one out. */
void cluster_hints_lock_address(struct cluster_hints *cluster_hints, const struct sockaddr_storage *address,
	uint64_t for_ns, struct shard *from);
void cluster_hints_lock_secret(
	struct cluster_hints *cluster_hints, struct slice secret, uint64_t for_ns, struct shard *from);

#endif
