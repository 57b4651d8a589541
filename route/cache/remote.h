/*
 * The cache in a cluster. An entry stays with the node that bought it. A miss asks the other nodes of the region, and
 * what they send is not copied, so a purge leaves nothing behind. A new entry removes the older ones of its key there.
 *
 *   request: what is wanted (1), a wall time (8), the workspace, the keys      reply to a read: a slice for each key
 */
#ifndef ROUTE_CACHE_REMOTE_H
#define ROUTE_CACHE_REMOTE_H

#include "route/cache/storage.h"

/* Serves this node's entries to the others. It lives as long as the cluster. */
struct cache_service {
	struct cluster *cluster;
	struct store *store;
	struct cache_versions *versions;
};

void cache_service_register(struct cache_service *service); /* before cluster_start() */

/* Asks for the items that this node lacks. True: read->done() follows, unless the read is ended first. */
bool cache_remote_read(struct cache_read *read);

void cache_remote_outdate(const struct cache_access *access, const struct cache_item *items, unsigned count);

#endif
