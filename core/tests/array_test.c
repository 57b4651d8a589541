/* Growing arrays: their items stay, they grow seldom, and a failure changes nothing. */
#include "core/array.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

static void test_items_stay_and_growth_is_rare(void **)
{
	enum { COUNT = 10000, GROWTHS_MAX = 14 }; /* 2^14 is above COUNT. */
	size_t *items = NULL, capacity = 0, growths = 0;

	for (size_t i = 0; i < COUNT; i++) {
		size_t before = capacity;

		assert_true(ARRAY_RESERVE(items, capacity, i + 1));
		growths += capacity != before;
		items[i] = i;
	}
	assert_true(ARRAY_RESERVE(items, capacity, 10 * COUNT)); /* Doubling is not enough for this. */
	assert_true(capacity >= 10 * COUNT);
	assert_in_range(growths, 1, GROWTHS_MAX);
	for (size_t i = 0; i < COUNT; i++)
		assert_int_equal(items[i], i);
	free(items);
}

static void test_a_size_that_overflows_changes_nothing(void **)
{
	uint64_t *items = NULL;
	size_t capacity = 0, before;

	assert_true(ARRAY_RESERVE(items, capacity, 1));
	items[0] = 7;
	before = capacity;
	assert_false(ARRAY_RESERVE(items, capacity, SIZE_MAX / sizeof(*items) + 2));
	assert_int_equal(capacity, before);
	assert_int_equal(items[0], 7);
	free(items);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_items_stay_and_growth_is_rare),
		cmocka_unit_test(test_a_size_that_overflows_changes_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
