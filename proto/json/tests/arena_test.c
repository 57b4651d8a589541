/* Documents that are copied into an arena, and the count of a parser's parses. */
#include "proto/json/arena.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { ARENA_BYTES = 65536, DOCUMENT_BYTES = 4096 };

static struct arena_pool pool;
static struct arena arena;
static struct json_parser *parser;

static int set_up(void **)
{
	arena_pool_init(&pool, 4);
	arena_init(&arena, &pool, ARENA_BYTES);
	parser = json_parser_open(DOCUMENT_BYTES);
	return parser ? 0 : -1;
}

static int tear_down(void **)
{
	json_parser_close(parser);
	arena_fini(&arena);
	arena_pool_fini(&pool);
	return 0;
}

static void test_pieces_are_joined_and_copied(void **)
{
	char tail[] = "2}";
	const struct iovec pieces[] = {iovec_of(SLICE("{\"a\":1")), iovec_of(slice_of_string(tail))};

	assert_int_equal(json_parse_pieces(parser, &arena, pieces, 2), 0);
	tail[0] = '9';
	assert_true(slice_equal(json_raw(parser, json_member(parser, 0, SLICE("a"))), SLICE("12")));
}

static void test_bad_json_differs_from_no_memory(void **)
{
	static const char large[ARENA_BYTES];

	assert_int_equal(json_parse_copy(parser, &arena, SLICE("{")), -EINVAL);
	assert_int_equal(json_parse_pieces(parser, &arena, NULL, 0), -EINVAL);
	assert_int_equal(json_parse_copy(parser, &arena, slice_of(large, sizeof(large))), -ENOMEM);
}

static void test_edited_copy_leaves_the_original(void **)
{
	struct json_edits edits;

	assert_int_equal(json_parse_copy(parser, &arena, SLICE("[1,2]")), 0);
	json_edits_init(&edits);
	json_replace(&edits, parser, json_first(parser, 0), SLICE("null"));
	assert_true(slice_equal(json_edited_copy(&edits, json_document(parser), &arena), SLICE("[null,2]")));
	assert_true(slice_equal(json_document(parser), SLICE("[1,2]")));
}

static void test_generation_counts_failed_parses_too(void **)
{
	static const char too_large[DOCUMENT_BYTES + 1];
	const struct slice documents[] = {
		SLICE("{}"), SLICE("{}"), SLICE("{"), SLICE(""), slice_of(too_large, sizeof(too_large))};
	uint64_t generation = json_generation(parser);

	for (size_t i = 0; i < countof(documents); i++) {
		assert_int_equal(json_parse_copy(parser, &arena, documents[i]) == 0, i < 2);
		assert_int_equal(json_generation(parser), generation + i + 1);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_pieces_are_joined_and_copied, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_bad_json_differs_from_no_memory, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_edited_copy_leaves_the_original, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_generation_counts_failed_parses_too, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
