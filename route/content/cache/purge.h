/* Removes the entries that match a filter, a few per message, so that the vault serves calls in between. */
#ifndef ROUTE_CONTENT_CACHE_PURGE_H
#define ROUTE_CONTENT_CACHE_PURGE_H

#include "route/content/cache/storage.h"
#include "route/content/semantic/semantic.h"

struct model_index;

struct cache_filter { /* NULL data: any */
	struct slice workspace, key_id;
	struct slice model;                    /* a name or a glob, with a NUL behind it */
	struct slice prefix;                   /* a prefix of the question */
	const struct model_index *model_index; /* which says what `model` means */
};

struct cache_purge { /* Set the first five members and zero the rest. Keep the struct until done(). */
	struct cache_filter filter;
	struct cache_versions *versions;
	struct store *store;
	struct semantic *semantic;
	void (*done)(struct cache_purge *purge, int result);
	struct vault_sweep sweep; /* sweep.removed counts the removed entries */
	struct store_sealed sealed;
	struct semantic_purge questions; /* runs after the sweep */
};

void cache_purge_start(struct cache_purge *purge, struct shard *shard);

#endif
