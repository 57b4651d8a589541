/*
 * Scripts for situations that few storms bring about. They have the clients, the provider and the judge of
 * `everything`, and three voters, of which n0 owns the money. The seed varies only the timing.
 */
#include <stdlib.h>

#include "fuzz/cluster/everything/everything.h"
#include "store/disk.h"
#include "store/disk_sim.h"

#define RESERVATIONS_PATH "/data/reservations"
#define STEP_NS (100 * NS_PER_MS)
#define SMALL_CALL_NUSD (BUDGET_NUSD / 1000)
#define LARGE_CALL_NUSD (BUDGET_NUSD / 10)

enum { VOTERS = 3, LINE_TOKENS = 20000 /* a batch costs three tenths of the budget */ };

static void on_tick(struct sim_event *event)
{
	struct history *history = container_of(event, struct history, tick);

	operator_watch(history);
	sim_after(history->world->sim, event, STEP_NS);
}

static struct history *begin(uint64_t seed, unsigned spare_count)
{
	struct world *world = world_open(seed, 0);
	struct history *history = history_open(world);

	world->seed_count = VOTERS;
	world->spare_count = spare_count;
	world->machine_count = VOTERS + spare_count;
	world->region_count = world->shard_count = 1;
	world->durability = "power";
	world->exchanges_config = true;
	history->tick.run = on_tick;
	history_begin(history);
	world_run(world, sim_between(world->sim, 0, NS_PER_S));
	return history;
}

static void call(struct machine *machine, int64_t nusd)
{
	const struct ask *ask = ask_wait(clients_call(machine, PAYER_BUDGET, nusd)->first);

	if (ask->status != 200)
		broken(machine->world->sim, SCRIPT_PROPERTY, "%s answered a call with %u", machine->name, ask->status);
}

/*
 * The provider bills a call, and a power cut keeps the node from booking it. Such a cut may take the call's
 * reservation, and this one always does. So only the node's block still covers the call.
 */
static void cut_call(struct machine *machine)
{
	const struct order *order = clients_call(machine, PAYER_BUDGET, LARGE_CALL_NUSD);
	uint64_t bytes = 0;
	char *before;

	sim_disk_use(machine->disk);
	disk_read_head(RESERVATIONS_PATH, &(char){0}, 1, &bytes);
	before = sim_alloc(bytes);
	disk_read_head(RESERVATIONS_PATH, before, bytes, &bytes);
	sim_disk_use(NULL);
	WORLD_AWAIT(machine->world, order->arrived_ns);
	machine_crash(machine, true);
	sim_disk_use(machine->disk);
	if (disk_write_head(RESERVATIONS_PATH, before, bytes) < 0)
		broken(machine->world->sim, SCRIPT_PROPERTY, "%s has no " RESERVATIONS_PATH, machine->name);
	sim_disk_use(NULL);
	free(before);
	WORLD_AWAIT(machine->world, machine->state == MACHINE_UP);
	world_run(machine->world, 2 * NS_PER_S);
}

static struct order *start_batch(struct machine *machine, uint64_t duration_ns)
{
	struct order *batch = clients_upload(machine, LINE_TOKENS);

	batch->batch_ns = duration_ns;
	WORLD_AWAIT(machine->world, batch->has_batch);
	world_run(machine->world, NS_PER_S);
	return batch;
}

/* A node that has written off a call stops while its batch runs. A call at another node asks for too much. */
static uint64_t stop_during_batch(uint64_t seed)
{
	struct history *history = begin(seed, 0);
	struct world *world = history->world;
	struct machine *stopped = &world->machines[1];

	cut_call(stopped);
	start_batch(stopped, 15 * NS_PER_S);
	stopped->gone = true;
	machine_drain(stopped);
	WORLD_AWAIT(world, stopped->state == MACHINE_DOWN);
	ask_wait(clients_overreach(&world->machines[0], PAYER_BUDGET)->first);
	stopped->gone = false;
	return history_end(history);
}
WORKLOAD(stop_during_batch, .on_request = true);

/* The author of a change is cut off as it publishes the change, and then loses its disk. */
static uint64_t lost_author(uint64_t seed)
{
	struct history *history = begin(seed, 0);
	struct machine *author;

	configs_change(history);
	author = history->edits.author;
	WORLD_AWAIT(history->world, history->edits.stamp.id);
	world_isolate(author, 2 * NS_PER_S);
	operator_destroy_after(author, NS_PER_S);
	world_run(history->world, 2 * NS_PER_S);
	return history_end(history);
}
WORKLOAD(lost_author, .on_request = true);

/* A node books a batch, and is then restored from a backup in which that batch still runs. */
static uint64_t restored_batch(uint64_t seed)
{
	struct history *history = begin(seed, 0);
	struct world *world = history->world;
	struct machine *restored = &world->machines[1];
	const struct order *batch = start_batch(restored, 3 * NS_PER_S);

	accidents_take_image(restored);
	WORLD_AWAIT(world, batch->finished);
	operator_destroy_after(restored, SPREAD_NS);
	world_run(world, SPREAD_NS + 70 * NS_PER_S);
	return history_end(history);
}
WORKLOAD(restored_batch, .on_request = true);

/* A copy of a node has a batch that the original still runs, and loses its power during a call. */
static uint64_t inherited_batch(uint64_t seed)
{
	struct history *history = begin(seed, 1);
	struct world *world = history->world;
	struct machine *copy = &world->machines[VOTERS];

	start_batch(&world->machines[1], 20 * NS_PER_S);
	accidents_take_image(&world->machines[1]);
	accidents_start_copies(history);
	WORLD_AWAIT(world, site_of(copy)->is_ready);
	world_run(world, 2 * NS_PER_S);
	cut_call(copy);
	return history_end(history);
}
WORKLOAD(inherited_batch, .on_request = true);

/* A copy of a node gets a file before it has reached any member. If it takes the file, the client uses it elsewhere. */
static uint64_t unknown_copy(uint64_t seed)
{
	struct history *history = begin(seed, 1);
	struct world *world = history->world;
	struct machine *copy = &world->machines[VOTERS];
	const struct order *upload;

	accidents_take_image(&world->machines[1]);
	world_isolate(copy, 60 * NS_PER_S);
	accidents_start_copies(history);
	WORLD_AWAIT(world, site_of(copy)->is_ready);
	upload = clients_upload(copy, LINE_TOKENS);
	WORLD_AWAIT(world, upload->finished);
	return history_end(history);
}
WORKLOAD(unknown_copy, .on_request = true);

/* A snapshot is taken between two calls, and the node is rolled back before it has published the second one's totals.
 */
static uint64_t busy_snapshot(uint64_t seed)
{
	struct history *history = begin(seed, 0);
	struct world *world = history->world;
	struct machine *busy = &world->machines[1];

	call(busy, SMALL_CALL_NUSD);
	world_run(world, 3 * NS_PER_S / 2);
	history->accident.is_snapshot = true;
	accidents_take_image(busy);
	call(busy, LARGE_CALL_NUSD);
	operator_destroy_after(busy, 3 * STEP_NS);
	world_run(world, SPREAD_NS);
	return history_end(history);
}
WORKLOAD(busy_snapshot, .on_request = true);

/*
 * A node publishes its totals at its first call, and then every 3 s until it has been idle for that long. The totals of
 * the second call are lost. The record that says that all were sent arrives, and the node dies before it can be asked.
 */
static uint64_t overtaken_totals(uint64_t seed)
{
	struct history *history = begin(seed, 0);
	struct world *world = history->world;
	struct machine *lost = &world->machines[1];

	call(lost, SMALL_CALL_NUSD);
	world_run(world, NS_PER_S / 2);
	call(lost, SMALL_CALL_NUSD);
	world_run(world, 2 * NS_PER_S);
	world_isolate(lost, 4 * NS_PER_S);
	operator_destroy_after(lost, 4 * NS_PER_S);
	world_run(world, 2 * NS_PER_S);
	sim_path_cut(lost->host, world->machines[0].host, 0);
	world_run(world, 3 * NS_PER_S);
	return history_end(history);
}
WORKLOAD(overtaken_totals, .on_request = true);
