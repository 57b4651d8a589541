/*
 * Any node answers for all (docs/reference/cluster.md). The node that is asked sends the request to every member,
 * itself included. Each runs the route's ordinary handler for the same caller (part.c), and the asker pulls those
 * answers piece by piece (fanout.c) and merges them (merge_*.c). routes.c says which route merges how.
 */
#ifndef ROUTE_ADMIN_FANOUT_FANOUT_H
#define ROUTE_ADMIN_FANOUT_FANOUT_H

#include "route/serve/request/request.h"

/* For an authenticated page in a cluster. False: this node's handler answers it alone. */
bool fanout_takes(struct request *request);

/* Serves the other members' requests. It opens before cluster_start(), and is freed with free(). NULL: no memory. */
typedef struct shard_snapshot *fanout_snapshot(struct worker *worker); /* the shard's current one */
struct part_server *part_server_open(struct services *services, fanout_snapshot *snapshot);

#endif
