/* P5 on whole gateways: the bound of each `limits_cut_off` in a storm, and an exact count over restarts. */
#include "fuzz/cluster/world.h"

#define KEY "sk-limits-0123456789abcdef0123456789"

enum { LIMIT = 12, EVERY_SEEDS = 4, RESTARTS = 2 };
enum story { DENY, SHARE, OPEN, RENEWAL, STORIES };

struct counts {
	enum story story;
	unsigned served, served_at[MACHINES_MAX];
	struct machine *stopping;
};

static void configure(struct machine *machine, struct bytes *yaml)
{
	const struct counts *counts = machine->world->context;

	bytes_print(yaml, "keys: [{ name: limited, secret: " KEY ", limits: { %s: %d, tpm: 9999, concurrency: 9 } }]\n",
		counts->story == RENEWAL ? "rpm" : "rph", LIMIT);
}

/* A share of so small a limit is one call. */
static void on_billed(struct ask *call, int64_t)
{
	struct world *world = call->machine->world;
	struct counts *counts = world->context;
	unsigned *served = counts->story == OPEN ? &counts->served_at[call->machine->index] : &counts->served;
	unsigned bound = LIMIT + (counts->story == SHARE ? world->machine_count : 0);

	counts->served++;
	counts->served_at[call->machine->index]++;
	if (*served > bound)
		broken(world->sim, "P5 limits", "%s admitted a call beyond %u", call->machine->name, bound);
}

static void storm(struct world *world)
{
	struct machine *favourite = &world->machines[2];
	const struct counts *counts = world->context;

	for (int i = 0; i < 3 * LIMIT; i++) {
		struct machine *machine = i % 3 && favourite->state == MACHINE_UP ? favourite : world_pick(world);

		if (machine)
			ask_call(machine, KEY, 16, i % 2);
		world_storm(world, NS_PER_S / 4);
	}
	world_heal(world);
	if (!world->faults && counts->served != LIMIT)
		broken(world->sim, "P5 limits", "a healthy cluster admitted %u of %d", counts->served, LIMIT);
}

static void expect_status(struct machine *machine, unsigned status)
{
	struct ask *call = ask_call(machine, KEY, 16, false);

	call->provider_ns = NS_PER_MS;
	if (ask_wait(call)->status != status)
		broken(machine->world->sim, "P5 limits", "%s answered %u, not %u: %.*s", machine->name, call->status,
			status, (int)call->body.size, call->body.data);
}

static bool has_stopped(struct world *world)
{
	return ((struct counts *)world->context)->stopping->state == MACHINE_DOWN;
}

/* The machine is killed, or it stops and stays away for two calls. */
static void restart(struct world *world, struct machine *machine)
{
	expect_status(machine, 200);
	expect_status(world_pick(world), 200);
	if (sim_chance(world->sim, SIM_ALWAYS / 3)) {
		machine_crash(machine, false);
		return;
	}
	((struct counts *)world->context)->stopping = machine;
	machine->gone = true;
	machine_drain(machine);
	if (!world_run_until(world, 10 * NS_PER_S, has_stopped))
		broken(world->sim, "every drain ends", "%s is still up", machine->name);
	expect_status(world_pick(world), 200);
	expect_status(world_pick(world), 200);
	machine->gone = false;
	machine_start_after(machine, 0);
}

static void renew(struct world *world)
{
	const struct counts *counts = world->context;

	for (int i = 0; i < RESTARTS; i++) {
		restart(world, sim_chance(world->sim, SIM_ALWAYS / 2) ? world->machines : world_pick(world));
		world_run(world, 2 * NS_PER_S);
	}
	while (counts->served < LIMIT)
		expect_status(world_pick(world), 200);
	expect_status(world_pick(world), 429);
}

/* Runs only some seeds, since quotas.c checks more in less time. A restart in a partition may forget calls. */
static uint64_t limits(uint64_t seed)
{
	static const char *const settings[STORIES] = {
		", limits_cut_off: deny", "", ", limits_cut_off: open", ", limits_cut_off: deny, lease_wait_ms: 2000"};
	static const enum story stories[] = {DENY, RENEWAL, SHARE, RENEWAL, OPEN};
	const unsigned forgetful = FAULT_CRASH | FAULT_RESTART | FAULT_DISK_LOSS;
	struct counts counts = {.story = stories[seed % 5]};
	struct world *world;

	if (seed % EVERY_SEEDS != 1)
		return seed;
	world = world_open(seed / EVERY_SEEDS, counts.story == RENEWAL ? 0 : FAULTS_ALL & ~forgetful);
	world->context = &counts;
	world->cluster_yaml = settings[counts.story];
	world->configure = configure;
	world->billed = on_billed;
	world_start(world);
	(counts.story == RENEWAL ? renew : storm)(world);
	return world_close(world);
}
WORKLOAD(limits);
