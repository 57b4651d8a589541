/* Cutting a slice at a separator. */
#include "core/slice.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_cut_gives_empty_fields_too(void **state)
{
	const char *const fields[] = {"", "a", "", "bc", ""};
	struct slice rest = SLICE(",a,,bc,");

	(void)state;
	for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
		assert_non_null(rest.data);
		assert_true(slice_equal(slice_cut(&rest, ','), slice_of_string(fields[i])));
	}
	assert_null(rest.data);
	assert_null(slice_cut(&rest, ',').data);
}

static void test_cut_stops_at_the_end_of_the_slice(void **state)
{
	struct slice rest = slice_of("ab,c", 2);

	(void)state;
	assert_true(slice_equal(slice_cut(&rest, ','), SLICE("ab")));
	assert_null(rest.data);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_cut_gives_empty_fields_too),
		cmocka_unit_test(test_cut_stops_at_the_end_of_the_slice),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
