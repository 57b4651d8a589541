/*
 * Any node responds for the whole cluster (docs/reference/cluster.md). The asker, which received the request, sends it
 * to every member, itself included. Each runs the route's ordinary handler for the same caller (part.c). The asker
 * pulls the responses in pieces (fanout.c) and merges them (merge_*.c). routes.c assigns each route its merge.
 */
#ifndef ROUTE_ADMIN_FANOUT_FANOUT_H
#define ROUTE_ADMIN_FANOUT_FANOUT_H

#include "route/serve/request/request.h"

/* Takes over an authenticated request in a cluster. Returns false if this node's handler should respond alone. */
bool fanout_takes(struct request *request);

/* Serves other members' requests. Open it before cluster_start(), and free() it. Returns NULL if out of memory. */
typedef struct shard_snapshot *fanout_snapshot(struct worker *worker); /* returns the shard's current snapshot */
struct part_server *part_server_open(struct services *services, fanout_snapshot *snapshot);

#endif
