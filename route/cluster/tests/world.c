#include "route/cluster/tests/world.h"

#include "core/resolve.h"
#include "route/cluster/connection.h"
#include "store/disk_sim.h"
#include "store/store.h"

static void complain(void *, unsigned line, unsigned column, const char *message)
{
	fail_msg("%u:%u: %s", line, column, message);
}

/* `join` has one name here, of which the settings warn. */
static void warn(void *context, unsigned line, unsigned column, const char *message)
{
	if (!strstr(message, "join has too few"))
		complain(context, line, column, message);
}

static struct settings *make_settings(const char *keys)
{
	char yaml[256];

	snprintf(yaml, sizeof(yaml),
		"admin: { master_key: master-key-0123456789 }\n"
		"cluster: { enabled: true, join: ['seed.example:7946'], keys: [%s] }",
		keys);
	return settings_parse(slice_of_string(yaml), complain, warn, NULL);
}

static void echo(struct cluster_request *request)
{
	cluster_reply(request, NULL, ECHO_RESULT, cluster_join_padded(request->body, SLICE_NONE), request->body.size);
}

static void on_request(void *context, struct cluster_request *request)
{
	struct test_node *node = context;

	assert_non_null(cluster_member_by_id(node->cluster, request->from));
	assert_true(node->held_count < HELD_MAX);
	node->served_count++;
	if (node->holds)
		node->held[node->held_count++] = request;
	else
		echo(request);
}

void test_node_release(struct test_node *node)
{
	node->holds = false;
	while (node->held_count)
		echo(node->held[--node->held_count]);
}

static void on_record(void *node, const struct gossip_record *record, const struct gossip_record *)
{
	((struct test_node *)node)->record_bytes = record->value.size;
}

static bool shards_drained(void *node)
{
	return !((struct test_node *)node)->busy;
}

static int start_cluster(struct test_node *node)
{
	struct settings *settings = make_settings(OLD_KEY);
	struct cluster_options options = {.settings = &settings->cluster,
		.name = sim_host_name(node->host),
		.region = "eu",
		.store = node->store,
		.shards_drained = shards_drained,
		.context = node};
	int rc = cluster_open(&node->cluster, &options, node->why, sizeof(node->why));

	settings_free(settings);
	if (rc < 0)
		return rc;
	node->id = cluster_self(node->cluster)->id;
	cluster_serve(node->cluster, CLUSTER_SERVICE_QUERY, on_request, node);
	cluster_serve(node->cluster, CLUSTER_SERVICE_FORWARD, on_request, node);
	gossip_register(cluster_gossip(node->cluster),
		&(struct gossip_class){.class = TEST_CLASS, .context = node, .changed = on_record});
	if (node->open_users)
		node->open_users(node);
	return cluster_start(node->cluster, node->resolver, node->why, sizeof(node->why));
}

int test_node_start(struct test_node *node)
{
	struct store_options options = {.data_dir = "/data",
		.durability = DURABILITY_RELAXED,
		.shard_count = 1,
		.journal_bytes = 1 << 20,
		.secret = node->secret,
		.previous_secret = node->previous_secret};
	int rc;

	node->record_bytes = 0;
	node->process = sim_process_start(node->host);
	sim_process_set_user(node->process, node->disk);
	sim_process_enter(node->process);
	assert_int_equal(store_open(&node->store, &options, node->why, sizeof(node->why)), 0);
	assert_int_equal(resolver_open(&node->resolver, node->why, sizeof(node->why)), 0);
	rc = start_cluster(node);
	sim_process_leave();
	if (rc == 0)
		cluster_speak(node->cluster);
	else
		test_node_stop(node);
	return rc;
}

static bool drained(void *cluster)
{
	return cluster_drained(cluster);
}

void test_node_stop(struct test_node *node)
{
	node->busy = false;
	cluster_drain(node->cluster);
	assert_true(sim_run(node->sim, sim_now_ns(node->sim) + 10 * NS_PER_S, drained, node->cluster));
	sim_process_enter(node->process);
	cluster_stop(node->cluster);
	resolver_close(node->resolver);
	store_close(node->store);
	if (node->close_users)
		node->close_users(node);
	cluster_close(node->cluster);
	sim_process_leave();
	assert_int_equal(sim_process_sockets(node->process), 0);
	node->cluster = NULL;
}

void test_node_set_keys(struct test_node *node, const char *keys)
{
	struct settings *settings;

	sim_process_enter(node->process);
	settings = make_settings(keys);
	assert_int_equal(cluster_reload(node->cluster, &settings->cluster), 0);
	settings_free(settings);
	sim_process_leave();
}

static void use_disk(struct sim_process *process)
{
	sim_disk_use(process ? sim_process_user(process) : NULL);
}

void world_open(struct world *world, uint64_t seed)
{
	enum { OFTEN = SIM_ALWAYS / 4 };
	static const char *const addresses[NODES] = {"10.0.0.1", "10.0.0.2", "10.0.0.3"};
	const struct sim_options options = {.entered = use_disk,
		.network.split = OFTEN,
		.ring = {.shuffle = OFTEN, .receive_short = OFTEN, .send_late = OFTEN, .cancel_late = OFTEN}};

	print_message("seed %u\n", (unsigned)seed);
	*world = (struct world){.sim = sim_open(seed, &options)};
	for (unsigned i = 0; i < NODES; i++) {
		world->nodes[i].sim = world->sim;
		world->nodes[i].host = sim_host_add(world->sim, addresses[i], addresses[i]);
		world->nodes[i].disk = sim_disk_open(sim_rand(world->sim));
	}
}

void world_open_joined(struct world *world, uint64_t seed)
{
	world_open(world, seed);
	sim_name_set(world->sim, "seed.example", 0, "10.0.0.1", 60);
	for (unsigned i = 0; i < NODES; i++)
		assert_int_equal(test_node_start(&world->nodes[i]), 0);
	world_run(world, 5000);
}

void world_run(struct world *world, uint64_t ms)
{
	sim_run_until(world->sim, sim_now_ns(world->sim) + ms * NS_PER_MS);
}

void world_close(struct world *world)
{
	for (unsigned i = 0; i < NODES; i++)
		if (world->nodes[i].cluster)
			test_node_stop(&world->nodes[i]);
	sim_close(world->sim);
	for (unsigned i = 0; i < NODES; i++)
		sim_disk_close(world->nodes[i].disk);
}
