#include "route/admin/what_if/world.h"

#include "route/admin/what_if/what_if.h"
#include "route/control/tenancy/tenancy.h"
#include "route/control/tenancy/tenant_index.h"
#include "route/serve/model/shard.h"

#include <stdlib.h>

enum { ARENA_BLOCKS_KEPT = 64, VIEW_BYTES = 4096 };

static void alert_nobody(struct limit_shard *, const struct limit_subject *, uint32_t, const struct budget_refusal *)
{
}

/* The running gateway uses the stored tenant too, so `tables` get a copy that may change. False: out of memory. */
static bool unshare_tenant(struct tenant_tables *tables, enum tenant_kind kind, struct slice id)
{
	struct tenant *shared = trie_get(&tables->of[kind], id);
	struct tenant *copy = shared ? tenant_of_declared(kind, &shared->item) : NULL;
	bool done;

	if (!copy)
		return !shared;
	copy->declared = false;
	copy->meta = shared->meta;
	done = tenant_tables_put(tables, copy);
	tenant_give(&copy);
	return done;
}

static void replace_amounts(struct tenant *tenant, const struct other_budget *other)
{
	struct budget_settings *budget = tenant->kind == TENANT_KEY    ? &tenant->item.key.budget
					 : tenant->kind == TENANT_TEAM ? &tenant->item.team.budget
								       : &tenant->item.workspace.budget;

	memcpy(budget->nusd, other->nusd, sizeof(budget->nusd));
}

/* An index makes its own copies of the declared tenants. */
static bool make_version(struct tenancy_version *version, struct settings_ref *base, const struct tenant_tables *stored,
	const struct other_budget *budget)
{
	struct slice id = slice_of_string(budget ? budget->id : NULL);
	struct tenant_tables own = tenant_tables_share(stored);
	bool made = (!id.size || unshare_tenant(&own, budget->kind, id)) && tenancy_version_make(version, base, &own);
	struct tenant *tenant = made && id.size ? trie_get(&version->tenants->by_id[budget->kind], id) : NULL;

	if (tenant)
		replace_amounts(tenant, budget);
	tenant_tables_fini(&own);
	return made;
}

/* Avoids snapshot_make(), which reads certificates. */
static bool open_snapshot(struct world *world, struct settings *settings, const struct tenant_tables *stored,
	const struct other_budget *budget)
{
	struct tenancy_version version;
	struct settings_ref *made;

	world->base = (struct snapshot){.settings = settings,
		.model_index = settings->model_index,
		.deployments = deployment_view_make(world->deployments, settings),
		.ref = {.settings = settings, .count = 1}};
	if (!world->base.deployments || !make_version(&version, &world->base.ref, stored, budget))
		return false;
	made = snapshot_make_version(&version, world->deployments, world->book, NULL);
	world->snapshot = made ? snapshot_of(made) : NULL;
	return made != NULL;
}

struct world *world_open(
	struct settings *settings, const struct tenant_tables *stored, const struct other_budget *budget)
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
		!open_snapshot(world, settings, stored, budget)) {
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
	deployments_close(world->deployments);
	if (world->book)
		limit_book_close(world->book);
	json_parser_close(world->calls.worker.json);
	freelist_fini(&world->models.spare_calls);
	arena_pool_fini(&world->shard.arenas);
	free(world);
}
