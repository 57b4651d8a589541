/* An account with voters: ceilings, successors, and what a former home may have lent. */
#include "route/cluster/record_classes.h"
#include "route/metering/escrow/tests/nodes.h"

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

static void a_home_learns_an_earlier_ceiling_from_a_voter(void **)
{
	hide_a_ceiling();
	assert_false(spends(&nodes[0], LIMIT - 8000 + 1, LIMIT));
	assert_true(spends(&nodes[0], LIMIT - 8000, LIMIT));
}

static void a_former_home_cannot_borrow_what_it_may_have_lent(void **)
{
	hide_a_ceiling();
	assert_false(spends(&nodes[1], 8000, LIMIT));
	assert_int_equal(escrow_outstanding(escrow_account_open(nodes[0].escrow, &account, WORKSPACE)), 8000);
}

static void a_former_home_withdraws_what_it_never_minted(void **)
{
	hide_a_ceiling();
	assert_false(spends(&nodes[0], LIMIT, LIMIT));
	network_heal(network);
	run_ms(30000);
	assert_true(spends(&nodes[0], LIMIT, LIMIT));
}

static void a_home_without_a_majority_mints_nothing(void **)
{
	open_voters(3);
	core_isolate(nodes[0].core, 3600 * NS_PER_S);
	assert_false(spends(&nodes[0], 100, LIMIT));
}

static void a_successor_counts_the_mints_from_before_there_were_voters(void **)
{
	open_before_voters();
	assert_true(spends(&nodes[0], 5000, LIMIT));
	seeds_are_silent = false;
	run_ms(5000);
	lose(&nodes[0]);
	assert_false(spends(&nodes[1], LIMIT - 5000 + 1, LIMIT));
	assert_true(spends(&nodes[1], LIMIT - 5000 - LIMIT / 100, LIMIT));
}

static void later_mints_do_not_stand_in_for_a_missing_one_from_before(void **)
{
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
static void a_forfeit_that_was_out_of_date_does_not_void_the_next(void **)
{
	struct escrow_account *open;
	uint64_t lost;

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

static void a_home_mints_alone_once_the_lost_voters_are_removed(void **)
{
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

/* Its memory does not say whether it had caught up before it crashed. */
static void a_home_that_loads_its_term_catches_up_with_the_voters(void **)
{
	struct escrow *escrow;

	open_voters(3);
	escrow = nodes[0].escrow;
	gossip_catch_up(escrow->gossip); /* a new process has compared no heads */
	escrow_workspace_find(escrow, WORKSPACE)->term = (struct escrow_term){0};
	escrow_home_changed(
		escrow, gossip_get(escrow->gossip, RECORD_CLASS_HOME, SLICE("\7\0\0\0\0\0\0\0"), escrow->self), NULL);
	assert_true(escrow_home(escrow, WORKSPACE).is_behind);
	run_ms(1000);
	assert_false(escrow_home(escrow, WORKSPACE).is_behind);
}

static void a_successor_sends_the_alerts(void **)
{
	open_voters(3);
	account = this_week();
	lose(&nodes[0]);
	assert_true(spends(&nodes[1], LIMIT * 9 / 10, LIMIT));
	run_ms(5000);
	assert_int_equal(nodes[1].alerts + nodes[2].alerts, 1);
}

/* The voters that are left are too few to name another. */
static void a_successor_is_lost_before_it_has_taken_over(void **)
{
	const struct escrow_term *term;
	struct node *successor;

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

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST_OWN_CLUSTER(a_successor_is_lost_before_it_has_taken_over),
		TEST_OWN_CLUSTER(a_home_learns_an_earlier_ceiling_from_a_voter),
		TEST_OWN_CLUSTER(a_former_home_cannot_borrow_what_it_may_have_lent),
		TEST_OWN_CLUSTER(a_former_home_withdraws_what_it_never_minted),
		TEST_OWN_CLUSTER(a_home_without_a_majority_mints_nothing),
		TEST_OWN_CLUSTER(a_successor_counts_the_mints_from_before_there_were_voters),
		TEST_OWN_CLUSTER(later_mints_do_not_stand_in_for_a_missing_one_from_before),
		TEST_OWN_CLUSTER(a_forfeit_that_was_out_of_date_does_not_void_the_next),
		TEST_OWN_CLUSTER(a_home_mints_alone_once_the_lost_voters_are_removed),
		TEST_OWN_CLUSTER(a_home_that_loads_its_term_catches_up_with_the_voters),
		TEST_OWN_CLUSTER(a_successor_sends_the_alerts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
