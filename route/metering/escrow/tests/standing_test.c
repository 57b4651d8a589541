/* Standing shares: what a node keeps of a quiet budget, and how many of them it may have. */

#include "route/metering/escrow/tests/nodes.h"

static void configure_budget(struct node *node, uint64_t name, int64_t limit)
{
	struct escrow_notice notice = {.unused = true,
		.terms = {.id = this_week(), .workspace = WORKSPACE, .limit = limit, .scope_id = "key"}};

	notice.terms.id.name = name;
	assert_true(escrow_notify(node->escrow, &notice));
}

static void a_standing_share_follows_its_limit(void **)
{
	static const int64_t limits[] = {100000, 1000000, 10000, -1};

	for (size_t i = 0; i < countof(limits); i++) {
		configure_budget(&nodes[1], 1, limits[i]);
		run_ms(1000);
		assert_int_equal(held_by(&nodes[1]) / 10, escrow_max(limits[i], 0) * 3 / 10000);
	}
}

static void a_reset_raises_the_standing_limit_of_its_own_window_alone(void **)
{
	struct escrow *escrow = nodes[1].escrow;
	struct escrow_id next = account = this_week();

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

static void a_recalled_share_is_fetched_again_unless_little_is_left(void **)
{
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

static void a_quiet_account_closes_though_a_crash_has_left_its_block(void **)
{
	struct escrow_id other = this_week();
	struct escrow_account *open;

	other.name = 1; /* this node has no meter for it */
	configure_budget(&nodes[1], other.name, LIMIT);
	run_ms(1000);
	open = escrow_account_open(nodes[1].escrow, &other, WORKSPACE);
	open->own.row.charged = 10;
	open->dirty = true;
	run_ms(10000);
	assert_int_equal(nodes[1].escrow->accounts.count, 0);
}

static void a_block_that_a_crash_has_left_is_written_off_though_the_budget_has_no_receipt(void **)
{
	struct escrow_notice notice = {
		.unused = true, .terms = {.workspace = WORKSPACE, .limit = LIMIT, .scope_id = "key"}};
	struct escrow_account *open;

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

static void a_crowd_gets_a_bounded_number_of_shares_and_a_stop_returns_them(void **)
{
	enum { MANY = 100000, NEW_KEY = 2 * MANY };
	struct node *node = &nodes[1];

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

static void a_workspace_cannot_take_the_places_of_another(void **)
{
	enum { PLACES = ESCROW_STANDING_MAX, OTHER = WORKSPACE + 1 };
	unsigned counts[2] = {0};

	for (uint64_t name = 0; name < 3 * PLACES; name++)
		use_in(&nodes[1], name / PLACES == 1 ? OTHER : WORKSPACE, name);
	for (uint64_t name = 0; name < 3 * PLACES; name++)
		counts[name / PLACES == 1] += stands(&nodes[1], name);
	assert_int_equal(counts[0], PLACES / 2);
	assert_int_equal(counts[1], PLACES / 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_standing_share_follows_its_limit),
		TEST(a_reset_raises_the_standing_limit_of_its_own_window_alone),
		TEST(a_recalled_share_is_fetched_again_unless_little_is_left),
		TEST(a_quiet_account_closes_though_a_crash_has_left_its_block),
		TEST(a_block_that_a_crash_has_left_is_written_off_though_the_budget_has_no_receipt),
		TEST(a_workspace_cannot_take_the_places_of_another),
		TEST(a_crowd_gets_a_bounded_number_of_shares_and_a_stop_returns_them),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
