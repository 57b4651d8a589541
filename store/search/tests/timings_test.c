/* The error of a percentile, over every size of time, and the bound on memory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdlib.h>

#include "store/search/timings.h"

static uint64_t median_of_one(uint64_t ms)
{
	struct store_query query = {.then = DIMENSION_NONE, .limit = 1};
	struct timings timings = {0};
	uint64_t median;

	assert_int_equal(timings_reserve(&timings, 0), 0);
	assert_int_equal(timings_add(&timings, timings.rows, TIMING_LATENCY, ms, 1), 0);
	assert_int_equal(timings_print(&timings, &(struct names){0}, &query), 0);
	median = strtoull((char *)memmem(query.json, query.json_size, "\"p50\":", 6) + 6, NULL, 10);
	store_query_fini(&query);
	timings_clear(&timings);
	return median;
}

/* A cluster's node sends what it reports, so that must fall into the same bucket again. */
static void a_time_is_told_within_the_stated_error(void **)
{
	for (uint64_t ms = 0; ms < UINT64_C(74) * 3600000; ms += 1 + ms / 300) {
		uint64_t told = median_of_one(ms), error = ms < 64 ? 0 : ms / 64;

		assert_in_range(told, ms - error, ms + error);
		assert_int_equal(median_of_one(told), told);
	}
	assert_int_equal(median_of_one(UINT64_MAX), median_of_one(UINT64_C(75) * 3600000));
}

static void memory_is_bounded(void **)
{
	struct timings timings = {0};
	int rc = 0;

	assert_int_equal(timings_reserve(&timings, STORE_GROUPS_MAX + 1), -E2BIG);
	assert_int_equal(timings_reserve(&timings, STORE_GROUPS_MAX), 0);
	for (unsigned shift = 5; rc == 0 && shift < 20; shift++)
		for (unsigned row = 0; rc == 0 && row < STORE_GROUPS_MAX; row++)
			rc = timings_add(&timings, &timings.rows[row], TIMING_FIRST_TOKEN, UINT64_C(1) << shift, 1);
	assert_int_equal(rc, -E2BIG);
	assert_int_equal(timings.bucket_count * sizeof(*timings.buckets), 64 << 20);
	timings_clear(&timings);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_time_is_told_within_the_stated_error),
		cmocka_unit_test(memory_is_bounded),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
