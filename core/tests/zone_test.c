/* Zones: names that are none, what is kept of a name, and the system's zones against the C library. */
#include "core/zone.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <time.h>
#include <cmocka.h>

enum { HOUR = 3600, DAY = 86400 };

static void test_names(void **)
{
	static const char *const names[] = {"", "/etc/passwd", "../zoneinfo/UTC", "Europe/../UTC", "Europe/Ber lin",
		"a\nb", "ABCDEFGHIJKLMNOPQRSTUVWXYZABCDEFGHIJKLMNOPQRSTUVWXYZABCDEFGHIJKL"};
	struct zone zone;

	for (size_t i = 0; i < countof(names); i++)
		assert_int_equal(zone_load(slice_of_string(names[i]), &zone), -EINVAL);
	assert_int_equal(zone_load(slice_of_string("No/Such_Zone"), &zone), -ENOENT);
}

/* A stored setting with such a name still opens and counts in UTC, which it would not after -EINVAL. */
static void test_files_that_are_no_zones(void **)
{
	struct zone zone;
	int rc = zone_load(SLICE("right/Europe/Berlin"), &zone);

	assert_true(rc == -EBADMSG || rc == -ENOENT); /* Debian 13 has these in a package of their own */
	assert_int_equal(zone_load(SLICE("leapseconds"), &zone), -EBADMSG);
	assert_int_equal(zone_load(SLICE("Europe"), &zone), -EBADMSG);
}

static void test_a_file_is_kept_once(void **)
{
	struct zone zone, again;

	setenv("TZDIR", "/nowhere", 1);
	assert_int_equal(zone_load(SLICE("Europe/Vienna"), &zone), 0);
	assert_int_equal(zone_load(SLICE("Europe///Vienna"), &again), 0);
	unsetenv("TZDIR");
	assert_ptr_equal(zone.rules, again.rules);
	assert_int_equal(zone_ahead_s(&zone, 0), HOUR);
}

static void test_no_rules_are_utc(void **)
{
	assert_int_equal(zone_ahead_s(&(struct zone){0}, 1800000000), 0);
}

/* Every 37 hours from 1970 to 2100, where the system has the database. */
static void test_against_the_library(void **)
{
	static const char *const names[] = {"Europe/Berlin", "America/New_York", "Australia/Lord_Howe",
		"Africa/Casablanca", "Asia/Kolkata", "America/Santiago", "Pacific/Apia", "Europe/Dublin",
		"America/Nuuk", "UTC"};
	struct zone zone;

	for (size_t i = 0; i < countof(names); i++) {
		if (zone_load(slice_of_string(names[i]), &zone) == -ENOENT)
			skip();
		assert_int_equal(zone_load(slice_of_string(names[i]), &zone), 0);
		setenv("TZ", names[i], 1);
		tzset();
		for (time_t at = 0; at < (time_t)130 * 365 * DAY; at += 37 * HOUR) {
			struct tm local;

			assert_non_null(localtime_r(&at, &local));
			if (zone_ahead_s(&zone, at) != local.tm_gmtoff)
				fail_msg("%s at %jd: %d, the library says %ld", names[i], (intmax_t)at,
					zone_ahead_s(&zone, at), local.tm_gmtoff);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_names),
		cmocka_unit_test(test_files_that_are_no_zones),
		cmocka_unit_test(test_a_file_is_kept_once),
		cmocka_unit_test(test_no_rules_are_utc),
		cmocka_unit_test(test_against_the_library),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
