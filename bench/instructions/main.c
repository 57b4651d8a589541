/*
 * Runs each scenario on a fresh gateway in a simulated world without faults or jitter. After a warm-up, a scenario runs
 * at a small and at a large size, and callgrind writes a dump of each, labelled "NAME UNITS". The script `run` divides
 * the difference in instructions by the difference in units.
 */
#include <err.h>
#include <stdlib.h>
#include <string.h>
#include <valgrind/callgrind.h>

#include "bench/instructions/peers.h"
#include "bench/instructions/token.h"
#include "core/clock.h"
#include "core/kconfig.h"
#include "route/gateway/node.h"
#include "store/disk_sim.h"

enum { SEED = 1, SIZE_SMALL = 10, SIZE_LARGE = 70, WINDOW_BYTES = 1 << 18, DELAY_NS = 100000, TURN_NS = 10000 };

/* An agent's turn is dear under callgrind. Its results have four sizes, so the two runs differ by four turns. */
enum { TURNS_SMALL = 1, TURNS_LARGE = 5, TURNS = 2 * TURNS_LARGE + TURNS_SMALL };

#define PLAIN_KEY "plain-key-0123456789"
#define LIMITED_KEY "limited-key-0123456789"
#define CACHED_KEY "cached-key-0123456789"
#define GUARDED_KEY "guarded-key-0123456789"
#define EVERYTHING_KEY "everything-key-0123456789"
#define TEAM_KEY "team-key-0123456789"
#define CHAT "/v1/chat/completions"
#define FIELDS "\"model\":\"test/small\",\"max_tokens\":200,\"messages\":[{\"role\":\"user\",\"content\":\"Hello.\"}]"
#define UNARY "{" FIELDS "}"
#define PERSONAL FIELDS ",\"user\":\"ann@example.org\""
#define STREAM "{" FIELDS ",\"stream\":true}"

#define AGENT(in_messages, size) .agent = {in_messages, "test/small", size, .first_results = 22, .turns = TURNS}
#define LIMITS                                                                                                         \
	"    limits: { rpm: 1000000, tpm: 1000000000, concurrency: 1000 }\n"                                           \
	"    budget: { monthly_usd: 100000 }\n"

#define CLUSTER                                                                                                        \
	"cluster: { enabled: true, home: home, join: [\"10.0.0.9:7946\"], "                                            \
	"keys: [cmluZ3JpbmdyaW5ncmluZ3JpbmdyaW5ncmluZ3Jpbmc=] }\n"

#define USERS "workspaces: [{ id: default, users: { header: x-user } }]\n"
#define TEAM(of_key, more, of_budget)                                                                                  \
	"  - { name: owned, secret: " TEAM_KEY ", team: lab, user: ann" of_key " }\n"                                  \
	"teams: [{ id: lab, users: { budget: { monthly_usd: 100000" of_budget " } }" more " }]\n"
/* The key has it in one row and the team in the other, so their difference leaves out the guardrails' own work. */
#define GUARDRAIL ", guardrails: { max_input_bytes: 9000000 }"
#define POLICIES                                                                                                       \
	TEAM("", ", tags: { cost_center: \"4100\" }, routing: { allowed_providers: [test] }" GUARDRAIL,                \
		", models: [{ match: \"*small*\", monthly_usd: 50000 }, { match: \"*large*\", monthly_usd: 0 }]")      \
	"routing: { rules: [{ when: { model: test/small, percent: 100 }, use: { model: test/small } }] }\n"
#define ISSUER                                                                                                         \
	"identity: { issuers: [{ issuer: \"https://id.example\", jwks_url: \"http://10.0.0.2/keys\", "                 \
	"audience: tollgate, keys: [{ key: plain }] }] }\n"
#define PROJECT "projects: [{ id: tools, kind: mcp, servers: [{ name: s, url: \"http://10.0.0.2/mcp\" }] }]\n"

#define TOOL_HEADERS "\r\nMCP-Protocol-Version: 2026-07-28\r\nMcp-Method: tools/call\r\nMcp-Name: s_find"
#define TOOL_CALL                                                                                                      \
	"{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"tools/call\",\"params\":{\"name\":\"s_find\","                     \
	"\"arguments\":{\"query\":\"Hello.\"},\"_meta\":{\"io.modelcontextprotocol/protocolVersion\":\"2026-07-28\","  \
	"\"io.modelcontextprotocol/clientCapabilities\":{}}}}"

static const char configuration[] =
	"listen: [{ address: \"10.0.0.1:80\" }]\n"
	"admin: { master_key: master-key-0123456789 }\n"
	"data_dir: /data\n"
	"durability: process\n"
	"shards: 1\n"
	"providers:\n"
	"  - { name: test, kind: openai, base_url: \"http://10.0.0.2/v1\", credentials: [{ name: a, api_key: b }] }\n"
	"models:\n"
	"  - { id: test/small, provider: test, upstream_model: small, price: { input: 0.15, output: 0.60 } }\n"
	"keys:\n"
	"  - { name: plain, secret: " PLAIN_KEY " }\n"
	"  - { name: cached, secret: " CACHED_KEY ", cache: { cache_enabled: true } }\n"
#ifdef CONFIG_HYPERSCAN
	"  - name: guarded\n"
	"    secret: " GUARDED_KEY "\n"
	"    guardrails: { pii_detection_enabled: true, pii_action: mask }\n"
	"  - name: everything\n"
	"    secret: " EVERYTHING_KEY "\n"
	"    guardrails: { pii_detection_enabled: true, pii_action: mask }\n"
	"    cache: { cache_enabled: true }\n" LIMITS
#endif
	"  - name: limited\n"
	"    secret: " LIMITED_KEY "\n" LIMITS;

struct machine {
	struct sim_disk *disk;
	struct sim_process *process;
	struct node *node;
	bool started;
};

/* In a cluster, the clients call a node that is not the home. The count includes the work of both. */
struct world {
	struct sim *sim;
	struct machine gateway, home;
	struct bench_peers peers;
};

struct scenario {
	const char *name;
	/* Returns how many calls, events or ticks it caused. */
	unsigned (*run)(struct bench_peers *peers, const struct client_request *request, unsigned size);
	struct client_request request;
	bool clustered;
	const char *more_settings; /* NULL: none */
};

static unsigned run_calls(struct bench_peers *peers, const struct client_request *request, unsigned size)
{
	for (unsigned i = 0; i < size; i++)
		peers_call(peers, request, 0);
	return size * CLIENT_COUNT;
}

static unsigned run_events(struct bench_peers *peers, const struct client_request *request, unsigned size)
{
	peers_call(peers, request, size);
	return size * CLIENT_COUNT;
}

static unsigned run_turns(struct bench_peers *peers, const struct client_request *request, unsigned size)
{
	unsigned turns = size == SIZE_LARGE ? TURNS_LARGE : TURNS_SMALL;

	for (unsigned i = 0; i < turns; i++)
		peers_take_turn(peers, request);
	return turns * AGENT_COUNT;
}

/* A shard ticks once a second. The two sizes differ by a minute, so slower timers add their share. */
static unsigned run_ticks(struct bench_peers *peers, const struct client_request *, unsigned size)
{
	sim_run_until(peers->sim, sim_now_ns(peers->sim) + size * NS_PER_S);
	return size;
}

static const struct scenario scenarios[] = {
	{"unary-call", run_calls, .request = {CHAT, PLAIN_KEY, UNARY, .answer_end = "total_tokens"}},
	{"limited-call", run_calls, .request = {CHAT, LIMITED_KEY, UNARY, .answer_end = "total_tokens"}},
	{"user-call", run_calls,
		.request = {CHAT, PLAIN_KEY "\r\nX-User: " TOKEN_SUBJECT, UNARY, .answer_end = "total_tokens"},
		.more_settings = USERS},
#ifdef CONFIG_TLS
	{"token-call", run_calls, .request = {CHAT, TOKEN, UNARY, .answer_end = "total_tokens"},
		.more_settings = ISSUER},
#endif
	{"cache-hit", run_calls, .request = {CHAT, CACHED_KEY, UNARY, .answer_end = "total_tokens"}},
	{"cache-miss", run_calls,
		.request = {CHAT, CACHED_KEY, "{" FIELDS ",\"seed\":#}", .answer_end = "total_tokens"}},
#ifdef CONFIG_HYPERSCAN
	{"guarded-call", run_calls, .request = {CHAT, GUARDED_KEY, UNARY, .answer_end = "total_tokens"}},
	{"masked-call", run_calls, .request = {CHAT, GUARDED_KEY, "{" PERSONAL "}", .answer_end = "total_tokens"}},
	{"masked-event", run_events,
		.request = {CHAT, GUARDED_KEY, "{" PERSONAL ",\"stream\":true}", .answer_end = "[DONE]"}},
#endif
	{"stream-event", run_events, .request = {CHAT, PLAIN_KEY, STREAM, .answer_end = "[DONE]"}},
	{"translated-event", run_events, .request = {"/v1/messages", PLAIN_KEY, STREAM, .answer_end = "message_stop"}},
	{"agent-passing", run_turns, .request = {CHAT, PLAIN_KEY, NULL, "[DONE]", AGENT(false, 120000)}},
	{"agent-paced", run_turns, .request = {CHAT, PLAIN_KEY, NULL, "[DONE]", AGENT(false, 120000), .paced = true}},
	{"agent-translated", run_turns,
		.request = {"/v1/messages", PLAIN_KEY, NULL, "message_stop", AGENT(true, 120000)}},
#ifdef CONFIG_HYPERSCAN
	{"agent-everything", run_turns, .request = {CHAT, EVERYTHING_KEY, NULL, "[DONE]", AGENT(false, 120000)}},
#endif
	{"agent-person", run_turns, .request = {CHAT, TEAM_KEY, NULL, "[DONE]", AGENT(false, 120000)},
		.more_settings = TEAM(GUARDRAIL, "", "")},
	{"agent-policies", run_turns, .request = {CHAT, TEAM_KEY, NULL, "[DONE]", AGENT(false, 120000)},
		.more_settings = POLICIES},
	{"agent-500k", run_turns, .request = {CHAT, PLAIN_KEY, NULL, "[DONE]", AGENT(false, 500000)}},
#ifdef CONFIG_MCP_GATEWAY
	{"tool-call", run_calls, .request = {"/mcp/tools", PLAIN_KEY TOOL_HEADERS, TOOL_CALL, .answer_end = "complete"},
		.more_settings = PROJECT},
#endif
	{"idle-tick", run_ticks, .request = {0}},
#ifdef CONFIG_CLUSTER
	{"cluster-call", run_calls, .request = {CHAT, PLAIN_KEY, UNARY, .answer_end = "total_tokens"},
		.clustered = true},
	{"cluster-limited", run_calls, .request = {CHAT, LIMITED_KEY, UNARY, .answer_end = "total_tokens"},
		.clustered = true},
#endif
};

static void complain(void *, unsigned line, unsigned column, const char *message)
{
	warnx("configuration:%u:%u: %s", line, column, message);
}

/* The cluster here has two nodes and the issuer no TLS, of which the settings warn. */
static void note_warning(void *context, unsigned line, unsigned column, const char *message)
{
	if (!strstr(message, "join has too few") && !strstr(message, "without verified TLS"))
		complain(context, line, column, message);
}

static void on_started(void *context)
{
	((struct machine *)context)->started = true;
}

static void start_gateway(struct sim *sim, struct machine *machine, struct slice yaml)
{
	struct node_options options = {.name = sim_host_name(sim_process_host(machine->process)),
		.settings = settings_parse(yaml, complain, note_warning, NULL),
		.shard_count = 1,
		.journal_bytes = 1 << 20,
		.ring = {.entry_count = 256, .buffer_count = 256, .buffer_bytes = CONFIG_RECEIVE_BUFFER_BYTES},
		.arena_blocks_kept = CONFIG_ARENA_BLOCKS_KEPT,
		.log_fd = -1,
		.shard_started = on_started,
		.context = machine};
	char why[256] = "it took more than a second";

	if (!options.settings)
		errx(1, "the configuration was refused");
	if (node_open(&machine->node, &options, why, sizeof(why)) < 0)
		errx(1, "the gateway cannot open: %s", why);
	if (node_start_shard(machine->node, 0, -1, why, sizeof(why)) < 0)
		errx(1, "the shard cannot open: %s", why);
	sim_run_until(sim, sim_now_ns(sim) + NS_PER_S * 3 / 2);
	if (!machine->started || node_start_result(machine->node, 0, why, sizeof(why)) < 0)
		errx(1, "the shard cannot start: %s", why);
}

static void machine_open(
	struct sim *sim, struct machine *machine, struct sim_host *host, const struct scenario *scenario)
{
	char yaml[sizeof(configuration) + sizeof(CLUSTER) + sizeof(POLICIES)];

	snprintf(yaml, sizeof(yaml), "%s%s%s", configuration, scenario->clustered ? CLUSTER : "",
		scenario->more_settings ? scenario->more_settings : "");
	machine->disk = sim_disk_open(sim_rand(sim));
	machine->process = sim_process_start(host);
	sim_process_set_user(machine->process, machine->disk);
	sim_process_enter(machine->process);
	start_gateway(sim, machine, slice_of_string(yaml));
	sim_process_leave();
}

static void use_disk(struct sim_process *process)
{
	sim_disk_use(process ? sim_process_user(process) : NULL);
}

static struct world *world_open(const struct scenario *scenario)
{
	static const struct sim_options steady = {.delay_min_ns = DELAY_NS,
		.delay_max_ns = DELAY_NS,
		.turn_min_ns = TURN_NS,
		.turn_max_ns = TURN_NS,
		.window_min_bytes = WINDOW_BYTES,
		.window_max_bytes = WINDOW_BYTES,
		.entered = use_disk};
	struct world *world = calloc(1, sizeof(*world));
	struct sim *sim = sim_open(SEED, &steady);

	if (!world || !sim)
		errx(1, "out of memory");
	world->sim = sim;
	if (scenario->clustered)
		machine_open(sim, &world->home, sim_host_add(sim, "home", "10.0.0.9"), scenario);
	machine_open(sim, &world->gateway, sim_host_add(sim, "gateway", "10.0.0.1"), scenario);
	return world;
}

static bool drained(void *node)
{
	return gateway_drained(node_gateway(node));
}

static void machine_close(struct sim *sim, struct machine *machine)
{
	sim_process_enter(machine->process);
	gateway_drain(node_gateway(machine->node));
	if (!sim_run(sim, sim_now_ns(sim) + 60 * NS_PER_S, drained, machine->node))
		errx(1, "the gateway did not drain within a minute");
	node_stop(machine->node);
	node_close(machine->node);
	sim_process_leave();
	sim_disk_close(machine->disk);
}

static void world_close(struct world *world)
{
	machine_close(world->sim, &world->gateway);
	if (world->home.node)
		machine_close(world->sim, &world->home);
	sim_close(world->sim);
	peers_free(&world->peers);
	free(world);
}

static void count(struct bench_peers *peers, const struct scenario *scenario, unsigned size)
{
	char label[64];

	CALLGRIND_ZERO_STATS;
	snprintf(label, sizeof(label), "%s %u", scenario->name, scenario->run(peers, &scenario->request, size));
	CALLGRIND_DUMP_STATS_AT(label);
}

/* With a scenario's name as its argument, the program runs only that one. */
int main(int argc, char **argv)
{
	for (size_t i = 0; i < countof(scenarios); i++) {
		const struct scenario *scenario = &scenarios[i];
		struct world *world;

		if (argc > 1 && strcmp(argv[1], scenario->name) != 0)
			continue;
		world = world_open(scenario);
		peers_connect(&world->peers, world->sim, sim_process_host(world->gateway.process));
		if (scenario->more_settings) /* the issuer and the MCP server are up only now */
			sim_run_until(world->sim, sim_now_ns(world->sim) + 5 * NS_PER_S);
		scenario->run(&world->peers, &scenario->request, SIZE_LARGE);
		count(&world->peers, scenario, SIZE_SMALL);
		count(&world->peers, scenario, SIZE_LARGE);
		world_close(world);
	}
	return 0;
}
