/* A node without providers is not ready while a member that it knows to be alive serves a shared configuration. */
#include "route/cluster/config_exchange.h"
#include "route/cluster/tests/world.h"

enum { JOIN_MS = 5000, OUTAGE_MS = 60000 };

static struct world world;
static struct test_node *const holder = &world.nodes[0], *const bare = &world.nodes[1];
static struct config_exchange *exchanges[NODES];

static void open_exchange(struct test_node *node)
{
	exchanges[node - world.nodes] = config_exchange_open(node->cluster);
	assert_non_null(exchanges[node - world.nodes]);
}

static void close_exchange(struct test_node *node)
{
	config_exchange_close(exchanges[node - world.nodes]);
}

static void offer(struct test_node *node)
{
	const struct config_offer version = {.served = {1, 1}, .shares = true, .has_providers = true},
				  nothing = {.shares = true};

	assert_true(config_exchange_offer(exchanges[node - world.nodes], node == holder ? &version : &nothing));
}

/* The node then has the holder's record from its disk, so no record arrives that would tell it of the version. */
static void restart_beside_holder(uint64_t seed)
{
	world_open(&world, seed);
	sim_name_set(world.sim, "seed.example", 0, "10.0.0.1", 60);
	for (struct test_node *node = holder; node <= bare; node++) {
		node->open_users = open_exchange;
		node->close_users = close_exchange;
		assert_int_equal(test_node_start(node), 0);
	}
	offer(holder);
	world_run(&world, JOIN_MS);
	test_node_stop(bare);
	assert_int_equal(test_node_start(bare), 0);
}

static bool sees_holder(void)
{
	const struct cluster_member *member = cluster_member_by_id(bare->cluster, holder->id);

	return member && member->state == CLUSTER_ALIVE;
}

static void waits_if_it_offers_after_it_has_joined(void **)
{
	restart_beside_holder(1);
	world_run(&world, JOIN_MS);
	offer(bare);
	assert_true(sees_holder() && cluster_awaits_config(bare->cluster));
	world_close(&world);
}

static void waits_from_the_moment_that_the_holder_is_alive(void **)
{
	restart_beside_holder(2);
	offer(bare);
	sim_link(holder->host, bare->host)->loss = SIM_ALWAYS;
	world_run(&world, OUTAGE_MS);
	assert_false(sees_holder() || cluster_awaits_config(bare->cluster));
	sim_link(holder->host, bare->host)->loss = 0;
	for (unsigned ms = 0; ms < OUTAGE_MS && !sees_holder(); ms++)
		world_run(&world, 1);
	assert_true(sees_holder() && cluster_awaits_config(bare->cluster));
	world_close(&world);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(waits_if_it_offers_after_it_has_joined),
		cmocka_unit_test(waits_from_the_moment_that_the_holder_is_alive),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
