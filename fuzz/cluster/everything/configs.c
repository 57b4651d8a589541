/*
 * Shared configuration. A simulated node has no control thread, so this file plays its part towards the real
 * config_exchange.h, in the order of tools/tollgate/editor/shared.c. A version is the set of the changes in it.
 */
#include "fuzz/cluster/everything/everything.h"
#include "store/sealed.h"

#define P22 "P22 a confirmed change stays"
#define LOOK_NS (100 * NS_PER_MS)
#define CATCH_UP_NS (5 * NS_PER_S)
#define CONFIRM_NS (10 * NS_PER_S)

static struct config_exchange *exchange_of(const struct machine *machine)
{
	return machine->state == MACHINE_UP ? node_config_exchange(machine->node) : NULL;
}

static void adopt(struct machine *machine, struct config_version version)
{
	struct site *site = site_of(machine);

	site->config = version;
	site->offered_start = machine->starts;
	config_exchange_offer(exchange_of(machine), &(struct config_offer){.served = version.stamp,
							    .shares = true,
							    .has_providers = true,
							    .version = slice_of(&version, sizeof(version))});
}

static void follow(struct machine *machine)
{
	struct site *site = site_of(machine);
	struct config_version version;
	char *bytes;
	size_t size;

	if (site->offered_start != machine->starts)
		adopt(machine, site->config);
	if (!config_exchange_take(exchange_of(machine), &bytes, &size))
		return;
	if (size != sizeof(version))
		broken(machine->world->sim, P22, "%s fetched a version of %zu bytes", machine->name, size);
	memcpy(&version, bytes, size);
	sealed_free(bytes, size);
	if (config_stamp_is_after(version.stamp, site->config.stamp))
		adopt(machine, version);
}

/* A pause stops a control thread too, so none begins a change while a machine may be paused. */
void configs_change(struct history *history)
{
	struct config_edits *edits = &history->edits;
	struct machine *machine = clients_pick(history);

	if (!machine || edits->author || edits->count == CHANGES_MAX ||
		site_of(machine)->offered_start != machine->starts)
		return;
	if (history->world->outage_until_ns > sim_now_ns(history->world->sim))
		return;
	edits->author = machine;
	edits->author_start = machine->starts;
	edits->stamp = (struct config_stamp){0};
	edits->until_ns = sim_now_ns(machine->world->sim) + CATCH_UP_NS;
	config_exchange_catch_up(exchange_of(machine));
}

static void publish(struct config_edits *edits, const struct config_view *view)
{
	struct sim *sim = edits->author->world->sim;
	struct config_version next = site_of(edits->author)->config;

	next.stamp.generation = MAX(view->generation_max, next.stamp.generation) + 1;
	next.stamp.id = rand_u64(sim_rand(sim)) | 1;
	next.changes |= 1u << edits->count;
	edits->versions[edits->count++] = next.changes;
	edits->stamp = next.stamp;
	edits->until_ns = sim_now_ns(sim) + CONFIRM_NS;
	adopt(edits->author, next);
}

/* Returns whether the change has ended. */
static bool advance(struct config_edits *edits)
{
	struct config_view view;

	if (!exchange_of(edits->author) || edits->author->starts != edits->author_start ||
		sim_now_ns(edits->author->world->sim) >= edits->until_ns)
		return true;
	config_exchange_view(exchange_of(edits->author), &view);
	if (!edits->stamp.id && view.caught_up && !view.outdated)
		publish(edits, &view);
	else if (!edits->stamp.id)
		return view.caught_up;
	if (config_view_is_overruled(&view, edits->stamp))
		return true;
	if (!config_view_has_stored(&view, edits->stamp))
		return false;
	edits->confirmed |= 1u << (edits->count - 1);
	served(SERVED_CONFIG_CHANGE);
	return true;
}

/* A control thread fetches nothing while it makes a change. */
static void on_look(struct sim_event *event)
{
	struct history *history = container_of(event, struct history, edits.look);
	struct config_edits *edits = &history->edits;
	struct world *world = history->world;

	if (edits->author && advance(edits))
		edits->author = NULL;
	for (struct machine *machine = world->machines; machine < world->machines + world->machine_count; machine++)
		if (machine != edits->author && exchange_of(machine))
			follow(machine);
	sim_after(world->sim, event, LOOK_NS);
}

void configs_begin(struct history *history)
{
	history->edits.look.run = on_look;
	if (history->world->exchanges_config)
		sim_after(history->world->sim, &history->edits.look, 0);
}

static bool all_serve_one(struct world *world)
{
	const struct config_version *first = NULL;

	for (struct machine *machine = world->machines; machine < world->machines + world->machine_count; machine++) {
		if (machine->state != MACHINE_UP)
			continue;
		first = first ? first : &site_of(machine)->config;
		if (site_of(machine)->config.stamp.id != first->stamp.id)
			return false;
	}
	return true;
}

/* The manual lets an earlier change win that its author, being cut off, could neither confirm nor pass on. */
static bool had_rival(const struct config_edits *edits, unsigned change, uint64_t served)
{
	return served & ~edits->confirmed & ~edits->versions[change] & ((1u << change) - 1);
}

/* A rolled-back voter answers for its old id until a member tells it of the changes that it has forgotten. */
static bool majorities_overlap(struct history *history)
{
	const struct site *source = history->accident.source;

	return history->world->seed_count > 1 && !operator_may_lack_majority(history) &&
	       !(source && source->rolled_back && source->config.stamp.id != history->accident.config.stamp.id);
}

void configs_judge(struct history *history)
{
	struct world *world = history->world;
	const struct config_edits *edits = &history->edits;
	uint64_t changes;

	if (!world_run_until(world, 30 * NS_PER_S, all_serve_one))
		broken(world->sim, P22, "the nodes serve different versions");
	changes = site_of(clients_pick(history))->config.changes;
	for (unsigned i = 0; i < edits->count && majorities_overlap(history); i++)
		if ((edits->confirmed & ~changes) >> i & 1 && !had_rival(edits, i, changes))
			broken(world->sim, P22, "change %u was confirmed, and the nodes serve %#" PRIx64, i, changes);
}
