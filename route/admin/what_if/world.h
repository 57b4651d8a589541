/*
 * A gateway for a replay: a snapshot, deployments and limits of its own, on one shard whose clock the replay sets. It
 * has no ring, no HTTP client and no store to write to, so nothing of it can reach a provider or the real gateway.
 */
#ifndef ROUTE_ADMIN_WHAT_IF_WORLD_H
#define ROUTE_ADMIN_WHAT_IF_WORLD_H

#include "route/serve/model/call.h"

struct tenant_tables;

struct world {
	struct services services;
	struct shard shard;
	struct call_shard calls;
	struct model_shard models;
	struct limit_shard limits;
	struct limit_book *book;
	struct deployments *deployments;
	struct snapshot base, *snapshot;
};

/* The settings, which are those of a file, outlive it. NULL: memory is out. */
struct world *world_open(struct settings *settings, const struct tenant_tables *stored);
void world_close(struct world *world); /* NULL is nothing */

#endif
