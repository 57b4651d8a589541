/* The room in a call's accounts, and the call that runs alone in one. */
#include "route/metering/money/room.h"

#include "route/metering/money/budget_recovery.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { DAY = 20454 /* 2026-01-01 */ };

static void test_the_tightest_account_counts(void **)
{
	struct budget_accounts accounts = {0};
	struct budget_meter meter = {.accounts = &accounts};
	struct balance_meter balance = {.credit_nusd = 700, .used_nusd = 500};
	const struct budget_scope scopes[] = {
		{.meter = &meter, .limits_nusd = {1000, -1, 1500}}, {.balance = &balance}};

	budget_settle(scopes, 1, DAY, 0, 400);
	assert_int_equal(budget_room_of(scopes, 1, DAY).left_nusd, 600);
	assert_int_equal(budget_room_of(scopes, 2, DAY).left_nusd, 200);
	assert_int_equal(budget_room_of(scopes, 1, DAY + 2).left_nusd, 1000); /* the same slot, of a new day */
	budget_settle(scopes, 1, DAY, 0, 2000);
	assert_int_equal(budget_room_of(scopes, 1, DAY + 2).left_nusd, 0);
}

static void test_no_call_waits_for_a_batch(void **)
{
	struct budget_accounts accounts = {0};
	struct budget_meter meter = {.accounts = &accounts};
	const struct budget_scope scope = {.meter = &meter, .limits_nusd = {1000, -1, 1500}};
	struct budget_room room;

	budget_settle(&scope, 1, DAY, 0, 100);
	budget_reserve(&scope, 1, DAY, 500);
	budget_spare(&scope, 1, DAY, 200);
	room = budget_room_of(&scope, 1, DAY);
	assert_int_equal(room.left_nusd, 400);
	assert_int_equal(room.idle_nusd, 700);
	assert_int_equal(room.unspent_nusd, 900);
}

static void test_a_large_call_runs_alone_and_counts_whole_in_every_account(void **)
{
	struct budget_accounts accounts[2] = {0};
	struct budget_meter person = {.accounts = &accounts[0]}, key = {.accounts = &accounts[1]};
	const struct budget_scope scopes[] = {
		{.meter = &person, .limits_nusd = {9000, -1, 1000}}, {.meter = &key, .limits_nusd = {10000, -1, -1}}};
	struct budget_refusal refusal;

	budget_reserve(scopes, 2, DAY, 30 + 11); /* its own, and more than a hundredth for another call */
	assert_false(budget_claim_alone(scopes, 2, DAY, 30, 4000, &refusal));
	assert_ptr_equal(refusal.meter, &person);
	assert_int_equal(refusal.window, BUDGET_MONTHLY);
	assert_int_equal(refusal.reserved_nusd, 41);
	budget_settle(scopes, 2, DAY, 1, 0);
	budget_reserve(&scopes[1], 1, DAY, 6000); /* the key is large enough, so the call has to fit there */
	assert_false(budget_claim_alone(scopes, 2, DAY, 30, 4000, &refusal));
	assert_ptr_equal(refusal.meter, &key);
	budget_settle(&scopes[1], 1, DAY, 6000, 0);
	assert_true(budget_claim_alone(scopes, 2, DAY, 30, 4000, &refusal));
	assert_int_equal(budget_room_of(&scopes[1], 1, DAY).left_nusd, 10000 - 4040);
	assert_false(budget_fits(scopes, 2, DAY, 1, &refusal));
	assert_false(budget_claim_alone(scopes, 2, DAY, 10, 4000, &refusal)); /* the other call is not alone */
	assert_true(budget_claim_alone(scopes, 2, DAY, 4030, 100, &refusal)); /* a second attempt */
}

static void test_a_call_that_runs_alone_leaves_a_hundredth(void **)
{
	struct budget_accounts accounts = {0};
	struct budget_meter meter = {.accounts = &accounts};
	struct budget_scope scope = {.meter = &meter, .limits_nusd = {1000, -1, 2000}};
	struct budget_refusal refusal;

	assert_true(budget_claim_alone(&scope, 1, DAY, 0, 4000, &refusal));
	assert_false(budget_fits(&scope, 1, DAY, 11, &refusal));
	assert_true(budget_claim(&scope, 1, DAY, 10, &refusal));
	budget_settle(&scope, 1, DAY, 10, 3);
	assert_int_equal(budget_room_of(&scope, 1, DAY).left_nusd, 7);
	assert_true(budget_claim(&scope, 1, DAY, 7, &refusal));
	budget_settle(&scope, 1, DAY, 4000, 500);
	assert_int_equal(budget_room_of(&scope, 1, DAY).left_nusd, 1000 - 503 - 7);
	budget_settle(&scope, 1, DAY, 7, 0);

	assert_true(budget_claim_alone(&scope, 1, DAY, 0, 4000, &refusal));
	scope.limits_nusd[BUDGET_DAILY] = scope.limits_nusd[BUDGET_MONTHLY] = 5000; /* Now all of its money counts. */
	assert_false(budget_claim(&scope, 1, DAY, 1000, &refusal));
	assert_int_equal(budget_room_of(&scope, 1, DAY).left_nusd, 5000 - 503 - 4000);
}

static void test_a_call_runs_alone_beside_a_batch_but_not_without_money(void **)
{
	struct budget_accounts accounts = {0};
	struct budget_meter meter = {.accounts = &accounts};
	const struct budget_scope scope = {.meter = &meter, .limits_nusd = {1000, -1, -1}};
	struct budget_refusal refusal;

	budget_reserve(&scope, 1, DAY, 600);
	budget_spare(&scope, 1, DAY, 600);
	assert_true(budget_claim_alone(&scope, 1, DAY, 0, 4000, &refusal));
	budget_settle(&scope, 1, DAY, 4000, 400);
	assert_false(budget_claim_alone(&scope, 1, DAY, 0, 4000, &refusal));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_tightest_account_counts),
		cmocka_unit_test(test_no_call_waits_for_a_batch),
		cmocka_unit_test(test_a_large_call_runs_alone_and_counts_whole_in_every_account),
		cmocka_unit_test(test_a_call_that_runs_alone_leaves_a_hundredth),
		cmocka_unit_test(test_a_call_runs_alone_beside_a_batch_but_not_without_money),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
