/* One workspace's tags leave room for another's, users leave memory, and names that operators make have no bound. */
#include "store/counters.h"

#include "core/clock.h"

#include <errno.h>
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

enum { KEY_COUNT = 140000 };

static struct slice key_id(char id[static 16], unsigned number)
{
	return slice_of(id, (size_t)snprintf(id, 16, "key%u", number));
}

static void expect_spend(const struct counters *counters, struct slice key, int64_t spend_nusd)
{
	const struct counter *counter = counters_find(counters, key);

	assert_non_null(counter);
	assert_int_equal(counter->spend_nusd, spend_nusd);
}

static void every_key_keeps_its_spend_over_a_restart(void **state)
{
	static struct receipt receipt;
	char id[16], key[COUNTER_KEY_BYTES_MAX];
	struct counters *before;

	assert_int_equal(counters_open(&before), 0);
	for (unsigned i = 0; i < KEY_COUNT; i++) {
		receipt.key_id = key_id(id, i);
		receipt.provider_cost_nusd = i;
		counters_add(before, &receipt);
	}
	counters_take_touched(before, load, *state);
	counters_close(before);
	assert_false(counters_has_rest(*state));
	for (unsigned i = 0; i < KEY_COUNT; i++) {
		expect_spend(*state, slice_of(key, counters_key(key, COUNTER_KEY, key_id(id, i), SLICE_NONE)), i);
		expect_spend(*state, slice_of(key, counters_day_key(key, COUNTER_KEY, 0, key_id(id, i))), i);
	}
	assert_int_equal(flood(*state, "loud", 9000), 8192);
}

static void a_bound_on_all_names_loses_no_receipt(void **state)
{
	static struct receipt receipt;
	char id[16];

	counters_bound_names(*state, 100);
	for (unsigned i = 0; i < 200; i++) {
		receipt.key_id = key_id(id, i);
		counters_add(*state, &receipt);
	}
	assert_true(counters_has_rest(*state));
	assert_int_equal(counters_total(*state).receipts, 200);
}

static void invented_error_codes_are_bounded_in_days_too(void **state)
{
	static struct receipt receipt;
	char code[16], key[COUNTER_KEY_BYTES_MAX];
	unsigned rows = 0;

	for (unsigned i = 0; i < 5000; i++) {
		receipt.error.code = key_id(code, i);
		counters_add(*state, &receipt);
		rows += counters_find(*state, slice_of(key, counters_day_key(key, COUNTER_ERROR_CODE, 0,
								    receipt.error.code))) != NULL;
	}
	assert_in_range(rows, 4095, 4096); /* the rest has a row too */
}

static void usual_error_codes_of_many_days_leave_no_rest(void **state)
{
	static struct receipt receipt = {.error.code = SLICE_INIT("upstream_error")};

	for (uint64_t day = 0; day < 5000; day++) {
		receipt.wall_ns = day * 86400 * 1000000000;
		counters_add(*state, &receipt);
	}
	assert_false(counters_has_rest(*state));
}

enum { USER_COUNT = 60000, USERS_A_WRITE = 1000, USERS_IN_MEMORY_MAX = 16384 + 2 * USERS_A_WRITE };

/* A database of the users' rows: by whether they are of the day, and by the number that ends their key. */
static struct user_row {
	char key[24], value[128];
	size_t key_bytes, value_bytes;
} user_rows[2][USER_COUNT];

static struct user_row *user_row_of(struct slice key)
{
	uint32_t number;

	if (((uint8_t)key.data[0] & ~COUNTER_OF_DAY) != COUNTER_USER)
		return NULL;
	memcpy(&number, key.data + key.size - sizeof(number), sizeof(number));
	assert_in_range(number, 0, USER_COUNT - 1);
	return &user_rows[(uint8_t)key.data[0] != COUNTER_USER][number];
}

static void put_user(void *, struct slice key, struct slice value)
{
	struct user_row *row = user_row_of(key);

	if (!row)
		return;
	assert_true(key.size <= sizeof(row->key) && value.size <= sizeof(row->value));
	memcpy(row->key, key.data, row->key_bytes = key.size);
	memcpy(row->value, value.data, row->value_bytes = value.size);
}

static int fetch_user(void *, struct slice key, struct packer *value)
{
	const struct user_row *row = user_row_of(key);

	if (!row || !row->value_bytes)
		return -ENOENT;
	pack_bytes(value, row->value, row->value_bytes);
	return 0;
}

static void count_user(void *count, struct slice key, struct slice)
{
	*(unsigned *)count += user_row_of(key) != NULL;
}

static unsigned user_rows_in_memory(const struct counters *counters)
{
	unsigned count = 0;

	counters_each(counters, count_user, &count);
	return count;
}

/* Each user calls once. Only every third one reaches a provider. */
static void call_as_users(struct counters *counters, uint64_t wall_ns)
{
	static struct receipt receipt;

	for (uint32_t i = 0; i < USER_COUNT; i++) {
		receipt = (struct receipt){.wall_ns = wall_ns,
			.user = slice_of(&i, sizeof(i)),
			.provider = i % 3 ? SLICE_NONE : SLICE("p"),
			.provider_cost_nusd = i};
		counters_add(counters, &receipt);
		if ((i + 1) % USERS_A_WRITE)
			continue;
		counters_take_touched(counters, put_user, NULL);
		/* The rows that were just taken may not be written yet, and budgets read on. */
		for (unsigned of_day = 0; of_day < 2; of_day++)
			assert_non_null(counters_find(
				counters, slice_of(user_rows[of_day][i].key, user_rows[of_day][i].key_bytes)));
	}
}

static struct counters *open_over_user_rows(void)
{
	struct counters *counters;

	assert_int_equal(counters_open(&counters), 0);
	counters_fetch_by(counters, fetch_user, NULL);
	for (const struct user_row *row = user_rows[0]; row < user_rows[0] + USER_COUNT && row->key_bytes; row++)
		load(counters, slice_of(row->key, row->key_bytes), slice_of(row->value, row->value_bytes));
	return counters;
}

static void users_leave_memory_and_keep_their_sums(void **)
{
	const uint64_t tomorrow_ns = clock_wall_ns() + NS_PER_DAY; /* so that midnight changes nothing */
	struct recents *none = recents_open(), *recents = recents_open();
	struct counters *counters = open_over_user_rows();

	assert_int_equal(counters_copy_recents(counters, none), 0);
	call_as_users(counters, tomorrow_ns);
	call_as_users(counters, tomorrow_ns);
	assert_in_range(user_rows_in_memory(counters), 1, 2 * USERS_IN_MEMORY_MAX);
	counters_close(counters);
	counters = open_over_user_rows();
	counters_take_touched(counters, put_user, NULL); /* as when a start replays a journal */
	assert_int_equal(user_rows_in_memory(counters), USER_COUNT / 3);
	assert_int_equal(counters_copy_recents(counters, recents), 0);
	recents_sort(recents);
	for (unsigned i = 0; i < 2 * USER_COUNT; i++) {
		const struct user_row *row = &user_rows[i % 2][i / 2];
		const struct recent *recent = recents_find(recents, slice_of(row->key, row->key_bytes));
		struct counter counter;

		assert_int_equal(counters_read_row(slice_of(row->value, row->value_bytes), &counter), 0);
		assert_int_equal(counter.receipts, 2);
		assert_int_equal(counter.spend_nusd, i / 2 * 2);
		assert_int_equal(recent ? recent->day_calls : 0, i % 6 ? 0 : 2);
	}
	counters_close(counters);
	recents_close(none);
	recents_close(recents);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(users_leave_memory_and_keep_their_sums),
		cmocka_unit_test_setup_teardown(a_flood_ends_at_its_workspaces_bound, set_up, tear_down),
		cmocka_unit_test_setup_teardown(many_floods_leave_a_reserve, set_up, tear_down),
		cmocka_unit_test_setup_teardown(the_bound_holds_over_a_restart, set_up, tear_down),
		cmocka_unit_test_setup_teardown(every_key_keeps_its_spend_over_a_restart, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_bound_on_all_names_loses_no_receipt, set_up, tear_down),
		cmocka_unit_test_setup_teardown(invented_error_codes_are_bounded_in_days_too, set_up, tear_down),
		cmocka_unit_test_setup_teardown(usual_error_codes_of_many_days_leave_no_rest, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
