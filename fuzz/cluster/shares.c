/* How much of a budget the nodes hold: little under load (P14), and a standing share while nobody calls (P15). */
#include <sys/param.h>

#include "fuzz/cluster/audit.h"
#include "route/cluster/record_classes.h"
#include "route/metering/escrow/service.h"
#include "route/metering/limits/cluster.h"

#define KEY "sk-shares-0123456789abcdef0123456789"
#define P14 "P14 a minority holds little"
#define P15 "P15 standing shares"
#define LOOK_NS (100 * NS_PER_MS)
#define WAIT_NS (40 * NS_PER_MS) /* more than a call needs for its own disk */

/* The budget, the balance and the free tokens each pay for so many output tokens: 100 USD. */
enum { BUDGET_TOKENS = 10000000, MODEL_TOKENS = 262144, SLACK_TOKENS = 500 };
enum { NODES = 5, LOOKS = 200, WARM_LOOKS = 30, RECENT_LOOKS = 30, GOSSIP_LOOKS = 7 };

/* Each node gets about five calls a second, which take up to 2 s. */
static const struct load {
	const char *name;
	unsigned max_tokens, output_tokens;
	unsigned waits_percent; /* the most calls that may wait for a loan */
	bool estimates;
} loads[] = {
	{"small calls", 500, 500, 1, false},
	{"fast spending", 5000, 5000, 3, false},
	{"reservations of 0.1 %", 10000, 300, 10, false},
	/* A sixth of these calls wait, and seeds spread that by 3.3 points. The bound lies five times as far. */
	{"no max_tokens", 0, 300, 33, true},
	/* These reserve 70 % of the budget on average, so the nodes keep recalling each other's leases. */
	{"no max_tokens under an exact limit", 0, 300, 60, false},
};

struct run {
	struct audit audit;
	void (*audit_billed)(struct ask *call, int64_t nusd);
	unsigned in_flight[NODES], most_in_flight[LOOKS][NODES];
	bool started[LOOKS][NODES];
	unsigned calls, waits;
	int64_t most_held, most_beyond; /* unspent at the two nodes that hold most; the same, less recent calls */
};

static struct run *run_of(const struct world *world)
{
	return container_of(world->context, struct run, audit);
}

static int64_t amount_of(const struct run *run, int64_t tokens)
{
	return run->audit.kind == ESCROW_ALLOWANCE ? tokens : tokens * OUTPUT_TOKEN_NUSD;
}

static void expect_served(struct ask *call, const char *property)
{
	if (call->status != 200)
		broken(call->machine->world->sim, property, "%s answered %u %.*s", call->machine->name, call->status,
			(int)call->body.size, call->body.data);
}

static void configure(struct machine *machine, struct bytes *yaml)
{
	bytes_print(yaml, "keys: [{ name: k, secret: " KEY " }]\nworkspaces: [{ id: default%s }]\n",
		run_of(machine->world)->audit.kind == ESCROW_MONTHLY ? ", budget: { monthly_usd: 100 }" : "");
}

static void start_run(struct run *run, struct world *world, enum escrow_kind kind)
{
	*run = (struct run){.audit = {.world = world, .kind = kind}};
	run->audit.bound = amount_of(run, BUDGET_TOKENS);
	world->context = &run->audit;
	world->configure = configure;
	world->hosted = kind != ESCROW_MONTHLY;
	world->model_yaml = kind == ESCROW_ALLOWANCE ? ", free_tokens_per_month: 10000000" : "";
	world_start(world);
	audit_start(&run->audit);
	expect_served(ask_wait(ask_http(world->machines, WORLD_MASTER_KEY, "POST", "/admin/cluster/rehome",
			      "{\"workspace\":\"default\"}")),
		"a workspace gets a home");
	if (kind == ESCROW_BALANCE)
		expect_served(ask_wait(ask_http(world_pick(world), WORLD_MASTER_KEY, "POST",
				      "/admin/workspaces/default/deposits", "{\"amount_usd\":100}")),
			"a deposit is taken");
}

static uint64_t count_borrows(const struct world *world)
{
	uint64_t count = 0;

	for (unsigned i = 0; i < world->machine_count; i++)
		count += escrow_metrics(escrow_of(limit_book_escrow(node_gateway(world->machines[i].node)->limits)))
				 ->borrows;
	return count;
}

/* ---- under load ---- */

static void on_billed(struct ask *call, int64_t nusd)
{
	struct world *world = call->machine->world;
	struct run *run = run_of(world);

	run->audit_billed(call, nusd);
	run->calls++;
	run->waits += sim_now_ns(world->sim) - call->sent_ns > WAIT_NS;
}

static void on_answer(struct ask *call)
{
	struct run *run = run_of(call->machine->world);

	run->in_flight[call->machine->index]--;
	expect_served(call, "P7 what is left can be had");
	if (call->billed_nusd < (int64_t)call->output_tokens * OUTPUT_TOKEN_NUSD)
		broken(call->machine->world->sim, "P7 what is left can be had", "an answer was capped");
}

static void start_call(struct run *run, struct machine *machine, const struct load *load)
{
	struct ask *call = audit_call(machine, KEY, load->max_tokens, false);

	call->output_tokens = load->output_tokens;
	call->provider_ns = sim_between(machine->world->sim, NS_PER_S / 10, 2 * NS_PER_S);
	call->done = on_answer;
	run->in_flight[machine->index]++;
}

static int64_t sum_of_top_two(const int64_t amounts[static NODES])
{
	int64_t most = 0;

	for (unsigned i = 0; i < NODES; i++)
		for (unsigned k = 0; k < i; k++)
			most = escrow_max(most, escrow_max(amounts[i], 0) + escrow_max(amounts[k], 0));
	return most;
}

/* The most calls at once. The latest count twice: others may hear of their loans before they hear of a burn. */
static unsigned recent_calls(const struct run *run, unsigned look, unsigned node)
{
	unsigned most = 0, latest = 0;

	for (unsigned age = 0; age <= RECENT_LOOKS && age <= look; age++) {
		most = MAX(most, run->most_in_flight[look - age][node]);
		latest += age < GOSSIP_LOOKS && run->started[look - age][node];
	}
	return most + latest;
}

static double percent_of(const struct run *run, int64_t amount)
{
	return 100 * (double)amount / (double)run->audit.bound;
}

/*
 * What a death would write off is what the survivors' records say, so each node is seen from another region.
 *
 * A node borrows ahead for a call, which may then reserve what another call frees before that loan arrives. So it can
 * hold one reservation more than it ever needed, until its peak is over. Only reservations above 1 % make that show.
 * While a load begins, a second such loan can be under way.
 */
static void check_held(struct run *run, unsigned look, int64_t reservation)
{
	const unsigned loans_ahead = reservation <= run->audit.bound / 100 ? 0 : look < WARM_LOOKS ? 2 : 1;
	struct audit *audit = &run->audit;
	struct machine *machines = audit->world->machines;
	int64_t held[NODES], beyond[NODES];

	for (unsigned i = 0; i < NODES; i++) {
		const struct audited_node *node = audit_node(audit, &machines[i]);
		const unsigned calls = recent_calls(run, look, i);

		held[i] = audit_books(audit, &machines[(i + 1) % NODES], 0).nodes[node - audit->nodes].held -
			  node->used[0];
		beyond[i] = held[i] - (calls + (calls ? loans_ahead : 0)) * reservation;
	}
	run->most_held = escrow_max(run->most_held, sum_of_top_two(held));
	run->most_beyond = escrow_max(run->most_beyond, sum_of_top_two(beyond));
	/* While a load begins, loans overlap. The surplus is burnt at once, but other regions hear of that later. */
	if (sum_of_top_two(beyond) > audit->bound / (look < WARM_LOOKS ? 80 : 100))
		broken(audit->world->sim, P14, "two nodes held %.2f %%", percent_of(run, sum_of_top_two(beyond)));
}

/* Five nodes in three regions. The load ends early, so that the last looks see no call at all. */
static uint64_t loaded(uint64_t seed, const struct load *load, bool prints)
{
	const unsigned reserved_tokens =
		(load->max_tokens ? load->max_tokens : MODEL_TOKENS) / (load->estimates ? 2 : 1);
	struct world *world = world_open(seed, 0);
	uint64_t borrows = 0;
	struct run run;

	world->machine_count = NODES;
	world->region_count = 3;
	world->seed_count = NODES;
	world->estimates = load->estimates;
	start_run(&run, world, ESCROW_MONTHLY);
	run.audit_billed = world->billed;
	world->billed = on_billed;
	for (unsigned look = 0; look < LOOKS; look++) {
		if (look == WARM_LOOKS) {
			run.calls = run.waits = 0;
			borrows = count_borrows(world);
		}
		for (unsigned i = 0; i < NODES; i++) {
			run.started[look][i] =
				look < LOOKS - 2 * RECENT_LOOKS && sim_chance(world->sim, SIM_ALWAYS / 2);
			if (run.started[look][i])
				start_call(&run, &world->machines[i], load);
			run.most_in_flight[look][i] = run.in_flight[i];
		}
		world_run(world, LOOK_NS);
		check_held(&run, look, amount_of(&run, reserved_tokens + 10));
	}
	if (prints)
		printf("%s: two nodes hold up to %.2f %%, %.2f %% beyond recent calls; %u of %u calls wait; %" PRIu64
		       " loans\n",
			load->name, percent_of(&run, run.most_held), percent_of(&run, run.most_beyond), run.waits,
			run.calls, count_borrows(world) - borrows);
	if (run.waits * 100 > run.calls * load->waits_percent)
		broken(world->sim, "calls seldom wait", "%s: %u of %u did", load->name, run.waits, run.calls);
	return world_close(world);
}

static uint64_t loans(uint64_t seed)
{
	return loaded(seed, &loads[(seed - 1) % countof(loads)], true);
}
WORKLOAD(loans, .on_request = true);

/* ---- while nobody calls ---- */

static void spend(struct machine *machine, int64_t tokens, const char *property)
{
	expect_served(ask_wait(audit_call(machine, KEY, (unsigned)tokens, false)), property);
}

static void add_seq(void *sum, const struct gossip_record *record)
{
	*(uint64_t *)sum += record->seq;
}

/* It rises whenever any node writes a row. */
static uint64_t rows_version(const struct machine *machine)
{
	uint64_t sum = 0;

	gossip_walk(machine_gossip(machine), RECORD_CLASS_RIGHTS, 0, SIZE_MAX, add_seq, &sum);
	return sum;
}

/* The node has served the key, or only the others have, or nobody has. It may have restarted since. */
static void live_a_past(struct world *world, struct machine *machine)
{
	uint64_t served = sim_between(world->sim, 0, 2), restarted = sim_between(world->sim, 0, 3);

	for (struct machine *at = world->machines; served && at < world->machines + world->machine_count; at++)
		if (served == 2 || at != machine)
			spend(at, 100, "P7 what is left can be had");
	if (restarted == 0)
		machine_drain(machine);
	if (restarted == 1)
		machine_crash(machine, false);
	world_converge(world);
}

static void expect_silence(struct world *world)
{
	uint64_t version = rows_version(world->machines), borrows = count_borrows(world);

	world_run(world, 70 * NS_PER_S);
	if (rows_version(world->machines) != version || count_borrows(world) != borrows)
		broken(world->sim, P15, "idle nodes write rows or ask for rights");
}

/* A node that is alone serves a quiet key, also in a new month. Later one call gets all shares back. */
static uint64_t quiet(uint64_t seed)
{
	static const enum escrow_kind kinds[] = {ESCROW_MONTHLY, ESCROW_MONTHLY, ESCROW_BALANCE, ESCROW_ALLOWANCE};
	struct world *world = world_open(seed, seed % 4 ? 0 : FAULT_MIDNIGHT);
	struct machine *alone;
	struct books books;
	struct run run;
	int64_t left;

	world->machine_count = 2 + (unsigned)(seed / 4 % 2);
	world->seed_count = world->machine_count;
	start_run(&run, world, kinds[sim_between(world->sim, 0, 3)]);
	alone = world_pick(world);
	if (world->faults & FAULT_MIDNIGHT) {
		world_run(world, 2 * NS_PER_S);
	} else {
		live_a_past(world, alone);
		world_run(world, 70 * NS_PER_S);
		expect_silence(world);
	}
	world_isolate(alone, 35 * NS_PER_S);
	world_run(world, world->faults & FAULT_MIDNIGHT ? 30 * NS_PER_S : sim_between(world->sim, 0, 30 * NS_PER_S));
	spend(alone, BUDGET_TOKENS / 1000, P15);
	world_run(world, 40 * NS_PER_S);
	audit_check_books(&run.audit);
	books = audit_books(&run.audit, alone, run.audit.windows - 1);
	left = run.audit.bound;
	for (unsigned i = 0; i < AUDIT_NODES_MAX; i++)
		left -= books.nodes[i].spent;
	spend(world_pick(world), left / amount_of(&run, 1) - SLACK_TOKENS, P15);
	return world_close(world);
}

static uint64_t shares(uint64_t seed)
{
	return seed % 5 ? quiet(seed) : loaded(seed, &loads[seed / 5 % countof(loads)], false);
}
WORKLOAD(shares, .sampled = true);
