/*
 * Residency in a cluster. A node outside a workspace's region does not serve its keys: it forwards each request,
 * unread, to a node inside (forward.c). That one relays it to its own HTTP server (relay.c), and keeps receipt and
 * content.
 */
#ifndef ROUTE_SERVE_RESIDENCY_RESIDENCY_H
#define ROUTE_SERVE_RESIDENCY_RESIDENCY_H

#include "route/serve/request/request.h"

#include <sys/un.h>

/*
 * Before cluster_start(). `server` is where this node takes relays (proto/http/server_relay.h), and outlives it;
 * with NULL it takes none. Returns NULL when memory is out.
 */
struct residency *residency_open(struct services *services, const struct sockaddr_un *server);
void residency_close(struct residency *residency); /* NULL is nothing */

bool residency_relays(const struct residency *residency, const struct shard *shard); /* anything, on this shard */

/* Ends what this shard relays, without waiting for the other nodes to fetch the rest. */
void residency_abort(struct residency *residency, const struct shard *shard);

/* The workspace's region if this node lies outside it, else NULL. Either argument may be NULL. */
const char *residency_foreign(const struct cluster *cluster, const struct workspace_settings *workspace);

/* The region that has to serve a request whose head is there; NULL: this node may. */
const char *residency_elsewhere(const struct request *request);

/* Takes the request over. request->dialect is that of its route. */
void residency_forward(struct request *request, const char *region);
bool residency_forwards(const struct request *request); /* which has a route */

#endif
