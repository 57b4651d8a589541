/* One workspace's tags leave room for another's. */
#include "store/counters.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

/* Sends so many new tags, and returns how many of them have a row of their own. */
static unsigned flood(struct counters *counters, const char *workspace, unsigned count)
{
	static struct receipt receipt = {.tag_count = 1};
	char name[32], key[COUNTER_KEY_BYTES_MAX];
	unsigned rows = 0;

	receipt.workspace = slice_of_string(workspace);
	for (unsigned i = 0; i < count; i++) {
		struct slice tag = slice_of(name, (size_t)snprintf(name, sizeof(name), "t%c%u", 0, i));

		receipt.tags[0] = (struct receipt_tag){SLICE("t"), slice_after(tag, 2)};
		counters_add(counters, &receipt);
		rows += counters_find(counters,
				slice_of(key, counters_key(key, COUNTER_TAG, receipt.workspace, tag))) != NULL;
	}
	return rows;
}

static int set_up(void **state)
{
	return counters_open((struct counters **)state);
}

static int tear_down(void **state)
{
	counters_close(*state);
	return 0;
}

static void a_flood_ends_at_its_workspaces_bound(void **state)
{
	assert_int_equal(flood(*state, "loud", 70000), 8192);
	assert_int_equal(flood(*state, "loud2", 1000), 1000);
	assert_int_equal(counters_total(*state).receipts, 71000);
}

static void many_floods_leave_a_reserve(void **state)
{
	for (char name[] = "a"; name[0] <= 'j'; name[0]++)
		flood(*state, name, 9000);
	assert_int_equal(flood(*state, "quiet", 1000), 128);
}

static void load(void *counters, struct slice key, struct slice value)
{
	assert_int_equal(counters_load(counters, key, value), 0);
}

static void the_bound_holds_over_a_restart(void **state)
{
	struct counters *before;

	assert_int_equal(counters_open(&before), 0);
	flood(before, "loud", 8000);
	counters_take_touched(before, load, *state);
	counters_close(before);
	assert_int_equal(flood(*state, "loud", 9000), 8192);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_flood_ends_at_its_workspaces_bound, set_up, tear_down),
		cmocka_unit_test_setup_teardown(many_floods_leave_a_reserve, set_up, tear_down),
		cmocka_unit_test_setup_teardown(the_bound_holds_over_a_restart, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
