/* The retry budget: total failure at several rates, quiet gateways, and time going by. */
#include "route/routing/health/retry_budget.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define S UINT64_C(1000000000)

static struct retrier key_of(uint32_t workspace)
{
	return (struct retrier){{workspace, workspace}};
}

/* Every call fails and every caller wants two more tries: how much more providers get than clients send. */
static void total_failure(void **state)
{
	static const struct {
		uint32_t a_second, percent;
	} table[] = {{1, 20}, {10, 20}, {100, 20}, {1000, 20}, {1000, 0}, {1000, 100}, {7, 50}};

	(void)state;
	for (size_t i = 0; i < COUNT(table); i++) {
		struct retry_budget budget = {0};
		uint64_t requests = 0, retries = 0, seconds = 120, share, floor;

		for (uint64_t s = 1000; s < 1000 + seconds; s++)
			for (uint32_t n = 0; n < table[i].a_second; n++) {
				retry_budget_request(&budget, s * S);
				requests++;
				retries += retry_budget_take(&budget, key_of(1), table[i].percent, s * S);
				retries += retry_budget_take(&budget, key_of(1), table[i].percent, s * S);
			}
		share = requests * table[i].percent / 100;
		floor = seconds / RETRY_BUDGET_SECONDS * RETRY_BUDGET_FLOOR;
		assert_in_range(retries, share, share > floor ? share : floor);
	}
}

static void a_quiet_gateway_has_its_floor(void **state)
{
	struct retry_budget budget = {0};

	(void)state;
	for (unsigned i = 0; i < RETRY_BUDGET_FLOOR; i++)
		assert_true(retry_budget_take(&budget, key_of(1), 0, 1000 * S));
	assert_false(retry_budget_take(&budget, key_of(1), 0, 1000 * S));
	assert_false(retry_budget_take(&budget, key_of(1), 0, 1009 * S));
	assert_true(retry_budget_take(&budget, key_of(1), 0, 1010 * S));
	assert_true(retry_budget_take(&budget, key_of(1), 0, 5000 * S));
}

/* A burst of failures is covered by the quiet seconds before it. */
static void a_burst_is_covered(void **state)
{
	struct retry_budget budget = {0};
	unsigned taken = 0;

	(void)state;
	for (uint64_t s = 1000; s < 1010; s++)
		for (unsigned n = 0; n < 100; n++)
			retry_budget_request(&budget, s * S);
	for (unsigned n = 0; n < 1000; n++)
		taken += retry_budget_take(&budget, key_of(1), 20, 1009 * S);
	assert_int_equal(taken, 200);
}

static void one_caller_cannot_use_up_the_others(void **state)
{
	struct retry_budget budget = {0};
	unsigned taken[2] = {0};

	(void)state;
	for (unsigned caller = 0; caller < 2; caller++)
		for (uint64_t n = 0; n < 100; n++)
			taken[caller] += retry_budget_take(&budget, key_of(caller), 0, (1000 + caller) * S);
	assert_int_equal(taken[0], RETRY_BUDGET_FLOOR);
	assert_int_equal(taken[1], RETRY_BUDGET_FLOOR);
}

static void all_callers_take_at_most_twice_the_share(void **state)
{
	(void)state;
	for (uint32_t callers = 2; callers < 20; callers++)
		for (uint32_t run = 1; run < 50; run++) {
			struct retry_budget budget = {0};
			unsigned taken = 0;

			for (uint32_t n = 0; n < 1000; n++)
				taken += retry_budget_take(&budget, key_of(n / run % callers), 0, (1000 + n / 100) * S);
			assert_in_range(taken, RETRY_BUDGET_FLOOR, 2 * RETRY_BUDGET_FLOOR);
		}
}

static void people_leave_retries_to_colleagues_and_neighbours(void **state)
{
	static const struct {
		struct retrier retrier;
		unsigned shares;
	} table[] = {{{{1, 1}}, 1}, {{{1, 2}}, 1}, {{{1, 3}}, 0}, {{{2, 4}}, 1}, {{{2, 5}}, 0}, {{{3, 6}}, 0}};
	struct retry_budget budget = {0};

	(void)state;
	for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
		unsigned taken = 0;

		for (unsigned n = 0; n < 100; n++)
			taken += retry_budget_take(&budget, table[i].retrier, 0, (1000 + i) * S);
		assert_int_equal(taken, table[i].shares * RETRY_BUDGET_FLOOR);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(total_failure),
		cmocka_unit_test(a_quiet_gateway_has_its_floor),
		cmocka_unit_test(a_burst_is_covered),
		cmocka_unit_test(one_caller_cannot_use_up_the_others),
		cmocka_unit_test(all_callers_take_at_most_twice_the_share),
		cmocka_unit_test(people_leave_retries_to_colleagues_and_neighbours),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
