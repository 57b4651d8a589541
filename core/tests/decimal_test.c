/* What each form of a decimal takes, and the amount that it gives. */
#include "core/decimal.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

constexpr int64_t NO = INT64_MIN; /* No text gives this value, so it stands for a refusal. */

struct row {
	const char *text;
	unsigned digits;
	int64_t by_form[4]; /* plain, scientific, cut, rounded */
};

static void check(struct row row)
{
	for (enum decimal_form form = DECIMAL_PLAIN; form <= DECIMAL_ROUNDED; form++) {
		int64_t value;

		if (!decimal_read(slice_of_string(row.text), row.digits, form, &value))
			value = NO;
		if (value != row.by_form[form])
			fail_msg("\"%s\" in form %d gives %lld", row.text, (int)form, (long long)value);
	}
}

static void check_alike(const char *text, unsigned digits, int64_t value)
{
	check((struct row){text, digits, {value, value, value, value}});
}

static void test_all_forms_read_a_plain_number(void **)
{
	check_alike("0", 0, 0);
	check_alike("-0.0", 0, 0);
	check_alike("0.15", 6, 150000);
	check_alike("0.150000000", 6, 150000);
	check_alike("3.50", 9, 3500000000);
	check_alike("-2.5", 1, -25);
	check_alike("0000000000000000000000007", 1, 70);
}

static void test_all_forms_refuse_what_is_no_number(void **)
{
	static const char *const texts[] = {"", "-", "+", ".", ".5", "5.", "1.2.3", "--1", "+-1", " 1", "1 ", "1_000",
		"nan", "e3", "1e", "1e+", "1e+-1", "1e0.5", "1e1e1", "1.e3"};

	check_alike(nullptr, 3, NO);
	for (size_t i = 0; i < countof(texts); i++)
		check_alike(texts[i], 3, NO);
}

static void test_the_largest_number(void **)
{
	check_alike("9223372036.854775807", 9, INT64_MAX);
	check_alike("9223372036.854775808", 9, NO);
	check_alike("-9223372036854775807", 0, -INT64_MAX);
	check_alike("9223372036854775808", 0, NO);
	check_alike("18446744073709551617", 0, NO);
	check_alike("18446744073709551615.5", 0, NO);
	check_alike("10", 18, NO);
	check((struct row){"9223372036854775807.5", 0, {NO, NO, INT64_MAX, NO}});
}

static void test_what_is_finer_than_the_unit(void **)
{
	check((struct row){"0.1500001", 6, {NO, NO, 150000, 150000}});
	check((struct row){"0.149", 1, {NO, NO, 1, 1}});
	check((struct row){"0.15", 1, {NO, NO, 1, 2}});
	check((struct row){"-0.15", 1, {NO, NO, -1, -2}});
	check((struct row){"4.1400000000000003e-05", 12, {NO, NO, NO, 41400000}});
	check((struct row){"5e-1", 0, {NO, NO, NO, 1}});
	check((struct row){"5e-2", 0, {NO, NO, NO, 0}});
}

static void test_exponents_and_signs(void **)
{
	check((struct row){"3e-05", 6, {NO, 30, NO, 30}});
	check((struct row){"1.5E+3", 0, {NO, 1500, NO, 1500}});
	check((struct row){"1e2.0", 0, {NO, 100, NO, 100}});
	check((struct row){"0e99999999999999999999", 9, {NO, 0, NO, 0}});
	check((struct row){"1e-99999999999999999999", 9, {NO, NO, NO, 0}});
	check_alike("1e99999999999999999999", 9, NO);
	check((struct row){"+1", 3, {NO, NO, NO, 1000}});
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_all_forms_read_a_plain_number),
		cmocka_unit_test(test_all_forms_refuse_what_is_no_number),
		cmocka_unit_test(test_the_largest_number),
		cmocka_unit_test(test_what_is_finer_than_the_unit),
		cmocka_unit_test(test_exponents_and_signs),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
