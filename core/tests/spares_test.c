/* Spare allocations: their reuse, and the bound on how many are kept. */
#include "core/spares.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { PIECE_BYTES = 32 };

static void test_last_given_is_taken_first(void **state)
{
	struct spares spares = {0};
	void *first = spares_take(&spares, PIECE_BYTES), *second = spares_take(&spares, PIECE_BYTES);
	const uintptr_t expected[] = {(uintptr_t)second, (uintptr_t)first};

	(void)state;
	spares_give(&spares, first);
	spares_give(&spares, second);
	for (unsigned i = 0; i < 2; i++) {
		void *piece = spares_take(&spares, PIECE_BYTES);

		assert_int_equal((uintptr_t)piece, expected[i]);
		assert_int_equal(spares.count, 1 - i);
		free(piece);
	}
}

static void test_no_more_than_the_bound_are_kept(void **state)
{
	struct spares spares = {0};

	(void)state;
	for (unsigned i = 0; i < SPARES_MAX + 2; i++)
		spares_give(&spares, malloc(PIECE_BYTES));
	assert_int_equal(spares.count, SPARES_MAX);
	spares_fini(&spares);
	assert_int_equal(spares.count, 0);
	assert_null(spares.first);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_last_given_is_taken_first),
		cmocka_unit_test(test_no_more_than_the_bound_are_kept),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
