/*
 * Hints that nodes send each other about third parties: open breakers, providers' cooldowns, and lockouts. Hints are
 * soft records: if one is lost, a node only spends one call to find out for itself.
 */
#ifndef ROUTE_OUTPUTS_CLUSTER_HINTS_CLUSTER_HINTS_H
#define ROUTE_OUTPUTS_CLUSTER_HINTS_CLUSTER_HINTS_H

#include "core/shard.h"
#include "core/slice.h"

struct cluster;
struct deployments;
struct lockout;

/* Call before cluster_start() and before the first shard opens. NULL: out of memory. */
struct cluster_hints *cluster_hints_open(
	struct cluster *cluster, struct deployments *deployments, struct lockout *lockout);
void cluster_hints_close(
	struct cluster_hints *cluster_hints); /* after the cluster's thread has stopped; accepts NULL */

/* Call these on the shard that has just locked out the address or the secret. */
void cluster_hints_lock_address(struct cluster_hints *cluster_hints, const struct sockaddr_storage *address,
	uint64_t for_ns, struct shard *from);
void cluster_hints_lock_secret(
	struct cluster_hints *cluster_hints, struct slice secret, uint64_t for_ns, struct shard *from);

#endif
