/* Portions of what is left: their sizes, the accounts that they are taken of, and the room that they leave to others.
 */
#include "route/metering/money/portion.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { DAY = 20454 /* 2026-01-01 */ };

static void test_sizes(void **state)
{
	static const struct {
		struct portion_room room;
		struct portion_ask ask;
		int64_t expected;
	} table[] = {
		{{102400, 0}, {PORTION_TINY, 5000, 0, 0}, 100},
		{{102400, 0}, {PORTION_TINY, 7, 0, 0}, 7},
		{{102400, 1600}, {PORTION_SMALL, 5000, 1600, 0}, 5000},
		{{102400, 1600}, {PORTION_SMALL, 50000, 1600, 0}, 26000},
		{{102400, 9600}, {PORTION_SMALL, 50000, 1600, 0}, 20000},
		{{96000, 32000}, {PORTION_SMALL, 50000, 0, 0}, 3000},
		{{92160, 35840}, {PORTION_SMALL, 50000, 0, 0}, 960},
		{{102400, 90000}, {PORTION_SMALL, 5000, 900, 0}, 100},
		{{100, 900}, {PORTION_SMALL, 5000, 900, 0}, 100},
		{{10000, 30000}, {PORTION_MATCHED, 5000, 16000, 0}, 2000},
		{{4000, 36000}, {PORTION_MATCHED, 5000, 20000, 0}, 1000},
		{{10240, 27000}, {PORTION_MATCHED, 5000, 900, 0}, 10},
		{{5000, 0}, {PORTION_LARGE, 5000, 0, 0}, 5000},
		{{4000, 0}, {PORTION_LARGE, 5000, 0, 0}, 1000},
		/* A counted prompt that holds more than is left, alone and beside another call. */
		{{4000, 4500}, {PORTION_LARGE, 5000, 4500, 1}, 3000},
		{{4000, 9000}, {PORTION_LARGE, 5000, 4500, 1}, 1000},
		{{4000, 2100}, {PORTION_MATCHED, 5000, 100, 2500}, 600},
		{{10, 30}, {PORTION_LEFT, 5000, 0, 0}, 10},
		{{10, 30}, {PORTION_UNSPENT, 5000, 0, 0}, 40},
		{{0, 0}, {PORTION_LARGE, 5000, 0, 0}, 0},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++)
		assert_int_equal(portion_of(table[i].room, &table[i].ask), table[i].expected);
}

static void test_the_tightest_account_counts(void **state)
{
	struct budget_accounts accounts = {0};
	struct budget_meter meter = {.accounts = &accounts};
	struct balance_meter balance = {.credit_nusd = 700, .used_nusd = 500};
	const struct budget_scope scopes[] = {
		{.meter = &meter, .limits_nusd = {1000, -1, 1500}}, {.balance = &balance}};
	const struct portion_ask ask = {PORTION_UNSPENT, 5000, 0, 0};

	(void)state;
	budget_settle(scopes, 1, DAY, 0, 400);
	assert_int_equal(portion_of_budgets(scopes, 1, DAY, &ask), 600);
	assert_int_equal(portion_of_budgets(scopes, 2, DAY, &ask), 200);
	assert_int_equal(portion_of_budgets(scopes, 1, DAY + 2, &ask), 1000); /* the same slot, of a new day */
	budget_settle(scopes, 1, DAY, 0, 2000);
	assert_int_equal(portion_of_budgets(scopes, 1, DAY + 2, &ask), 0);
}

static int64_t calls_at_once(int64_t budget, int64_t least)
{
	const struct portion_ask ask = {PORTION_SMALL, INT64_MAX, least, 0};
	struct portion_room room = {budget, 0};
	int64_t calls = 0;

	for (; room.left >= least; calls++) {
		int64_t portion = portion_of((struct portion_room){room.left - least, room.reserved + least}, &ask);
		int64_t taken = portion > least ? portion : least;

		room = (struct portion_room){room.left - taken, room.reserved + taken};
	}
	return calls;
}

static void test_small_portions_leave_room(void **state)
{
	enum { LEAST = 25600000 };

	(void)state;
	for (int64_t calls = 1; calls <= 1024; calls++) /* the first takes a quarter, and the others a 16th */
		assert_in_range(calls_at_once(calls * LEAST, LEAST), calls * 11 / 16, calls);
	for (int64_t calls = 1500; calls < 10000000; calls *= 2)
		assert_in_range(calls_at_once(calls * LEAST, LEAST), 1024, calls);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_sizes),
		cmocka_unit_test(test_the_tightest_account_counts),
		cmocka_unit_test(test_small_portions_leave_room),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
