/*
 * Residency in a cluster. A node outside a workspace's region does not serve its keys: it forwards each request,
 * unread, to a node inside (forward.c). That one relays it to its own HTTP server (relay.c), and keeps receipt and
 * content. A request about a file or a batch of another node takes the same way.
 */
#ifndef ROUTE_SERVE_RESIDENCY_RESIDENCY_H
#define ROUTE_SERVE_RESIDENCY_RESIDENCY_H

#include "route/serve/request/request.h"

#include <sys/un.h>

/*
 * Call before cluster_start(). `server` is where this node accepts relays (proto/http/server_relay.h), and must outlive
 * the result; with NULL the node accepts none. Returns NULL when out of memory.
 */
struct residency *residency_open(struct services *services, const struct sockaddr_un *server);
void residency_close(struct residency *residency); /* accepts NULL */

bool residency_relays(const struct residency *residency, const struct shard *shard); /* any on this shard */

/* Ends what this shard relays, without waiting for the other nodes to fetch the rest. */
void residency_abort(struct residency *residency, const struct shard *shard);

/* The workspace's region if this node lies outside it, else NULL. Either argument may be NULL. */
const char *residency_foreign(const struct cluster *cluster, const struct workspace_settings *workspace);

/* The region that must serve a request whose head has arrived, or NULL if this node may serve it. */
const char *residency_elsewhere(const struct request *request);

/* Takes the request over. request->dialect is that of its route. */
void residency_forward(struct request *request, const char *region);
void residency_forward_to(struct request *request, uint64_t node); /* likewise, once the whole body is there */
bool residency_forwards(const struct request *request);            /* the request must have a route */

#endif
