/* Windows in time zones, held against the C library's reading of the same database; and changes of zone. */
#include "route/metering/money/calendar.h"

#include "core/civil.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

enum { FIRST_DAY = 20454 /* 2026-01-01 */, QUARTER_S = 900 };

/* Changes at night, at midnight in both directions, by half an hour and by two; odd offsets; both ends of the day. */
static const char *const names[] = {"Europe/Berlin", "America/Los_Angeles", "America/Santiago", "America/Havana",
	"Asia/Beirut", "Africa/Cairo", "America/Nuuk", "Australia/Lord_Howe", "Antarctica/Troll", "Asia/Kathmandu",
	"Pacific/Chatham", "Pacific/Kiritimati", "Etc/GMT+12"};
enum { ZONES = countof(names) };

static uint32_t moment_of(uint32_t quarter)
{
	return budget_moment(quarter * BUDGET_QUARTER_NS);
}

static uint32_t first_day_by_libc(enum budget_window window, uint32_t quarter)
{
	time_t unix_s = (time_t)quarter * QUARTER_S;
	struct tm local;
	int64_t day;

	assert_non_null(localtime_r(&unix_s, &local));
	day = civil_days(local.tm_year + 1900, local.tm_mon + 1, local.tm_mday);
	if (window == BUDGET_WEEKLY)
		return (uint32_t)(day - (local.tm_wday + 6) % 7);
	return (uint32_t)(window == BUDGET_MONTHLY ? day - (local.tm_mday - 1) : day);
}

static void walk_windows(const struct budget_calendar *calendar, enum budget_window window)
{
	for (uint32_t at = FIRST_DAY * BUDGET_QUARTERS_A_DAY; at < (FIRST_DAY + 731) * BUDGET_QUARTERS_A_DAY;) {
		struct budget_span span = budget_span_at(calendar, window, moment_of(at));

		assert_in_range(at, span.start, span.end - 1);
		assert_int_equal(first_day_by_libc(window, span.start), span.first_day);
		assert_int_equal(first_day_by_libc(window, span.end - 1), span.first_day);
		assert_true(first_day_by_libc(window, span.start - 1) < span.first_day);
		assert_true(first_day_by_libc(window, span.end) > span.first_day);
		for (; window == BUDGET_DAILY && at < span.end; at++)
			assert_int_equal(budget_calendar_day(calendar, window, moment_of(at)), span.first_day);
		at = span.end;
	}
}

static void test_two_years_agree_with_libc(void **)
{
	static struct zone zone;

	for (unsigned i = 0; i < ZONES; i++) {
		assert_int_equal(zone_load(slice_of_string(names[i]), &zone), 0);
		setenv("TZ", names[i], 1);
		tzset();
		for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++)
			walk_windows(&(struct budget_calendar){.zone = &zone}, window);
	}
}

static void change_zone(const struct zone *from, const struct zone *to, enum budget_window window, uint32_t quarter)
{
	const struct budget_calendar before = {.zone = from}, plain = {.zone = to};
	struct budget_calendar after = plain;
	struct budget_span kept = budget_span_at(&before, window, moment_of(quarter)), same, next, later;

	assert_true(budget_span_merge(&after.fixed[window], &kept));
	assert_false(budget_span_merge(&after.fixed[window], &kept));
	same = budget_span_at(&after, window, moment_of(quarter));
	assert_memory_equal(&same, &kept, sizeof(kept));
	next = budget_span_at(&after, window, moment_of(kept.end));
	assert_int_equal(next.start, kept.end);
	assert_true(next.first_day > kept.first_day);
	later = budget_span_at(&after, window, moment_of(next.end));
	same = budget_span_at(&plain, window, moment_of(next.end));
	assert_memory_equal(&later, &same, sizeof(same));
}

static void test_a_new_zone_applies_from_the_next_window(void **)
{
	static struct zone zones[ZONES];
	const uint32_t first = (FIRST_DAY + 149) * BUDGET_QUARTERS_A_DAY; /* two days before Monday, June 1 */

	for (unsigned i = 0; i < ZONES; i++)
		assert_int_equal(zone_load(slice_of_string(names[i]), &zones[i]), 0);
	for (unsigned from = 0; from <= ZONES; from++)
		for (unsigned to = 0; to <= ZONES; to++)
			for (uint32_t at = first; at < first + 3 * BUDGET_QUARTERS_A_DAY; at += 23)
				for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++)
					change_zone(from < ZONES ? &zones[from] : NULL, to < ZONES ? &zones[to] : NULL,
						window, at);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_two_years_agree_with_libc),
		cmocka_unit_test(test_a_new_zone_applies_from_the_next_window),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
