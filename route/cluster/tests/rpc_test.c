/* Requests between nodes. The first node calls, and the second serves. */

#include "route/cluster/tests/world.h"

enum { WAITING = 1000, SEEDS = 4 };

static struct world world;
static struct test_node *const client = &world.nodes[0], *const server = &world.nodes[1];

static void on_done(struct cluster_call *call)
{
	if (call->result == ECHO_RESULT) {
		struct slice reply = slice_of(call->reply, call->reply_bytes);

		assert_true(slice_starts_with(reply, call->head));
		assert_true(slice_equal(slice_after(reply, call->head.size), call->body));
		assert_int_equal(call->reply[reply.size + BUFFER_PADDING_BYTES - 1], 0);
	}
	free(call->reply);
}

/* What `fields` leaves at zero gets a default. */
static void start(struct cluster_call *call, struct cluster_call fields)
{
	*call = fields;
	call->shard = cluster_thread(client->cluster);
	call->done = on_done;
	call->node = fields.node ? fields.node : server->id;
	call->service = fields.service ? fields.service : CLUSTER_SERVICE_QUERY;
	call->timeout_ns = fields.timeout_ns ? fields.timeout_ns : 600 * NS_PER_S;
	call->result = WAITING;
	cluster_call_start(client->cluster, call);
}

static int result_of(struct cluster_call fields)
{
	struct cluster_call call;

	fields.timeout_ns = 200 * NS_PER_MS;
	start(&call, fields);
	world_run(&world, 300);
	return call.result;
}

static void replies_find_their_calls_in_any_order(void **)
{
	static const size_t sizes[] = {0, 1, 16384 - 17, 16384, 3 << 20, 0, 70000};
	enum { COUNT = countof(sizes) };
	static uint64_t words[(3 << 17) + COUNT];
	struct cluster_call calls[COUNT];

	world_open_joined(&world, 1);
	for (size_t i = 0; i < countof(words); i++)
		words[i] = rand_u64(sim_rand(world.sim));
	server->holds = true;
	for (unsigned i = 0; i < COUNT; i++)
		start(&calls[i],
			(struct cluster_call){.head = slice_of("h", i % 2), .body = slice_of(words + i, sizes[i])});
	world_run(&world, 5000);
	assert_int_equal(server->held_count, COUNT);
	test_node_release(server);
	world_run(&world, 5000);
	for (unsigned i = 0; i < COUNT; i++)
		assert_int_equal(calls[i].result, ECHO_RESULT);
	world_close(&world);
}

static void failures_have_their_own_results(void **)
{
	world_open_joined(&world, 2);
	assert_int_equal(result_of((struct cluster_call){.node = 12345}), -EHOSTUNREACH);
	assert_int_equal(result_of((struct cluster_call){.body = slice_of("", CLUSTER_BODY_MAX_BYTES + 1)}), -E2BIG);
	for (struct test_node *node = client; node <= server; node++) {
		assert_int_equal(
			result_of((struct cluster_call){.node = node->id, .service = CLUSTER_SERVICE_STORED}), -ENOSYS);
		node->holds = true;
		assert_int_equal(result_of((struct cluster_call){.node = node->id, .body = SLICE("late")}), -ETIMEDOUT);
		test_node_release(node);
		assert_int_equal(
			result_of((struct cluster_call){.node = node->id, .body = SLICE("next")}), ECHO_RESULT);
	}
	test_node_stop(server);
	assert_int_equal(result_of((struct cluster_call){0}), -EHOSTUNREACH);
	world_close(&world);
}

static void a_call_ends_when_its_member_is_found_dead(void **)
{
	struct cluster_call call;

	world_open_joined(&world, 3);
	server->holds = true;
	start(&call, (struct cluster_call){0});
	world_run(&world, 100);
	sim_host_wedge(server->host, 60 * NS_PER_S);
	world_run(&world, 59000);
	assert_int_equal(call.result, -ECONNRESET);
	world_run(&world, 2000);
	test_node_release(server);
	world_close(&world);
}

static void disturb(unsigned step)
{
	static const char *const rings[] = {OLD_KEY "," NEW_KEY, NEW_KEY "," OLD_KEY, NEW_KEY};

	if (step < 3 * NODES)
		test_node_set_keys(&world.nodes[step % NODES], rings[step / NODES]);
	else if (step == 3 * NODES)
		cluster_pause(server->cluster);
	else
		cluster_speak(server->cluster);
}

static void each_request_is_served_once_through_rotation_and_pause(void **)
{
	enum { CALLS_A_STEP = 50, COUNT = (3 * NODES + 2) * CALLS_A_STEP };
	static struct cluster_call calls[COUNT];

	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		world_open_joined(&world, seed);
		for (unsigned i = 0; i < COUNT; i++) {
			start(&calls[i], (struct cluster_call){.body = SLICE("ping")});
			if (i % CALLS_A_STEP == 0)
				disturb(i / CALLS_A_STEP);
			world_run(&world, 1);
		}
		world_run(&world, 1000);
		for (unsigned i = 0; i < COUNT; i++)
			assert_int_equal(calls[i].result, ECHO_RESULT);
		assert_int_equal(server->served_count, COUNT);
		world_close(&world);
	}
}

static void a_call_outlives_a_change_of_the_first_key_during_its_handshake(void **)
{
	struct cluster_call call;

	world_open_joined(&world, 5);
	for (unsigned i = 0; i < NODES; i++)
		test_node_set_keys(&world.nodes[i], OLD_KEY "," NEW_KEY);
	world_run(&world, 100);
	sim_link(client->host, server->host)->delay_ns = 40 * NS_PER_MS;
	sim_link(server->host, client->host)->delay_ns = 40 * NS_PER_MS;
	start(&call, (struct cluster_call){0});
	world_run(&world, 120); /* the client has sent its hello */
	test_node_set_keys(client, NEW_KEY "," OLD_KEY);
	world_run(&world, 1000);
	assert_int_equal(call.result, ECHO_RESULT);
	assert_int_equal(server->served_count, 1);
	world_close(&world);
}

static void a_dropped_key_ends_its_connections(void **)
{
	for (struct test_node *node = client; node <= server; node++) {
		world_open_joined(&world, 4);
		assert_int_equal(result_of((struct cluster_call){0}), ECHO_RESULT);
		test_node_set_keys(node, NEW_KEY);
		world_run(&world, 1);
		assert_int_equal(result_of((struct cluster_call){0}), -EHOSTUNREACH);
		assert_int_equal(server->served_count, 1);
		world_close(&world);
	}
}

static void a_retired_process_serves_follow_ups_and_still_calls(void **)
{
	struct cluster_call first, fresh = {.service = CLUSTER_SERVICE_FORWARD};

	world_open_joined(&world, 5);
	start(&first, fresh);
	world_run(&world, 100);
	for (struct test_node *node = client; node <= server; node++) {
		cluster_pause(node->cluster);
		world_run(&world, 100);
		assert_true(cluster_paused(node->cluster));
		cluster_retire(node->cluster);
	}
	assert_int_equal(result_of(first), ECHO_RESULT);
	assert_int_equal(result_of(fresh), -EHOSTUNREACH);
	assert_int_equal(result_of(first), ECHO_RESULT);
	assert_int_equal(result_of((struct cluster_call){.node = world.nodes[2].id}), ECHO_RESULT);
	world_close(&world);
}

static void a_drain_waits_for_replies(void **)
{
	struct cluster_call call;

	world_open_joined(&world, 6);
	server->holds = true;
	start(&call, (struct cluster_call){0});
	world_run(&world, 100);
	cluster_drain(server->cluster);
	world_run(&world, 2000);
	assert_false(cluster_drained(server->cluster));
	test_node_release(server);
	test_node_stop(server);
	assert_int_equal(call.result, ECHO_RESULT);
	world_close(&world);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(replies_find_their_calls_in_any_order),
		cmocka_unit_test(failures_have_their_own_results),
		cmocka_unit_test(a_call_ends_when_its_member_is_found_dead),
		cmocka_unit_test(each_request_is_served_once_through_rotation_and_pause),
		cmocka_unit_test(a_call_outlives_a_change_of_the_first_key_during_its_handshake),
		cmocka_unit_test(a_dropped_key_ends_its_connections),
		cmocka_unit_test(a_retired_process_serves_follow_ups_and_still_calls),
		cmocka_unit_test(a_drain_waits_for_replies),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
