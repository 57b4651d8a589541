/* Texts in an arena: growth, padding, quoting, and what each returns when out of memory. */
#include "core/arena_text.h"

#include "core/buffer.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { ARENA_BYTES = 65536 };

static struct arena_pool pool;
static struct arena arena;

static int set_up(void **)
{
	arena_pool_init(&pool, 4);
	arena_init(&arena, &pool, ARENA_BYTES);
	return 0;
}

static int tear_down(void **)
{
	arena_fini(&arena);
	arena_pool_fini(&pool);
	return 0;
}

static void test_text_or_falls_back_when_full(void **)
{
	struct text text = arena_text(&arena, 3), none = arena_text(&arena, ARENA_BYTES + 1);

	text_literal(&text, "abc");
	assert_true(slice_equal(text_or(&text, SLICE("lost")), SLICE("abc")));
	text_char(&text, 'd');
	assert_true(slice_equal(text_or(&text, SLICE("lost")), SLICE("lost")));
	assert_true(none.full);
	text_literal(&none, "abc");
	assert_int_equal(none.size, 0);
}

static void test_reserve_moves_only_when_it_must(void **)
{
	struct text text = arena_text(&arena, 4);
	const char *first = text.data;

	text_literal(&text, "abc");
	assert_true(arena_text_reserve(&arena, &text, 1));
	assert_false(arena_text_reserve(&arena, &text, ARENA_BYTES));
	assert_false(arena_text_reserve(&arena, &text, SIZE_MAX));
	assert_ptr_equal(text.data, first);
	assert_int_equal(text.capacity, 4);
	assert_true(arena_text_reserve(&arena, &text, 8192));
	assert_true(text.capacity - text.size >= 8192);
	assert_true(slice_equal(text_or(&text, SLICE_NONE), SLICE("abc")));
}

static void test_join_pads_used_memory_with_zeros(void **)
{
	static const char zeros[BUFFER_PADDING_BYTES];
	const struct iovec pieces[] = {iovec_of(SLICE("ab")), iovec_of(SLICE_NONE), iovec_of(SLICE("c"))};
	struct slice joined;

	memset(arena_alloc(&arena, 1024), 0xff, 1024);
	arena_fini(&arena);
	arena_init(&arena, &pool, ARENA_BYTES);
	joined = arena_join_padded(&arena, pieces, 3);
	assert_true(slice_equal(joined, SLICE("abc")));
	assert_memory_equal(joined.data + joined.size, zeros, sizeof(zeros));
}

static void test_quote_has_room_for_the_longest_escapes(void **)
{
	assert_true(slice_equal(arena_quote(&arena, SLICE("\x01\x01")), SLICE("\"\\u0001\\u0001\"")));
	assert_true(slice_equal(arena_quote(&arena, SLICE("")), SLICE("\"\"")));
}

static void test_null_data_means_no_memory(void **)
{
	static const char large[ARENA_BYTES];

	assert_non_null(arena_copy_padded(&arena, SLICE_NONE).data);
	assert_null(arena_copy_padded(&arena, slice_of(large, sizeof(large))).data);
	assert_null(arena_quote(&arena, slice_of(large, sizeof(large))).data);
}

static void test_format_is_whole_or_falls_back(void **)
{
	const struct slice plain = SLICE("plain");

	assert_true(slice_equal(arena_format(&arena, plain, "%s at %d.", "byte", -7), SLICE("byte at -7.")));
	assert_int_equal(arena_format(&arena, plain, "%9000d", 1).size, 9000);
	assert_ptr_equal(arena_format(&arena, plain, "%*d", 2 * ARENA_BYTES, 1).data, plain.data);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_text_or_falls_back_when_full, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_reserve_moves_only_when_it_must, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_join_pads_used_memory_with_zeros, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_quote_has_room_for_the_longest_escapes, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_format_is_whole_or_falls_back, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_null_data_means_no_memory, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
