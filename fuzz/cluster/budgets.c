/* Money over whole gateways: P1, never over a budget; P2, no money is lost; P7, what is left can be had. */
#include "fuzz/cluster/world.h"
#include "route/escrow/formats.h"
#include "route/limits/limit_terms.h"
#include "store/store_internal.h"

#define KEY "sk-budgets-0123456789abcdef0123456789"
#define LIMIT_NUSD INT64_C(1000000000)

enum { PERCENT_TOKENS = 1000, EPSILON_PERCENT = 20, ROUNDS = 24, NODES_MAX = 2 * MACHINES_MAX };
#define SLACK_NUSD (LIMIT_NUSD / 200)

/* One account of 1 USD: a workspace's monthly budget, or its balance. */
struct run {
	struct world *world;
	enum escrow_kind kind;
	int64_t bound_nusd, billed_nusd;
	uint32_t first_day;
	unsigned windows; /* 2 where the month ends */
	bool refused;
	struct seen {
		unsigned start; /* of the process whose meters these are */
		struct escrow_terms terms[2];
		int64_t used_nusd[2]; /* which stays while it is down */
	} seen[MACHINES_MAX];
};

static void configure(struct machine *machine, struct bytes *yaml)
{
	const struct run *run = machine->world->context;

	bytes_print(yaml,
		"keys: [{ name: k, secret: " KEY ", budget: { daily_usd: 5 } }]\nworkspaces: [{ id: default%s }]\n",
		run->kind == ESCROW_MONTHLY ? ", budget: { monthly_usd: 1 }" : "");
}

/* ---- P1 ---- */

static const struct escrow_terms *terms_of(struct run *run, const struct machine *machine, unsigned window)
{
	struct seen *seen = &run->seen[machine->index];

	for (unsigned w = 0; seen->start != machine->starts && w < 2; w++) {
		const struct limit_book *book = node_gateway(machine->node)->limits;
		const struct limit_entry *entry = limit_entry_find(book, LIMIT_PLAN, "default", "");
		void *memory = run->kind == ESCROW_BALANCE ? (void *)entry->balance : entry->budget->accounts;

		limit_terms_find(book, memory, run->kind, run->first_day + 31 * w, &seen->terms[w]);
	}
	seen->start = machine->starts;
	return &seen->terms[window];
}

/* Used and reserved at all nodes; and what they could reserve besides, without asking anybody. */
static int64_t taken_nusd(struct run *run, unsigned window, int64_t *room_nusd)
{
	int64_t taken = 0;

	*room_nusd = 0;
	for (unsigned i = 0; i < run->world->machine_count; i++) {
		if (run->world->machines[i].node) {
			const struct escrow_meter *meter = &terms_of(run, &run->world->machines[i], window)->meter;

			run->seen[i].used_nusd[window] = *meter->used;
			taken += *meter->reserved + meter->share->promised;
			*room_nusd += escrow_max(0, meter->share->cap - escrow_taken(meter));
		}
		taken += run->seen[i].used_nusd[window];
	}
	return taken;
}

/* The provider's count is checked too, since a node's own forgets what a crash took. */
static void check_bound(struct world *world)
{
	struct run *run = world->context;

	for (unsigned window = 0; window < run->windows; window++) {
		int64_t room, taken = taken_nusd(run, window, &room);

		if (taken + room > run->bound_nusd || run->billed_nusd + room > run->windows * run->bound_nusd)
			broken(world->sim, "P1 never over a budget",
				"%" PRId64 " nUSD are billed, %" PRId64 " taken, and %" PRId64 " more are allowed",
				run->billed_nusd, taken, room);
	}
}

static void on_billed(struct ask *call, int64_t nusd)
{
	((struct run *)call->machine->world->context)->billed_nusd += nusd;
}

/* ---- P2 ---- */

struct books {
	int64_t spent, lost;
	unsigned count;
	struct node_books {
		uint64_t id;
		int64_t held, borrowed;
		struct escrow_row row;
	} nodes[NODES_MAX];
};

static struct node_books *books_of(struct books *books, uint64_t id)
{
	for (unsigned i = 0; i < books->count; i++)
		if (books->nodes[i].id == id)
			return &books->nodes[i];
	books->nodes[books->count].id = id;
	return &books->nodes[books->count++];
}

static struct books read_books(struct run *run, const struct machine *machine, unsigned window)
{
	uint8_t bytes[ESCROW_ID_BYTES];
	struct slice id = escrow_id_write(&terms_of(run, machine, window)->id, bytes);
	const struct gossip_record *record = gossip_first(machine_gossip(machine), ESCROW_CLASS_RIGHTS, id);
	struct books books = {0};

	for (; record; record = gossip_next(record)) {
		struct node_books *node = books_of(&books, record->origin);
		struct gossip_reader entries;
		struct escrow_entry entry;

		if (!escrow_row_read(record->value, &node->row, &entries))
			broken(run->world->sim, "P2 no lost money", "a row cannot be read");
		books.spent += node->row.spent;
		books.lost += node->row.lost;
		node->held += node->row.minted - node->row.burnt;
		while (escrow_entry_read(&entries, &entry)) {
			node->held -= entry.lent;
			books_of(&books, entry.node)->borrowed += entry.lent;
		}
	}
	return books;
}

static bool any_crashed(const struct world *world)
{
	for (unsigned i = 0; i < world->machine_count; i++)
		if (world->machines[i].crashes)
			return true;
	return false;
}

/* Each node's records cover what the provider billed, and count no more than that but for what crashes wrote off. */
static void check_books(struct run *run, const struct machine *machine)
{
	int64_t used = 0, blocks = 0, lost = 0;

	for (unsigned window = 0; window < run->windows; window++) {
		struct books books = read_books(run, machine, window);

		used += books.spent - books.lost;
		lost += books.lost;
		for (const struct node_books *node = books.nodes; node < books.nodes + books.count; node++) {
			int64_t block = node->row.charged - node->row.released;

			blocks += block;
			if (node->row.received > node->borrowed ||
				(run->bound_nusd == LIMIT_NUSD && block > node->held + node->borrowed))
				broken(run->world->sim, "P2 no lost money",
					"%016" PRIx64 " has rights that nobody gave", node->id);
		}
	}
	if (used > run->billed_nusd || blocks < run->billed_nusd ||
		(!any_crashed(run->world) && (lost || used != run->billed_nusd)))
		broken(run->world->sim, "P2 no lost money",
			"%s counts %" PRId64 " nUSD used, %" PRId64 " lost and %" PRId64 " in blocks, of %" PRId64
			" billed",
			machine->name, used, lost, blocks, run->billed_nusd);
}

static void check_all_books(struct run *run)
{
	struct world *world = run->world;

	world_run(world, 1500 * NS_PER_MS); /* for the last flush */
	world_converge(world);
	for (unsigned i = 0; i < world->machine_count; i++)
		if (world->machines[i].node)
			check_books(run, &world->machines[i]);
}

/* ---- P7 ---- */

static void expect_served(struct ask *call)
{
	if (call->status != 200)
		broken(call->machine->world->sim, "P7 what is left can be had", "%s answered %u %.*s",
			call->machine->name, call->status, (int)call->body.size, call->body.data);
}

/* One call asks for all that is not spent, so every node has to give up what it holds. */
static void take_the_rest(struct run *run)
{
	struct world *world = run->world;
	struct machine *machine = world_pick(world);
	struct books books = read_books(run, machine, 0);
	int64_t rest_nusd = LIMIT_NUSD - books.spent - SLACK_NUSD;
	uint64_t until_ns = sim_now_ns(world->sim) + 2 * NS_PER_S;
	struct ask *call;

	for (unsigned i = 0; any_crashed(world) && i < books.count; i++)
		rest_nusd -= books.nodes[i].row.charged - books.nodes[i].row.released - books.nodes[i].row.spent;
	if (rest_nusd < OUTPUT_TOKEN_NUSD)
		return;
	do
		call = ask_wait(ask_call(machine, KEY, (unsigned)(rest_nusd / OUTPUT_TOKEN_NUSD), false));
	while (call->status != 200 && sim_now_ns(world->sim) < until_ns);
	expect_served(call);
}

static void on_racing_answer(struct ask *call)
{
	struct run *run = call->machine->world->context;
	int64_t room;

	if (!run->refused && (call->status != 402 || taken_nusd(run, 0, &room) < LIMIT_NUSD - SLACK_NUSD))
		expect_served(call);
	run->refused |= call->status == 402;
}

/* ---- the histories ---- */

static void open_run(struct run *run, uint64_t seed, unsigned faults)
{
	struct world *world = world_open(seed, faults);

	*run = (struct run){
		.world = world, .kind = seed % 3 ? ESCROW_MONTHLY : ESCROW_BALANCE, .bound_nusd = LIMIT_NUSD};
	run->windows = world->faults & FAULT_MIDNIGHT && run->kind == ESCROW_MONTHLY ? 2 : 1;
	world->context = run;
	world->configure = configure;
	world->billed = on_billed;
	world->hosted = run->kind == ESCROW_BALANCE;
}

/* The storm repeats it, and it must count once. */
static struct ask *deposit(struct machine *machine)
{
	return ask_http(machine, WORLD_MASTER_KEY, "POST", "/admin/workspaces/default/deposits",
		"{\"amount_usd\":1,\"reference\":\"the only one\"}");
}

static void start_run(struct run *run)
{
	world_start(run->world);
	run->first_day =
		budget_first_day(BUDGET_MONTHLY, (uint32_t)(sim_wall_ns(run->world->clients) / LIMIT_DAY_NS) - 1);
	run->world->stepped = check_bound;
	expect_served(ask_wait(deposit(world_pick(run->world))));
}

/* The disk hangs until the power fails, while the node goes on lending and serving as far as it dares. */
static void die_in_a_sync(struct machine *machine)
{
	if (machine->state != MACHINE_UP)
		return;
	sim_shard_wedge(&node_gateway(machine->node)->services.store->writer.shard, NS_PER_S);
	sim_after(machine->world->sim, &machine->crash, 300 * NS_PER_MS);
}

static void act(struct run *run, struct machine *machine, unsigned most_percent)
{
	struct world *world = run->world;
	uint64_t what = sim_between(world->sim, 0, 15);
	unsigned tokens = (unsigned)sim_between(world->sim, 1, (uint64_t)most_percent * PERCENT_TOKENS);
	struct ask *call;

	if (what == 0) {
		ask_http(machine, WORLD_MASTER_KEY, "POST", "/admin/cluster/rehome", "{\"workspace\":\"default\"}");
	} else if (what == 1) {
		deposit(machine);
	} else {
		call = ask_call(machine, KEY, tokens, false);
		call->output_tokens = what % 2 ? tokens : tokens / 2 + 1;
		if (what < 4 && world->faults & FAULT_CRASH)
			die_in_a_sync(what == 2 ? machine : &world->machines[0]);
	}
}

static uint64_t stormy(uint64_t seed)
{
	struct run run;
	struct world *world;

	open_run(&run, seed, FAULTS_ALL);
	world = run.world;
	if (seed % 7 == 0) {
		world->cluster_yaml = ", budget_mode: bounded, epsilon_percent: 20, max_nodes: 10";
		run.bound_nusd += run.kind == ESCROW_MONTHLY ? LIMIT_NUSD / 100 * EPSILON_PERCENT : 0;
	}
	start_run(&run);
	for (int i = 0; i < 2 * ROUNDS; i++) {
		struct machine *machine = world_pick(world);

		if (machine)
			act(&run, machine, seed % 2 ? 20 : 4);
		world_storm(world, i % 2 ? 700 * NS_PER_MS : NS_PER_MS);
	}
	world_heal(world);
	if (!(world->faults & (FAULT_DISK_LOSS | FAULT_LEAVE))) { /* a node that is gone takes its last rows along */
		check_all_books(&run);
		if (run.windows == 1)
			take_the_rest(&run);
	}
	return world_close(world);
}

static bool none_is_open(struct world *world)
{
	return world->open_asks == 0;
}

/* Nothing is refused while the home and another node restart, nor until 99.5 % are taken. */
static uint64_t calm(uint64_t seed)
{
	struct run run;
	struct world *world;
	int64_t room;

	open_run(&run, seed, 0);
	world = run.world;
	if (world->region_count > 1)
		world->cluster_yaml =
			", lease_wait_ms: 3000"; /* a recall takes two round trips, and there may be several */
	start_run(&run);
	for (struct machine *machine = world->machines; machine < world->machines + 2; machine++) {
		machine_drain(machine);
		for (int i = 0; i < 4 || machine->state != MACHINE_UP; i++) {
			expect_served(
				ask_wait(ask_call(world_pick(world), KEY, i < 4 ? 8 * PERCENT_TOKENS : 1, false)));
			world_run(world, i ? NS_PER_S / 2 : 0);
		}
		expect_served(ask_wait(ask_call(machine, KEY, PERCENT_TOKENS, false)));
		world_converge(world);
	}
	room = LIMIT_NUSD / 100 * 94 - taken_nusd(&run, 0, &room);
	expect_served(ask_wait(ask_call(world_pick(world), KEY, (unsigned)(room / OUTPUT_TOKEN_NUSD), false)));
	for (int i = 0; i < 30; i++) {
		struct ask *call = ask_call(world_pick(world), KEY, PERCENT_TOKENS / 3, false);

		call->provider_ns = 4 * NS_PER_S;
		call->done = on_racing_answer;
	}
	if (!world_run_until(world, 20 * NS_PER_S, none_is_open) || !run.refused)
		broken(world->sim, "P1 never over a budget", "no call was refused");
	check_all_books(&run);
	return world_close(world);
}

/* Without its home a node spends what it borrowed ahead of the new month, and lends to a peer. Idle rights go back. */
static uint64_t homeless_midnight(uint64_t seed)
{
	struct run run;
	struct world *world;
	struct books books;

	open_run(&run, seed, FAULT_MIDNIGHT);
	world = run.world;
	world->machine_count = 3;
	world->region_count = 1;
	start_run(&run);
	expect_served(ask_wait(ask_call(&world->machines[1], KEY, 10, false)));
	world_run(world, 2 * NS_PER_S);
	world_isolate(&world->machines[0], 35 * NS_PER_S);
	world_run(world, 30 * NS_PER_S);
	for (unsigned i = 1; i < 3; i++)
		expect_served(ask_wait(ask_call(&world->machines[i], KEY, PERCENT_TOKENS, false)));
	world_run(world, 62 * NS_PER_S);
	check_all_books(&run);
	books = read_books(&run, &world->machines[0], run.windows - 1);
	for (const struct node_books *node = books.nodes; node < books.nodes + books.count; node++)
		if (node->held + node->borrowed != node->row.spent)
			broken(world->sim, "P7 what is left can be had", "%016" PRIx64 " keeps idle rights", node->id);
	return world_close(world);
}

static uint64_t budgets(uint64_t seed)
{
	if (seed % 20 == 1)
		return homeless_midnight(seed);
	return seed % 8 ? stormy(seed) : calm(seed);
}
WORKLOAD(budgets);
