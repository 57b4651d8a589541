/* Bare nodes with one account on a simulated network, for the escrow's tests. Each test opens and closes its own. */
#ifndef ROUTE_METERING_ESCROW_TESTS_NODES_H
#define ROUTE_METERING_ESCROW_TESTS_NODES_H

#include "proto/gossip/tests/network.h"
#include "route/metering/escrow/internal.h"
#include "route/metering/money/calendar.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NODES_MAX = 20, WORKSPACE = 7, LIMIT = 12000 };

struct node {
	struct core *core;
	struct escrow *escrow;     /* NULL: it is lost */
	struct majority *majority; /* NULL: the test has no voters */
	struct escrow_share share;
	_Atomic int64_t used, reserved, lost;
	int64_t forgiven;     /* in the window of `account` */
	uint8_t last_message; /* it is cut off as soon as one of this type has arrived */
	unsigned alerts;
	uint64_t due_ns;
	size_t synced;
};

struct call {
	struct escrow_request request;
	struct escrow_claim claim;
	struct node *node;
	bool ended;
};

extern struct network *network;
extern struct node nodes[NODES_MAX];
extern struct escrow_id account;
extern bool has_majority, seeds_are_silent;
extern unsigned seed_count;    /* for the majority, which takes its first voters from them */
extern const uint64_t wait_ns; /* the default of cluster.lease_wait_ms */

uint64_t monotonic_ns(void *context);
void wake(void *node);
bool find_meter(void *context, const struct escrow_id *id, struct escrow_meter *meter);
void run_ms(unsigned duration_ms);
struct escrow_id this_week(void);
void open_cluster(unsigned count, unsigned regions, enum cluster_budget mode);
int open_nodes(void **state);
int close_nodes(void **state);
void start(struct call *call, struct node *node, int64_t amount, int64_t limit);
bool is_granted(const struct call *call);
bool spends(struct node *node, int64_t amount, int64_t limit);
int64_t held_by(const struct node *node);
void lose(struct node *node);
int64_t forfeit(struct node *asked, const struct node *lost);

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_nodes, close_nodes)
#define TEST_OWN_CLUSTER(name) cmocka_unit_test_teardown(name, close_nodes)

#endif
