/*
 * The cache in a cluster. Each key has an owner, by rendezvous hashing over the region's members. The node that buys an
 * entry keeps it and sends the owner a copy, which that seals under its own key. A miss asks the owner alone, and does
 * not keep the reply. Nothing moves when the members change: a key with a new owner is bought once more.
 */
#ifndef ROUTE_CONTENT_CACHE_REMOTE_H
#define ROUTE_CONTENT_CACHE_REMOTE_H

#include "route/content/cache/storage.h"

/* Serves this node's entries to the others. It lives as long as the cluster. */
struct cache_service {
	struct cluster *cluster;
	struct store *store;
	struct cache_versions *versions;
};

void cache_service_register(struct cache_service *service); /* before cluster_start() */

/* Asks for the items that this node lacks. True: read->done() follows, unless the read is ended first. */
bool cache_remote_read(struct cache_read *read);

/* Nothing waits for it. A removal or a refresh goes to the whole region, since any node may have bought the entry. */
void cache_remote_write(
	const struct cache_access *access, const struct cache_item *items, unsigned count, const struct vault_row *row);

#endif
