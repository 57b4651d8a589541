/* Automatic top-ups on three voters, whose home is cut off and returns. */
#include "route/cluster/record_classes.h"
#include "route/cluster/tests/world.h"
#include "route/cluster/voters.h"
#include "route/metering/escrow/service_internal.h"

#define WORKSPACE "acme"

enum { WAITING = 1, CUT_MS = 60000 };

static struct world world;
static struct escrow_service *services[NODES];

static bool find_no_meter(void *, const struct escrow_id *, struct escrow_meter *)
{
	return false;
}

static void open_service(struct test_node *node)
{
	struct escrow_service *service = escrow_service_open(&(struct escrow_service_options){
		.cluster = node->cluster, .store = node->store, .meters.find = find_no_meter});

	assert_non_null(service);
	assert_true(escrow_add_workspace(service, WORKSPACE, NULL));
	services[node - world.nodes] = service;
}

static void close_service(struct test_node *node)
{
	escrow_service_close(services[node - world.nodes]);
}

static void open_voters(void)
{
	world_open(&world, 1);
	sim_name_set(world.sim, "seed.example", 0, "10.0.0.1 10.0.0.2 10.0.0.3", 3600);
	for (struct test_node *node = world.nodes; node < world.nodes + NODES; node++) {
		node->open_users = open_service;
		node->close_users = close_service;
		assert_int_equal(test_node_start(node), 0);
	}
	world_run(&world, 30000);
	assert_true(majority_in_force(cluster_majority(world.nodes[0].cluster)));
}

/* Until leave(), the test acts as that node's cluster thread. */
static void enter(unsigned node)
{
	sim_process_enter(world.nodes[node].process);
	shard_current = services[node]->thread;
}

static void leave(void)
{
	shard_current = NULL;
	sim_process_leave();
}

/* Returns the index of the node that this one takes for the workspace's home. */
static unsigned home_seen_by(unsigned node)
{
	uint64_t holder;
	unsigned home = 0;

	enter(node);
	holder = escrow_home(escrow_of(services[node]), escrow_workspace_hash(SLICE(WORKSPACE))).holder;
	leave();
	while (home < NODES && world.nodes[home].id != holder)
		home++;
	assert_true(home < NODES);
	return home;
}

static bool has_record_of(unsigned node, unsigned origin)
{
	uint8_t bytes[sizeof(uint64_t)];
	struct packer id = PACKER(bytes);
	bool has;

	pack_u64(&id, escrow_workspace_hash(SLICE(WORKSPACE)));
	enter(node);
	has = gossip_get(escrow_gossip(services[node]), RECORD_CLASS_TOP_UP, packed(&id), world.nodes[origin].id);
	leave();
	return has;
}

static void cut_off(unsigned node)
{
	for (unsigned other = 0; other < NODES; other++) {
		if (other == node)
			continue;
		sim_path_cut(world.nodes[node].host, world.nodes[other].host, CUT_MS * NS_PER_MS);
		sim_path_cut(world.nodes[other].host, world.nodes[node].host, CUT_MS * NS_PER_MS);
	}
}

static void on_done(struct escrow_top_up *)
{
}

/* An empty reference offers none, and only asks for the top-up that is open. */
static void start(struct escrow_top_up *top_up, unsigned node, const char *reference)
{
	*top_up = (struct escrow_top_up){.shard = services[node]->thread,
		.done = on_done,
		.workspace = SLICE(WORKSPACE),
		.amount_nusd = 5000,
		.offer = reference[0] ? ESCROW_TOP_UP_NEW : ESCROW_TOP_UP_NONE,
		.result = WAITING};
	snprintf(top_up->reference, sizeof(top_up->reference), "%s", reference);
	escrow_top_up_open(services[node], top_up);
}

static int result_of(struct escrow_top_up *top_up, unsigned node, const char *reference)
{
	start(top_up, node, reference);
	world_run(&world, 10000);
	return top_up->result;
}

static bool is_chosen(void *top_up)
{
	return ((const struct escrow_top_up *)top_up)->chosen;
}

static void a_top_up_that_no_majority_stored_is_void_when_its_record_arrives(void **)
{
	struct escrow_top_up first, second, later;
	unsigned home, successor;

	open_voters();
	home = home_seen_by(0);

	/* The record is written at this moment, and leaves the node only after its sync. */
	start(&first, home, "first");
	assert_true(sim_run(world.sim, sim_now_ns(world.sim) + 10 * NS_PER_S, is_chosen, &first));
	cut_off(home);
	world_run(&world, CUT_MS / 2);
	assert_int_equal(first.result, -EHOSTUNREACH);

	successor = home_seen_by((home + 1) % NODES);
	assert_int_not_equal(successor, home);
	assert_int_equal(result_of(&second, successor, "second"), 0);
	assert_string_equal(second.reference, "second");
	assert_false(has_record_of(successor, home));

	world_run(&world, 2 * CUT_MS);
	assert_true(has_record_of(successor, home));
	assert_int_equal(result_of(&later, home_seen_by(home), ""), 0);
	assert_string_equal(later.reference, "second");

	escrow_top_up_decline(&later);
	world_run(&world, 10000);
	assert_int_equal(result_of(&later, home_seen_by(home), ""), -ENOENT);
	world_close(&world);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_top_up_that_no_majority_stored_is_void_when_its_record_arrives),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
