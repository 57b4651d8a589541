/* One balance on three bare nodes: changed limits and lost nodes, at moments that fuzz/cluster seldom meets. */
#include "proto/gossip/tests/network.h"
#include "route/escrow/internal.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NODES = 3, WORKSPACE = 7, LIMIT = 12000 };

static struct network *network;
static struct node {
	struct core *core;
	struct escrow *escrow; /* NULL: it is lost */
	struct escrow_share share;
	_Atomic int64_t used, reserved;
	uint8_t last_message; /* it is cut off as soon as one of this type has arrived */
} nodes[NODES];

struct call {
	struct escrow_request request;
	struct escrow_claim claim;
	struct node *node;
	bool ended;
};

static uint64_t monotonic_ns(void *context)
{
	(void)context;
	return sim_now_ns(network->sim);
}

static void wake(void *node)
{
	core_wake(((struct node *)node)->core);
}

static bool find_meter(void *context, const struct escrow_id *id, struct escrow_meter *meter)
{
	struct node *node = context;

	(void)id;
	*meter = (struct escrow_meter){&node->share, &node->used, &node->reserved, 0};
	return true;
}

static void on_message(struct core *to, uint64_t from, uint8_t type, struct slice body)
{
	for (struct node *node = nodes; node < nodes + NODES; node++)
		if (node->core->identity.id == from && node->last_message == type)
			core_isolate(node->core, 3600 * NS_PER_S);
	escrow_receive(nodes[to->index].escrow, from, type, body);
}

static void run_ms(unsigned duration_ms)
{
	for (unsigned ms = 0; ms < duration_ms; ms += 2) {
		for (struct node *node = nodes; node < nodes + NODES; node++) {
			if (node->escrow) {
				escrow_run(node->escrow);
				wake(node);
			}
		}
		network_run(network, 2 * NS_PER_MS);
	}
}

/* The first node is the home. */
static int open_nodes(void **state)
{
	(void)state;
	network = network_open(1, NODES, 1);
	network->message = on_message;
	network_start(network);
	for (unsigned i = 0; i < NODES; i++) {
		const struct escrow_host host = {&nodes[i], monotonic_ns, wake, find_meter, NULL};
		const struct escrow_settings settings = {.mode = CLUSTER_BUDGET_STRICT,
			.wait_ns = NS_PER_S,
			.seeds = {network->cores[0].identity.id},
			.seed_count = 1};

		nodes[i] = (struct node){.core = &network->cores[i]};
		nodes[i].escrow = escrow_open(nodes[i].core->gossip, &host);
		assert_non_null(nodes[i].escrow);
		escrow_configure(nodes[i].escrow, &settings);
		escrow_set_phase(nodes[i].escrow, ESCROW_SERVING);
		escrow_home(nodes[i].escrow, WORKSPACE);
	}
	run_ms(5000);
	return 0;
}

static int close_nodes(void **state)
{
	(void)state;
	for (unsigned i = 0; i < NODES; i++)
		if (nodes[i].escrow)
			escrow_close(nodes[i].escrow);
	network_close(network);
	return 0;
}

static void on_verdict(struct escrow_request *request)
{
	struct call *call = container_of(request, struct call, request);

	call->ended = true;
	if (request->verdict != ESCROW_GRANTED)
		return;
	call->node->used += call->claim.amount;
	escrow_end_promise(&call->claim.terms.meter, call->claim.amount);
}

static void start(struct call *call, struct node *node, int64_t amount, int64_t limit)
{
	*call = (struct call){.node = node,
		.claim = {.terms = {.id.kind = ESCROW_BALANCE, .workspace = WORKSPACE, .limit = limit},
			.amount = amount},
		.request = {.done = on_verdict, .claims = &call->claim, .count = 1}};
	call->request.deadline_ns = monotonic_ns(NULL) + NS_PER_S;
	find_meter(node, NULL, &call->claim.terms.meter);
	escrow_request_start(node->escrow, &call->request);
}

static bool is_granted(const struct call *call)
{
	while (!call->ended)
		run_ms(2);
	return call->request.verdict == ESCROW_GRANTED;
}

static bool spends(struct node *node, int64_t amount, int64_t limit)
{
	struct call call;

	start(&call, node, amount, limit);
	return is_granted(&call);
}

static void lose(struct node *node)
{
	escrow_close(node->escrow);
	node->escrow = NULL;
	core_crash(node->core, 0);
	run_ms(30000);
}

static void forfeit(struct node *asked, const struct node *lost)
{
	struct escrow_rehome rehome = {
		.to = asked->core->identity.id, .lost = lost->core->identity.id, .forfeit = true};

	assert_true(escrow_may_rehome(asked->escrow, &rehome));
	for (unsigned ticks = 0; !escrow_rehome(asked->escrow, &rehome); ticks++) {
		assert_true(ticks < 100);
		run_ms(100);
	}
	run_ms(2000);
}

static void a_deposit_counts_while_older_calls_wait(void **state)
{
	struct call before, after;

	(void)state;
	assert_true(spends(&nodes[0], LIMIT, LIMIT));
	start(&before, &nodes[1], 100, LIMIT);
	start(&after, &nodes[1], 100, LIMIT + 100);
	assert_false(is_granted(&before));
	assert_true(is_granted(&after));
}

static void a_lower_limit_counts_spend_that_is_learnt_later(void **state)
{
	(void)state;
	assert_true(spends(&nodes[1], 1, LIMIT));
	core_isolate(nodes[1].core, 2 * NS_PER_S);
	assert_true(spends(&nodes[0], 4900, LIMIT));
	assert_true(spends(&nodes[1], 1, 5000));
	run_ms(30000);
	assert_true(spends(&nodes[1], 98, 5000));
	assert_false(spends(&nodes[1], 1, 5000));
}

/* The home has heard a RETURN, but nobody has the record behind it. */
static void lose_a_borrower_after_its_return(void)
{
	assert_true(spends(&nodes[1], 100, LIMIT));
	nodes[1].reserved = 50;
	run_ms(3000);
	nodes[1].last_message = ESCROW_RETURN;
	assert_false(spends(&nodes[0], LIMIT - 100, LIMIT));
	lose(&nodes[1]);
}

static void a_forfeit_outlasts_the_open_account(void **state)
{
	(void)state;
	lose_a_borrower_after_its_return();
	forfeit(&nodes[0], &nodes[1]);
	run_ms(70000);
	assert_true(spends(&nodes[0], LIMIT - 100, LIMIT));
}

static void a_forfeit_at_another_node_counts_at_the_home(void **state)
{
	(void)state;
	lose_a_borrower_after_its_return();
	forfeit(&nodes[2], &nodes[1]);
	assert_true(spends(&nodes[0], LIMIT - 100, LIMIT));
}

static void a_loan_counts_though_its_record_was_lost_with_the_home(void **state)
{
	(void)state;
	nodes[0].last_message = ESCROW_LEND;
	assert_true(spends(&nodes[1], 6000, LIMIT));
	lose(&nodes[0]);
	forfeit(&nodes[2], &nodes[0]);
	assert_true(spends(&nodes[1], 4000, LIMIT));
	assert_false(spends(&nodes[2], 4000, LIMIT));
	assert_true(spends(&nodes[2], 2000, LIMIT));
}

static void a_home_is_lost_before_its_successor_has_its_mints(void **state)
{
	struct escrow_workspace *workspace = escrow_workspace_find(nodes[0].escrow, WORKSPACE);

	(void)state;
	workspace->windows[0] = (struct escrow_window){.end_day = UINT32_MAX, .minted = 1}; /* in no record that left */
	escrow_set_phase(nodes[0].escrow, ESCROW_DRAINING);
	run_ms(1000);
	lose(&nodes[0]);
	assert_false(escrow_home(nodes[1].escrow, WORKSPACE).accepted);
	forfeit(&nodes[1], &nodes[0]);
	assert_true(spends(&nodes[2], LIMIT, LIMIT));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_nodes, close_nodes)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_deposit_counts_while_older_calls_wait),
		TEST(a_lower_limit_counts_spend_that_is_learnt_later),
		TEST(a_forfeit_outlasts_the_open_account),
		TEST(a_forfeit_at_another_node_counts_at_the_home),
		TEST(a_loan_counts_though_its_record_was_lost_with_the_home),
		TEST(a_home_is_lost_before_its_successor_has_its_mints),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
