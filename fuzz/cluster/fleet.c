/* Whole gateways under every fault: calls that need no other node are served, nodes converge, and clones are found. */
#include "fuzz/cluster/world.h"
#include "store/disk_sim.h"

#define KEY "sk-fleet-0123456789abcdef0123456789"

static void configure(struct machine *, struct bytes *yaml)
{
	bytes_add(yaml, SLICE("keys: [{ name: fleet, secret: " KEY " }]\n"));
}

/*
 * Pauses, crashes and partitions in a row can keep a started node from catching up in the 10 s that
 * docs/reference/cluster.md gives it. Without such a fault during the wait, a refusal is a failure.
 */
static bool waited_out_a_start(const struct ask *call)
{
	const struct world *world = call->machine->world;
	bool disturbed = world->outage_until_ns > call->sent_ns || world->cut_until_ns > call->sent_ns;

	return disturbed && call->status == 503 && sim_now_ns(world->sim) - call->sent_ns >= 10 * NS_PER_S &&
	       memmem(call->body.data, call->body.size, "cluster_stale", strlen("cluster_stale"));
}

static void on_answer(struct ask *call)
{
	if (call->status && call->status != 200 && call->machine->state == MACHINE_UP && !waited_out_a_start(call))
		broken(call->machine->world->sim, "a call without limits is served", "%s answered %u %.*s",
			call->machine->name, call->status, (int)call->body.size, call->body.data);
}

static bool both_know(struct world *world)
{
	const struct machine *clone = &world->machines[world->machine_count - 1];

	return clone->node && gossip_cloned(machine_gossip(clone)) &&
	       gossip_cloned(machine_gossip(&world->machines[2]));
}

static struct machine *start_clone(struct world *world)
{
	struct machine *clone = &world->machines[world->machine_count];

	sim_event_cancel(world->sim, &world->rotation);
	machine_open(world, world->machine_count++);
	sim_disk_close(clone->disk);
	clone->disk = sim_disk_clone(world->machines[2].disk);
	clone->ring_step = world->machines[2].ring_step;
	/* Boot numbers follow the clock. The original could not take over from a copy whose clock was ahead. */
	sim_step_wall(clone->host, (int64_t)(sim_wall_ns(world->machines[2].host) - sim_wall_ns(clone->host)));
	machine_start_after(clone, 0);
	if (!world_run_until(world, 20 * NS_PER_S, both_know))
		broken(world->sim, "a clone is found", "not by both after 20 s");
	return clone;
}

static void storm(struct world *world, int rounds)
{
	for (int i = 0; i < rounds; i++) {
		struct machine *machine = world_pick(world);

		if (machine && i % 4 == 0)
			ask_http(machine, WORLD_MASTER_KEY, "POST", "/admin/keys", "{\"name\":\"made\"}");
		else if (machine)
			ask_call(machine, KEY, 16, i % 2)->done = on_answer;
		world_storm(world, NS_PER_S / 2);
	}
}

/* Both write under the same seqs during a storm. Then the operator stops the copy and restarts the original. */
static void live_with_clone(struct world *world)
{
	struct machine *original = &world->machines[2], *clone = start_clone(world);

	ask_http(original, WORLD_MASTER_KEY, "POST", "/admin/keys", "{\"name\":\"original\"}");
	ask_http(clone, WORLD_MASTER_KEY, "POST", "/admin/keys", "{\"name\":\"copy\"}");
	world->faults &= ~FAULT_ROTATION;
	storm(world, 10);
	clone->gone = true;
	world->repair_backoff_s = 64; /* Each repair that failed while both wrote has doubled the wait for the next. */
	machine_crash(clone, false);
	world_run(world, 3 * NS_PER_S);
	machine_crash(original, false);
}

static void heal_and_check(struct world *world)
{
	world_heal(world);
	for (struct machine *machine = world->machines; machine < world->machines + world->machine_count; machine++) {
		if (machine->gone)
			continue;
		if (gossip_cloned(machine_gossip(machine)))
			broken(world->sim, "a restart is no clone", "%s thinks that it has one", machine->name);
		if (ask_wait(ask_call(machine, KEY, 16, false))->status != 200)
			broken(world->sim, "a healed node serves", "%s does not", machine->name);
	}
}

static uint64_t fleet(uint64_t seed)
{
	struct world *world = world_open(seed, FAULTS_ALL);

	world->configure = configure;
	world_start(world);
	storm(world, 40);
	heal_and_check(world);
	if (seed % 4 == 1) {
		live_with_clone(world);
		heal_and_check(world);
	}
	return world_close(world);
}
WORKLOAD(fleet, .sampled = true);

/* A node is paused while another joins and stores a conversation. Its next request may come before its news. */
static uint64_t newcomer(uint64_t seed)
{
	struct world *world = world_open(seed, 0);
	struct machine *sleeper = &world->machines[1], *last = &world->machines[2];
	struct slice id;
	struct ask *ask;
	char target[96];

	world->configure = configure;
	world->machine_count = 3;
	world->region_count = 1;
	world->faults = FAULT_JOIN;
	world_start(world);
	world_run(world, NS_PER_S);
	sim_host_wedge(sleeper->host, 5 * NS_PER_S);
	sim_path_cut(last->host, sleeper->host, 5 * NS_PER_S);
	sim_path_cut(world->machines[0].host, sleeper->host, 5 * NS_PER_S);
	machine_start_after(last, 0);
	world_run(world, 4 * NS_PER_S);
	ask = ask_wait(ask_http(last, KEY, "POST", "/v1/conversations", "{}"));
	id = look_string(look_member(bytes_slice(&ask->body), "id"));
	if (ask->status != 200)
		broken(world->sim, "a new node serves", "%s answered %u", last->name, ask->status);
	snprintf(target, sizeof(target), "/v1/conversations/%.*s", (int)id.size, id.data);
	ask = ask_wait(ask_http(sleeper, KEY, "GET", target, NULL));
	if (ask->status != 200 && ask->status != 503)
		broken(world->sim, "P19 an id works at any node", "%s answered %u", sleeper->name, ask->status);
	return world_close(world);
}
WORKLOAD(newcomer, .sampled = true);
