/* What the tests of this folder share. */
#ifndef PROTO_GOSSIP_TESTS_FIXTURE_H
#define PROTO_GOSSIP_TESTS_FIXTURE_H

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "proto/gossip/tests/network.h"

#define TEST(name) cmocka_unit_test_teardown(name, close_network)
#define assert_agreed(network) assert_string_equal(network_disagreement(network) ?: "agreed", "agreed")

enum { SEED = 1 };

static inline int close_network(void **state)
{
	network_close(*state);
	return 0;
}

static inline struct core *joined(void **state, unsigned count, unsigned regions)
{
	struct network *network = *state = network_open(SEED, count, regions);

	network_start(network);
	network_run(network, (regions > 1 ? 40 : 4) * NS_PER_S);
	assert_agreed(network);
	return network->cores;
}

static inline void run_ms(void **state, uint64_t ms)
{
	network_run(*state, ms * NS_PER_MS);
}

static inline const struct gossip_counters *counters(const struct core *core)
{
	return gossip_counters(core->gossip);
}

#endif
