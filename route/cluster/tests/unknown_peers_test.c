/* Tests connections that never prove a ring key, alongside the connections of members. */
#include "route/cluster/unknown_peers.h"
#include "route/cluster/tests/world.h"

enum { HOSTS = 40, PEERS = 2000, WAITING = 1000 };

static struct world world;
static struct test_node *const client = &world.nodes[0], *const server = &world.nodes[1];
static struct sim_host *hosts[HOSTS];
static struct sim_peer peers[PEERS];
static unsigned peer_count;

static void open_world(uint64_t seed)
{
	world_open_joined(&world, seed);
	peer_count = 0;
	for (unsigned i = 0; i < HOSTS; i++) {
		char address[16];

		snprintf(address, sizeof(address), "10.0.1.%u", i + 1);
		hosts[i] = sim_host_add(world.sim, address, address);
	}
}

static void begin_record(struct sim_peer *peer, int result)
{
	if (result == 0)
		sim_peer_send(peer, "\x16\x03\x01", 3);
}

static void close_too(struct sim_peer *peer, int result)
{
	if (result == 0)
		sim_peer_close(peer);
}

static void connect_from(struct sim_host *host, unsigned count)
{
	struct sockaddr_storage address;

	sim_host_address(server->host, 7946, &address);
	assert_true(peer_count + count <= PEERS);
	while (count--) {
		peers[peer_count] = (struct sim_peer){.connected = begin_record, .closed = close_too};
		sim_peer_connect(&peers[peer_count++], host, &address);
	}
}

static unsigned open_from(unsigned first)
{
	unsigned count = 0;

	for (unsigned i = first; i < peer_count; i++)
		count += sim_peer_open(&peers[i]);
	return count;
}

static void unknown_peers_have_a_rate_by_address_and_in_all(void **)
{
	open_world(1);
	connect_from(hosts[0], 100);
	world_run(&world, 100);
	assert_int_equal(open_from(0), UNKNOWN_PEERS_PER_ADDRESS_PER_S);
	for (unsigned i = 1; i < HOSTS; i++)
		connect_from(hosts[i], 10);
	world_run(&world, 100);
	assert_in_range(open_from(100), UNKNOWN_PEERS_PER_S - UNKNOWN_PEERS_PER_ADDRESS_PER_S, UNKNOWN_PEERS_PER_S + 5);
	world_run(&world, 11000);
	assert_int_equal(open_from(0), 0);
	world_close(&world);
}

static void on_done(struct cluster_call *call)
{
	free(call->reply);
}

static void unknown_peers_do_not_shut_members_out(void **)
{
	struct cluster_call call = {
		.done = on_done, .service = CLUSTER_SERVICE_QUERY, .timeout_ns = NS_PER_S, .result = WAITING};

	open_world(2);
	connect_from(client->host, 1); /* a member's slow handshake */
	for (unsigned ms = 0; ms < 1500; ms++) {
		world_run(&world, 1);
		connect_from(hosts[ms % HOSTS], 1);
		if (ms != 1000)
			continue;
		call.shard = cluster_thread(client->cluster);
		call.node = server->id;
		cluster_call_start(client->cluster, &call);
	}
	world_run(&world, 100);
	assert_int_equal(call.result, ECHO_RESULT);
	assert_true(sim_peer_open(&peers[0]));
	assert_int_equal(open_from(1), UNKNOWN_PEERS_WAITING_MAX);
	world_close(&world);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(unknown_peers_have_a_rate_by_address_and_in_all),
		cmocka_unit_test(unknown_peers_do_not_shut_members_out),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
