/* Spare allocations: their reuse, and the bound on how many are kept. */
#include "core/freelist.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { PIECE_BYTES = 32 };

static void test_last_given_is_taken_first(void **)
{
	struct freelist list = {0};
	void *first = freelist_take(&list, PIECE_BYTES), *second = freelist_take(&list, PIECE_BYTES);
	const uintptr_t expected[] = {(uintptr_t)second, (uintptr_t)first};

	freelist_give(&list, first);
	freelist_give(&list, second);
	if (!REUSE_MEMORY)
		skip();
	for (unsigned i = 0; i < 2; i++) {
		void *piece = freelist_take(&list, PIECE_BYTES);

		assert_int_equal((uintptr_t)piece, expected[i]);
		assert_int_equal(list.count, 1 - i);
		free(piece);
	}
}

static void test_no_more_than_the_bound_are_kept(void **)
{
	struct freelist list = {0};

	for (unsigned i = 0; i < FREELIST_MAX + 2; i++)
		freelist_give(&list, malloc(PIECE_BYTES));
	assert_int_equal(list.count, REUSE_MEMORY ? FREELIST_MAX : 0);
	freelist_fini(&list);
	assert_int_equal(list.count, 0);
	assert_null(list.first);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_last_given_is_taken_first),
		cmocka_unit_test(test_no_more_than_the_bound_are_kept),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
