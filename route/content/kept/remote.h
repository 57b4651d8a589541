/*
 * Kept rows in a cluster. A row stays with the node that first kept it, its owner, so no change of the members moves
 * or hides one. A session's id names its owner. A response's id may be a provider's, so all members are asked for it.
 * What continues a row is written back to its owner.
 *
 *   request: the operation (wire.h), the row's value        reply: the row, its serial (8), its inherited size (8)
 */
#ifndef ROUTE_CONTENT_KEPT_REMOTE_H
#define ROUTE_CONTENT_KEPT_REMOTE_H

#include "route/content/kept/peers.h"

/* Serves this node's rows to other nodes. The struct must live as long as the cluster. */
struct kept_service {
	struct cluster *cluster;
	struct store *store;
	uint64_t started_wall_ns;
};

void kept_service_register(struct kept_service *service); /* before cluster_start() */

/*
 * Runs the operation of `kept` on other members. True: kept_finish() follows. False: kept->result says why not. If an
 * unreachable member may have the row, the result is -EHOSTUNREACH, not -ENOENT.
 */
bool kept_remote_start(struct kept *kept, enum peers_reach reach);

/* The same, for a row that this node lacks: asks its owner if the name identifies one, else all members. */
bool kept_remote_find(struct kept *kept);

/* Copies the row that was just put, which never changes, to a second node of the region, in the background. */
void kept_remote_copy(struct kept *kept);

/* A session's id ends in its owner's tag, and so do the names of its rows. */
enum { KEPT_TAG_BYTES = 12 };
void kept_node_tag(const struct cluster_member *member, char tag[static KEPT_TAG_BYTES]);

void kept_finish(struct kept *kept);

#endif
