/* One account on bare nodes: moments that fuzz/cluster seldom meets, and clusters that are too large for it. */
#include "proto/gossip/tests/network.h"
#include "route/metering/escrow/internal.h"
#include "route/metering/money/calendar.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NODES_MAX = 20, WORKSPACE = 7, LIMIT = 12000 };

static struct network *network;
static struct node {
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
} nodes[NODES_MAX];
static struct escrow_id account;
static bool has_majority, seeds_are_silent;
static unsigned seed_count;                      /* for the majority, which takes its first voters from them */
static const uint64_t wait_ns = 300 * NS_PER_MS; /* the default */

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
	((struct node *)node)->due_ns = 0;
}

static bool find_meter(void *context, const struct escrow_id *id, struct escrow_meter *meter)
{
	struct node *node = context;

	*meter = (struct escrow_meter){&node->share, &node->used, &node->reserved, &node->lost,
		id && id->first_day == account.first_day ? node->forgiven : 0, 0, NULL};
	return !id || id->name == account.name;
}

static void on_alert(void *node, const struct escrow_alert *alert)
{
	((struct node *)node)->alerts += alert->mark == BUDGET_NEAR;
}

static unsigned list_seeds(void *context, uint64_t ids[static GOSSIP_SEEDS_MAX])
{
	(void)context;
	for (unsigned i = 0; i < seed_count; i++)
		ids[i] = seeds_are_silent ? 0 : network->cores[i].identity.id;
	return seed_count;
}

static void on_message(struct core *to, uint64_t from, uint8_t type, struct slice body)
{
	for (struct node *node = nodes; node < nodes + network->count; node++)
		if (node->core->identity.id == from && node->last_message == type)
			core_isolate(node->core, 3600 * NS_PER_S);
	if (type >= MAJORITY_FIRST_MESSAGE)
		majority_receive(nodes[to->index].majority, from, type, body);
	else
		escrow_receive(nodes[to->index].escrow, from, type, body);
}

static void run_ms(unsigned duration_ms)
{
	for (unsigned ms = 0; ms < duration_ms; ms += 2) {
		for (struct node *node = nodes; node < nodes + network->count; node++) {
			if (node->escrow &&
				(node->due_ns <= monotonic_ns(NULL) || node->synced != node->core->synced_count)) {
				node->synced = node->core->synced_count;
				if (node->majority)
					majority_run(node->majority);
				node->due_ns = escrow_run(node->escrow);
				core_wake(node->core);
			}
		}
		network_run(network, 2 * NS_PER_MS);
	}
}

static struct escrow_id this_week(void)
{
	return (struct escrow_id){
		.kind = ESCROW_WEEKLY, .first_day = budget_first_day(BUDGET_WEEKLY, escrow_today(nodes[0].escrow))};
}

/* The first node is the home. Nodes are dealt to the regions in turn, which are 80 ms apart. */
static void open_cluster(unsigned count, unsigned regions, enum cluster_budget mode)
{
	network = network_open(1, count, regions);
	network->message = on_message;
	for (unsigned i = 0; has_majority && i < count; i++)
		network->cores[i].identity.schema = MAJORITY_SCHEMA;
	network_start(network);
	account = (struct escrow_id){.kind = ESCROW_BALANCE};
	for (unsigned i = 0; i < count; i++) {
		const struct majority_host voting = {
			.context = &nodes[i], .now_ns = monotonic_ns, .seeds = list_seeds, .changed = wake};
		struct majority *majority = has_majority ? majority_open(network->cores[i].gossip, &voting) : NULL;
		const struct escrow_host host = {&nodes[i], monotonic_ns, wake, find_meter, on_alert, majority, NULL};
		const struct escrow_settings settings = {.mode = mode,
			.epsilon_percent = 20,
			.max_nodes = count,
			.wait_ns = wait_ns,
			.seeds = {network->cores[0].identity.id},
			.seed_count = 1};

		nodes[i] = (struct node){.core = &network->cores[i], .majority = majority};
		nodes[i].escrow = escrow_open(nodes[i].core->gossip, &host);
		assert_non_null(nodes[i].escrow);
		escrow_configure(nodes[i].escrow, &settings);
		escrow_set_phase(nodes[i].escrow, ESCROW_SERVING);
		escrow_home(nodes[i].escrow, WORKSPACE);
	}
	do
		run_ms(5000);
	while (network_disagreement(network));
	if (mode != CLUSTER_BUDGET_STRICT) /* a balance is always strict */
		account = this_week();
}

static int open_nodes(void **state)
{
	(void)state;
	open_cluster(3, 1, CLUSTER_BUDGET_STRICT);
	return 0;
}

static int close_nodes(void **state)
{
	(void)state;
	for (unsigned i = 0; i < network->count; i++) {
		if (nodes[i].escrow)
			escrow_close(nodes[i].escrow);
		if (nodes[i].majority)
			majority_close(nodes[i].majority);
	}
	network_close(network);
	has_majority = seeds_are_silent = false;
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
		.claim = {.terms = {.id = account,
				  .workspace = WORKSPACE,
				  .limit = limit,
				  .scope_id = account.first_day ? "key" : NULL,
				  .alert_percent = 80},
			.amount = amount},
		.request = {.done = on_verdict, .claims = &call->claim, .count = 1}};
	call->request.deadline_ns = monotonic_ns(NULL) + wait_ns;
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

static int64_t held_by(const struct node *node)
{
	return escrow_sums(node->escrow).held_nusd;
}

static void lose(struct node *node)
{
	escrow_close(node->escrow);
	node->escrow = NULL;
	core_crash(node->core, 0);
	run_ms(30000);
}

/* Returns what was at risk. */
static int64_t forfeit(struct node *asked, const struct node *lost)
{
	struct escrow_rehome rehome = {
		.to = asked->core->identity.id, .lost = lost->core->identity.id, .forfeit = true};

	assert_true(escrow_may_rehome(asked->escrow, &rehome));
	for (unsigned ticks = 0; !escrow_rehome(asked->escrow, &rehome); ticks++) {
		assert_true(ticks < 100);
		run_ms(100);
	}
	run_ms(2000);
	return rehome.at_risk_nusd;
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

static void unaccounted_money_is_not_given_back(void **state)
{
	(void)state;
	assert_true(spends(&nodes[1], 5000, LIMIT));
	nodes[1].lost = 4000; /* the call was cut */
	nodes[1].used = 1000;
	run_ms(120000);
	assert_int_equal(escrow_sums(nodes[1].escrow).lost_nusd, 4000);
	assert_false(spends(&nodes[2], LIMIT - 4999, LIMIT));
	assert_true(spends(&nodes[2], LIMIT - 5000, LIMIT));
	assert_int_equal(nodes[2].share.lost, 4000);
	assert_int_equal(nodes[2].share.used_elsewhere, 1000);
}

/* Returns what is written off of a block of 5,000 when a new meter is attached in which nothing is reserved. */
static int64_t lost_after_a_start(struct node *node, uint32_t first_day_of_hold)
{
	struct escrow_hold hold = {.name = account.name, .workspace = WORKSPACE, .nusd = 5000};

	assert_true(spends(node, hold.nusd, LIMIT));
	node->used = 0;
	node->reserved = hold.nusd;
	hold.windows[BUDGET_WEEKLY].first_day = first_day_of_hold;
	escrow_set_hold(node->escrow, &hold);
	run_ms(3000);
	node->reserved = 0;
	node->share.attached = false;
	assert_true(spends(node, 1, LIMIT));
	run_ms(1000);
	return escrow_sums(node->escrow).lost_nusd;
}

/* The window ends after a start has set the holds again, and before the escrow reads the meter. */
static void a_hold_that_has_moved_to_the_next_window_is_not_written_off(void **state)
{
	(void)state;
	account = this_week();
	assert_in_range(lost_after_a_start(&nodes[1], account.first_day), 0, LIMIT / 100);
	assert_in_range(lost_after_a_start(&nodes[2], account.first_day + 7), 5000, 5000 + LIMIT / 100);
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

static void nodes_with_a_lower_limit_do_not_each_spend_its_rest(void **state)
{
	(void)state;
	account = this_week();
	assert_true(spends(&nodes[1], 1, 5000) && spends(&nodes[2], 1, 5000));
	assert_true(spends(&nodes[0], 4800, LIMIT));
	run_ms(3000);
	assert_true(spends(&nodes[1], 150, 5000));
	assert_false(spends(&nodes[2], 150, 5000));
}

static void an_ask_that_outlives_its_node_gets_no_loan(void **state)
{
	const struct escrow_message borrow = {.number = 1, .limit = LIMIT, .need = 100, .least = 100};
	struct escrow_account *at_home;

	(void)state;
	lose(&nodes[1]);
	at_home = escrow_account_open(nodes[0].escrow, &account, WORKSPACE);
	escrow_on_borrow(at_home, escrow_holder_of(at_home, nodes[1].core->identity.id), &borrow);
	escrow_account_wake(at_home);
	run_ms(100);
	assert_true(spends(&nodes[2], LIMIT, LIMIT));
}

/* A retired process names its amounts in shared memory. */
static void an_amount_that_is_not_positive_is_refused(void **state)
{
	(void)state;
	assert_false(spends(&nodes[0], 0, LIMIT));
	assert_false(spends(&nodes[0], -1, LIMIT));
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

static void a_forfeit_counts_though_the_home_has_heard_that_all_is_back(void **state)
{
	(void)state;
	assert_true(spends(&nodes[1], 100, LIMIT));
	run_ms(3000);
	nodes[1].last_message = ESCROW_RETURN;
	assert_false(spends(&nodes[0], LIMIT, LIMIT));
	lose(&nodes[1]);
	forfeit(&nodes[0], &nodes[1]);
	run_ms(70000);
	assert_true(spends(&nodes[0], LIMIT - 100, LIMIT));
}

/* Tries again, as a client does, while the money is said to be out of reach. */
static enum escrow_verdict last_verdict(struct node *node, int64_t amount)
{
	struct call call;

	for (unsigned tries = 0; tries < 10; tries++) {
		start(&call, node, amount, LIMIT);
		if (is_granted(&call) || call.request.verdict != ESCROW_ELSEWHERE)
			break;
	}
	return call.request.verdict;
}

/* Until a record tells it of the loan, the home counts it twice: as held by one peer, and as spent by the other. */
static void a_recall_does_not_miss_a_loan_between_peers(void **state)
{
	(void)state;
	assert_true(spends(&nodes[1], 1, LIMIT) && spends(&nodes[2], 1, LIMIT));
	run_ms(3000);
	core_isolate(nodes[0].core, 250 * NS_PER_MS);
	assert_true(spends(&nodes[2], 50, LIMIT));
	assert_true(escrow_account_open(nodes[1].escrow, &account, WORKSPACE)->own.lent > 0);
	assert_int_equal(last_verdict(&nodes[0], LIMIT - 52), ESCROW_GRANTED);
}

/* The node learns that the second node has lent to the third. */
static void learn_of_a_loan(const struct node *node, int64_t amount)
{
	struct escrow_account *open = escrow_account_open(node->escrow, &account, WORKSPACE);
	const struct escrow_entry loan = {.node = nodes[2].core->identity.id, .lent = amount};

	assert_true(escrow_merge_entry(open, escrow_holder_of(open, nodes[1].core->identity.id), &loan));
}

static void recall_all_but_a_reservation(void)
{
	assert_true(spends(&nodes[1], 1, LIMIT));
	nodes[1].reserved = 20;
	run_ms(3000);
	assert_int_equal(last_verdict(&nodes[0], LIMIT), ESCROW_EXHAUSTED);
}

/* The borrower had nothing when the recall began, so that recall does not ask it. */
static void a_loan_that_becomes_known_during_a_recall_is_recalled_too(void **state)
{
	struct call all;

	(void)state;
	recall_all_but_a_reservation();
	nodes[1].reserved = 0;
	learn_of_a_loan(&nodes[1], 10);
	learn_of_a_loan(&nodes[2], 10);
	start(&all, &nodes[0], LIMIT - 1, LIMIT);
	while (!all.ended && !escrow_account_open(nodes[0].escrow, &account, WORKSPACE)->recall.number)
		run_ms(2);
	learn_of_a_loan(&nodes[0], 10);
	assert_true(is_granted(&all));
}

/* The lender has heard of its own loan from a record that was then overwritten. */
static void a_recall_ends_though_no_record_has_a_loan(void **state)
{
	(void)state;
	recall_all_but_a_reservation();
	learn_of_a_loan(&nodes[1], 10);
	assert_int_equal(last_verdict(&nodes[0], LIMIT), ESCROW_EXHAUSTED);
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

static void the_risk_of_a_forfeit_includes_an_overdraft(void **state)
{
	(void)state;
	open_cluster(3, 1, CLUSTER_BUDGET_BOUNDED);
	assert_true(spends(&nodes[0], 1, LIMIT));
	core_isolate(nodes[1].core, 3600 * NS_PER_S);
	while (spends(&nodes[1], 100, LIMIT))
		;
	assert_int_equal(nodes[1].used, LIMIT / 5 / 3);
	lose(&nodes[1]);
	assert_int_equal(forfeit(&nodes[0], &nodes[1]), nodes[1].used);
}

static void nodes_that_overdraw_write_nothing_between_calls(void **state)
{
	uint64_t seq;

	(void)state;
	open_cluster(3, 1, CLUSTER_BUDGET_BOUNDED);
	assert_true(spends(&nodes[0], LIMIT - 300, LIMIT));
	run_ms(3000);
	lose(&nodes[0]);
	assert_true(spends(&nodes[1], 100, LIMIT) && spends(&nodes[2], 100, LIMIT));
	run_ms(3000);
	seq = nodes[1].escrow->seq;
	run_ms(3000);
	assert_int_equal(nodes[1].escrow->seq, seq);
}

/* ---- a balance never ends, so its sums only grow ---- */

static void lend_and_burn(int64_t amount)
{
	struct escrow_account *open = escrow_account_open(nodes[0].escrow, &account, WORKSPACE);

	open->own.row.minted = open->own.row.burnt = amount;
	open->dirty =
		escrow_merge_entry(open, &open->own, &(struct escrow_entry){.node = open->own.node, .lent = amount});
	run_ms(1000);
}

static void an_old_balance_is_not_worn_out_by_idle_rights(void **state)
{
	(void)state;
	lend_and_burn(ESCROW_AMOUNT_MAX - LIMIT / 8);
	for (int i = 0; i < 4; i++) {
		assert_true(spends(&nodes[1], 1, LIMIT));
		run_ms(70000);
	}
	assert_int_equal(nodes[1].escrow->metrics.borrows, 1);
}

static void a_worn_out_balance_refuses_at_once(void **state)
{
	(void)state;
	lend_and_burn(ESCROW_AMOUNT_MAX - 10);
	assert_true(spends(&nodes[1], 10, LIMIT));
	assert_false(spends(&nodes[1], 1, LIMIT));
	assert_int_equal(nodes[0].escrow->metrics.recalls, 1);
}

/* ---- far nodes ---- */

/* Each call finds the node without rights. */
static unsigned count_cold_refusals(unsigned calls)
{
	unsigned refused = 0;

	for (unsigned i = 0; i < calls; i++) {
		refused += !spends(&nodes[1], 1, LIMIT);
		run_ms(1000);
		escrow_give_back(escrow_account_open(nodes[1].escrow, &account, WORKSPACE));
	}
	return refused;
}

static void cold_calls_outlast_loss_and_a_slow_disk_at_the_home(void **state)
{
	unsigned refused = 0;

	(void)state;
	open_cluster(2, 2, CLUSTER_BUDGET_STRICT);
	network->loss = SIM_ALWAYS / 20;
	for (uint64_t sync_ms = 2; sync_ms < 250; sync_ms += 60) {
		nodes[0].core->sync_ns = sync_ms * NS_PER_MS;
		refused += count_cold_refusals(200);
	}
	assert_int_equal(refused, 0);
}

static void a_call_outlasts_a_recall_between_regions(void **state)
{
	(void)state;
	open_cluster(3, 3, CLUSTER_BUDGET_STRICT);
	assert_true(spends(&nodes[1], 1, LIMIT));
	assert_true(spends(&nodes[2], LIMIT - 1, LIMIT));
}

static void expect_refusal_within(uint64_t most_ns, int64_t amount)
{
	uint64_t begun_ns = monotonic_ns(NULL);
	struct call call;

	start(&call, &nodes[2], amount, LIMIT);
	assert_false(is_granted(&call));
	assert_int_equal(call.request.verdict, ESCROW_ELSEWHERE);
	assert_in_range(monotonic_ns(NULL) - begun_ns, wait_ns, most_ns + 2 * ESCROW_RETRY_NS);
}

static void a_call_does_not_wait_long_for_silent_nodes(void **state)
{
	(void)state;
	assert_true(spends(&nodes[1], 1, LIMIT));
	core_isolate(nodes[1].core, 3600 * NS_PER_S);
	expect_refusal_within(2 * wait_ns, LIMIT - 1);
	core_isolate(nodes[0].core, 3600 * NS_PER_S);
	expect_refusal_within(wait_ns, 1);
}

/* ---- more than 16 nodes ---- */

static void spend_everywhere(int64_t amount)
{
	for (unsigned i = 0; i < network->count; i++) {
		assert_true(gossip_bridged(nodes[i].core->gossip));
		assert_true(spends(&nodes[i], amount, LIMIT));
	}
	run_ms(3000);
}

static void all_regions_count_in_spend_alerts_and_observe(void **state)
{
	(void)state;
	open_cluster(NODES_MAX, 4, CLUSTER_BUDGET_OBSERVE);
	spend_everywhere(LIMIT / NODES_MAX);
	for (unsigned i = 0; i < NODES_MAX; i++) {
		assert_int_equal(nodes[i].used + nodes[i].share.used_elsewhere, LIMIT);
		assert_int_equal(nodes[i].alerts, i == 0);
		assert_false(spends(&nodes[i], 1, LIMIT));
	}
}

static void without_a_home_one_node_can_spend_what_all_hold(void **state)
{
	int64_t held = 0;

	(void)state;
	open_cluster(NODES_MAX, 4, CLUSTER_BUDGET_STRICT);
	spend_everywhere(1);
	lose(&nodes[0]);
	for (unsigned i = 1; i < NODES_MAX; i++)
		held += held_by(&nodes[i]);
	assert_true(held > 100);
	for (; held >= 10; held -= 10)
		assert_true(spends(&nodes[1], 10, LIMIT));
	assert_false(spends(&nodes[1], 10, LIMIT));
}

static void a_peer_is_found_among_many_that_only_seem_live(void **state)
{
	(void)state;
	open_cluster(NODES_MAX, 4, CLUSTER_BUDGET_STRICT);
	spend_everywhere(1);
	for (unsigned i = 0; i < NODES_MAX; i++)
		if (i != 1 && i != 17)
			core_isolate(nodes[i].core, 3600 * NS_PER_S);
	assert_true(spends(&nodes[1], held_by(&nodes[1]), LIMIT));
	assert_true(spends(&nodes[1], held_by(&nodes[17]), LIMIT));
}

static void of_two_peers_that_need_each_others_rights_one_is_served(void **state)
{
	struct call calls[2];
	int64_t amount;

	(void)state;
	assert_true(spends(&nodes[1], 1, LIMIT) && spends(&nodes[2], 1, LIMIT));
	lose(&nodes[0]);
	amount = held_by(&nodes[1]) + held_by(&nodes[2]);
	start(&calls[0], &nodes[1], amount, LIMIT);
	start(&calls[1], &nodes[2], amount, LIMIT);
	assert_int_equal(is_granted(&calls[0]) + is_granted(&calls[1]), 1);
}

static void a_minority_of_many_nodes_holds_less_than_a_percent(void **state)
{
	(void)state;
	open_cluster(NODES_MAX, 4, CLUSTER_BUDGET_STRICT);
	spend_everywhere(1);
	for (unsigned i = 0; i < NODES_MAX; i++)
		assert_in_range(held_by(&nodes[i]), 1, LIMIT / 100 / ((NODES_MAX - 1) / 2));
}

/* ---- standing shares ---- */

static void configure_budget(struct node *node, uint64_t name, int64_t limit)
{
	struct escrow_notice notice = {.unused = true,
		.terms = {.id = this_week(), .workspace = WORKSPACE, .limit = limit, .scope_id = "key"}};

	notice.terms.id.name = name;
	assert_true(escrow_notify(node->escrow, &notice));
}

static void a_standing_share_follows_its_limit(void **state)
{
	static const int64_t limits[] = {100000, 1000000, 10000, -1};

	(void)state;
	for (size_t i = 0; i < sizeof(limits) / sizeof(limits[0]); i++) {
		configure_budget(&nodes[1], 1, limits[i]);
		run_ms(1000);
		assert_int_equal(held_by(&nodes[1]) / 10, escrow_max(limits[i], 0) * 3 / 10000);
	}
}

static void a_reset_raises_the_standing_limit_of_its_own_window_alone(void **state)
{
	struct escrow *escrow = nodes[1].escrow;
	struct escrow_id next = account = this_week();

	(void)state;
	next.first_day = escrow_end_day(&account);
	nodes[1].forgiven = 5000;
	escrow_note_use(escrow, &(struct escrow_terms){.id = account, .workspace = WORKSPACE, .limit = LIMIT + 5000});
	assert_int_equal(escrow_standing_limit(escrow, &account, 0), LIMIT + 5000);
	assert_int_equal(escrow_standing_limit(escrow, &next, 0), LIMIT);
	configure_budget(&nodes[1], account.name, LIMIT);
	run_ms(1000);
	assert_int_equal(escrow_standing_limit(escrow, &account, 0), LIMIT + 5000);
	assert_int_equal(escrow_standing_limit(escrow, &next, 0), LIMIT);
}

static void a_recalled_share_is_fetched_again_unless_little_is_left(void **state)
{
	(void)state;
	account = this_week();
	configure_budget(&nodes[1], account.name, LIMIT);
	run_ms(1000);
	assert_false(spends(&nodes[2], LIMIT + 1, LIMIT));
	assert_int_equal(held_by(&nodes[1]), 0);
	run_ms(62000);
	assert_true(held_by(&nodes[1]) > 0);
	assert_true(spends(&nodes[2], LIMIT - 100, LIMIT));
	assert_false(spends(&nodes[2], 101, LIMIT));
	run_ms(62000);
	assert_int_equal(held_by(&nodes[1]), 0);
}

static void a_quiet_account_closes_though_a_crash_has_left_its_block(void **state)
{
	struct escrow_id other = this_week();
	struct escrow_account *open;

	(void)state;
	other.name = 1; /* this node has no meter for it */
	configure_budget(&nodes[1], other.name, LIMIT);
	run_ms(1000);
	open = escrow_account_open(nodes[1].escrow, &other, WORKSPACE);
	open->own.row.charged = 10;
	open->dirty = true;
	run_ms(10000);
	assert_int_equal(nodes[1].escrow->accounts.count, 0);
}

static void a_block_that_a_crash_has_left_is_written_off_though_the_budget_has_no_receipt(void **state)
{
	struct escrow_notice notice = {
		.unused = true, .terms = {.workspace = WORKSPACE, .limit = LIMIT, .scope_id = "key"}};
	struct escrow_account *open;

	(void)state;
	notice.terms.id = account = this_week();
	open = escrow_account_open(nodes[1].escrow, &account, WORKSPACE);
	open->own.row.charged = 10;
	open->own.row.limit = open->terms.limit = LIMIT;
	open->dirty = true;
	run_ms(1000);
	find_meter(&nodes[1], NULL, &notice.terms.meter);
	assert_true(escrow_notify(nodes[1].escrow, &notice));
	run_ms(1000);
	assert_int_equal(escrow_sums(nodes[1].escrow).lost_nusd, 10);
}

static void use_budgets(struct node *node, enum budget_place place, uint64_t first_name, unsigned count)
{
	struct escrow_terms terms = {
		.id = this_week(), .workspace = WORKSPACE, .limit = 1000, .scope_id = "", .place = place};

	for (terms.id.name = first_name; terms.id.name < first_name + count; terms.id.name++)
		escrow_note_use(node->escrow, &terms);
}

static bool stands(const struct node *node, uint64_t name)
{
	return escrow_stands(node->escrow, &(struct escrow_id){.name = name, .kind = ESCROW_WEEKLY});
}

static void a_crowd_gets_a_bounded_number_of_shares_and_a_stop_returns_them(void **state)
{
	enum { MANY = 100000, NEW_KEY = 2 * MANY };
	struct node *node = &nodes[1];

	(void)state;
	for (uint64_t name = 1; name <= 2 * ESCROW_STANDING_MAX; name++)
		configure_budget(node, name, 1000);
	run_ms(100);
	use_budgets(node, BUDGET_USER, MANY, MANY);
	assert_true(stands(node, ESCROW_STANDING_MAX) && stands(node, MANY) && !stands(node, 2 * MANY - 1));
	run_ms(30000);
	use_budgets(node, BUDGET_KEY, NEW_KEY, 1); /* it replaces a key that nobody has used */
	run_ms(10000);
	assert_true(stands(node, NEW_KEY));
	assert_int_equal(held_by(node), 2 * ESCROW_STANDING_MAX * 4); /* 0.3 %, and the 1 that it asked for */
	assert_int_equal(node->escrow->accounts.count, 0);
	escrow_set_phase(node->escrow, ESCROW_STOPPING);
	run_ms(1000);
	assert_int_equal(held_by(node), 0);
}

static void use_in(struct node *node, uint64_t workspace, uint64_t name)
{
	struct escrow_terms terms = {.id = this_week(), .workspace = workspace, .limit = 1000, .scope_id = ""};

	terms.id.name = name;
	terms.place = BUDGET_USER;
	escrow_note_use(node->escrow, &terms);
}

static void a_workspace_cannot_take_the_places_of_another(void **state)
{
	enum { PLACES = ESCROW_STANDING_MAX, OTHER = WORKSPACE + 1 };
	unsigned counts[2] = {0};

	(void)state;
	for (uint64_t name = 0; name < 3 * PLACES; name++)
		use_in(&nodes[1], name / PLACES == 1 ? OTHER : WORKSPACE, name);
	for (uint64_t name = 0; name < 3 * PLACES; name++)
		counts[name / PLACES == 1] += stands(&nodes[1], name);
	assert_int_equal(counts[0], PLACES / 2);
	assert_int_equal(counts[1], PLACES / 2);
}

#define TEST_OWN_CLUSTER(name) cmocka_unit_test_teardown(name, close_nodes)
/* ---- with voters ---- */

static void open_voters(unsigned count)
{
	has_majority = true;
	seed_count = count;
	open_cluster(3, 1, CLUSTER_BUDGET_STRICT);
}

static void open_before_voters(void)
{
	seeds_are_silent = true;
	open_voters(3);
	assert_false(escrow_has_voters(nodes[0].escrow));
}

/* The second node was a home and has announced 8,000. Only the third knows that, and the second hears nothing. */
static void hide_a_ceiling(void)
{
	struct escrow_account *at_voter;
	uint64_t former;

	open_voters(3);
	former = nodes[1].core->identity.id;
	at_voter = escrow_account_open(nodes[2].escrow, &account, WORKSPACE);
	nodes[0].core->cut_until_ns[1] = nodes[2].core->cut_until_ns[1] = UINT64_MAX;
	escrow_on_announce(at_voter, escrow_holder_of(at_voter, former),
		&(struct escrow_message){.node = former, .ceiling = 8000});
}

static void a_home_learns_an_earlier_ceiling_from_a_voter(void **state)
{
	(void)state;
	hide_a_ceiling();
	assert_false(spends(&nodes[0], LIMIT - 8000 + 1, LIMIT));
	assert_true(spends(&nodes[0], LIMIT - 8000, LIMIT));
}

static void a_former_home_cannot_borrow_what_it_may_have_lent(void **state)
{
	(void)state;
	hide_a_ceiling();
	assert_false(spends(&nodes[1], 8000, LIMIT));
	assert_int_equal(escrow_outstanding(escrow_account_open(nodes[0].escrow, &account, WORKSPACE)), 8000);
}

static void a_former_home_withdraws_what_it_never_minted(void **state)
{
	(void)state;
	hide_a_ceiling();
	assert_false(spends(&nodes[0], LIMIT, LIMIT));
	network_heal(network);
	run_ms(30000);
	assert_true(spends(&nodes[0], LIMIT, LIMIT));
}

static void a_home_without_a_majority_mints_nothing(void **state)
{
	(void)state;
	open_voters(3);
	core_isolate(nodes[0].core, 3600 * NS_PER_S);
	assert_false(spends(&nodes[0], 100, LIMIT));
}

static void a_successor_counts_the_mints_from_before_there_were_voters(void **state)
{
	(void)state;
	open_before_voters();
	assert_true(spends(&nodes[0], 5000, LIMIT));
	seeds_are_silent = false;
	run_ms(5000);
	lose(&nodes[0]);
	assert_false(spends(&nodes[1], LIMIT - 5000 + 1, LIMIT));
	assert_true(spends(&nodes[1], LIMIT - 5000 - LIMIT / 100, LIMIT));
}

static void later_mints_do_not_stand_in_for_a_missing_one_from_before(void **state)
{
	(void)state;
	open_before_voters();
	escrow_workspace_find(nodes[0].escrow, WORKSPACE)->windows[0] =
		(struct escrow_window){.end_day = UINT32_MAX, .minted = 100, .unannounced = 100}; /* in no record */
	seeds_are_silent = false;
	run_ms(5000);
	assert_true(spends(&nodes[0], 5000, LIMIT));
	run_ms(3000);
	lose(&nodes[0]);
	assert_false(spends(&nodes[1], 1000, LIMIT));
	forfeit(&nodes[1], &nodes[0]);
	assert_true(spends(&nodes[1], 1000, LIMIT));
}

/* The third node forfeits while it lacks the row in which the lost node has withdrawn its ceiling. */
static void a_forfeit_that_was_out_of_date_does_not_void_the_next(void **state)
{
	struct escrow_account *open;
	uint64_t lost;

	(void)state;
	open_voters(3);
	lost = nodes[1].core->identity.id;
	assert_true(spends(&nodes[1], 100, LIMIT));
	run_ms(3000);
	core_isolate(nodes[2].core, 3600 * NS_PER_S);
	open = escrow_account_open(nodes[1].escrow, &account, WORKSPACE);
	open->own.row.withdrawn = 8000;
	open->dirty = true;
	run_ms(3000);
	lose(&nodes[1]);
	open = escrow_account_open(nodes[2].escrow, &account, WORKSPACE);
	escrow_on_announce(open, escrow_holder_of(open, lost), &(struct escrow_message){.node = lost, .ceiling = 8000});
	forfeit(&nodes[2], &nodes[1]);
	network_heal(network);
	run_ms(30000);
	forfeit(&nodes[0], &nodes[1]);
	assert_true(spends(&nodes[0], LIMIT - 100, LIMIT));
}

static void a_home_mints_alone_once_the_lost_voters_are_removed(void **state)
{
	(void)state;
	open_voters(3);
	seed_count = 0;
	lose(&nodes[1]);
	lose(&nodes[2]);
	assert_false(spends(&nodes[0], LIMIT / 2, LIMIT));
	for (unsigned i = 1; i < 3; i++)
		majority_force_out(nodes[0].majority, nodes[i].core->identity.id);
	run_ms(10000);
	assert_false(escrow_has_voters(nodes[0].escrow));
	assert_true(spends(&nodes[0], LIMIT / 2, LIMIT));
}

static void a_successor_sends_the_alerts(void **state)
{
	(void)state;
	open_voters(3);
	account = this_week();
	lose(&nodes[0]);
	assert_true(spends(&nodes[1], LIMIT * 9 / 10, LIMIT));
	run_ms(5000);
	assert_int_equal(nodes[1].alerts + nodes[2].alerts, 1);
}

/* The voters that are left are too few to name another. */
static void a_successor_is_lost_before_it_has_taken_over(void **state)
{
	const struct escrow_term *term;
	struct node *successor;

	(void)state;
	open_voters(3);
	term = &escrow_workspace_find(nodes[0].escrow, WORKSPACE)->term;
	escrow_set_phase(nodes[1].escrow, ESCROW_SILENT);
	escrow_set_phase(nodes[2].escrow, ESCROW_SILENT);
	core_isolate(nodes[0].core, 10 * NS_PER_S);
	run_ms(30000);
	successor = escrow_successor(nodes[0].escrow, term) == nodes[1].core->identity.id ? &nodes[1] : &nodes[2];
	assert_int_equal(majority_change(nodes[0].majority, successor->core->identity.id, false), MAJORITY_BEGUN);
	run_ms(5000);
	lose(successor);
	assert_false(escrow_has_voters(nodes[0].escrow));
	assert_int_equal(escrow_successor(nodes[0].escrow, term), successor->core->identity.id);
	forfeit(&nodes[0], successor);
	assert_true(spends(&nodes[0], LIMIT, LIMIT));
}

static void the_sums_have_a_local_day_that_is_over_in_utc(void **state)
{
	uint32_t yesterday = escrow_today(nodes[1].escrow) - 1;
	uint32_t quarter = (uint32_t)(gossip_time_ms(nodes[1].core->gossip) * NS_PER_MS / BUDGET_QUARTER_NS);
	const struct budget_calendar calendar = {
		.fixed[BUDGET_DAILY] = {yesterday, yesterday * BUDGET_QUARTERS_A_DAY, quarter + 2}};
	budget_calendar_slot slot = &calendar;
	struct call call;

	(void)state;
	account = (struct escrow_id){.kind = ESCROW_DAILY, .first_day = yesterday};
	assert_true(spends(&nodes[2], 1, LIMIT));
	start(&call, &nodes[1], 1, LIMIT);
	call.claim.terms.calendar = &slot;
	assert_true(is_granted(&call));
	run_ms(100);
	assert_true(held_by(&nodes[1]) > 0);
	assert_int_equal(escrow_workspace_sums(nodes[1].escrow, WORKSPACE).held_nusd, held_by(&nodes[1]));
	assert_int_equal(held_by(&nodes[2]), 0); /* it counts in UTC */
}

/* A peer's loan can arrive between the recall and the denial. */
static void a_denial_counts_what_the_borrower_holds_by_then(void **state)
{
	struct escrow_account *borrower;
	struct escrow_message denial = {.type = ESCROW_LEND, .flags = ESCROW_DENIED, .spare = 10};
	struct call call;

	(void)state;
	assert_true(spends(&nodes[1], 1, LIMIT));
	run_ms(100);
	start(&call, &nodes[1], held_by(&nodes[1]) + denial.spare / 2, LIMIT);
	escrow_run(nodes[1].escrow);
	borrower = call.claim.account;
	denial.number = borrower->borrow.number;
	assert_int_not_equal(denial.number, 0);
	escrow_on_lend(borrower, escrow_holder_of(borrower, nodes[0].core->identity.id), &denial);
	wake(&nodes[1]);
	assert_true(is_granted(&call));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_nodes, close_nodes)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_deposit_counts_while_older_calls_wait),
		TEST(unaccounted_money_is_not_given_back),
		TEST(a_hold_that_has_moved_to_the_next_window_is_not_written_off),
		TEST(a_lower_limit_counts_spend_that_is_learnt_later),
		TEST(nodes_with_a_lower_limit_do_not_each_spend_its_rest),
		TEST(a_forfeit_outlasts_the_open_account),
		TEST(a_forfeit_at_another_node_counts_at_the_home),
		TEST(a_forfeit_counts_though_the_home_has_heard_that_all_is_back),
		TEST(a_recall_does_not_miss_a_loan_between_peers),
		TEST(a_loan_that_becomes_known_during_a_recall_is_recalled_too),
		TEST(a_recall_ends_though_no_record_has_a_loan),
		TEST(a_loan_counts_though_its_record_was_lost_with_the_home),
		TEST(a_home_is_lost_before_its_successor_has_its_mints),
		TEST_OWN_CLUSTER(the_risk_of_a_forfeit_includes_an_overdraft),
		TEST_OWN_CLUSTER(nodes_that_overdraw_write_nothing_between_calls),
		TEST(an_old_balance_is_not_worn_out_by_idle_rights),
		TEST(an_ask_that_outlives_its_node_gets_no_loan),
		TEST(an_amount_that_is_not_positive_is_refused),
		TEST(a_worn_out_balance_refuses_at_once),
		TEST_OWN_CLUSTER(cold_calls_outlast_loss_and_a_slow_disk_at_the_home),
		TEST_OWN_CLUSTER(a_call_outlasts_a_recall_between_regions),
		TEST(a_call_does_not_wait_long_for_silent_nodes),
		TEST_OWN_CLUSTER(all_regions_count_in_spend_alerts_and_observe),
		TEST_OWN_CLUSTER(without_a_home_one_node_can_spend_what_all_hold),
		TEST_OWN_CLUSTER(a_peer_is_found_among_many_that_only_seem_live),
		TEST(of_two_peers_that_need_each_others_rights_one_is_served),
		TEST_OWN_CLUSTER(a_minority_of_many_nodes_holds_less_than_a_percent),
		TEST(a_standing_share_follows_its_limit),
		TEST(a_reset_raises_the_standing_limit_of_its_own_window_alone),
		TEST(a_recalled_share_is_fetched_again_unless_little_is_left),
		TEST(a_quiet_account_closes_though_a_crash_has_left_its_block),
		TEST(a_block_that_a_crash_has_left_is_written_off_though_the_budget_has_no_receipt),
		TEST(a_workspace_cannot_take_the_places_of_another),
		TEST(a_denial_counts_what_the_borrower_holds_by_then),
		TEST(the_sums_have_a_local_day_that_is_over_in_utc),
		TEST(a_crowd_gets_a_bounded_number_of_shares_and_a_stop_returns_them),
		TEST_OWN_CLUSTER(a_successor_is_lost_before_it_has_taken_over),
		TEST_OWN_CLUSTER(a_home_learns_an_earlier_ceiling_from_a_voter),
		TEST_OWN_CLUSTER(a_former_home_cannot_borrow_what_it_may_have_lent),
		TEST_OWN_CLUSTER(a_former_home_withdraws_what_it_never_minted),
		TEST_OWN_CLUSTER(a_home_without_a_majority_mints_nothing),
		TEST_OWN_CLUSTER(a_successor_counts_the_mints_from_before_there_were_voters),
		TEST_OWN_CLUSTER(later_mints_do_not_stand_in_for_a_missing_one_from_before),
		TEST_OWN_CLUSTER(a_forfeit_that_was_out_of_date_does_not_void_the_next),
		TEST_OWN_CLUSTER(a_home_mints_alone_once_the_lost_voters_are_removed),
		TEST_OWN_CLUSTER(a_successor_sends_the_alerts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
