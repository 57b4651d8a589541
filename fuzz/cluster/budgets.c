/* Budgets on whole gateways. audit.c checks P1 and P2; this file has the histories, and P7: what is left is usable. */
#include "fuzz/cluster/audit.h"
#include "route/cluster/record_classes.h"
#include "route/cluster/voters.h"
#include "store/disk_sim.h"
#include "store/store_internal.h"

#include <sys/param.h>

#define KEY "sk-budgets-0123456789abcdef0123456789"
#define P7 "P7 what is left can be had"

/* Limits are in percent of 100,000 output tokens, which cost 1 USD. */
enum { PERCENT_TOKENS = 1000, SLACK_TOKENS = PERCENT_TOKENS / 2, EPSILON_PERCENT = 20, ROUNDS = 48 };

/* One account: a workspace's monthly budget, its balance, or its free tokens while it has no balance. */
struct run {
	struct audit audit;
	struct world *world;
	unsigned limit_percent, largest_call_percent;
	bool daily;   /* the key has an ample budget too, so a call needs rights in two accounts */
	bool hasty;   /* the operator forfeits during the storm, at a node that may be out of date */
	bool refused; /* a call was refused in the race */
	char model_yaml[48];
};

static struct run *run_of(const struct world *world)
{
	return container_of(world->context, struct run, audit);
}

static int64_t amount_of(const struct run *run, int64_t tokens)
{
	return run->audit.kind == ESCROW_ALLOWANCE ? tokens : tokens * OUTPUT_TOKEN_NUSD;
}

static int64_t limit_of(const struct run *run)
{
	return amount_of(run, (int64_t)run->limit_percent * PERCENT_TOKENS);
}

static void expect_served(struct ask *call)
{
	if (call->status != 200)
		broken(call->machine->world->sim, P7, "%s answered %u %.*s", call->machine->name, call->status,
			(int)call->body.size, call->body.data);
}

static struct ask *spend(struct machine *machine, int64_t tokens)
{
	return ask_wait(audit_call(machine, KEY, (unsigned)tokens, false));
}

static bool none_is_open(struct world *world)
{
	return world->open_asks == 0;
}

/* ---- limits ---- */

static void configure(struct machine *machine, struct bytes *yaml)
{
	const struct run *run = run_of(machine->world);

	bytes_print(yaml, "keys: [{ name: k, secret: " KEY "%s }]\n", run->daily ? ", budget: { daily_usd: 50 }" : "");
	if (run->audit.kind == ESCROW_MONTHLY)
		bytes_print(yaml, "workspaces: [{ id: default, budget: { monthly_usd: %u.%02u } }]\n",
			run->limit_percent / 100, run->limit_percent % 100);
	else
		bytes_add(yaml, SLICE("workspaces: [{ id: default }]\n"));
}

/* Nodes learn of a new limit one by one, so the highest limit so far is the bound. */
static void set_limit(struct run *run, unsigned percent)
{
	int64_t before = limit_of(run);

	run->limit_percent = percent;
	run->audit.bound +=
		escrow_max(0, limit_of(run) - before) / 100 * (100 + run->audit.overdraws * EPSILON_PERCENT);
	if (run->audit.kind == ESCROW_ALLOWANCE)
		snprintf(run->model_yaml, sizeof(run->model_yaml), ", free_tokens_per_month: %u",
			percent * PERCENT_TOKENS);
}

/* Each deposit is repeated, and must count once. */
static struct ask *deposit(struct machine *machine, unsigned up_to_percent)
{
	char body[64];

	snprintf(body, sizeof(body), "{\"amount_usd\":0.5,\"reference\":\"up to %u\"}", up_to_percent);
	return ask_http(machine, WORLD_MASTER_KEY, "POST", "/admin/workspaces/default/deposits", body);
}

static void pay_in(struct run *run)
{
	for (unsigned percent = 50; run->audit.kind == ESCROW_BALANCE && percent <= run->limit_percent; percent += 50)
		expect_served(ask_wait(deposit(world_pick(run->world), percent)));
}

static void open_run(struct run *run, uint64_t seed, unsigned faults)
{
	static const enum escrow_kind kinds[] = {ESCROW_MONTHLY, ESCROW_MONTHLY, ESCROW_BALANCE, ESCROW_ALLOWANCE};
	struct world *world = world_open(seed, faults);

	*run = (struct run){.world = world, .audit = {.world = world, .kind = kinds[sim_between(world->sim, 0, 3)]}};
	run->daily = sim_chance(world->sim, SIM_ALWAYS / 2);
	world->context = &run->audit;
	world->configure = configure;
	world->model_yaml = run->model_yaml;
	world->hosted = run->audit.kind != ESCROW_MONTHLY;
}

static struct ask *move_home(struct machine *to)
{
	return ask_http(to, WORLD_MASTER_KEY, "POST", "/admin/cluster/rehome", "{\"workspace\":\"default\"}");
}

static void start_run(struct run *run, unsigned limit_percent)
{
	set_limit(run, limit_percent);
	world_start(run->world);
	audit_start(&run->audit);
	expect_served(ask_wait(move_home(&run->world->machines[0]))); /* waits for the first claim */
	pay_in(run);
}

/* ---- nodes that are gone ---- */

static struct ask *declare_lost(struct machine *machine, const struct audited_node *node, bool forfeit)
{
	char body[64];

	snprintf(body, sizeof(body), "{\"lost\":\"%016" PRIx64 "\",\"forfeit\":%s}", node->id,
		forfeit ? "true" : "false");
	return ask_http(machine, WORLD_MASTER_KEY, "POST", "/admin/cluster/rehome", body);
}

static bool seems_live(const struct machine *machine, const struct audited_node *node)
{
	const struct gossip_member *member = gossip_member(machine_gossip(machine), node->id);

	return member && gossip_is_live(member);
}

static bool all_know_who_is_gone(struct world *world)
{
	struct audit *audit = world->context;

	for (const struct audited_node *node = audit->nodes; node < audit->nodes + AUDIT_NODES_MAX; node++)
		for (unsigned i = 0; audit_is_gone(audit, node) && i < world->machine_count; i++)
			if (world->machines[i].node && seems_live(&world->machines[i], node))
				return false;
	return true;
}

/* Returns the most that the nodes that are gone have spent and not reported. */
static int64_t unseen_spend(struct audit *audit, const struct machine *machine)
{
	struct books books[2] = {0};
	int64_t unseen = 0;

	for (unsigned window = 0; window < audit->windows; window++)
		books[window] = audit_books(audit, machine, window);
	for (unsigned i = 0; i < AUDIT_NODES_MAX; i++) {
		const struct audited_node *node = &audit->nodes[i];
		const struct node_books *a = &books[0].nodes[i], *b = &books[1].nodes[i];

		if (audit_is_gone(audit, node))
			unseen += node->billed + node->unsure - (a->spent - a->lost) - (b->spent - b->lost);
	}
	return unseen;
}

/* Declares all of them lost at once, since one may be the deputy of another. Returns what may be spent twice. */
static int64_t forfeit_the_gone(struct run *run)
{
	struct world *world = run->world;
	struct audit *audit = &run->audit;
	struct machine *machine = world_pick(world);
	int64_t unseen = unseen_spend(audit, machine);
	size_t first = world->ask_count;

	if (!world_run_until(world, 300 * NS_PER_S, all_know_who_is_gone))
		broken(world->sim, P7, "a node that is gone stays live");
	audit->bound += unseen;
	for (const struct audited_node *node = audit->nodes; node < audit->nodes + AUDIT_NODES_MAX; node++)
		if (audit_is_gone(audit, node))
			declare_lost(machine, node, true);
	for (size_t i = first; i < world->ask_count; i++)
		expect_served(ask_wait(world->asks[i]));
	return unseen;
}

/* ---- P7 ---- */

/* A crash uses up the whole block. A node that is gone may have reported more spend to the home than its row has. */
static int64_t tokens_left(struct run *run, const struct machine *machine, unsigned window)
{
	struct books books = audit_books(&run->audit, machine, window);
	int64_t left = limit_of(run);

	for (unsigned i = 0; i < AUDIT_NODES_MAX; i++) {
		const struct audited_node *node = &run->audit.nodes[i];
		const struct node_books *row = &books.nodes[i];

		if (audit_is_gone(&run->audit, node))
			left -= escrow_max(row->spent, node->billed + node->unsure + row->lost);
		else
			left -= node->machine && node->machine->crashes ? row->block : row->spent;
	}
	return left / amount_of(run, 1);
}

/* One call asks for all that is not spent, so every node has to give up what it holds. */
static void take_the_rest(struct run *run, uint64_t takeover_ns)
{
	struct world *world = run->world;
	struct machine *machine = world_pick(world);
	uint64_t until_ns = MAX(sim_now_ns(world->sim), takeover_ns) + 2 * NS_PER_S;
	unsigned window = run->audit.windows - 1;
	int64_t tokens = tokens_left(run, machine, window) - SLACK_TOKENS;
	struct ask *call;

	if (tokens <= 0 || (window && sim_wall_ns(machine->host) / NS_PER_DAY < run->audit.first_day + 31))
		return;
	do
		call = spend(machine, tokens);
	while (call->status != 200 && sim_now_ns(world->sim) < until_ns);
	expect_served(call);
}

/* ---- a storm ---- */

/* The disk hangs until the power fails, while the node goes on lending and serving as far as it may. */
static void die_in_a_sync(struct machine *machine)
{
	if (machine->state != MACHINE_UP)
		return;
	sim_shard_wedge(&node_gateway(machine->node)->services.store->writer.shard, NS_PER_S);
	sim_after(machine->world->sim, &machine->crash, 300 * NS_PER_MS);
}

/* Without a forfeit the bound stays. With one, the node that is asked may have heard nothing of the gone one. */
static void give_up_the_gone(struct run *run, struct machine *machine)
{
	struct audit *audit = &run->audit;

	/* Without a majority the operator would vouch that the silent voters have stopped, and they may not have. */
	if (!majority_reached(cluster_majority(node_gateway(machine->node)->services.cluster)))
		return;
	for (struct audited_node *node = audit->nodes; node < audit->nodes + AUDIT_NODES_MAX; node++) {
		if (!audit_is_gone(audit, node) || seems_live(machine, node))
			continue;
		declare_lost(machine, node, run->hasty);
		if (run->hasty)
			audit_allow_forfeit(audit, node);
	}
}

static void act(struct run *run, struct machine *machine)
{
	struct world *world = run->world;
	uint64_t what = sim_between(world->sim, 0, 15);
	unsigned tokens = (unsigned)sim_between(world->sim, 1, (uint64_t)run->largest_call_percent * PERCENT_TOKENS);

	if (what == 0) {
		move_home(machine);
	} else if (what == 1 && run->audit.kind == ESCROW_BALANCE) {
		deposit(machine, run->limit_percent);
	} else if (what == 1) {
		machine_reload(machine);
	} else if (what == 2) {
		give_up_the_gone(run, machine);
	} else if (what == 3) {
		audit_call(machine, KEY, 300 + tokens % 1500, true);
	} else {
		audit_call(machine, KEY, tokens, false)->output_tokens = what % 2 ? tokens : tokens / 2 + 1;
		if (what < 6 && world->faults & FAULT_CRASH)
			die_in_a_sync(what == 4 ? machine : &world->machines[0]);
	}
}

/* A limit that changes begins at half, is raised, and is lowered again unless it is a balance. */
static void storm(struct run *run, bool changes)
{
	for (int i = 0; i < ROUNDS; i++) {
		struct machine *machine = world_pick(run->world);
		bool lowers = i == ROUNDS / 2 && run->audit.kind != ESCROW_BALANCE;

		if (changes && (i == ROUNDS / 4 || lowers)) {
			set_limit(run, lowers ? 70 : 100);
			if (machine)
				machine_reload(machine);
		}
		if (machine)
			act(run, machine);
		world_storm(run->world, i % 2 ? 700 * NS_PER_MS : NS_PER_MS);
	}
}

/* Once all nodes know the lower limit and each other's rows, nothing more is spent beyond it. */
static void lower_the_bound(struct run *run, int64_t unseen)
{
	struct audit *audit = &run->audit;

	audit->limit = limit_of(run);
	if (audit->windows == 1 && !audit->overdraws && !run->hasty)
		audit->bound = escrow_max(limit_of(run) + unseen, escrow_max(audit->billed, audit_taken(audit, 0)));
}

/* A pause can outlast world_heal(), and a paused node may still look converged, so wait for each node. */
static void await_pauses(struct world *world)
{
	for (unsigned i = 0; world->faults & (FAULT_PAUSE | FAULT_LONG_PAUSE) && i < world->machine_count; i++)
		if (world->machines[i].node)
			ask_wait(ask_http(&world->machines[i], NULL, "GET", "/healthz", NULL));
}

/* The last machine cannot join late if it is a seed, since the first voters and the first home wait for it. */
static void choose_voters(struct world *world)
{
	world->seed_count = (unsigned)sim_between(world->sim, 3, world->machine_count);
	if (world->seed_count == world->machine_count)
		world->faults &= ~(unsigned)FAULT_JOIN;
}

static uint64_t stormy(uint64_t seed, bool votes)
{
	bool changes = seed % 3 == 0;
	uint64_t takeover_ns;
	struct run run;
	struct world *world;

	open_run(&run, seed, votes ? FAULTS_ALL | FAULTS_OF_LEASES : FAULTS_ALL);
	world = run.world;
	if (votes)
		choose_voters(world);
	run.largest_call_percent = seed % 2 ? 20 : 4;
	run.hasty = seed % 5 == 0;
	if (seed % 7 == 0) {
		world->cluster_yaml = ", budget_mode: bounded, epsilon_percent: 20, max_nodes: 10";
		run.audit.overdraws = run.audit.kind == ESCROW_MONTHLY;
	}
	start_run(&run, changes ? 50 : 100);
	storm(&run, changes);
	/* A takeover may be half decided, and a voter that starts now agrees to none for a while. */
	takeover_ns = votes ? sim_now_ns(world->sim) + MAJORITY_GRANT_MS * NS_PER_MS : 0;
	world_heal(world);
	await_pauses(world);
	for (unsigned i = 0; changes && i < world->machine_count; i++)
		machine_reload(&world->machines[i]);
	audit_check_books(&run.audit);
	lower_the_bound(&run, forfeit_the_gone(&run));
	if (changes)
		pay_in(&run);
	take_the_rest(&run, takeover_ns);
	spend(world_pick(world), PERCENT_TOKENS); /* one too many */
	return world_close(world);
}

/* ---- without a storm ---- */

static void on_racing_answer(struct ask *call)
{
	struct run *run = run_of(call->machine->world);
	bool full = audit_taken(&run->audit, 0) >= limit_of(run) - amount_of(run, SLACK_TOKENS);

	if (!run->refused && (call->status != 402 || !full))
		expect_served(call);
	run->refused |= call->status == 402;
}

static void race_for_the_rest(struct run *run)
{
	struct world *world = run->world;
	int64_t taken_tokens = audit_taken(&run->audit, 0) / amount_of(run, 1);

	expect_served(spend(world_pick(world), INT64_C(94) * PERCENT_TOKENS - taken_tokens));
	for (int i = 0; i < 30; i++) {
		struct ask *call = audit_call(world_pick(world), KEY, PERCENT_TOKENS / 3, false);

		call->provider_ns = 4 * NS_PER_S;
		call->done = on_racing_answer;
	}
	if (!world_run_until(world, 20 * NS_PER_S, none_is_open) || !run->refused)
		broken(world->sim, "P1 never over a budget", "no call was refused");
}

static void stream_whole(struct run *run, struct machine *machine)
{
	expect_served(ask_wait(audit_call(machine, KEY, 2 * PERCENT_TOKENS, true)));
	if (audit_node(&run->audit, machine)->unsure)
		broken(run->world->sim, P7, "%s has cut a stream", machine->name);
}

static void spend_until(struct machine *machine, enum machine_state state)
{
	for (int i = 0; i < 4 || machine->state != state; i++) {
		expect_served(spend(world_pick(machine->world), i < 4 ? 8 * PERCENT_TOKENS : 1));
		world_run(machine->world, i ? NS_PER_S / 2 : 0);
	}
	world_converge(machine->world);
}

/* Nothing is refused while nodes restart or a home leaves, nor until 99.5 % of the limit is taken. */
static uint64_t calm(uint64_t seed, bool votes)
{
	struct machine *first, *second;
	struct run run;

	open_run(&run, seed, 0);
	if (votes)
		choose_voters(run.world);
	start_run(&run, 100);
	first = &run.world->machines[0];
	second = &run.world->machines[1];
	machine_drain(first);
	spend_until(first, MACHINE_UP);
	expect_served(spend(first, PERCENT_TOKENS));
	stream_whole(&run, second);
	if (seed % 16) {
		machine_drain(second);
		spend_until(second, MACHINE_UP);
	} else {
		expect_served(ask_wait(move_home(second)));
		machine_leave(second);
		spend_until(second, MACHINE_DOWN);
	}
	race_for_the_rest(&run);
	audit_check_books(&run.audit);
	if (unseen_spend(&run.audit, first))
		broken(run.world->sim, "P2 no lost money", "a node has left without reporting its spend");
	return world_close(run.world);
}

/* Without its home a node spends what it borrowed ahead of the new month, and lends to a peer. Idle blocks go back. */
static uint64_t homeless_midnight(uint64_t seed)
{
	struct run run;
	struct world *world;
	struct books books;

	open_run(&run, seed, FAULT_MIDNIGHT);
	world = run.world;
	world->machine_count = 3;
	world->region_count = 1;
	start_run(&run, 100);
	expect_served(spend(&world->machines[1], 10));
	world_run(world, 2 * NS_PER_S);
	world_isolate(&world->machines[0], 35 * NS_PER_S);
	world_run(world, 30 * NS_PER_S);
	expect_served(spend(&world->machines[1], 10));
	expect_served(spend(&world->machines[2], 4 * PERCENT_TOKENS / 10));
	world_run(world, 62 * NS_PER_S);
	audit_check_books(&run.audit);
	books = audit_books(&run.audit, &world->machines[0], run.audit.windows - 1);
	for (unsigned i = 0; i < AUDIT_NODES_MAX; i++)
		if (books.nodes[i].block != books.nodes[i].spent)
			broken(world->sim, P7, "%s keeps an idle block", run.audit.nodes[i].machine->name);
	return world_close(world);
}

static bool knows_of_clone(const struct machine *machine)
{
	return machine->state == MACHINE_UP && gossip_cloned(machine_gossip(machine));
}

/* A clone of a borrower's disk duplicates its rights, and its loans until the two learn of each other and stop. */
static uint64_t cloned(uint64_t seed)
{
	struct machine *original, *copy;
	struct books before, after;
	ptrdiff_t twin;
	struct run run;
	struct world *world;

	open_run(&run, seed, 0);
	world = run.world;
	start_run(&run, 100);
	original = &world->machines[1];
	copy = &world->machines[world->machine_count];
	expect_served(spend(original, PERCENT_TOKENS));
	audit_check_books(&run.audit);
	twin = audit_node(&run.audit, original) - run.audit.nodes;
	before = audit_books(&run.audit, original, 0);
	run.audit.bound = 2 * limit_of(&run);
	machine_open(world, world->machine_count++);
	sim_disk_close(copy->disk);
	copy->disk = sim_disk_clone(original->disk);
	machine_start_after(copy, 0);
	for (int i = 0; !knows_of_clone(original) || !knows_of_clone(copy); i++) {
		if (i == 400)
			broken(world->sim, "a clone is found", "not by both after 20 s");
		if (i < 30)
			audit_call(world_pick(world), KEY, (unsigned)(1 + seed % 3) * PERCENT_TOKENS, false);
		world_run(world, 50 * NS_PER_MS);
	}
	world_run(world, 200 * NS_PER_MS); /* until the escrow's next check */
	after = audit_books(&run.audit, &world->machines[0], 0);
	run.audit.bound = limit_of(&run) + before.nodes[twin].held + after.borrowed[twin] - before.borrowed[twin];
	if (spend(original, 1)->status != 503 || spend(copy, 1)->status != 503)
		broken(world->sim, "P1 never over a budget", "a node spends though it knows of its clone");
	for (int64_t percent = 64; percent; percent /= 2)
		spend(&world->machines[0], percent * PERCENT_TOKENS);
	return world_close(world);
}

static uint64_t budgets(uint64_t seed)
{
	if (seed % 20 == 1)
		return homeless_midnight(seed);
	if (seed % 20 == 2)
		return cloned(seed);
	return seed % 8 ? stormy(seed, false) : calm(seed, false);
}
WORKLOAD(budgets);

/* The same with voters, so that homes announce their mints and are replaced. */
static uint64_t takeovers(uint64_t seed)
{
	return seed % 8 ? stormy(seed, true) : calm(seed, true);
}
WORKLOAD(takeovers);

/* ---- a deposit while its home is lost ---- */

static bool have_voters(struct world *world)
{
	for (unsigned i = 0; i < world->machine_count; i++) {
		const struct ask *status =
			ask_wait(ask_http(&world->machines[i], WORLD_MASTER_KEY, "GET", "/admin/cluster", NULL));

		if (!slice_equal(look_string(look_member(bytes_slice(&status->body), "takeover")), SLICE("on")))
			return false;
	}
	return true;
}

static void expect_credited(struct machine *machine, const char *usd)
{
	const struct ask *balance =
		ask_wait(ask_http(machine, WORLD_MASTER_KEY, "GET", "/admin/workspaces/default/balance", NULL));
	struct slice credited = look_member(bytes_slice(&balance->body), "credited_usd");

	if (!slice_equal(credited, slice_of_string(usd)))
		broken(machine->world->sim, "P2 no lost money", "%s has %.*s USD of deposits, not %s", machine->name,
			(int)credited.size, credited.data, usd);
}

static void count_record(void *count, const struct gossip_record *)
{
	++*(unsigned *)count;
}

static unsigned count_payments(const struct machine *machine)
{
	unsigned count = 0;

	gossip_walk(machine_gossip(machine), RECORD_CLASS_PAYMENT, 0, SIZE_MAX, count_record, &count);
	return count;
}

/* The home is cut off at some step of a deposit. One that got 200 outlives it, and one that is repeated counts once. */
static uint64_t cut_deposit(uint64_t seed, bool once_posted)
{
	struct machine *home, *other;
	struct ask *paid;
	struct run run;

	open_run(&run, seed, 0);
	run.audit.kind = ESCROW_BALANCE;
	run.world->hosted = true;
	choose_voters(run.world);
	start_run(&run, 50);
	while (!have_voters(run.world))
		world_run(run.world, NS_PER_S);
	world_run(run.world, NS_PER_S);
	home = &run.world->machines[0];
	other = &run.world->machines[1 + seed % (run.world->machine_count - 1)];
	paid = deposit(home, 100);
	if (once_posted)
		WORLD_AWAIT(run.world, count_payments(home) == 2);
	else
		world_run(run.world, sim_between(run.world->sim, 0, (seed % 2 ? 15 : 200) * NS_PER_MS));
	world_isolate(home, 20 * NS_PER_S);
	for (int i = 0; ask_wait(paid)->status != 200; i++) {
		if (i == 30)
			expect_served(paid);
		world_run(run.world, NS_PER_S / 2);
		paid = deposit(other, 100);
	}
	world_run(run.world, 10 * NS_PER_S);
	expect_credited(other, "1");
	world_heal(run.world);
	world_run(run.world, 2 * NS_PER_S);
	for (unsigned i = 0; i < run.world->machine_count; i++)
		expect_credited(&run.world->machines[i], "1");
	return world_close(run.world);
}

static uint64_t deposits(uint64_t seed)
{
	return cut_deposit(seed, false);
}
WORKLOAD(deposits, .sampled = true);

/* A script: the cut comes when the home has the payment, and no other node has. */
static uint64_t posted_deposit(uint64_t seed)
{
	return cut_deposit(seed, true);
}
WORKLOAD(posted_deposit, .on_request = true);

/* ---- scripts with three nodes, of which n0 is the home ---- */

static struct machine *start_script(struct run *run, uint64_t seed, enum escrow_kind kind, bool votes)
{
	open_run(run, seed, 0);
	run->daily = false;
	run->audit.kind = kind;
	run->world->hosted = kind != ESCROW_MONTHLY;
	run->world->machine_count = 3;
	run->world->seed_count = votes ? 3 : 1;
	run->world->region_count = run->world->shard_count = 1;
	start_run(run, 100);
	world_run(run->world, 5 * NS_PER_S);
	return run->world->machines;
}

static uint64_t end_script(struct run *run)
{
	world_heal(run->world);
	audit_check_books(&run->audit);
	take_the_rest(run, 0);
	return world_close(run->world);
}

/*
 * n1 borrows for a call while its disk hangs, and for another while the home's disk does. Free tokens have no file of
 * reservations that could make up for a lost record. The partition keeps n1 from reminding the home of its loan.
 */
static uint64_t hanging_disks(uint64_t seed)
{
	struct run run;
	struct machine *n = start_script(&run, seed, ESCROW_ALLOWANCE, false);

	audit_call(&n[1], KEY, 10 * PERCENT_TOKENS, false);
	die_in_a_sync(&n[1]);
	world_run(run.world, 2 * NS_PER_S);
	audit_check_books(&run.audit);
	audit_call(&n[1], KEY, 40 * PERCENT_TOKENS, false);
	die_in_a_sync(&n[0]);
	WORLD_AWAIT(run.world, n[0].crashes);
	world_isolate(&n[1], 10 * NS_PER_S);
	world_run(run.world, 5 * NS_PER_S);
	spend(&n[0], 70 * PERCENT_TOKENS);
	return end_script(&run);
}
WORKLOAD(hanging_disks, .on_request = true);

/* The home announces half of the budget, hears no answer, and is replaced. Its successor must get that money. */
static uint64_t deaf_home(uint64_t seed)
{
	struct run run;
	struct machine *n = start_script(&run, seed, ESCROW_MONTHLY, true);

	expect_served(spend(&n[0], 1));
	sim_path_cut(n[1].host, n[0].host, 10 * NS_PER_S);
	sim_path_cut(n[2].host, n[0].host, 10 * NS_PER_S);
	audit_call(&n[0], KEY, 50 * PERCENT_TOKENS, false);
	world_run(run.world, 10 * NS_PER_S);
	return end_script(&run);
}
WORKLOAD(deaf_home, .on_request = true);

/* A node that is cut off cannot borrow for a stream's output. Then both sides are asked for most of the budget. */
static uint64_t cut_off_borrower(uint64_t seed)
{
	struct run run;
	struct machine *n = start_script(&run, seed, ESCROW_MONTHLY, false);
	const struct ask *stream;

	expect_served(spend(&n[1], 5 * PERCENT_TOKENS));
	world_isolate(&n[1], 60 * NS_PER_S);
	stream = ask_wait(audit_call(&n[1], KEY, 50 * PERCENT_TOKENS, true));
	if (!slice_contains(bytes_slice(&stream->body), SLICE("budget_unreachable")))
		broken(run.world->sim, SCRIPT_PROPERTY, "the stream did not end with budget_unreachable: %.*s",
			(int)stream->body.size, stream->body.data);
	expect_served(spend(&n[0], 60 * PERCENT_TOKENS));
	for (int i = 0; i < 3; i++) {
		world_run(run.world, 5 * NS_PER_S);
		spend(&n[1], 60 * PERCENT_TOKENS);
	}
	return end_script(&run);
}
WORKLOAD(cut_off_borrower, .on_request = true);
