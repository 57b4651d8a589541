/* The loops over a list: their order, and what each lets its body do to the list. */
#include "core/list.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

struct digit {
	unsigned value;
	struct list link;
};

static struct digit digits[3];
static struct list all;

static int set_up(void **)
{
	list_init(&all);
	for (unsigned i = 0; i < 3; i++) {
		digits[i].value = i + 1;
		list_append(&all, &digits[i].link);
	}
	return 0;
}

static unsigned number_in_list(void)
{
	unsigned number = 0;

	list_for_each (digit, &all, const struct digit, link)
		number = 10 * number + digit->value;
	return number;
}

static void test_walks_in_both_directions(void **)
{
	unsigned reversed = 0;

	list_for_each_reverse (digit, &all, struct digit, link)
		reversed = 10 * reversed + digit->value;
	assert_int_equal(number_in_list(), 123);
	assert_int_equal(reversed, 321);
}

static void test_safe_walk_may_unlink_its_item(void **)
{
	list_for_each_safe (digit, &all, struct digit, link)
		if (digit->value != 2)
			list_remove(&digit->link);
	assert_int_equal(number_in_list(), 2);
}

static void test_taking_follows_changes_and_empties_the_list(void **)
{
	unsigned taken = 0;

	list_take_each (digit, &all, struct digit, link) {
		taken = 10 * taken + digit->value;
		list_remove(&digits[1].link);
	}
	assert_int_equal(taken, 13);
	assert_int_equal(number_in_list(), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_walks_in_both_directions, set_up),
		cmocka_unit_test_setup(test_safe_walk_may_unlink_its_item, set_up),
		cmocka_unit_test_setup(test_taking_follows_changes_and_empties_the_list, set_up),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
