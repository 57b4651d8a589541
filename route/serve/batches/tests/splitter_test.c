/* The items of a batch are the same wherever its bytes are cut. */
#include "route/serve/batches/splitter.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/param.h>
/* cmocka wants the above first. */
#include <cmocka.h>

typedef enum split next_item(struct splitter *s, bool ended, struct slice *item);

/* Writes each item with a bar behind it, and returns how the input ended. */
static enum split split_all(next_item *next, struct slice input, size_t piece_bytes, struct text *items)
{
	struct splitter splitter = {0};
	enum split split = SPLIT_MORE;
	struct arena_pool pool;
	struct arena arena;
	struct slice item;

	arena_pool_init(&pool, 0);
	arena_init(&arena, &pool, 1 << 20);
	while (split == SPLIT_MORE) {
		size_t bytes = MIN(piece_bytes, input.size);

		assert_true(splitter_add(&splitter, &arena, slice_of(input.data, bytes)));
		input = slice_after(input, bytes);
		while ((split = next(&splitter, !input.size, &item)) == SPLIT_ITEM) {
			text_add(items, item);
			text_char(items, '|');
		}
	}
	arena_fini(&arena);
	arena_pool_fini(&pool);
	return split;
}

/* `expected` is NULL for an input that is refused. */
static void check(next_item *next, const char *input, const char *expected)
{
	for (size_t piece_bytes = 1; piece_bytes <= strlen(input) + 1; piece_bytes++) {
		char memory[256] = {0};
		struct text items = text_over(memory, sizeof(memory) - 1);

		assert_int_equal(
			split_all(next, slice_of_string(input), piece_bytes, &items), expected ? SPLIT_END : SPLIT_BAD);
		if (expected)
			assert_string_equal(memory, expected);
	}
}

static void test_lines(void **)
{
	check(splitter_next_line, "", "");
	check(splitter_next_line, "one\n", "one|");
	check(splitter_next_line, "one\r\n\ntwo\rthree", "one||two\rthree|");
}

static void test_requests(void **)
{
	check(splitter_next_request, "{\"requests\":[{}]}", "{}|");
	check(splitter_next_request, " {\n\"requests\" : [ {\"a\": [{}]} ,\n{\"}\\\"]\\\\\":1}\t] }\n",
		"{\"a\": [{}]}|{\"}\\\"]\\\\\":1}|");
}

static void test_what_is_no_list_of_requests(void **)
{
	static const char *const inputs[] = {"", "[]", "{\"request\":[{}]}", "{\"requests\":[]}", "{\"requests\":[1]}",
		"{\"requests\":[{},]}", "{\"requests\":[{}{}]}", "{\"requests\":[{}]", "{\"requests\":[{}]}{",
		"{\"requests\":[{}],\"requests\":[{}]}", "{\"requests\":[{\"a\":\"}]}", "{\"req uests\":[{}]}",
		"{\" requests\":[{}]}", "{\"requests \":[{}]}", NULL};

	for (const char *const *input = inputs; *input; input++)
		check(splitter_next_request, *input, NULL);
}

static void test_a_long_line_is_moved_only_while_it_is_short(void **)
{
	static const char piece[64 * 1024];
	struct splitter splitter = {.item_bytes_max = 16 << 20};
	struct arena_pool pool;
	struct arena arena;
	struct slice line;

	arena_pool_init(&pool, 0);
	arena_init(&arena, &pool, 128 << 20);
	while (splitter.text.size <= splitter.item_bytes_max) {
		struct slice before = splitter_rest(&splitter);

		assert_true(splitter_add(&splitter, &arena, slice_of(piece, sizeof(piece))));
		assert_true(before.size <= 2 << 20 || splitter_rest(&splitter).data == before.data);
	}
	assert_int_equal(splitter_next_line(&splitter, true, &line), SPLIT_ITEM);
	assert_int_equal(line.size, splitter.item_bytes_max + sizeof(piece));
	arena_fini(&arena);
	arena_pool_fini(&pool);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_lines),
		cmocka_unit_test(test_requests),
		cmocka_unit_test(test_what_is_no_list_of_requests),
		cmocka_unit_test(test_a_long_line_is_moved_only_while_it_is_short),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
