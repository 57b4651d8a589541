/* Removes the entries that match a filter, a few with each message, so that the vault serves calls in between. */
#ifndef ROUTE_CONTENT_CACHE_PURGE_H
#define ROUTE_CONTENT_CACHE_PURGE_H

#include "route/content/cache/storage.h"
#include "route/content/semantic/semantic.h"

struct cache_filter { /* NULL data: any */
	struct slice workspace, key_id;
	struct slice model;  /* a glob, with a NUL behind it */
	struct slice prefix; /* of the question */
};

struct cache_purge { /* zeroed but for the first five; it lives until done() */
	struct cache_filter filter;
	struct cache_versions *versions;
	struct store *store;
	struct semantic *semantic;
	void (*done)(struct cache_purge *purge, int result);
	struct vault_sweep sweep; /* `removed` counts them */
	struct store_sealed sealed;
	struct semantic_purge questions; /* follows the sweep */
};

void cache_purge_start(struct cache_purge *purge, struct shard *shard);

#endif
