/* Times in queries and in settings. The expected seconds are those of date(1). */
#include "route/serve/request/parameters.h"

#include "core/clock.h"
#include "route/settings/period.h"
#include "route/settings/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first. */
#include <cmocka.h>

static void test_spellings_of_one_instant(void **)
{
	static const char *const texts[] = {"4070908800", "2099-01-01", "20990101", "2099-01-01T00:00:00Z",
		"2099-01-01t00:00:00.000z", "2099-01-01T00:00:00+00:00", "2099-01-01T05:30:00+05:30",
		"2098-12-31T16:00:00-08:00", NULL};

	for (const char *const *text = texts; *text; text++) {
		uint64_t wall_ns = 0;

		assert_true(period_read_since(slice_of_string(*text), &wall_ns));
		assert_int_equal(wall_ns, 4070908800 * NS_PER_S);
	}
}

static void test_no_such_time(void **)
{
	static const char *const texts[] = {"", "2026-06-31", "20260631", "2100-02-29", "2026-0101", "2026-01-01T",
		"2026-01-01 00:00:00Z", "2026-01-01T00:00:00", "2026-01-01T00:00:00junkZ", "2026-01-01T24:00:00Z",
		"1767225600000", NULL};
	uint64_t wall_ns;

	for (const char *const *text = texts; *text; text++)
		if (period_read_since(slice_of_string(*text), &wall_ns))
			fail_msg("%s was taken", *text);
}

static void test_periods(void **)
{
	static const struct {
		const char *text;
		uint64_t start_s, days;
	} rows[] = {{"2024-02", 1706745600, 29}, {"2025-12", 1764547200, 31}, {"2099-01-01", 4070908800, 1},
		{"20990101", 4070908800, 1}};
	struct period period, today;
	uint64_t until_ns;

	for (size_t i = 0; i < countof(rows); i++) {
		assert_true(period_read(slice_of_string(rows[i].text), &period));
		assert_int_equal(period.start_ns, rows[i].start_s * NS_PER_S);
		assert_int_equal(period.end_ns - period.start_ns, rows[i].days * NS_PER_DAY);
		assert_true(period_read_until(slice_of_string(rows[i].text), &until_ns));
		assert_int_equal(until_ns, rows[i].days == 1 ? period.start_ns : period.end_ns);
	}
	assert_true(period_read(SLICE("yesterday"), &period) && period_read(SLICE("today"), &today));
	assert_in_range(today.start_ns - period.end_ns, 0, NS_PER_DAY);
	assert_false(period_read(SLICE("2026-13"), &period) || period_read(SLICE("2099-01-01T00:00:00Z"), &period));
}

static void test_ends_of_time(void **)
{
	uint64_t wall_ns;

	assert_true(period_read_since(SLICE("9999-12-31"), &wall_ns));
	assert_int_equal(wall_ns, UINT64_MAX);
	assert_true(parse_rfc3339(SLICE("1970-01-01T00:00:00Z"), &wall_ns, NULL));
	assert_int_not_equal(wall_ns, 0); /* such a key has expired; with 0 it never would */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_spellings_of_one_instant),
		cmocka_unit_test(test_no_such_time),
		cmocka_unit_test(test_periods),
		cmocka_unit_test(test_ends_of_time),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
