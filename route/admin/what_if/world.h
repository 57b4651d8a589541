/*
 * A gateway for a replay: its own snapshot, deployments and limits, on one shard whose clock the replay sets. It has no
 * ring, no HTTP client and no store to write to, so it cannot reach a provider or the real gateway.
 */
#ifndef ROUTE_ADMIN_WHAT_IF_WORLD_H
#define ROUTE_ADMIN_WHAT_IF_WORLD_H

#include "route/serve/model/state/call.h"

struct other_budget;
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

/* `settings` come from a file. They and `stored` must outlive the world. `budget` may be NULL. NULL: out of memory. */
struct world *world_open(
	struct settings *settings, const struct tenant_tables *stored, const struct other_budget *budget);
void world_close(struct world *world); /* accepts NULL */

#endif
