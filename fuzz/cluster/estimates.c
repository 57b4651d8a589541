/*
 * Agents use up a budget, a run or a balance, each call at any node. Some answers are far longer than their likely
 * cost, and some calls have a file that costs more than the whole budget. The provider's bill judges both the excess
 * and the refusals. People's small budgets may lie within the key's.
 */
#include <sys/param.h>

#include "fuzz/cluster/world.h"
#include "route/cluster/majority/majority.h"

#define P25 "P25 estimates"
#define KEY "sk-estimates-0123456789abcdef0123456789"
#define LIMIT_NUSD INT64_C(2000000000)
#define PERSON_NUSD (LIMIT_NUSD / 8)                  /* in ACCOUNT_NESTED */
#define PROMPT_NUSD (INT64_C(100) * INPUT_TOKEN_NUSD) /* more than a prompt's estimate */
#define SPREAD_NS (3 * NS_PER_S) /* until the other nodes know what a call has cost, with so few budgets */
#define WAIT_NS (225 * NS_PER_S)

enum { AGENTS_MAX = 16, TURNS_MAX = 512, STORM_S = 10 };
enum { LEAST_TOKENS = 1024, RESERVED_TOKENS = 16384, HUGE_TOKENS = 128000 };
enum { FILE_GUESS_TOKENS = 1000, WINDOW_TOKENS = 1000000 }; /* the second is for a model whose window is unknown */
enum account { ACCOUNT_KEY, ACCOUNT_PERSON, ACCOUNT_TEAM, ACCOUNT_RUN, ACCOUNT_BALANCE, ACCOUNT_NESTED, ACCOUNTS };
enum { SERVED_WHOLE, SERVED_LONG, SERVED_SHORTENED, SERVED_REFUSAL, SERVED_EXCESS, SERVED_FILE };

static const char *const kinds[] = {"whole answers", "answers beyond their reservations", "shortened answers",
	"refusals", "budgets that were exceeded", "files", NULL};

struct agent {
	struct world *world;
	struct sim_event next;
	int64_t billed_nusd;
};

struct turn {
	struct agent *agent;
	struct ask *call;
	uint64_t arrived_ns, ended_ns;
	int64_t output_nusd; /* of its last attempt */
	bool has_file;
};

struct company {
	enum account account;
	bool fills_reservations; /* Each answer does, so that one that is too small shows in the bill. */
	bool sends_files;
	unsigned working_count, turn_count;
	int64_t billed_nusd;
	struct agent agents[AGENTS_MAX];
	struct turn turns[TURNS_MAX];
};

static void configure(struct machine *machine, struct bytes *yaml)
{
	static const struct {
		const char *of_key, *more;
	} settings[ACCOUNTS] = {
		[ACCOUNT_KEY] = {", budget: { monthly_usd: 2 }", ""},
		[ACCOUNT_PERSON] = {"",
			"workspaces: [{ id: default, users: { header: X-User, budget: { daily_usd: 2 } } }]"},
		[ACCOUNT_TEAM] = {", team: t, budget: { daily_usd: 3 }",
			"teams: [{ id: t, budget: { weekly_usd: 2 } }]"},
		[ACCOUNT_RUN] = {", runs: { budget_usd: 2 }", ""},
		[ACCOUNT_BALANCE] = {", budget: { monthly_usd: 1000 }", ""},
		[ACCOUNT_NESTED] = {", budget: { monthly_usd: 2 }",
			"workspaces: [{ id: default, users: { header: X-User, budget: { daily_usd: 0.25 } } }]"},
	};
	const struct company *company = machine->world->context;

	bytes_print(yaml, "keys: [{ name: agent, secret: " KEY "%s }]\n%s\n", settings[company->account].of_key,
		settings[company->account].more);
}

/* ---- the judge ---- */

static bool is_promised_service(const struct world *world)
{
	return !world->faults && !world->hosted;
}

static int64_t unspent_nusd(const struct company *company, const struct agent *agent)
{
	int64_t nusd = LIMIT_NUSD - company->billed_nusd;

	return company->account == ACCOUNT_NESTED ? MIN(nusd, PERSON_NUSD - agent->billed_nusd) : nusd;
}

static int64_t likely_prompt_nusd(const struct turn *turn)
{
	return PROMPT_NUSD + (turn->has_file ? (int64_t)FILE_GUESS_TOKENS * INPUT_TOKEN_NUSD : 0);
}

static void on_billed(struct ask *call, int64_t nusd)
{
	const struct world *world = call->machine->world;
	struct company *company = world->context;
	struct turn *turn = call->context;
	int64_t left_nusd = unspent_nusd(company, turn->agent);
	bool is_shortened;

	turn->arrived_ns = sim_now_ns(world->sim);
	turn->output_nusd = nusd - (int64_t)call->input_tokens * INPUT_TOKEN_NUSD;
	is_shortened = turn->output_nusd < (int64_t)call->output_tokens * OUTPUT_TOKEN_NUSD;
	company->billed_nusd += nusd;
	turn->agent->billed_nusd += nusd;
	if (turn->has_file)
		served(SERVED_FILE);
	served(is_shortened ? SERVED_SHORTENED : call->output_tokens > RESERVED_TOKENS ? SERVED_LONG : SERVED_WHOLE);
	if (world->hosted && nusd > left_nusd)
		broken(world->sim, P25, "%s overdraws the balance by %" PRId64, call->machine->name, nusd - left_nusd);
	if (is_shortened && is_promised_service(world) &&
		turn->output_nusd + likely_prompt_nusd(turn) < left_nusd - left_nusd / 100)
		broken(world->sim, P25, "%s shortens an answer to %" PRId64 " of %" PRId64 " unspent nano-USD",
			call->machine->name, nusd, left_nusd);
}

static void judge_failure(const struct ask *call)
{
	const struct world *world = call->machine->world;
	const struct company *company = world->context;
	const struct turn *turn = call->context;
	int64_t left_nusd = unspent_nusd(company, turn->agent);
	bool has_cause = left_nusd < likely_prompt_nusd(turn) + (int64_t)LEAST_TOKENS * OUTPUT_TOKEN_NUSD;

	if (is_promised_service(world) && !(call->status == 402 && has_cause))
		broken(world->sim, P25, "%s answered %u with %" PRId64 " nano-USD unspent: %.*s", call->machine->name,
			call->status, left_nusd, (int)call->body.size, call->body.data);
}

/* A cut call is booked at an estimate, and a run may forget a call. */
static bool counts(const struct company *company, const struct turn *turn)
{
	return turn->arrived_ns && turn->call->status == 200 &&
	       !slice_contains(bytes_slice(&turn->call->body), SLICE("\"error\":")) &&
	       !(company->account == ACCOUNT_RUN && world_may_forget(turn->call));
}

/* Whether the node of `latest` has to know what the turn has cost. Otherwise the turn counts as in flight. */
static bool is_known(const struct turn *turn, const struct turn *latest)
{
	uint64_t spread_ns = turn->call->machine == latest->call->machine ? 0 : SPREAD_NS;

	return turn->ended_ns + spread_ns <= latest->call->sent_ns && !turn->agent->world->faults;
}

/* The prompts of calls in flight are left out, since their estimates may be too low. No call waits for the last 1 %. */
static void judge_excess(const struct world *world, const struct turn *latest)
{
	const struct company *company = world->context;
	int64_t left_nusd = LIMIT_NUSD, open_nusd = 0;

	for (const struct turn *turn = company->turns; turn < company->turns + company->turn_count; turn++) {
		if (!counts(company, turn) || turn->arrived_ns > latest->arrived_ns)
			continue;
		if (is_known(turn, latest))
			left_nusd -= turn->call->billed_nusd;
		else
			open_nusd += MIN(turn->output_nusd, (int64_t)RESERVED_TOKENS * OUTPUT_TOKEN_NUSD);
	}
	if (MAX(latest->output_nusd, open_nusd - open_nusd / 100) > left_nusd)
		broken(world->sim, P25,
			"with %" PRId64 " nano-USD unspent, %s sent turn %td for %" PRId64
			", and the calls in flight had to reserve %" PRId64,
			left_nusd, latest->call->machine->name, latest - company->turns, latest->output_nusd,
			open_nusd);
}

/* The promise, for the key or for one person. It holds in partitions and across crashes. */
static void judge_promise(const struct world *world, const struct agent *person, int64_t limit_nusd)
{
	const struct company *company = world->context;
	int64_t bill_nusd = 0, dearest_nusd = 0;

	for (const struct turn *turn = company->turns; turn < company->turns + company->turn_count; turn++) {
		if (!counts(company, turn) || (person && turn->agent != person))
			continue;
		bill_nusd += turn->call->billed_nusd;
		dearest_nusd = MAX(dearest_nusd, turn->call->billed_nusd);
	}
	if (bill_nusd > MAX(2 * limit_nusd, limit_nusd + limit_nusd / 50 + dearest_nusd))
		broken(world->sim, P25,
			"a budget of %" PRId64 " nano-USD is billed %" PRId64 ", and its dearest call %" PRId64,
			limit_nusd, bill_nusd, dearest_nusd);
}

/* ---- the agents ---- */

static void on_answer(struct ask *call)
{
	struct turn *turn = call->context;
	struct world *world = call->machine->world;
	struct company *company = world->context;
	bool pauses = call->status != 200 || sim_chance(world->sim, SIM_ALWAYS / 2);

	turn->ended_ns = sim_now_ns(world->sim);
	if (call->status != 200)
		judge_failure(call);
	if (is_promised_service(world) && turn->ended_ns - call->sent_ns >= WAIT_NS)
		broken(world->sim, P25, "%s let a call wait for all its time", call->machine->name);
	if (call->status == 402 && !wire_header(&call->wire, "retry-after").data) {
		served(SERVED_REFUSAL);
		company->working_count--;
	} else {
		sim_after(world->sim, &turn->agent->next, pauses ? sim_between(world->sim, 0, 2 * SPREAD_NS) : 0);
	}
}

static void take_turn(struct sim_event *event)
{
	struct agent *agent = container_of(event, struct agent, next);
	struct world *world = agent->world;
	struct company *company = world->context;
	struct machine *machine = world_pick(world);
	bool streams = sim_chance(world->sim, SIM_ALWAYS / 2);
	unsigned most_tokens = sim_chance(world->sim, SIM_ALWAYS / 4) ? HUGE_TOKENS : RESERVED_TOKENS;
	struct turn *turn = &company->turns[company->turn_count];
	char headers[64];

	if (!machine || company->turn_count == TURNS_MAX || (world->faults && !world->storming))
		return;
	company->turn_count++;
	snprintf(headers, sizeof(headers), "x-gateway-run: job\r\nx-user: p%td\r\n",
		company->account == ACCOUNT_NESTED ? agent - company->agents : 0);
	world->headers = headers;
	*turn = (struct turn){
		.agent = agent, .has_file = company->sends_files && sim_chance(world->sim, SIM_ALWAYS / 2)};
	turn->call = turn->has_file ? ask_with_file(machine, KEY, streams)
				    : ask_call(machine, KEY, streams ? HUGE_TOKENS : 0, streams);
	world->headers = NULL;
	if (turn->has_file)
		turn->call->input_tokens = (unsigned)sim_between(world->sim, FILE_GUESS_TOKENS, WINDOW_TOKENS);
	turn->call->output_tokens = (unsigned)sim_between(world->sim, 1, most_tokens);
	if (company->fills_reservations)
		turn->call->output_tokens = RESERVED_TOKENS;
	turn->call->provider_ns *= sim_between(world->sim, 1, 10);
	turn->call->context = turn;
	turn->call->done = on_answer;
}

static bool have_stopped(struct world *world)
{
	return !((const struct company *)world->context)->working_count;
}

static uint64_t estimates(uint64_t seed)
{
	struct company company = {.account = (enum account)(seed / 2 % ACCOUNTS), .fills_reservations = seed % 5 == 1};
	struct world *world = world_open(seed, seed % 2 ? FAULTS_ALL & ~FAULT_MIDNIGHT : 0);

	world->context = &company;
	world->configure = configure;
	world->billed = on_billed;
	world->hosted = company.account == ACCOUNT_BALANCE;
	world->estimates = true;
	company.sends_files = !world->hosted && seed % 7 % 2;
	world->maps_accounts = true;
	world->seed_count = seed % 7 < 2 ? 1 : MAJORITY_VOTERS_MIN; /* with one seed there are no voters */
	world_start(world);
	world_run(world, 10 * NS_PER_S);
	if (world->hosted)
		ask_wait(ask_http(world->machines, WORLD_MASTER_KEY, "POST", "/admin/workspaces/default/deposits",
			"{\"amount_usd\":2}"));
	company.working_count = seed % 5 ? (unsigned)sim_between(world->sim, 2, AGENTS_MAX) : 1;
	for (unsigned i = 0; i < company.working_count; i++) {
		company.agents[i] = (struct agent){.world = world, .next.run = take_turn};
		sim_after(world->sim, &company.agents[i].next, sim_between(world->sim, 0, seed % 11 * NS_PER_S / 2));
	}
	if (world->faults)
		world_storm(world, STORM_S * NS_PER_S);
	else if (!world_run_until(world, 300 * NS_PER_S, have_stopped))
		broken(world->sim, P25, "an agent was not told to stop");
	world_heal(world);
	for (unsigned i = 0; i < company.turn_count; i++)
		if (counts(&company, &company.turns[i]))
			judge_excess(world, &company.turns[i]);
	judge_promise(world, NULL, LIMIT_NUSD);
	for (unsigned i = 0; company.account == ACCOUNT_NESTED && i < AGENTS_MAX; i++)
		judge_promise(world, &company.agents[i], PERSON_NUSD);
	if (company.billed_nusd > LIMIT_NUSD)
		served(SERVED_EXCESS);
	return world_close(world);
}
WORKLOAD(estimates, .kinds = kinds);
