/* A node's identity, its stored records, its seeds and its view of the members. */
#include "route/cluster/tests/world.h"
#include "store/disk.h"
#include "store/disk_sim.h"
#include "store/replica.h"
#include "store/store_internal.h"

static struct world world;
static struct test_node *const first = &world.nodes[0], *const second = &world.nodes[1], *const third = &world.nodes[2];

static void write_record(struct test_node *node, size_t bytes)
{
	static char value[1 << 20];
	struct gossip_record record = {.class = TEST_CLASS, .urgent = true, .id = SLICE("id"), .value = {value, bytes}};

	shard_current = cluster_thread(node->cluster);
	assert_int_equal(gossip_write(cluster_gossip(node->cluster), &record, NULL), 0);
	shard_current = NULL;
}

static void a_record_leaves_only_once_it_is_stored(void **)
{
	world_open_joined(&world, 1);
	sim_disk_fill(first->disk, true);
	write_record(first, 10);
	world_run(&world, 30000);
	assert_int_equal(second->record_bytes, 0);
	sim_disk_fill(first->disk, false);
	world_run(&world, 30000);
	assert_int_equal(second->record_bytes, 10);
	world_close(&world);
}

static void records_and_id_outlive_a_power_cut(void **)
{
	uint64_t id;

	world_open_joined(&world, 2);
	*sim_link(first->host, second->host) =
		(struct sim_link){40 * NS_PER_MS, 20 * NS_PER_MS, SIM_ALWAYS / 10, SIM_ALWAYS / 4};
	id = second->id;
	write_record(first, 1 << 20);
	world_run(&world, 60000);
	test_node_stop(second);
	sim_disk_cut_power(second->disk);
	assert_int_equal(test_node_start(second), 0);
	assert_int_equal(second->record_bytes, 1 << 20);
	assert_int_equal(second->id, id);
	assert_int_equal(cluster_restored_from(second->cluster), 0);
	world_close(&world);
}

static void a_store_without_its_id_file_is_a_new_node(void **)
{
	uint64_t id;

	world_open_joined(&world, 3);
	id = second->id;
	write_record(second, 10);
	test_node_stop(second);
	sim_disk_use(second->disk);
	assert_int_equal(disk_remove("/data/" REPLICA_ID_FILE), 0);
	assert_int_equal(test_node_start(second), 0);
	assert_int_not_equal(second->id, id);
	assert_int_equal(cluster_restored_from(second->cluster), id);
	shard_current = cluster_thread(second->cluster);
	assert_non_null(gossip_get(cluster_gossip(second->cluster), TEST_CLASS, SLICE("id"), id));
	shard_current = NULL;
	world_run(&world, 60000);
	assert_int_equal(cluster_member_by_id(first->cluster, id)->state, CLUSTER_DEAD);
	assert_int_equal(cluster_member_by_name(first->cluster, SLICE("10.0.0.2"))->id, second->id);
	world_close(&world);
}

static void one_start_moves_the_records_to_a_new_secret(void **)
{
	const char *old = "an old secret of 32 bytes or more";

	world_open(&world, 4);
	first->secret = old;
	assert_int_equal(test_node_start(first), 0);
	world_run(&world, 100);
	write_record(first, 10);
	test_node_stop(first);
	first->secret = "a new secret of 32 bytes or more";
	assert_int_equal(test_node_start(first), -EBADMSG);
	assert_non_null(strstr(first->why, "TOLLGATE_KEK_PREVIOUS"));
	first->previous_secret = old;
	assert_int_equal(test_node_start(first), 0);
	world_run(&world, 100);
	test_node_stop(first);
	first->previous_secret = NULL;
	assert_int_equal(test_node_start(first), 0);
	assert_int_equal(first->record_bytes, 10);
	world_close(&world);
}

static void seeds_follow_their_name(void **)
{
	uint64_t ids[GOSSIP_SEEDS_MAX];

	world_open(&world, 5);
	for (unsigned i = 0; i < NODES; i++)
		assert_int_equal(test_node_start(&world.nodes[i]), 0);
	world_run(&world, 20000);
	assert_int_equal(cluster_seeds(third->cluster, ids), 1);
	assert_int_equal(ids[0], 0);
	sim_name_set(world.sim, "seed.example", 0, "fd00::1 10.0.0.1 10.0.0.3", 60);
	world_run(&world, 4000);
	assert_non_null(cluster_member_by_id(third->cluster, second->id));
	sim_name_set(world.sim, "seed.example", -ETIMEDOUT, NULL, 0);
	world_run(&world, 30000);
	assert_int_equal(cluster_seeds(third->cluster, ids), 2);
	assert_int_equal(ids[0], first->id);
	assert_int_equal(ids[1], third->id);
	sim_name_set(world.sim, "seed.example", 0, "10.0.0.2", 60);
	world_run(&world, 30000);
	assert_int_equal(cluster_seeds(third->cluster, ids), 1);
	assert_int_equal(ids[0], second->id);
	world_close(&world);
}

static void a_drain_moves_only_what_that_node_owned(void **)
{
	enum { HASHES = 3000 };
	uint64_t owners[HASHES];
	unsigned moved = 0;

	world_open_joined(&world, 6);
	assert_null(cluster_owner(first->cluster, SLICE("us"), 1));
	for (unsigned i = 0; i < HASHES; i++)
		owners[i] = cluster_owner(first->cluster, SLICE("eu"), i)->id;
	third->busy = true;
	cluster_leave(third->cluster);
	cluster_drain(third->cluster);
	world_run(&world, 1000);
	for (unsigned i = 0; i < HASHES; i++) {
		bool same = cluster_owner(second->cluster, SLICE_NONE, i)->id == owners[i];

		assert_int_equal(same, owners[i] != third->id);
		moved += !same;
	}
	assert_in_range(moved, 850, 1150);
	assert_int_equal(cluster_member_by_id(first->cluster, third->id)->state, CLUSTER_ALIVE);
	test_node_stop(third);
	world_run(&world, 100);
	assert_int_equal(cluster_member_by_id(first->cluster, third->id)->state, CLUSTER_LEFT);
	world_close(&world);
}

static bool count_from_first(void *count, const struct sim_datagram *datagram)
{
	*(unsigned *)count += datagram->from == first->host;
	return true;
}

static void a_paused_node_is_silent_and_loses_nothing(void **)
{
	unsigned sent = 0;

	world_open_joined(&world, 7);
	cluster_pause(first->cluster);
	world_run(&world, 100);
	assert_true(cluster_paused(first->cluster));
	sim_tap_datagrams(world.sim, count_from_first, &sent);
	write_record(first, 10);
	world_run(&world, 2000);
	assert_int_equal(sent, 0);
	cluster_speak(first->cluster);
	world_run(&world, 1000);
	assert_int_not_equal(sent, 0);
	assert_int_equal(second->record_bytes, 10);
	world_close(&world);
}

static void a_pause_ends_although_writes_go_on(void **)
{
	world_open_joined(&world, 8);
	cluster_pause(first->cluster);
	for (unsigned i = 0; i < 20000 && !cluster_paused(first->cluster); i++) {
		write_record(first, 10 + i % 2);
		sim_step(world.sim);
	}
	assert_true(cluster_paused(first->cluster));
	world_close(&world);
}

static void a_pause_that_waits_for_the_disk_can_be_given_up(void **)
{
	world_open_joined(&world, 9);
	sim_shard_wedge(&first->store->writer.shard, 15 * NS_PER_S);
	write_record(first, 10);
	cluster_pause(first->cluster);
	world_run(&world, 10000);
	assert_false(cluster_paused(first->cluster));
	cluster_speak(first->cluster);
	world_run(&world, 40000);
	assert_int_equal(second->record_bytes, 10);
	assert_int_equal(cluster_member_by_id(second->cluster, first->id)->state, CLUSTER_ALIVE);
	world_close(&world);
}

/* Shares of limits are counted by max_nodes, so it has to stay what bounds the members. */
static void a_reload_keeps_max_nodes(void **)
{
	struct cluster_settings settings = {.enabled = true,
		.keys = {.list = (char *[]){(char[]){OLD_KEY}}, .count = 1},
		.max_nodes = 2,
		.lease_wait_ms = 7};

	world_open_joined(&world, 10);
	assert_int_equal(cluster_reload(first->cluster, &settings), 0);
	world_run(&world, 100);
	assert_int_equal(cluster_settings(first->cluster)->lease_wait_ms, 7);
	assert_int_equal(cluster_settings(first->cluster)->max_nodes, 16);
	world_close(&world);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_record_leaves_only_once_it_is_stored),
		cmocka_unit_test(records_and_id_outlive_a_power_cut),
		cmocka_unit_test(a_store_without_its_id_file_is_a_new_node),
		cmocka_unit_test(one_start_moves_the_records_to_a_new_secret),
		cmocka_unit_test(seeds_follow_their_name),
		cmocka_unit_test(a_drain_moves_only_what_that_node_owned),
		cmocka_unit_test(a_paused_node_is_silent_and_loses_nothing),
		cmocka_unit_test(a_pause_ends_although_writes_go_on),
		cmocka_unit_test(a_pause_that_waits_for_the_disk_can_be_given_up),
		cmocka_unit_test(a_reload_keeps_max_nodes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
