#include "route/admin/what_if/world.h"

#include "route/control/tenancy/tenancy.h"
#include "route/serve/model/shard.h"

#include <stdlib.h>

enum { ARENA_BLOCKS_KEPT = 64, VIEW_BYTES = 4096 };

static void alert_nobody(struct limit_shard *owner, const struct limit_subject *subject, uint32_t day,
	const struct budget_refusal *refusal)
{
	(void)owner;
	(void)subject;
	(void)day;
	(void)refusal;
}

/* Avoids snapshot_make(), which reads certificates. */
static bool open_snapshot(struct world *world, struct settings *settings, const struct tenant_tables *stored)
{
	struct tenancy_version version;
	struct settings_ref *made;

	world->base = (struct snapshot){.settings = settings,
		.model_index = model_index_make(settings),
		.deployments = deployment_view_make(world->deployments, settings),
		.ref = {.settings = settings, .count = 1}};
	if (!world->base.model_index || !world->base.deployments ||
		!tenancy_version_make(&version, &world->base.ref, stored))
		return false;
	made = snapshot_make_version(&version, world->deployments, world->book, NULL);
	world->snapshot = made ? snapshot_of(made) : NULL;
	return made != NULL;
}

struct world *world_open(struct settings *settings, const struct tenant_tables *stored)
{
	static const struct limit_hooks hooks = {.budgets_changed = alert_nobody};
	struct world *world = aligned_alloc(_Alignof(struct world), sizeof(*world));

	if (!world)
		return NULL;
	memset(world, 0, sizeof(*world));
	arena_pool_init(&world->shard.arenas, ARENA_BLOCKS_KEPT);
	world->services.shard_count = 1;
	world->calls.worker = (struct worker){.services = &world->services,
		.shard = &world->shard,
		.json = json_parser_open(VIEW_BYTES),
		.limits = &world->limits};
	world->calls.models = &world->models;
	world->models.kind = &model_call_kind;
	world->book = limit_book_open(1);
	if (!world->calls.worker.json || !world->book || deployments_open(&world->deployments, 1) < 0 ||
		!open_snapshot(world, settings, stored)) {
		world_close(world);
		return NULL;
	}
	limit_shard_open(&world->limits, &world->shard, world->book, &hooks);
	world->limits.table = world->snapshot->limits;
	return world;
}

void world_close(struct world *world)
{
	if (!world)
		return;
	snapshot_give(&world->snapshot);
	deployment_view_free(world->base.deployments);
	if (world->base.model_index)
		model_index_free(world->base.model_index);
	deployments_close(world->deployments);
	if (world->book)
		limit_book_close(world->book);
	json_parser_close(world->calls.worker.json);
	freelist_fini(&world->models.spare_calls);
	arena_pool_fini(&world->shard.arenas);
	free(world);
}
