/* Budgets: which window a day lies in, what fits, and that what is reserved by many never exceeds what there is. */
#include "route/metering/money/budget.h"

#include "core/clock.h"
#include "core/rand.h"
#include "route/metering/money/budget_recovery.h"
#include "route/metering/money/budget_report.h"
#include "route/metering/money/room.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { DAY = 20454 /* 2026-01-01, a Thursday */, CALLS = 64, SEEDS = 50 };

#define EMPTY_METER ((struct budget_meter){.accounts = &(struct budget_accounts){.month = 0}})

static void test_windows(void **state)
{
	static const struct {
		uint32_t day, monday, first, month;
	} rows[] = {
		{0, 0, 0, 0},                        /* 1970-01-01: its week began before time did */
		{3, 0, 0, 0},                        /* a Sunday */
		{4, 4, 0, 0},                        /* Monday */
		{30, 25, 0, 0}, {31, 25, 31, 1},     /* the last of January, the first of February */
		{DAY - 1, DAY - 3, DAY - 31, 671},   /* 2025-12-31 */
		{DAY, DAY - 3, DAY, 672},            /* 2026-01-01 */
		{DAY + 4, DAY + 4, DAY, 672},        /* a Monday */
		{DAY + 58, DAY + 53, DAY + 31, 673}, /* 2026-02-28 */
		{DAY + 59, DAY + 53, DAY + 59, 674}, /* 2026-03-01 */
		{19782, 19779, 19754, 649},          /* 2024-02-29 */
		{19783, 19779, 19783, 650},          /* 2024-03-01 */
	};

	(void)state;
	for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		assert_int_equal(budget_period(BUDGET_DAILY, rows[i].day), rows[i].day);
		assert_int_equal(budget_first_day(BUDGET_DAILY, rows[i].day), rows[i].day);
		assert_int_equal(budget_first_day(BUDGET_WEEKLY, rows[i].day), rows[i].monday);
		assert_int_equal(budget_first_day(BUDGET_MONTHLY, rows[i].day), rows[i].first);
		assert_int_equal(budget_period(BUDGET_MONTHLY, rows[i].day), rows[i].month);
	}
	for (uint32_t day = 4; day < DAY; day++)
		for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++) {
			uint32_t first = budget_first_day(window, day);

			assert_int_equal(budget_period(window, first), budget_period(window, day));
			assert_int_equal(budget_period(window, first - 1) + 1, budget_period(window, day));
		}
}

static struct budget_scope scope_of(struct budget_meter *meter, int64_t daily, int64_t weekly, int64_t monthly)
{
	return (struct budget_scope){.meter = meter, .limits_nusd = {daily, weekly, monthly}, .place = BUDGET_KEY};
}

/* The tightest of those that limit a month; what is reserved is not spent, and a new month begins at nothing. */
static void test_month_percent(void **state)
{
	struct budget_meter key = EMPTY_METER, workspace = EMPTY_METER;
	struct budget_scope scopes[] = {scope_of(&key, 100, -1, 400), scope_of(&workspace, -1, -1, 1000)};
	struct budget_scope daily = scope_of(&key, 100, -1, -1), none = scope_of(&workspace, -1, -1, 0);

	(void)state;
	assert_int_equal(budget_month_percent(NULL, 0, DAY), -1);
	assert_int_equal(budget_month_percent(&daily, 1, DAY), -1);
	assert_int_equal(budget_month_percent(&none, 1, DAY), 0);
	assert_int_equal(budget_month_percent(scopes, 2, DAY), 0);
	budget_reserve(scopes, 2, DAY, 300);
	assert_int_equal(budget_month_percent(scopes, 2, DAY), 0);
	budget_settle(scopes, 2, DAY, 300, 199);
	assert_int_equal(budget_month_percent(scopes, 2, DAY), 49);
	budget_bring_back(&workspace, BUDGET_MONTHLY, DAY, 901);
	assert_int_equal(budget_month_percent(scopes, 2, DAY), 90);
	assert_int_equal(budget_month_percent(&none, 1, DAY), 100);
	assert_int_equal(budget_month_percent(scopes, 2, DAY + 31), 0);
	budget_settle(scopes, 2, DAY + 31, 0, 40);
	assert_int_equal(budget_month_percent(scopes, 2, DAY + 31), 10);
	budget_settle(scopes, 2, DAY, 0, 300); /* a call of the month before, in its own account */
	assert_int_equal(budget_month_percent(scopes, 2, DAY + 31), 10);
}

static void test_fits(void **state)
{
	struct budget_meter key = EMPTY_METER, workspace = EMPTY_METER;
	struct budget_scope scopes[] = {scope_of(&key, 100, -1, -1), scope_of(&workspace, -1, -1, 150)};
	struct budget_refusal refusal;

	(void)state;
	scopes[1].place = BUDGET_WORKSPACE;
	assert_true(budget_room_of(scopes, 2, DAY).left_nusd == 100);
	assert_true(budget_fits(scopes, 2, DAY, 100, &refusal));
	assert_false(budget_fits(scopes, 2, DAY, 101, &refusal));
	assert_true(refusal.place == BUDGET_KEY && refusal.window == BUDGET_DAILY && refusal.limit_nusd == 100);
	budget_reserve(scopes, 2, DAY, 60);
	assert_true(budget_room_of(scopes, 2, DAY).left_nusd == 40);
	assert_false(budget_fits(scopes, 2, DAY, 41, &refusal));
	assert_true(refusal.used_nusd == 0 && refusal.reserved_nusd == 60);
	budget_settle(scopes, 2, DAY, 60, 90);
	assert_true(budget_room_of(scopes, 2, DAY).left_nusd == 10);
	assert_true(budget_meter_reserved(&key) == 0);
	/* The day is another, the month is not. */
	assert_true(budget_room_of(scopes, 2, DAY + 1).left_nusd == 60);
	assert_false(budget_fits(scopes, 2, DAY + 1, 61, &refusal));
	assert_true(refusal.place == BUDGET_WORKSPACE && refusal.window == BUDGET_MONTHLY && refusal.used_nusd == 90);
	/* Around midnight both days are open. */
	budget_reserve(scopes, 2, DAY, 5);
	budget_reserve(scopes, 2, DAY + 1, 7);
	budget_settle(scopes, 2, DAY, 5, 4);
	assert_true(
		budget_room_of(scopes, 1, DAY).left_nusd == 6 && budget_room_of(scopes, 1, DAY + 1).left_nusd == 93);
	assert_true(budget_room_of(&scopes[1], 1, DAY + 1).left_nusd == 150 - 94 - 7);
}

/* What is spent beyond a reservation is booked, and blocks all but what is free. */
static void test_overrun(void **state)
{
	struct budget_meter meter = EMPTY_METER;
	struct budget_scope scope = scope_of(&meter, 100, -1, -1);
	struct budget_refusal refusal;

	(void)state;
	budget_reserve(&scope, 1, DAY, 10);
	budget_settle(&scope, 1, DAY, 10, 130);
	assert_true(budget_room_of(&scope, 1, DAY).left_nusd == 0);
	assert_false(budget_fits(&scope, 1, DAY, 1, &refusal));
	assert_true(refusal.used_nusd == 130);
	assert_true(budget_fits(&scope, 1, DAY, 0, &refusal));
	assert_true(budget_fits(&scope, 1, DAY + 1, 100, &refusal));
}

/* What is free costs nothing, also where there is nothing; where nothing is allowed all else is refused. */
static void test_nothing(void **state)
{
	struct budget_meter meter = EMPTY_METER;
	struct budget_scope none = scope_of(&meter, 0, -1, -1), unlimited = scope_of(&meter, -1, -1, -1);
	struct budget_refusal refusal;

	(void)state;
	assert_true(budget_fits(&none, 1, DAY, 0, &refusal));
	assert_false(budget_fits(&none, 1, DAY, 1, &refusal));
	assert_true(budget_fits(&unlimited, 1, DAY, INT64_MAX, &refusal));
	assert_true(budget_room_of(&unlimited, 1, DAY).left_nusd == INT64_MAX);
}

static void test_bring_back(void **state)
{
	struct budget_meter meter = EMPTY_METER;
	struct budget_scope scope = scope_of(&meter, 100, -1, 1000);

	(void)state;
	budget_bring_back(&meter, BUDGET_DAILY, DAY, 30);
	budget_bring_back(&meter, BUDGET_MONTHLY, DAY, 950);
	assert_true(budget_room_of(&scope, 1, DAY).left_nusd == 50);
	/* A call that began days ago does not open an old day again. */
	budget_reserve(&scope, 1, DAY + 2, 40);
	assert_true(budget_room_of(&scope, 1, DAY).left_nusd == 10);
}

/* A balance has no windows, and only what is paid in makes it larger: each transaction once, in whatever order they
 * come. */
/* What is under way when a process dies counts as spent in the windows of its day, through further starts, and no
 * longer. */
static void test_lost(void **state)
{
	struct reservation kept = {.name = 1};
	struct budget_meter first = EMPTY_METER, second = EMPTY_METER, third = EMPTY_METER, fourth = EMPTY_METER;
	struct budget_scope scope = scope_of(&first, 100, -1, 300);
	struct budget_refusal refusal;

	(void)state;
	assert_int_equal(budget_keep(&first, &kept, DAY), 0);
	budget_reserve(&scope, 1, DAY, 40);
	budget_reserve(&scope, 1, DAY, 20);
	budget_settle(&scope, 1, DAY, 20, 15);
	budget_reserve(&scope, 1, DAY + 1, 7); /* around midnight */

	scope = scope_of(&second, 100, -1, 300);
	assert_int_equal(budget_keep(&second, &kept, DAY + 1), 47);
	budget_bring_back(&second, BUDGET_MONTHLY, DAY + 1, 15);
	assert_true(budget_fits(&scope, 1, DAY + 1, 93, &refusal));
	assert_false(budget_fits(&scope, 1, DAY + 1, 94, &refusal));
	assert_int_equal(refusal.lost_nusd, 7);
	assert_int_equal(budget_room_of(&scope, 1, DAY + 1).left_nusd, 93);
	budget_settle(&scope, 1, DAY + 1, 0, 0);

	scope = scope_of(&third, 100, -1, 300);
	assert_int_equal(budget_keep(&third, &kept, DAY + 2), 47); /* counted once, and not forgotten */
	assert_int_equal(budget_room_of(&scope, 1, DAY + 2).left_nusd, 100);
	scope = scope_of(&fourth, -1, -1, 300);
	assert_int_equal(budget_keep(&fourth, &kept, DAY + 31), 0); /* another month */
	assert_int_equal(budget_room_of(&scope, 1, DAY + 31).left_nusd, 300);
}

static void test_a_crash_holds_only_what_is_under_way(void **state)
{
	struct reservation kept = {.name = 1}, kept_balance = {.name = 2};
	struct budget_meter meter = EMPTY_METER, next = EMPTY_METER;
	struct balance_meter balance = {0}, next_balance = {0};
	struct budget_scope scopes[] = {
		scope_of(&meter, 100, -1, 300), {.place = BUDGET_BALANCE, .balance = &balance, .kept = &kept_balance}};

	(void)state;
	budget_keep(&meter, &kept, DAY);
	balance_credit(&balance, 1, 200);
	budget_reserve(scopes, 2, DAY, 60 + 7 + 2);
	budget_spare(scopes, 2, DAY, 2);
	budget_settle(scopes, 2, DAY, 60, 5);
	assert_false(budget_catch_up(&meter, BUDGET_DAILY, DAY, 5));
	assert_int_equal(budget_room_of(scopes, 1, DAY).left_nusd, 100 - 5 - 9);
	assert_int_equal(budget_room_of(scopes + 1, 1, DAY).left_nusd, 200 - 5 - 9);
	assert_int_equal(budget_spent_nusd(&meter, BUDGET_DAILY, DAY), 5);
	assert_int_equal(budget_unaccounted_nusd(&meter, BUDGET_DAILY, DAY + 1), 0);
	assert_int_equal(budget_unaccounted_nusd(&meter, BUDGET_MONTHLY, DAY + 1), 0);

	assert_int_equal(budget_keep(&next, &kept, DAY), 7);
	balance_keep(&next_balance, &kept_balance, false);
	assert_int_equal(balance_unaccounted_nusd(&next_balance), 7);
}

static void test_an_idle_sum_that_was_cleared_frees_nothing(void **state)
{
	struct reservation kept = {.name = 1};
	struct budget_meter meter = EMPTY_METER, next = EMPTY_METER;
	struct budget_scope scope = scope_of(&meter, -1, -1, 9000);

	(void)state;
	budget_keep(&meter, &kept, DAY);
	budget_reserve(&scope, 1, DAY, 5000 + 2000);
	budget_spare(&scope, 1, DAY, 5000);
	kept.under_way[0].idle_uusd = kept.under_way[1].idle_uusd = 0; /* by a reload, if the boot id is unknown */
	budget_spare(&scope, 1, DAY, -5000);
	budget_spare(&scope, 1, DAY, 2000);
	budget_keep(&next, &kept, DAY);
	assert_int_equal(next.idle_nusd[BUDGET_MONTHLY], 2000);
}

static void test_a_release_without_its_file_adds_no_money(void **state)
{
	struct reservation kept = {.name = 1}, kept_balance = {.name = 2};
	struct budget_meter meter = EMPTY_METER;
	struct balance_meter balance = {0};
	struct budget_scope scopes[] = {scope_of(&meter, 100, -1, -1), {.place = BUDGET_BALANCE, .balance = &balance}};

	(void)state;
	budget_release(&meter, BUDGET_DAILY, DAY, 40);
	budget_forgive(meter.accounts, BUDGET_DAILY, DAY, 40);
	budget_keep(&meter, &kept, DAY);
	assert_int_equal(budget_room_of(scopes, 1, DAY).left_nusd, 100);
	balance_release(&balance, 40);
	balance_credit(&balance, 1, 200);
	balance_keep(&balance, &kept_balance, false);
	assert_int_equal(budget_room_of(scopes + 1, 1, DAY).left_nusd, 200);
}

static void test_future_windows_are_void(void **state)
{
	uint32_t today = (uint32_t)(clock_wall_ns() / NS_PER_DAY);

	(void)state;
	for (uint32_t ahead = 100; ahead < 200; ahead++) {
		struct reservation kept = {.name = 1};
		struct budget_meter meter = EMPTY_METER, next = EMPTY_METER;
		struct budget_scope scope = scope_of(&meter, 100, 100, 100);

		budget_keep(&meter, &kept, today + ahead);
		budget_reserve(&scope, 1, today + ahead, 30);
		budget_settle(&scope, 1, today + ahead, 0, 70);
		assert_int_equal(budget_room_of(&scope, 1, today).left_nusd, 100);
		assert_int_equal(budget_keep(&next, &kept, today), 30); /* cut off under a wrong clock */
	}
}

static void test_catching_up_counts_no_call_twice(void **state)
{
	struct budget_meter meter = EMPTY_METER;
	struct budget_scope scope = scope_of(&meter, 100, -1, -1);

	(void)state;
	budget_reserve(&scope, 1, DAY, 20);
	assert_true(budget_catch_up(&meter, BUDGET_DAILY, DAY, 50 + 15)); /* its receipt is there before it settles */
	budget_settle(&scope, 1, DAY, 20, 15);
	assert_int_equal(budget_spent_nusd(&meter, BUDGET_DAILY, DAY), 60);
	assert_true(budget_catch_up(&meter, BUDGET_DAILY, DAY, 65));
	assert_false(budget_catch_up(&meter, BUDGET_DAILY, DAY, 65));
	assert_int_equal(budget_spent_nusd(&meter, BUDGET_DAILY, DAY), 65);
}

static void test_balance(void **state)
{
	struct balance_meter balance = {0};
	struct budget_scope scope = {.place = BUDGET_BALANCE, .balance = &balance};
	struct budget_refusal refusal;

	(void)state;
	assert_false(budget_fits(&scope, 1, DAY, 1, &refusal));
	assert_true(refusal.place == BUDGET_BALANCE && refusal.limit_nusd == 0);
	balance_credit(&balance, 2, 150);
	balance_credit(&balance, 1, 100);
	balance_credit(&balance, 2, 150);
	assert_true(budget_room_of(&scope, 1, DAY).left_nusd == 150);
	budget_reserve(&scope, 1, DAY, 100);
	assert_false(budget_fits(&scope, 1, DAY + 400, 51, &refusal));
	assert_true(refusal.reserved_nusd == 100);
	budget_settle(&scope, 1, DAY, 100, 30);
	assert_true(budget_room_of(&scope, 1, DAY + 1).left_nusd == 120 && balance.reserved_nusd == 0);
	budget_settle(&scope, 1, DAY, 0, 500); /* more than there is: booked, and blocks */
	assert_true(budget_room_of(&scope, 1, DAY).left_nusd == 0);
	assert_true(budget_fits(&scope, 1, DAY, 0, &refusal));
}

/* Calls that begin and end in any order, each within what it reserved. */
static void test_never_over(void **state)
{
	(void)state;
	for (unsigned seed = 1; seed <= SEEDS; seed++) {
		struct budget_meter meter = EMPTY_METER;
		struct budget_scope scope = scope_of(&meter, 1000, 3000, 5000);
		struct {
			uint32_t day;
			int64_t nusd;
		} calls[CALLS] = {0};
		int64_t spent[3] = {0};
		uint32_t day = DAY + 3;
		struct rand rand;

		rand_seed(&rand, seed);
		for (unsigned step = 0; step < 4000; step++) {
			unsigned i = (unsigned)rand_below(&rand, CALLS);
			struct budget_refusal refusal;
			int64_t nusd = 1 + (int64_t)rand_below(&rand, 60), used;

			if (rand_below(&rand, 1500) == 0)
				day++;
			if (!calls[i].nusd) {
				if (!budget_fits(&scope, 1, day, nusd, &refusal))
					continue;
				budget_reserve(&scope, 1, day, nusd);
				calls[i].day = day;
				calls[i].nusd = nusd;
				continue;
			}
			used = (int64_t)rand_below(&rand, (uint64_t)calls[i].nusd + 1);
			budget_settle(&scope, 1, calls[i].day, calls[i].nusd, used);
			calls[i].nusd = 0;
			if (calls[i].day == day)
				spent[0] = day == DAY + 3 ? spent[0] + used : spent[0];
			spent[2] += used;
			assert_true(spent[0] <= 1000 && spent[2] <= 5000);
		}
		for (unsigned i = 0; i < CALLS; i++)
			if (calls[i].nusd)
				budget_settle(&scope, 1, calls[i].day, calls[i].nusd, 0);
		assert_true(budget_meter_reserved(&meter) == 0);
		assert_true(meter.accounts->of[BUDGET_MONTHLY][672 & 1].used_nusd == spent[2]);
	}
}

/* Two processes of a hand-over both find room, and then both reserve. */
static void test_only_one_gets_the_last(void **state)
{
	struct budget_meter meter = EMPTY_METER, open = EMPTY_METER;
	struct balance_meter balance = {.credit_nusd = 100};
	const struct budget_scope tight[] = {{.meter = &meter, .limits_nusd = {-1, 100, -1}, .place = BUDGET_TEAM},
		{.place = BUDGET_BALANCE, .balance = &balance}};

	(void)state;
	for (unsigned i = 0; i < 2; i++) {
		const struct budget_scope scopes[] = {{.meter = &open, .limits_nusd = {-1, -1, -1}}, tight[i]};
		struct budget_refusal refusal;

		assert_true(budget_fits(scopes, 2, DAY, 60, &refusal) && budget_fits(scopes, 2, DAY, 41, &refusal));
		assert_true(budget_claim(scopes, 2, DAY, 60, &refusal));
		assert_false(budget_claim(scopes, 2, DAY, 41, &refusal));
		assert_int_equal(refusal.place, tight[i].place);
		assert_int_equal(refusal.reserved_nusd, 60);
		assert_true(budget_claim(scopes, 2, DAY, 40, &refusal));
		budget_settle(scopes, 2, DAY, 100, 0);
		assert_int_equal(budget_meter_reserved(&open), 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_windows),
		cmocka_unit_test(test_month_percent),
		cmocka_unit_test(test_fits),
		cmocka_unit_test(test_overrun),
		cmocka_unit_test(test_nothing),
		cmocka_unit_test(test_bring_back),
		cmocka_unit_test(test_lost),
		cmocka_unit_test(test_a_crash_holds_only_what_is_under_way),
		cmocka_unit_test(test_an_idle_sum_that_was_cleared_frees_nothing),
		cmocka_unit_test(test_a_release_without_its_file_adds_no_money),
		cmocka_unit_test(test_future_windows_are_void),
		cmocka_unit_test(test_catching_up_counts_no_call_twice),
		cmocka_unit_test(test_balance),
		cmocka_unit_test(test_never_over),
		cmocka_unit_test(test_only_one_gets_the_last),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
