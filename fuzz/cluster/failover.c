/*
 * P13: one blow to a cluster with voters, under load. Ten seconds later every call is served, with no operator, and at
 * most 1 % of the budget is written off. That comes back when the victims do. No two nodes mint at once, and audit.c
 * checks P1 throughout.
 */

#include "fuzz/cluster/audit.h"
#include "route/metering/escrow/internal.h"
#include "route/metering/escrow/service.h"
#include "route/metering/limits/cluster.h"

#define KEY "sk-failover-0123456789abcdef0123456789"
#define IDLE_KEY "sk-failover-idle-0123456789abcdef01234"
#define LATE_KEY "sk-failover-late-0123456789abcdef01234"
#define P13 "P13 failover"
#define REFUSING_NS (10 * NS_PER_S)
#define DENIAL_NS (500 * NS_PER_MS)
#define OUTAGE_NS (20 * NS_PER_S)

/* The limit is 1,000,000 output tokens, which cost 10 USD. */
enum { PERCENT_TOKENS = 10000, BUDGET_TOKENS = 100 * PERCENT_TOKENS, WRITTEN_OFF_PERCENT = 1 };

struct run {
	struct audit audit;
	struct world *world;
	void (*check_bound)(struct world *world);
	unsigned victims; /* a bit for each machine */
	uint64_t struck_ns;
	bool has_late_workspace;
};

static struct run *run_of(const struct world *world)
{
	return container_of(world->context, struct run, audit);
}

static int64_t amount_of(const struct run *run, int64_t tokens)
{
	return run->audit.kind == ESCROW_ALLOWANCE ? tokens : tokens * OUTPUT_TOKEN_NUSD;
}

static void configure(struct machine *machine, struct bytes *yaml)
{
	const struct run *run = run_of(machine->world);
	bool late = run->has_late_workspace;

	bytes_print(yaml, "workspaces: [{ id: default%s }%s]\n",
		run->audit.kind == ESCROW_MONTHLY ? ", budget: { monthly_usd: 10 }" : "",
		late ? ", { id: late, budget: { monthly_usd: 10 } }" : "");
	bytes_print(yaml,
		"keys: [{ name: k, secret: " KEY " }, { name: idle, secret: " IDLE_KEY
		", budget: { daily_usd: 10 } }%s]\n",
		late ? ", { name: late, workspace: late, secret: " LATE_KEY " }" : "");
}

static void expect_served(const char *what, struct ask *ask)
{
	if (ask_wait(ask)->status != 200)
		broken(ask->machine->world->sim, P13, "%s: %s answered %u %.*s", what, ask->machine->name, ask->status,
			(int)ask->body.size, ask->body.data);
}

/* The call needs rights for all these tokens, and spends one. */
static struct ask *reserve(struct machine *machine, const char *key, int64_t tokens)
{
	struct ask *call = audit_call(machine, key, (unsigned)tokens, false);

	call->output_tokens = 1;
	return call;
}

static void pay_half(struct run *run, struct machine *machine)
{
	if (run->audit.kind == ESCROW_BALANCE)
		expect_served("a deposit", ask_http(machine, WORLD_MASTER_KEY, "POST",
						   "/admin/workspaces/default/deposits", "{\"amount_usd\":5}"));
}

/* ---- homes ---- */

static struct escrow *escrow_at(const struct machine *machine)
{
	return escrow_of(limit_book_escrow(node_gateway(machine->node)->limits));
}

static const struct escrow_workspace *workspace_at(const struct machine *machine)
{
	return machine->node ? escrow_workspace_find(escrow_at(machine), escrow_workspace_hash(SLICE("default")))
			     : NULL;
}

static bool mints(const struct machine *machine)
{
	const struct escrow_workspace *workspace = workspace_at(machine);
	bool may;

	if (!workspace || workspace->term.holder != escrow_at(machine)->self)
		return false;
	sim_process_enter(machine->process);
	may = escrow_may_mint(escrow_at(machine), workspace);
	sim_process_leave();
	return may;
}

static struct machine *find_home(struct world *world)
{
	struct machine *home = NULL;

	for (struct machine *machine = world->machines; machine < world->machines + world->machine_count; machine++) {
		if (!mints(machine))
			continue;
		if (home)
			broken(world->sim, "P13 one home", "%s and %s may both mint", home->name, machine->name);
		home = machine;
	}
	return home;
}

static void after_step(struct world *world)
{
	run_of(world)->check_bound(world);
	find_home(world);
}

static bool all_know_of_the_guard(struct world *world)
{
	for (unsigned i = 0; i < world->machine_count; i++)
		if (!workspace_at(&world->machines[i]) || !workspace_at(&world->machines[i])->term.guarded)
			return false;
	return find_home(world);
}

/* ---- the blows. n0 is the home. ---- */

static void mark(struct machine *victim)
{
	run_of(victim->world)->victims |= 1u << victim->index;
	run_of(victim->world)->struck_ns = sim_now_ns(victim->world->sim);
}

static void kill_machine(struct machine *victim)
{
	mark(victim);
	victim->gone = true;
	machine_crash(victim, sim_chance(victim->world->sim, SIM_ALWAYS / 2));
}

static void kill_home(struct world *world)
{
	kill_machine(&world->machines[0]);
}

static void kill_borrower(struct world *world)
{
	kill_machine(&world->machines[sim_between(world->sim, 1, world->machine_count - 1)]);
}

static void kill_region(struct world *world)
{
	for (unsigned i = (unsigned)sim_between(world->sim, 0, 1); i < world->machine_count; i += world->region_count)
		kill_machine(&world->machines[i]);
}

static void cut_off_home(struct world *world)
{
	mark(&world->machines[0]);
	world_isolate(&world->machines[0], OUTAGE_NS);
}

static void pause_home(struct world *world)
{
	mark(&world->machines[0]);
	sim_host_wedge(world->machines[0].host, OUTAGE_NS);
}

static bool home_has_stopped(struct world *world)
{
	return world->machines[0].state == MACHINE_DOWN && find_home(world);
}

static void kill_deputy(struct world *world)
{
	mark(&world->machines[0]);
	world->machines[0].gone = true;
	machine_drain(&world->machines[0]);
	if (!world_run_until(world, 30 * NS_PER_S, home_has_stopped))
		broken(world->sim, P13, "the home has no deputy");
	kill_machine(find_home(world));
}

static void kill_in_a_move(struct world *world)
{
	ask_http(&world->machines[1], WORLD_MASTER_KEY, "POST", "/admin/cluster/rehome", "{\"workspace\":\"default\"}");
	while (mints(&world->machines[0]))
		world_run(world, NS_PER_MS / 4);
	world_run(world, sim_between(world->sim, 0, world->region_count > 1 ? 60 * NS_PER_MS : 5 * NS_PER_MS));
	kill_machine(&world->machines[sim_between(world->sim, 0, 1)]);
}

/* The home is cut off as soon as it has spent, so its row seldom gets out. Its successor must count the loan. */
static void cut_off_after_a_loan(struct world *world)
{
	struct ask *call = audit_call(&world->machines[0], KEY, 30 * PERCENT_TOKENS, false);

	while (!call->billed_nusd && !call->ended)
		world_run(world, NS_PER_MS / 4);
	cut_off_home(world);
	expect_served("the last call", call);
}

static const struct blow {
	void (*strike)(struct world *world);
	bool needs_five; /* voters, in three regions */
} blows[] = {{kill_home, false}, {kill_borrower, false}, {kill_region, true}, {cut_off_home, false},
	{pause_home, false}, {kill_deputy, true}, {kill_in_a_move, false}, {cut_off_after_a_loan, false},
	{kill_home, true}};

/* ---- the history ---- */

#define FOR_SURVIVORS(machine, run)                                                                                    \
	for (struct machine *machine = (run)->world->machines;                                                         \
		machine < (run)->world->machines + (run)->world->machine_count; machine++)                             \
		if (!((run)->victims >> machine->index & 1))

static struct machine *pick_survivor(struct run *run)
{
	struct machine *machine;

	do
		machine = world_pick(run->world);
	while (run->victims >> machine->index & 1);
	return machine;
}

static void load(struct run *run, uint64_t until_ns)
{
	while (sim_now_ns(run->world->sim) + NS_PER_S / 2 <= until_ns) {
		FOR_SURVIVORS(machine, run)
		audit_call(machine, KEY, 100, false);
		world_run(run->world, NS_PER_S / 2);
	}
	world_run(run->world, until_ns - sim_now_ns(run->world->sim));
}

static void start_run(struct run *run, uint64_t seed, const struct blow *blow)
{
	static const enum escrow_kind kinds[] = {ESCROW_MONTHLY, ESCROW_MONTHLY, ESCROW_BALANCE, ESCROW_ALLOWANCE};
	struct world *world = world_open(seed, FAULT_DRIFT);

	*run = (struct run){.world = world, .audit = {.world = world, .kind = kinds[sim_between(world->sim, 0, 3)]}};
	run->audit.bound = amount_of(run, BUDGET_TOKENS);
	if (blow->needs_five) {
		world->machine_count = 5;
		world->region_count = 3;
	}
	world->seed_count = blow->needs_five ? 5 : (unsigned)sim_between(world->sim, 3, world->machine_count);
	world->context = &run->audit;
	world->configure = configure;
	world->model_yaml = run->audit.kind == ESCROW_ALLOWANCE ? ", free_tokens_per_month: 1000000" : "";
	world->hosted = run->audit.kind != ESCROW_MONTHLY;
	world_start(world);
	audit_start(&run->audit);
	run->check_bound = world->stepped;
	world->stepped = after_step;
	if (!world_run_until(world, 10 * NS_PER_S, all_know_of_the_guard))
		broken(world->sim, P13, "takeover does not begin");
	pay_half(run, world_pick(world));
	FOR_SURVIVORS(machine, run)
	expect_served("the first call", reserve(machine, IDLE_KEY, 100));
	if (sim_chance(world->sim, SIM_ALWAYS / 8))
		world_run(world, 70 * NS_PER_S);
}

/* Each of these calls needs a new loan. The late workspace has had no home. */
static void expect_service(struct run *run)
{
	size_t first = run->world->ask_count;

	FOR_SURVIVORS(machine, run)
	{
		reserve(machine, IDLE_KEY, 3 * PERCENT_TOKENS);
		if (run->has_late_workspace)
			ask_call(machine, LATE_KEY, 100, false);
	}
	for (size_t i = first; i < run->world->ask_count; i++)
		expect_served("after 10 s", run->world->asks[i]);
}

/* The recall before a denial does not wait for the victims, though gossip may not know of their death yet. */
static void expect_denial(struct ask *call)
{
	struct sim *sim = call->machine->world->sim;

	if (ask_wait(call)->status == 200)
		broken(sim, "P1 never over a budget", "a call gets more than is left");
	if (sim_now_ns(sim) - call->sent_ns > DENIAL_NS)
		broken(sim, P13, "a recall waits for a node that is gone");
}

/* A crash uses up the whole block. */
static int64_t tokens_left(struct run *run, const struct machine *machine)
{
	struct books books = audit_books(&run->audit, machine, 0);
	int64_t left = run->audit.bound;

	for (unsigned i = 0; i < AUDIT_NODES_MAX; i++) {
		const struct machine *writer = run->audit.nodes[i].machine;

		left -= writer && writer->crashes ? books.nodes[i].block : books.nodes[i].spent;
	}
	return left / amount_of(run, 1);
}

static uint64_t failover(uint64_t seed)
{
	const struct blow *blow = &blows[seed % countof(blows)];
	struct world *world;
	struct run run;
	int64_t unspent;

	start_run(&run, seed, blow);
	world = run.world;
	load(&run, sim_now_ns(world->sim) + sim_between(world->sim, NS_PER_S, 3 * NS_PER_S));
	blow->strike(world);
	run.has_late_workspace = !world->hosted;
	FOR_SURVIVORS(machine, &run)
	machine_reload(machine);
	load(&run, run.struck_ns + REFUSING_NS);
	expect_service(&run);
	pay_half(&run, pick_survivor(&run));
	unspent = (run.audit.bound - run.audit.billed) / amount_of(&run, 1);
	expect_served("all but the write-off",
		reserve(pick_survivor(&run), KEY, unspent - WRITTEN_OFF_PERCENT * PERCENT_TOKENS));
	expect_denial(reserve(pick_survivor(&run), KEY, unspent + PERCENT_TOKENS));

	world_run(world, run.struck_ns + OUTAGE_NS - sim_now_ns(world->sim));
	for (unsigned i = 0; i < world->machine_count; i++)
		world->machines[i].gone = false;
	world_heal(world);
	audit_check_books(&run.audit);
	unspent = tokens_left(&run, &world->machines[0]);
	expect_served("all, after the return", reserve(world_pick(world), KEY, unspent - PERCENT_TOKENS / 20));
	return world_close(world);
}
WORKLOAD(failover);
