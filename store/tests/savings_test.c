/* Savings in the rows of the counters, and sums that would pass the range. */
#include "store/counters.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

static void load(void *counters, struct slice key, struct slice value)
{
	assert_int_equal(counters_load(counters, key, value), 0);
}

static void a_row_of_the_release_keeps_its_cache_savings(void **)
{
	/* The total of release 0.1.1: 2 receipts, 9 spent, 3 and 4 tokens, and 7 that the cache saved. */
	static const char row[41] = {(char)0x81, 2, [9] = 9, [17] = 3, [25] = 4, [33] = 7};
	static const struct receipt receipt = {.cache_savings_nusd = 10,
		.cache_cost_nusd = 200,
		.routing_savings_nusd = -3000,
		.routing_cost_nusd = 40000,
		.prompt_cache_savings_nusd = 500000};
	const struct savings expected = {{17, 200, -3000, 40000, 500000}};
	struct counters *before, *after;
	struct counter total;

	assert_int_equal(counters_open(&before), 0);
	assert_int_equal(counters_open(&after), 0);
	load(before, slice_of("\1\0", 2), slice_of(row, sizeof(row)));
	total = counters_total(before);
	assert_int_equal(savings_total_nusd(&total.savings), 7);
	counters_add(before, &receipt);
	counters_take_touched(before, load, after);
	total = counters_total(after);
	assert_memory_equal(&total.savings, &expected, sizeof(expected));
	assert_int_equal(savings_total_nusd(&total.savings), 456817);
	counters_close(before);
	counters_close(after);
}

static void sums_stay_at_the_end_of_the_range(void **)
{
	const struct savings least = {{[SAVINGS_CACHE_COST] = INT64_MIN}},
			     most = {{[SAVINGS_CACHE_COST] = INT64_MAX, [SAVINGS_ROUTING_COST] = INT64_MAX}};
	struct savings sum = most;

	assert_true(savings_total_nusd(&least) == INT64_MAX && savings_total_nusd(&most) == INT64_MIN);
	savings_add(&sum, &most);
	savings_subtract(&sum, &least);
	assert_memory_equal(&sum, &most, sizeof(most));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_row_of_the_release_keeps_its_cache_savings),
		cmocka_unit_test(sums_stay_at_the_end_of_the_range),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
