/*
 * An agent's turn at a node that is far from the owner asks its run, its limits and its budgets at once (P24). What one
 * of them has granted goes back if the turn is not served.
 */

#include "core/sim/sim_datagram.h"
#include "fuzz/cluster/world.h"
#include "route/metering/escrow/service.h"
#include "route/metering/limits/cluster.h"

#define P24 "P24 one wait"
#define SECRET "sk-round-trips-0123456789abcdef0123456789-"
#define PERSON "x-user: one\r\n"
#define ROUND_TRIP_NS (400 * NS_PER_MS) /* far more than the disks take */
#define PAUSE_NS (5 * NS_PER_S)         /* a node returns what a turn has leased within that time */

#define TPM ", limits: { tpm: 500000, tpm_counts_cached: false }"
#define DAILY ", budget: { daily_usd: 50 }"
#define RUN ", runs: { budget_usd: 20 }"

enum { LARGE_BYTES = 300000, SMALL_BYTES = 10000, WHOLE_TOKENS = 128000, LONG_TOKENS = 32000 };

/* In three regions, the owner needs a round trip of its own to a second voter. */
static const struct row {
	const char *name, *yaml;
	unsigned max_tokens, trips, trips_in_three_regions;
} rows[] = {
	{"nothing", "", WHOLE_TOKENS, 0, 0},
	{"tpm", TPM, WHOLE_TOKENS, 1, 2},
	{"budget", DAILY, WHOLE_TOKENS, 1, 2},
	{"run", RUN, WHOLE_TOKENS, 1, 1},
	{"tpm-budget", TPM DAILY, WHOLE_TOKENS, 1, 2},
	{"tpm-budget-run", TPM DAILY RUN, WHOLE_TOKENS, 1, 2},
	{"no-max-tokens", TPM DAILY RUN, 0, 1, 2},
	{"person-team", TPM DAILY RUN ", team: search", WHOLE_TOKENS, 1, 2},
	{"rpm", ", limits: { rpm: 1000 }" DAILY RUN, WHOLE_TOKENS, 2, 3}, /* a large body passes it before it is read */
};

enum { ROWS = countof(rows), TURNS = 3 };

static void configure(struct machine *, struct bytes *yaml)
{
	bytes_print(yaml,
		"workspaces: [{ id: default, users: { header: x-user } }]\n"
		"teams:\n"
		"  - { id: search, budget: { monthly_usd: 200 }, users: { budget: { monthly_usd: 100 } } }\n"
		"  - { id: low, budget: { monthly_usd: 1.4 } }\n"
		"keys:\n"
		"  - { name: limited, secret: " SECRET "limited, team: low, limits: { rph: 1 } }\n"
		"  - { name: teammate, secret: " SECRET "teammate, team: low }\n"
		"  - { name: two-calls, secret: " SECRET "two-calls, limits: { rph: 2 }" DAILY
		", runs: { budget_usd: 2, max_calls: 1 } }\n"
		"  - { name: one-at-once, secret: " SECRET "one-at-once, limits: { concurrency: 1 }" DAILY
		", runs: { budget_usd: 2, max_calls: 1 } }\n"
		"  - { name: one-turn, secret: " SECRET "one-turn, limits: { rph: 2 }, budget: { daily_usd: 1.4 }"
		", runs: { budget_usd: 3, max_calls: 2 } }\n");
	for (const struct row *row = rows; row < rows + ROWS; row++)
		bytes_print(yaml, "  - { name: %s, secret: " SECRET "%s%s }\n", row->name, row->name, row->yaml);
}

static struct ask *send_turn(struct machine *machine, const char *key, const char *run, int bytes, unsigned max_tokens)
{
	struct world *world = machine->world;
	const char *more_headers = world->headers;
	char secret[96], headers[96];
	struct bytes body = {0};
	struct ask *turn;

	snprintf(secret, sizeof(secret), SECRET "%s", key);
	snprintf(headers, sizeof(headers), "x-gateway-run: %s\r\n%s", run, more_headers ? more_headers : "");
	bytes_print(&body,
		"{\"model\":\"" WORLD_MODEL "\",\"stream\":true,\"messages\":[{\"role\":\"user\",\"content\":\"%zu\"},"
		"{\"role\":\"user\",\"content\":\"%0*d\"}]",
		world->ask_count, bytes, 0);
	if (max_tokens)
		bytes_print(&body, ",\"max_tokens\":%u", max_tokens);
	bytes_add(&body, slice_of("}", sizeof("}")));
	world->headers = headers;
	turn = ask_http(machine, secret, "POST", "/v1/chat/completions", body.data);
	world->headers = more_headers;
	bytes_free(&body);
	turn->input_tokens = (unsigned)bytes / 4;
	turn->output_tokens = 100;
	return turn;
}

static void expect_status(struct ask *turn, unsigned status, const char *what)
{
	if (ask_wait(turn)->status != status || slice_contains(bytes_slice(&turn->body), SLICE("\"length\"")))
		broken(turn->machine->world->sim, P24, "%s got %u %.*s", what, turn->status, (int)turn->body.size,
			turn->body.data);
}

/* n0 is the owner, and n1 is in another region than both other voters. */
static struct world *open_world(uint64_t seed, unsigned region_count, bool estimates)
{
	struct world *world = world_open(seed, 0);

	world->machine_count = world->seed_count = 3;
	world->region_count = region_count;
	world->configure = configure;
	world->estimates = estimates;
	world->cluster_yaml = ", lease_wait_ms: 1500";
	world->model_yaml = ", max_output_tokens: 128000";
	world_start(world);
	for (unsigned from = 0; from < world->machine_count; from++)
		for (unsigned to = 0; to < world->machine_count; to++)
			if (world->machines[from].region != world->machines[to].region)
				sim_link(world->machines[from].host, world->machines[to].host)->delay_ns =
					ROUND_TRIP_NS / 2;
	world_run(world, 15 * NS_PER_S);
	return world;
}

/* ---- how long a turn waits ---- */

static void note_trips(struct ask *turn, int64_t)
{
	*(uint64_t *)turn->context = (sim_now_ns(turn->machine->world->sim) - turn->sent_ns) / ROUND_TRIP_NS;
}

static void take_turns(struct world *world, uint64_t trips[static ROWS])
{
	struct ask *turns[ROWS];

	world->billed = note_trips;
	for (unsigned i = 0; i < ROWS; i++) {
		world->headers = strstr(rows[i].yaml, "team:") ? PERSON : NULL;
		turns[i] = send_turn(&world->machines[1], rows[i].name, "task", LARGE_BYTES, rows[i].max_tokens);
		turns[i]->context = &trips[i];
		world_run(world, ROUND_TRIP_NS / 2);
	}
	for (unsigned i = 0; i < ROWS; i++)
		expect_status(turns[i], 200, rows[i].name);
	world_run(world, PAUSE_NS);
}

/* The first turn also opens the connections, and has the owner count each limit. */
static uint64_t check_worst_case(struct world *world, uint64_t trips[static TURNS][ROWS])
{
	for (unsigned turn = 0; turn < TURNS; turn++)
		take_turns(world, trips[turn]);
	for (unsigned i = 0; i < ROWS; i++) {
		unsigned expected = world->region_count == 3 ? rows[i].trips_in_three_regions : rows[i].trips;

		if (trips[1][i] != expected)
			broken(world->sim, P24, "in %u regions, the key %s waits for %" PRIu64 " round trips, not %u",
				world->region_count, rows[i].name, trips[1][i], expected);
	}
	return world_close(world);
}

static uint64_t check_estimates(struct world *world, uint64_t worst_case_trips[static TURNS][ROWS])
{
	uint64_t trips[ROWS];

	for (unsigned turn = 0; turn < TURNS; turn++) {
		take_turns(world, trips);
		for (unsigned i = 0; i < ROWS; i++)
			if (trips[i] > worst_case_trips[turn][i])
				broken(world->sim, P24,
					"with estimates, turn %u of the key %s waits for %" PRIu64
					" round trips, not %" PRIu64,
					turn + 1, rows[i].name, trips[i], worst_case_trips[turn][i]);
	}
	return world_close(world);
}

static uint64_t round_trips(uint64_t seed)
{
	unsigned region_count = seed % 2 ? 2 : 3;
	uint64_t trips[TURNS][ROWS];
	uint64_t hash = check_worst_case(open_world(seed, region_count, false), trips);

	return hash + check_estimates(open_world(seed, region_count, true), trips);
}
WORKLOAD(round_trips, .on_request = true);

/* ---- what goes back ---- */

/* Its answer needs all that it reserves, so money that is still held would cut it short. */
static struct ask *send_whole(struct machine *machine, const char *key, const char *run)
{
	struct ask *turn = send_turn(machine, key, run, SMALL_BYTES, WHOLE_TOKENS);

	turn->output_tokens = WHOLE_TOKENS;
	return turn;
}

static int64_t leased_nusd(const struct machine *machine)
{
	return escrow_sums(escrow_of(limit_book_escrow(node_gateway(machine->node)->limits))).held_nusd;
}

static void expect_lease_back(struct machine *far, int64_t before_nusd, const char *what)
{
	world_run(far->world, PAUSE_NS);
	if (leased_nusd(far) - before_nusd > (int64_t)LONG_TOKENS * OUTPUT_TOKEN_NUSD)
		broken(far->world->sim, P24, "%s has left %" PRId64 " nano-USD at its node", what,
			leased_nusd(far) - before_nusd);
}

/* The far node learns only from the replies that the run's one call was made at the owner. */
static void let_run_refuse(struct machine *owner, struct machine *far)
{
	int64_t before_nusd = leased_nusd(far);
	struct ask *first = send_whole(owner, "two-calls", "raced");

	expect_status(send_whole(far, "two-calls", "raced"), 402, "a run's second call");
	expect_status(first, 200, "a run's first call");
	expect_lease_back(far, before_nusd, "a call that its run refused");
	expect_status(send_whole(far, "two-calls", "next"), 200, "the call after a run's refusal");
	world_run(far->world, PAUSE_NS);
}

static void let_limit_refuse(struct machine *owner, struct machine *far)
{
	int64_t before_nusd = leased_nusd(far);
	struct ask *open = send_whole(owner, "one-at-once", "open");

	open->provider_ns = PAUSE_NS;
	WORLD_AWAIT(far->world, open->billed_nusd);
	expect_status(send_whole(far, "one-at-once", "refused"), 429, "a second call at once");
	expect_status(open, 200, "the first call");
	expect_lease_back(far, before_nusd, "a call that a limit refused");
	expect_status(send_whole(owner, "one-at-once", "refused"), 200, "the call after a limit's refusal");
}

static void let_client_leave(struct machine *owner, struct machine *far)
{
	int64_t before_nusd = leased_nusd(far);
	struct ask *left = send_whole(far, "one-at-once", "left");

	world_run(far->world, sim_between(far->world->sim, ROUND_TRIP_NS / 8, ROUND_TRIP_NS - ROUND_TRIP_NS / 8));
	ask_hang_up(left);
	expect_lease_back(far, before_nusd, "a call that its client left");
	expect_status(send_whole(owner, "one-at-once", "left"), 200, "the call after a client has left");
}

/* The second call asks several times, and its key and its run have room for it only once. */
static void let_call_wait_for_money(struct machine *owner, struct machine *far)
{
	struct ask *open = send_turn(owner, "one-turn", "shared", SMALL_BYTES, WHOLE_TOKENS), *waiting;

	open->provider_ns = 2 * PAUSE_NS;
	WORLD_AWAIT(far->world, open->billed_nusd);
	far->world->headers = PERSON; /* a new person's call also takes a count on trial, and gives it back */
	waiting = send_turn(far, "one-turn", "shared", SMALL_BYTES, WHOLE_TOKENS);
	waiting->output_tokens = LONG_TOKENS;
	expect_status(waiting, 200, "a call that has waited for money");
}

static uint64_t unused_grants(uint64_t seed)
{
	struct world *world = open_world(seed, 2, false);
	struct machine *owner = &world->machines[0], *far = &world->machines[1];

	expect_status(send_whole(far, "tpm-budget-run", "first"), 200, "the first call");
	world_run(world, PAUSE_NS);
	let_run_refuse(owner, far);
	let_limit_refuse(owner, far);
	let_client_leave(owner, far);
	let_call_wait_for_money(owner, far);
	return world_close(world);
}
WORKLOAD(unused_grants, .on_request = true);

/* ---- what refused calls take from others ---- */

static void send_refused(struct world *world, unsigned max_tokens)
{
	for (unsigned i = 0; i < world->machine_count; i++)
		send_turn(&world->machines[i], "limited", "loop", 100, max_tokens);
	world_run(world, ROUND_TRIP_NS / 4);
}

/* A key that is over its rate limit keeps calling at every node, while a teammate needs most of the team's money. */
static uint64_t refused_forecasts(uint64_t seed)
{
	enum { EARLIER_ROUNDS = 16, TRIPS_MAX = 6 }; /* a lease and two recalls, with two round trips each */
	struct world *world = open_world(seed, 3, false);
	unsigned max_tokens = seed % 2 ? WHOLE_TOKENS / 8 : WHOLE_TOKENS / 2;
	struct ask *turn;
	uint64_t trips = 0;

	expect_status(send_turn(&world->machines[0], "limited", "loop", 100, 100), 200, "the one call of an hour");
	for (unsigned i = 0; i < EARLIER_ROUNDS; i++)
		send_refused(world, max_tokens);
	world->billed = note_trips;
	turn = send_whole(&world->machines[seed % 3], "teammate", "task");
	turn->context = &trips;
	while (!turn->billed_nusd && !turn->status)
		send_refused(world, max_tokens);
	expect_status(turn, 200, "the teammate of a refused key");
	if (trips > TRIPS_MAX)
		broken(world->sim, P24, "the teammate of a refused key waits for %" PRIu64 " round trips", trips);
	return world_close(world);
}
WORKLOAD(refused_forecasts, .on_request = true);
