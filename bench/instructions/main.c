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
#include "core/clock.h"
#include "core/kconfig.h"
#include "route/gateway/node.h"
#include "store/disk_sim.h"

enum { SEED = 1, SIZE_SMALL = 10, SIZE_LARGE = 70, WINDOW_BYTES = 1 << 18, DELAY_NS = 100000, TURN_NS = 10000 };

#define PLAIN_KEY "plain-key-0123456789"
#define LIMITED_KEY "limited-key-0123456789"
#define CACHED_KEY "cached-key-0123456789"
#define GUARDED_KEY "guarded-key-0123456789"
#define CHAT "/v1/chat/completions"
#define FIELDS "\"model\":\"test/small\",\"max_tokens\":200,\"messages\":[{\"role\":\"user\",\"content\":\"Hello.\"}]"
#define UNARY "{" FIELDS "}"
#define PERSONAL FIELDS ",\"user\":\"ann@example.org\""
#define STREAM "{" FIELDS ",\"stream\":true}"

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
#endif
	"  - name: limited\n"
	"    secret: " LIMITED_KEY "\n"
	"    limits: { rpm: 1000000, tpm: 1000000000, concurrency: 1000 }\n"
	"    budget: { monthly_usd: 100000 }\n";

struct world {
	struct sim *sim;
	struct sim_disk *disk;
	struct sim_process *process;
	struct node *node;
	bool started;
	struct peers peers;
};

struct scenario {
	const char *name;
	/* Returns how many calls, events or ticks it caused. */
	unsigned (*run)(struct peers *peers, const struct client_request *request, unsigned size);
	struct client_request request;
};

static unsigned run_calls(struct peers *peers, const struct client_request *request, unsigned size)
{
	for (unsigned i = 0; i < size; i++)
		peers_call(peers, request, 0);
	return size * CLIENT_COUNT;
}

static unsigned run_events(struct peers *peers, const struct client_request *request, unsigned size)
{
	peers_call(peers, request, size);
	return size * CLIENT_COUNT;
}

/* A shard ticks once a second. The two sizes differ by a minute, so slower timers add their share. */
static unsigned run_ticks(struct peers *peers, const struct client_request *request, unsigned size)
{
	(void)request;
	sim_run_until(peers->sim, sim_now_ns(peers->sim) + size * NS_PER_S);
	return size;
}

static const struct scenario scenarios[] = {
	{"unary-call", run_calls, {CHAT, PLAIN_KEY, UNARY, "total_tokens"}},
	{"limited-call", run_calls, {CHAT, LIMITED_KEY, UNARY, "total_tokens"}},
	{"cache-hit", run_calls, {CHAT, CACHED_KEY, UNARY, "total_tokens"}},
	{"cache-miss", run_calls, {CHAT, CACHED_KEY, "{" FIELDS ",\"seed\":#}", "total_tokens"}},
#ifdef CONFIG_HYPERSCAN
	{"guarded-call", run_calls, {CHAT, GUARDED_KEY, UNARY, "total_tokens"}},
	{"masked-call", run_calls, {CHAT, GUARDED_KEY, "{" PERSONAL "}", "total_tokens"}},
	{"masked-event", run_events, {CHAT, GUARDED_KEY, "{" PERSONAL ",\"stream\":true}", "[DONE]"}},
#endif
	{"stream-event", run_events, {CHAT, PLAIN_KEY, STREAM, "[DONE]"}},
#ifdef CONFIG_ANTHROPIC
	{"translated-event", run_events, {"/v1/messages", PLAIN_KEY, STREAM, "message_stop"}},
#endif
	{"idle-tick", run_ticks, {0}},
};

static void complain(void *context, unsigned line, unsigned column, const char *message)
{
	(void)context;
	warnx("configuration:%u:%u: %s", line, column, message);
}

static void on_started(void *context)
{
	((struct world *)context)->started = true;
}

static void start_gateway(struct world *world)
{
	struct slice yaml = {configuration, sizeof(configuration) - 1};
	struct node_options options = {.name = "gateway",
		.settings = settings_parse(yaml, complain, complain, NULL),
		.shard_count = 1,
		.journal_bytes = 1 << 20,
		.ring = {.entry_count = 256, .buffer_count = 256, .buffer_bytes = CONFIG_RECEIVE_BUFFER_BYTES},
		.arena_blocks_kept = CONFIG_ARENA_BLOCKS_KEPT,
		.log_fd = -1,
		.shard_started = on_started,
		.context = world};
	char why[256] = "it took more than a second";

	if (!options.settings)
		errx(1, "the configuration was refused");
	if (node_open(&world->node, &options, why, sizeof(why)) < 0)
		errx(1, "the gateway cannot open: %s", why);
	if (node_start_shard(world->node, 0, -1, why, sizeof(why)) < 0)
		errx(1, "the shard cannot open: %s", why);
	sim_run_until(world->sim, sim_now_ns(world->sim) + NS_PER_S * 3 / 2);
	if (!world->started || node_start_result(world->node, 0, why, sizeof(why)) < 0)
		errx(1, "the shard cannot start: %s", why);
}

static struct world *world_open(void)
{
	static const struct sim_options steady = {.delay_min_ns = DELAY_NS,
		.delay_max_ns = DELAY_NS,
		.turn_min_ns = TURN_NS,
		.turn_max_ns = TURN_NS,
		.window_min_bytes = WINDOW_BYTES,
		.window_max_bytes = WINDOW_BYTES};
	struct world *world = calloc(1, sizeof(*world));
	struct sim *sim = sim_open(SEED, &steady);

	if (!world || !sim)
		errx(1, "out of memory");
	world->sim = sim;
	world->disk = sim_disk_open(sim_rand(sim));
	world->process = sim_process_start(sim_host_add(sim, "gateway", "10.0.0.1"));
	sim_disk_use(world->disk);
	sim_process_enter(world->process);
	start_gateway(world);
	return world;
}

static bool drained(void *node)
{
	return gateway_drained(node_gateway(node));
}

static void world_close(struct world *world)
{
	gateway_drain(node_gateway(world->node));
	if (!sim_run(world->sim, sim_now_ns(world->sim) + 60 * NS_PER_S, drained, world->node))
		errx(1, "the gateway did not drain within a minute");
	node_stop(world->node);
	node_close(world->node);
	sim_process_leave();
	sim_close(world->sim);
	sim_disk_use(NULL);
	sim_disk_close(world->disk);
	free(world);
}

static void count(struct peers *peers, const struct scenario *scenario, unsigned size)
{
	char label[64];

	CALLGRIND_ZERO_STATS;
	snprintf(label, sizeof(label), "%s %u", scenario->name, scenario->run(peers, &scenario->request, size));
	CALLGRIND_DUMP_STATS_AT(label);
}

int main(void)
{
	for (size_t i = 0; i < sizeof(scenarios) / sizeof(scenarios[0]); i++) {
		const struct scenario *scenario = &scenarios[i];
		struct world *world = world_open();

		peers_connect(&world->peers, world->sim, sim_process_host(world->process));
		scenario->run(&world->peers, &scenario->request, SIZE_LARGE);
		count(&world->peers, scenario, SIZE_SMALL);
		count(&world->peers, scenario, SIZE_LARGE);
		world_close(world);
	}
	return 0;
}
