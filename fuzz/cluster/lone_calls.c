/*
 * Small calls overlap at all nodes without end, so the account is never idle by itself. Calls that need all of it come
 * in between. They must get their turn, and may hold up the small ones only while that helps them.
 */
#include "fuzz/cluster/world.h"
#include "route/cluster/majority/majority.h"

#define P26 "P26 a lone call gets its turn"
#define KEY "sk-lone-calls-0123456789abcdef0123456789"
#define SMALL_NS (2 * NS_PER_S) /* at the provider */
#define TURN_NS (6 * NS_PER_S)  /* for the calls in flight to end, the next try, and a recall across regions */
#define LAPSE_NS (8 * NS_PER_S) /* until nobody waits for a call that cannot be helped, and a try has shown that */

enum { SMALL_TOKENS = 4000, LARGE_TOKENS = 198000 }; /* 2 % and 99 % of the account */
enum account { ACCOUNT_KEY, ACCOUNT_PERSON, ACCOUNT_RUN, ACCOUNT_BALANCE, ACCOUNTS };
enum situation { ONE_CALL, CALL_AT_EACH_NODE, NODE_DIES, NODE_IS_CUT_OFF, NODE_IS_NOT_HEARD, SITUATIONS };

struct traffic {
	struct world *world;
	enum account account;
	struct sim_event next;
	unsigned sent_count;
	const struct machine *spared; /* gets no further small calls; may be NULL */
	uint64_t most_wait_ns;        /* of a small call */
	uint64_t busy_until_ns;       /* when the provider ends the last call that it has */
};

static void configure(struct machine *machine, struct bytes *yaml)
{
	static const struct {
		const char *of_key, *of_workspace;
	} settings[ACCOUNTS] = {
		[ACCOUNT_KEY] = {", budget: { monthly_usd: 2 }", ""},
		[ACCOUNT_PERSON] = {"", ", users: { header: X-User, budget: { daily_usd: 2 } }"},
		[ACCOUNT_RUN] = {", runs: { budget_usd: 2 }", ""},
		[ACCOUNT_BALANCE] = {"", ""},
	};
	const struct traffic *traffic = machine->world->context;

	bytes_print(yaml, "workspaces: [{ id: default%s }]\nkeys: [{ name: k, secret: " KEY "%s }]\n",
		settings[traffic->account].of_workspace, settings[traffic->account].of_key);
}

static void expect_served(const struct ask *call, uint64_t most_wait_ns, const char *what)
{
	struct sim *sim = call->machine->world->sim;
	uint64_t took_ns = sim_now_ns(sim) - call->sent_ns;

	if (call->status != 200 || took_ns > call->provider_ns + most_wait_ns)
		broken(sim, P26, "%s answered %s with %u after %llu ms: %.*s", call->machine->name, what, call->status,
			took_ns / NS_PER_MS, (int)call->body.size, call->body.data);
}

/* A large call has the traffic as its context. */
static void on_billed(struct ask *call, int64_t)
{
	struct world *world = call->machine->world;
	struct traffic *traffic = world->context;
	uint64_t now_ns = sim_now_ns(world->sim);

	if (call->context && now_ns < traffic->busy_until_ns)
		broken(world->sim, P26, "%s sent a large call while another call ran", call->machine->name);
	if (traffic->busy_until_ns < now_ns + call->provider_ns)
		traffic->busy_until_ns = now_ns + call->provider_ns;
}

static void on_small_answer(struct ask *call)
{
	const struct traffic *traffic = call->machine->world->context;

	if (call->machine != traffic->spared)
		expect_served(call, traffic->most_wait_ns, "a small call");
}

static void send_small(struct sim_event *event)
{
	struct traffic *traffic = container_of(event, struct traffic, next);
	struct world *world = traffic->world;
	struct machine *machine = &world->machines[traffic->sent_count++ % world->machine_count];

	if (!world->headers)
		return;
	sim_after(world->sim, event, SMALL_NS / 2 / world->machine_count);
	if (machine != traffic->spared) {
		struct ask *call = ask_call(machine, KEY, SMALL_TOKENS, false);

		call->output_tokens = 1;
		call->provider_ns = SMALL_NS;
		call->done = on_small_answer;
	}
}

/* With a file, half of its worst case is all of the account or more. An exact limit would refuse that. */
static struct ask *send_large(struct machine *machine)
{
	struct world *world = machine->world;
	bool streams = sim_chance(world->sim, SIM_ALWAYS / 2);
	struct ask *call =
		world->estimates ? ask_with_file(machine, KEY, streams) : ask_call(machine, KEY, LARGE_TOKENS, streams);

	call->output_tokens = 1;
	call->context = world->context;
	return call;
}

static void take_turns(struct traffic *traffic, unsigned count)
{
	struct world *world = traffic->world;
	unsigned first = (unsigned)sim_between(world->sim, 0, world->machine_count - 1);
	struct ask *calls[MACHINES_MAX];

	traffic->most_wait_ns = (count + 1) * TURN_NS;
	for (unsigned i = 0; i < count; i++)
		calls[i] = send_large(&world->machines[(first + i) % world->machine_count]);
	for (unsigned i = 0; i < count; i++)
		expect_served(ask_wait(calls[i]), count * TURN_NS, "a large call");
}

/* A long call is in the way, so the large one would hold up the others for a minute. n0 is the owner. */
static void wait_in_vain(struct traffic *traffic, enum situation situation)
{
	struct world *world = traffic->world;
	struct machine *waiter = &world->machines[1];
	struct ask *call = ask_call(world->machines, KEY, SMALL_TOKENS, false);

	call->output_tokens = 1;
	call->provider_ns = 60 * NS_PER_S;
	WORLD_AWAIT(world, call->billed_nusd);
	traffic->most_wait_ns = 2 * TURN_NS + LAPSE_NS;
	call = send_large(waiter);
	world_run(world, TURN_NS);
	if (situation == NODE_IS_NOT_HEARD) {
		sim_path_cut(waiter->host, world->machines[2].host, 30 * NS_PER_S);
	} else {
		traffic->spared = waiter;
		waiter->gone = situation == NODE_DIES;
		if (waiter->gone)
			machine_crash(waiter, false);
		else
			world_isolate(waiter, 30 * NS_PER_S);
	}
	world_run(world, 30 * NS_PER_S);
	ask_hang_up(call);
}

static uint64_t lone_calls(uint64_t seed)
{
	struct world *world = world_open(seed, 0);
	struct traffic traffic = {.world = world, .account = (enum account)(seed % ACCOUNTS), .next.run = send_small};
	enum situation situation = (enum situation)(seed % SITUATIONS);

	world->context = &traffic;
	world->configure = configure;
	world->billed = on_billed;
	world->hosted = traffic.account == ACCOUNT_BALANCE;
	world->estimates = !world->hosted && seed % 3;
	world->model_yaml = ", max_output_tokens: 1000000, context_window: 3000000";
	world->maps_accounts = true;
	world->seed_count = MAJORITY_VOTERS_MIN;
	world_start(world);
	world_run(world, 10 * NS_PER_S);
	if (world->hosted)
		ask_wait(ask_http(world->machines, WORLD_MASTER_KEY, "POST", "/admin/workspaces/default/deposits",
			"{\"amount_usd\":2}"));
	world->headers = "x-gateway-run: job\r\nx-user: ada\r\n";
	traffic.most_wait_ns = TURN_NS;
	sim_after(world->sim, &traffic.next, 0);
	world_run(world, 2 * SMALL_NS);
	if (situation < NODE_DIES)
		take_turns(&traffic, situation == ONE_CALL ? 1 : world->machine_count);
	else
		wait_in_vain(&traffic, situation);
	world->headers = NULL;
	world_run(world, SMALL_NS);
	world_heal(world);
	return world_close(world);
}
WORKLOAD(lone_calls, .on_request = true);
