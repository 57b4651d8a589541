/* Meters that are merged, and carried from process to process. */
#include "core/rand.h"
#include "route/metering/limits/history.h"
#include "route/metering/limits/merge.h"

#include <setjmp.h>
#include <stdarg.h>
#include <sys/param.h>
/* cmocka wants the above first. */
#include <cmocka.h>

enum { SEEDS = 50 };

#define NOON_NS (LIMIT_DAY_NS + LIMIT_DAY_NS / 2)

static struct limit_time at(uint64_t ns)
{
	return (struct limit_time){ns, ns};
}

static void use_until_noon(struct limit_meter *meter, uint64_t seed)
{
	const struct limit_scope scope = {meter, {.rpm = 9, .rph = 9, .rpd = 9, .tpm = 9, .smooth = true}, LIMIT_KEY};
	struct rand rand;

	rand_seed(&rand, seed);
	limit_meter_init(meter);
	for (uint64_t ns = NOON_NS - 2 * LIMIT_HOUR_NS; ns < NOON_NS; ns += rand_below(&rand, 20 * NS_PER_S))
		limit_debit(&scope, 1, &(struct limit_time){ns, ns}, 1, rand_below(&rand, 1000), 0);
}

static void expect_the_greater(struct limit_meter found, struct limit_meter a, struct limit_meter b, uint64_t from_ns)
{
	assert_int_equal(found.rph.pace.busy_until_ns, MAX(a.rph.pace.busy_until_ns, b.rph.pace.busy_until_ns));
	for (uint64_t ns = from_ns; ns < NOON_NS + 2 * LIMIT_HOUR_NS; ns += NS_PER_S) {
		const struct limit_time time = at(ns);

		limit_meter_advance(&found, &time);
		limit_meter_advance(&a, &time);
		limit_meter_advance(&b, &time);
		assert_int_equal(found.rpm.window.used, MAX(a.rpm.window.used, b.rpm.window.used));
		assert_int_equal(found.rph.window.used, MAX(a.rph.window.used, b.rph.window.used));
		assert_int_equal(found.tpm.window.used, MAX(a.tpm.window.used, b.tpm.window.used));
		assert_int_equal(found.rpd.used, MAX(a.rpd.used, b.rpd.used));
	}
}

static void test_a_merge_holds_the_greater_at_each_moment(void **)
{
	const struct limit_time noon = at(NOON_NS);
	struct limit_meter a, b, merged;

	print_message("seeds 0 to %d\n", SEEDS);
	for (uint64_t seed = 0; seed < SEEDS; seed++) {
		use_until_noon(&a, seed);
		use_until_noon(&b, seed + 1);
		merged = a;
		limit_meter_merge(&merged, &b, &noon);
		expect_the_greater(merged, a, b, NOON_NS);
	}
}

/* Each process binds only one of the meters. */
static void test_meters_pass_through_many_processes_unchanged(void **)
{
	struct limit_history history = {0}, next;
	struct limit_meter meters[3], found;
	struct limit_time time = at(NOON_NS);

	for (unsigned i = 0; i < 3; i++)
		use_until_noon(&meters[i], i);
	for (unsigned process = 0; process < 20; process++) {
		time = at(time.now_ns + 700 * NS_PER_MS);
		next = (struct limit_history){0};
		assert_true(limit_history_reserve(&next, LIMIT_HISTORY_METER_ROWS));
		limit_history_add(&next, process % 3, &meters[process % 3], &time);
		assert_true(limit_history_complete(&next, &history, &time));
		limit_history_fini(&history);
		history = next;
	}
	for (unsigned i = 0; i < 3; i++) {
		limit_meter_init(&found);
		limit_history_restore(&history, 3, &found, &time);
		limit_history_restore(&history, i, &found, &time);
		expect_the_greater(found, meters[i], meters[i], time.now_ns);
	}
	time = at(NOON_NS + 100 * LIMIT_DAY_NS);
	next = (struct limit_history){0};
	assert_true(limit_history_complete(&next, &history, &time));
	assert_int_equal(next.count, 0);
	limit_history_fini(&history);
	limit_history_fini(&next);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_merge_holds_the_greater_at_each_moment),
		cmocka_unit_test(test_meters_pass_through_many_processes_unchanged)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
