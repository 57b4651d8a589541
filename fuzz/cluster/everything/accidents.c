/*
 * What operators do to volumes. One image is taken of one node, perhaps while that is still a single gateway. Later
 * the node loses its disk and returns with the image, or further nodes start from it while the first one still runs.
 */
#include "fuzz/cluster/everything/everything.h"
#include "route/cluster/origin.h"
#include "store/disk.h"
#include "store/disk_sim.h"

#define ID_PATH "/data/" REPLICA_ID_FILE
#define ALONE_NS (4 * NS_PER_S)

static void use_image(struct sim_event *event);

void accidents_plan(struct history *history)
{
	struct world *world = history->world;
	struct accident *accident = &history->accident;

	world->begins_alone = sim_chance(world->sim, SIM_ALWAYS / 3);
	world->exchanges_config = sim_chance(world->sim, ONE_IN_2);
	accident->is_snapshot = sim_chance(world->sim, ONE_IN_2);
	accident->is_early = world->begins_alone && !sim_chance(world->sim, ONE_IN_4);
	accident->planned = true;
	/* Without voters, a cluster promises nothing after the loss of a disk. */
	if (world->seed_count > 1 && !sim_chance(world->sim, SIM_ALWAYS / 3)) {
		history->may_destroy = false;
		return;
	}
	world->machine_count = MAX(world->machine_count, 4);
	world->spare_count = world->machine_count - 3;
	world->faults &= ~(unsigned)FAULT_JOIN;
}

/* `tollgate restore` marks the directory. The manual says to delete the file from a copy of a volume. */
static struct sim_disk *disk_from_image(struct accident *accident, bool deletes_id)
{
	const uint64_t mark = REPLICA_NAMELESS;
	struct sim_disk *disk = sim_disk_clone(accident->image);

	accident->starts++;
	sim_disk_use(disk);
	if (!accident->is_snapshot)
		(void)disk_make(ID_PATH, sizeof(mark), &mark, sizeof(mark)); /* a clone is never full */
	else if (deletes_id)
		disk_remove(ID_PATH);
	(void)disk_sync_names("/data"); /* it fails only if there is no directory to sync */
	sim_disk_use(NULL);
	return disk;
}

void accidents_take_image(struct machine *machine)
{
	struct accident *accident = &history_of(machine)->accident;

	accident->source = site_of(machine);
	accident->taken_ns = sim_now_ns(machine->world->sim);
	accident->image = accident->is_snapshot ? sim_disk_clone(machine->disk) : sim_disk_back_up(machine->disk);
	accident->config = site_of(machine)->config;
}

static void take_image(struct sim_event *event)
{
	struct history *history = container_of(event, struct history, accident.next);
	struct sim *sim = history->world->sim;
	struct machine *machine = clients_pick(history);

	if (!machine || machine == history->doomed) {
		sim_after(sim, event, NS_PER_S);
		return;
	}
	accidents_take_image(machine);
	event->run = use_image;
	sim_after(sim, event, sim_between(sim, NS_PER_S, 20 * NS_PER_S));
}

void accidents_start_copies(struct history *history)
{
	struct world *world = history->world;

	for (unsigned i = world->machine_count - world->spare_count; i < world->machine_count; i++) {
		struct machine *machine = &world->machines[i];

		sim_disk_close(machine->disk);
		machine->disk = disk_from_image(&history->accident, true);
		machine->gone = false;
		site_of(machine)->config = history->accident.config;
		machine_start_after(machine, sim_between(world->sim, 0, NS_PER_S));
		served(SERVED_COPY);
	}
}

/* A cluster needs a few seconds before it can survive a loss. */
static void use_image(struct sim_event *event)
{
	struct history *history = container_of(event, struct history, accident.next);
	struct world *world = history->world;
	struct site *source = history->accident.source;

	if (!world->storming || (!world->spare_count && source->machine->state != MACHINE_UP))
		sim_after(world->sim, event, sim_between(world->sim, NS_PER_S, 8 * NS_PER_S));
	else if (world->spare_count)
		accidents_start_copies(history);
	else if (source->state == SITE_THERE && !source->asked_to_leave)
		operator_destroy(source->machine);
}

bool accidents_replace_disk(struct machine *machine)
{
	struct history *history = history_of(machine);
	struct accident *accident = &history->accident;

	if (!accident->image || history->world->spare_count)
		return false;
	accident->source->rolled_back = accident->is_snapshot;
	/* A gateway that has run alone and reaches no member founds a cluster, so the file must go if that can happen.
	 */
	machine_replace_disk(machine, disk_from_image(accident, accident->is_early && history->world->faults));
	site_of(machine)->config = accident->config;
	served(accident->is_snapshot ? SERVED_ROLLBACK : SERVED_RESTORE);
	return true;
}

static void plan_image(struct history *history, uint64_t least_ns, uint64_t most_ns)
{
	struct sim *sim = history->world->sim;

	history->accident.next.run = take_image;
	sim_after(sim, &history->accident.next, sim_between(sim, least_ns, most_ns));
}

void accidents_begin(struct history *history)
{
	struct world *world = history->world;

	if (history->accident.is_early)
		plan_image(history, ALONE_NS / 2, ALONE_NS);
	if (world->begins_alone) {
		world_run(world, ALONE_NS);
		history->grown_ns = sim_now_ns(world->sim);
		world_grow(world);
		served(SERVED_GROWTH);
	}
	if (history->accident.planned && !history->accident.is_early)
		plan_image(history, 0, 20 * NS_PER_S);
}
