/* Nodes without gateways in the simulated world: each is a store, a resolver and a cluster's thread. */
#ifndef ROUTE_CLUSTER_TESTS_WORLD_H
#define ROUTE_CLUSTER_TESTS_WORLD_H

#include "core/clock.h"
#include "core/sim/sim_datagram.h"
#include "route/cluster/lifecycle.h"
#include "route/cluster/rpc.h"
#include "route/settings/settings.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define OLD_KEY "b2xkb2xkb2xkb2xkb2xkb2xkb2xkb2xkb2xkb2xkb2w="
#define NEW_KEY "bmV3bmV3bmV3bmV3bmV3bmV3bmV3bmV3bmV3bmV3bmU="

enum { NODES = 3, HELD_MAX = 64, TEST_CLASS = 99, ECHO_RESULT = 7 };

/* It echoes requests of the services QUERY and FORWARD, at once or when the test releases them. */
struct test_node {
	struct sim *sim;
	struct sim_host *host;
	struct sim_process *process;
	struct sim_disk *disk;
	struct store *store;
	struct resolver *resolver;
	struct cluster *cluster;
	const char *secret, *previous_secret;
	void (*open_users)(struct test_node *node);  /* before cluster_start(); may be NULL */
	void (*close_users)(struct test_node *node); /* after cluster_stop(); may be NULL */
	uint64_t id;
	bool busy; /* its shards have not drained */
	bool holds;
	struct cluster_request *held[HELD_MAX];
	unsigned held_count, served_count;
	size_t record_bytes; /* of the last record that was loaded or came */
	char why[256];
};

struct world {
	struct sim *sim;
	struct test_node nodes[NODES]; /* at 10.0.0.1 and on; they join by the name seed.example */
};

void world_open(struct world *world, uint64_t seed); /* no node runs yet, and the name is unknown */
void world_open_joined(struct world *world, uint64_t seed);
void world_run(struct world *world, uint64_t ms);
void world_close(struct world *world);

int test_node_start(struct test_node *node);
void test_node_stop(struct test_node *node);
void test_node_set_keys(struct test_node *node, const char *keys);
void test_node_release(struct test_node *node); /* replies, the newest first */

#endif
