/*
 * The numeric properties. On bare cores: the detector (P6), the delay of urgent records (P3) and idle traffic (P9). On
 * whole gateways: the traffic of budgets (P9).
 */
#include <limits.h>
#include <math.h>
#include <stdlib.h>
#include <sys/param.h>

#include "fuzz/cluster/world.h"
#include "proto/gossip/tests/network.h"
#include "core/pack.h"
#include "route/metering/limits/bind.h"
#include "route/metering/money/budget_report.h"

enum { URGENT_WRITES_MAX = 3000 };

static const struct shape {
	unsigned nodes, regions;
	int urgent_ticks[2]; /* at 10 and 30 % loss */
} shapes[] = {
	{3, 1, {1, 3}},
	{10, 2, {2, 3}},
	{100, 5, {3, 5}},
};

static struct network *joined(uint64_t seed, unsigned nodes, unsigned regions)
{
	struct network *network = network_open(seed, nodes, regions);

	network->diskless = true;
	network_start(network);
	network_run(network, 40 * NS_PER_S);
	if (network_disagreement(network))
		broken(network->sim, "P3 convergence", "%u nodes have not joined", nodes);
	return network;
}

static uint64_t finish(struct network *network)
{
	uint64_t hash = sim_trace_hash(network->sim);

	network_close(network);
	return hash;
}

/* Runs at 5 % loss, with one node pausing for 5 s each minute. A death counts once, however many nodes see it. */
static unsigned count_false_deaths(struct network *network, unsigned minutes)
{
	unsigned count = 0;

	network->loss = SIM_ALWAYS / 20;
	for (unsigned minute = 0; minute < minutes; minute++) {
		unsigned most = 0;

		network->cores[minute % network->count].paused_until_ns = sim_now_ns(network->sim) + 5 * NS_PER_S;
		network_run(network, 60 * NS_PER_S);
		for (struct core *core = network->cores; core < network->cores + network->count; core++) {
			most = core->deaths > most ? core->deaths : most;
			core->deaths = 0;
		}
		count += most;
	}
	return count;
}

/* The bound is a rate, so a history that has a false death goes on until that rate can be measured. */
static void check_false_deaths(struct network *network, unsigned minutes)
{
	enum { NODE_MINUTES = 100000, NODE_MINUTES_A_DEATH = 10000 };
	unsigned count = count_false_deaths(network, minutes);

	if (!count)
		return;
	count += count_false_deaths(network, NODE_MINUTES / network->count - minutes);
	printf("%u nodes: %u false deaths in %d node-minutes\n", network->count, count, NODE_MINUTES);
	if (count >= NODE_MINUTES / NODE_MINUTES_A_DEATH)
		broken(network->sim, "P6 detector", "false deaths are too frequent");
}

/* Returns the seconds until all know of a crash. The bound is the longest suspicion and three intervals. */
static double detect_crash(struct network *network)
{
	double waited_s = 0;

	core_crash(network->cores, 0);
	for (bool known = false; !known;) {
		network_run(network, NS_PER_S / 10);
		waited_s += 0.1;
		known = true;
		for (unsigned i = 1; i < network->count; i++) {
			const struct gossip_member *seen =
				gossip_member(network->cores[i].gossip, network->cores->identity.id);
			double most_s =
				6 * (seen->wan ? 30 : 4) * fmax(1, log10(network->count)) + 3 * (seen->wan ? 5 : 1);

			known &= !gossip_is_live(seen);
			if (gossip_is_live(seen) && waited_s > most_s)
				broken(network->sim, "P6 detector", "node %u missed a crash for %.0f s", i, most_s);
		}
	}
	return waited_s;
}

/* 300 seeds make more than 10,000 node-minutes. */
static uint64_t detector(uint64_t seed)
{
	unsigned nodes = 3 + (unsigned)(seed % 8), regions = seed % 3 ? 1 : 3;
	struct network *network = joined(seed, nodes, regions);

	check_false_deaths(network, 6);
	detect_crash(network);
	return finish(network);
}
WORKLOAD(detector, .sampled = true);

static int compare_delays(const void *a, const void *b)
{
	return *(const int *)a - *(const int *)b;
}

/* Measures from the write until the last member has the record. The bound adds a sync and one trip to the ticks. */
static void check_urgent(struct network *network, unsigned loss_percent, int ticks, bool wan)
{
	int most_ms = 200 * ticks + 5 + (wan ? 80 : 0);
	int delays_ms[URGENT_WRITES_MAX] = {0}, p99_ms;
	unsigned writes = network->count > 10 ? URGENT_WRITES_MAX / 10 : URGENT_WRITES_MAX; /* many nodes are slow */

	network->loss = SIM_ALWAYS * loss_percent / 100;
	for (unsigned i = 0; i < writes; i++) {
		unsigned id[] = {loss_percent, i};
		struct gossip_record record = {.class = CLASS_DURABLE, .urgent = true, .id = slice_of(id, sizeof(id))};

		core_write(&network->cores[i % network->count], record);
		for (const struct core *core = network->cores; core < network->cores + network->count; core++)
			for (; !gossip_first(core->gossip, record.class, record.id) && delays_ms[i] < 60000;
				delays_ms[i]++)
				network_run(network, NS_PER_MS);
		network_run(network, sim_between(network->sim, 0, 200 * NS_PER_MS));
	}
	qsort(delays_ms, writes, sizeof(*delays_ms), compare_delays);
	p99_ms = delays_ms[writes * 99 / 100];
	printf("  urgent records at %u %% loss: p99 %d ms\n", loss_percent, p99_ms);
	if (p99_ms > most_ms)
		broken(network->sim, "P3 urgent records", "p99 is %d ms among %u nodes", p99_ms, network->count);
}

/* An idle node's timers send 72 probes and 8 HEADS a minute, and it answers as many. More would be an echo. */
static void check_idle_datagrams(struct network *network)
{
	enum { TIMERS_PER_MINUTE = 80 + 4 }; /* each timer may fire at both ends */
	struct gossip_counters before[CORES_MAX];
	unsigned count = network->count;
	uint64_t all = 0;

	for (unsigned i = 0; i < count; i++)
		before[i] = *gossip_counters(network->cores[i].gossip);
	network_run(network, 60 * NS_PER_S);
	for (unsigned i = 0; i < count; i++) {
		const struct gossip_counters *after = gossip_counters(network->cores[i].gossip);
		uint64_t sent = after->datagrams_sent - before[i].datagrams_sent;

		all += sent;
		if (sent > after->datagrams_received - before[i].datagrams_received + TIMERS_PER_MINUTE)
			broken(network->sim, "P9 datagrams", "idle node %u sent %" PRIu64 " in a minute", i, sent);
	}
	if (all > 2ull * TIMERS_PER_MINUTE * count)
		broken(network->sim, "P9 datagrams", "%u idle nodes sent %" PRIu64 " in a minute", count, all);
}

/* The seed also chooses the shape, so seeds 1 to 3 cover all. */
static uint64_t figures(uint64_t seed)
{
	const struct shape *shape = &shapes[(seed - 1) % (GOSSIP_MEMBERS_MAX < 100 ? 2 : 3)];
	struct network *network = joined(seed, shape->nodes, shape->regions);

	printf("%u nodes, %u regions\n", shape->nodes, shape->regions);
	network_run(network, 20 * NS_PER_S); /* lets the join's fast HEADS end */
	check_idle_datagrams(network);
	check_false_deaths(network, 2);
	check_urgent(network, 10, shape->urgent_ticks[0], shape->regions > 1);
	check_urgent(network, 30, shape->urgent_ticks[1], shape->regions > 1);
	network->loss = 0;
	network_run(network, 30 * NS_PER_S);
	printf("  a crash is known to all after %.1f s\n", detect_crash(network));
	return finish(network);
}
WORKLOAD(figures, .on_request = true);

/* ---- the traffic of budgets ---- */

#define BUDGET_KEY_FORMAT "sk-figures-0123456789abcdef01234567%03u"
enum { BUDGETS = 100, ROUND_S = 5, WARM_S = 20, MEASURED_S = 60, UDP_BYTES = 28 };

/* The last two have no target: a node writes its row for each 0.05 USD, and needs a loan for each large reservation. */
static const struct traffic {
	const char *name;
	unsigned nodes, regions, max_tokens, output_tokens, most_bytes_per_s;
} traffics[] = {
	{"small calls", 3, 1, 16, 16, 4900},
	{"small calls", 5, 3, 16, 16, 8500},
	{"small calls", 10, 2, 16, 16, 16800},
	{"calls of a cent", 5, 3, 1000, 1000, UINT_MAX},
	{"reservations of 1 %", 5, 3, 500000, 16, UINT_MAX},
};

static void configure_budgets(struct machine *, struct bytes *yaml)
{
	bytes_add(yaml, SLICE("keys:\n"));
	for (unsigned i = 0; i < BUDGETS; i++)
		bytes_print(
			yaml, "  - { name: k%u, secret: " BUDGET_KEY_FORMAT ", budget: { monthly_usd: 500 } }\n", i, i);
}

static void expect_served(struct ask *call)
{
	if (call->status != 200)
		broken(call->machine->world->sim, "P7 what is left can be had", "a call got %u", call->status);
}

/* Each key gets a call at each node in every round. */
static void call_all_keys(struct world *world, unsigned seconds, const struct traffic *traffic)
{
	for (unsigned turn = 0; turn < seconds / ROUND_S * BUDGETS; turn++) {
		char key[64];

		snprintf(key, sizeof(key), BUDGET_KEY_FORMAT, turn % BUDGETS);
		for (unsigned i = 0; i < world->machine_count; i++) {
			struct ask *call = ask_call(&world->machines[i], key, traffic->max_tokens, false);

			call->output_tokens = traffic->output_tokens;
			call->done = expect_served;
		}
		world_run(world, ROUND_S * NS_PER_S / BUDGETS);
	}
}

static uint64_t sent_bytes(const struct machine *machine)
{
	const struct gossip_counters *counters = gossip_counters(machine_gossip(machine));

	return counters->sent_bytes + counters->datagrams_sent * UDP_BYTES;
}

/* What the node takes all nodes to have spent from all budgets. */
static int64_t known_spend_nusd(const struct machine *machine)
{
	const struct limit_book *book = node_gateway(machine->node)->limits;
	uint32_t day = (uint32_t)(sim_wall_ns(machine->host) / NS_PER_DAY);
	int64_t nusd = 0;

	for (const struct trie_entry *at = trie_first(&book->entries); at; at = trie_after(&book->entries, at->name)) {
		const struct limit_entry *entry = at->value;

		nusd += entry->budget ? budget_spent_nusd(entry->budget, BUDGET_MONTHLY, day) : 0;
	}
	return nusd;
}

/* The traffic must not be low because the figures are old. */
static void check_spend_is_known(struct world *world)
{
	int64_t billed_nusd = 0;

	world_run(world, (ROUND_S + 1) * NS_PER_S);
	for (size_t i = 0; i < world->ask_count; i++)
		billed_nusd += world->asks[i]->billed_nusd;
	for (const struct machine *at = world->machines; at < world->machines + world->machine_count; at++)
		if (known_spend_nusd(at) != billed_nusd)
			broken(world->sim, "P3 convergence", "%s knows of %" PRId64 " spent, not %" PRId64, at->name,
				known_spend_nusd(at), billed_nusd);
}

/* The seed chooses the row. */
static uint64_t budget_bytes(uint64_t seed)
{
	const struct traffic *traffic = &traffics[(seed - 1) % countof(traffics)];
	unsigned count = traffic->nodes;
	struct world *world = world_open(seed, 0);
	uint64_t before[MACHINES_MAX] = {0}, all = 0, at_home;

	world->machine_count = count;
	world->seed_count = MIN(count, 5);
	world->region_count = traffic->regions;
	world->configure = configure_budgets;
	world_start(world);
	world_run(world, 5 * NS_PER_S);
	call_all_keys(world, WARM_S, traffic);
	for (unsigned i = 0; i < count; i++)
		before[i] = sent_bytes(&world->machines[i]);
	call_all_keys(world, MEASURED_S, traffic);
	for (unsigned i = 0; i < count; i++)
		all += (sent_bytes(&world->machines[i]) - before[i]) / MEASURED_S;
	at_home = (sent_bytes(world->machines) - before[0]) / MEASURED_S;
	printf("%u nodes, %u regions, %s: %" PRIu64 " bytes/s from the home, %" PRIu64 " from each other node\n", count,
		world->region_count, traffic->name, at_home, (all - at_home) / (count - 1));
	if (at_home > traffic->most_bytes_per_s || all / count > traffic->most_bytes_per_s)
		broken(world->sim, "P9 bytes", "a node sends more than %u a second", traffic->most_bytes_per_s);
	check_spend_is_known(world);
	return world_close(world);
}
WORKLOAD(budget_bytes, .on_request = true);
