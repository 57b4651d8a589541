/*
 * Stored rows in a cluster. A row stays with the node that first kept it, its owner, so no change of the members moves
 * or hides one. A session's id names its owner. A response's id may be a provider's, so all members are asked for it.
 * What continues a row is written back to its owner.
 *
 *   request: the operation (wire.h), the row's value        reply: the row, its serial (8), its inherited size (8)
 */
#ifndef ROUTE_CONTENT_STORED_REMOTE_H
#define ROUTE_CONTENT_STORED_REMOTE_H

#include "route/content/stored/peers.h"

/* Serves this node's rows to other nodes. The struct must live as long as the cluster. */
struct stored_service {
	struct cluster *cluster;
	struct store *store;
	uint64_t started_wall_ns;
	cluster_handler *other; /* gets the requests whose first byte is STORED_OTHER_MIN or more */
	void *other_context;
};

enum { STORED_OTHER_MIN = 0x80 };

void stored_service_register(struct stored_service *service); /* before cluster_start() */

/*
 * Runs the operation of `stored` on other members. True: stored_finish() follows. False: stored->result says why not.
 * If an unreachable member may have the row, the result is -EHOSTUNREACH, not -ENOENT.
 */
bool stored_remote_start(struct stored_content *stored, enum peers_reach reach);

/* The same, for a row that this node lacks: asks its owner if the name identifies one, else all members. */
bool stored_remote_find(struct stored_content *stored);

/* Copies the row that was just put, which never changes, to a second node of the region, in the background. */
void stored_remote_copy(struct stored_content *stored);

/* Copies the row that is being put to all other nodes, in the background. */
void stored_remote_spread(struct stored_content *stored);

/* A session's id ends in its owner's tag, and so do the names of its rows. */
enum { STORED_TAG_BYTES = 12 };
void stored_node_tag(const struct cluster_member *member, char tag[static STORED_TAG_BYTES]);

void stored_finish(struct stored_content *stored);

#endif
