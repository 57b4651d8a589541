/*
 * Kept rows in a cluster. A row stays with the node that first kept it, its owner, so no change of the members moves
 * or hides one. A node that lacks a row asks the others, and writes what continues the row back to its owner.
 *
 *   request: the operation (wire.h), the row's value        reply: the row, its serial (8), its inherited size (8)
 */
#ifndef ROUTE_KEPT_REMOTE_H
#define ROUTE_KEPT_REMOTE_H

#include "route/kept/peers.h"

/* Serves this node's rows to the others. It lives as long as the cluster. */
struct kept_service {
	struct cluster *cluster;
	struct store *store;
	uint64_t started_wall_ns;
};

void kept_service_register(struct kept_service *service); /* before cluster_start() */

/*
 * Runs the operation of `kept` on other members. True: kept_finish() follows. False: kept->result says why not. A row
 * that a silent member may have is -EHOSTUNREACH, not -ENOENT.
 */
bool kept_remote_start(struct kept *kept, enum peers_reach reach);

void kept_finish(struct kept *kept);

#endif
