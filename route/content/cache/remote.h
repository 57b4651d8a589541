/*
 * The cache in a cluster. Each key has an owner, by rendezvous hashing over the region's members. The node that gets a
 * response keeps it and sends a copy to the owner, which encrypts it with its own key. A miss asks only the owner and
 * does not store the reply. Nothing moves when members change: a key with a new owner costs one more provider call.
 */
#ifndef ROUTE_CONTENT_CACHE_REMOTE_H
#define ROUTE_CONTENT_CACHE_REMOTE_H

#include "route/content/cache/storage.h"

/* Serves this node's entries to other nodes. The struct must live as long as the cluster. */
struct cache_service {
	struct cluster *cluster;
	struct store *store;
	struct cache_versions *versions;
};

void cache_service_register(struct cache_service *service); /* before cluster_start() */

/* Asks for the items that this node lacks. True: read->done() follows, unless the read is ended first. */
bool cache_remote_read(struct cache_read *read);

/* Runs in the background. A removal or refresh goes to the whole region, since any node may hold the entry. */
void cache_remote_write(
	const struct cache_access *access, const struct cache_item *items, unsigned count, const struct vault_row *row);

#endif
