/* What a request's body goes through beyond its grammar: repeated names, the bound of values, parsing ahead. */
#include "proto/json/json_ahead.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { DOCUMENT_BYTES = 65536 };

static struct json_parser *p;
static struct json_error error;

static int parse(const char *text, uint32_t values_max)
{
	static char document[DOCUMENT_BYTES];

	snprintf(document, sizeof(document), "%s", text);
	return json_parse_bounded(p, slice_of_string(document), values_max, &error);
}

static void expect_once(const char *text, int repeats, const char *once)
{
	static char copy[DOCUMENT_BYTES];

	assert_int_equal(parse(text, UINT32_MAX), 0);
	assert_int_equal(json_find_repeats(p), repeats);
	copy[json_copy_without_repeats(p, copy)] = '\0';
	assert_string_equal(copy, once);
}

static void test_repeats(void **state)
{
	(void)state;
	expect_once("{\"a\":1,\"a\":2 ,\"a\":[3],\"b\":4}", 2, "{\"a\":1 ,\"b\":4}");
	expect_once("{\"ab\":1,\"a\\u0062\":2}", 1, "{\"ab\":1}");
	expect_once("{\"\\u00e9\":1,\"\xc3\xa9\":2}", 1, "{\"\\u00e9\":1}");
	expect_once("{\"\":1,\"\" :2}", 1, "{\"\":1}");
	expect_once("[{\"a\":{\"b\":1,\"b\":2},\"a\":{\"c\":1,\"c\":2}}]", 3, "[{\"a\":{\"b\":1}}]");
	expect_once("{\"abc\":{\"abc\":1},\"abd\":[\"a\",\"a\"]}", 0, "{\"abc\":{\"abc\":1},\"abd\":[\"a\",\"a\"]}");
}

static void test_repeats_in_objects_of_every_size(void **state)
{
	static char members[DOCUMENT_BYTES / 2], twice[DOCUMENT_BYTES], once[DOCUMENT_BYTES];
	int size = 0;

	(void)state;
	for (unsigned count = 0; count < 600; count++) {
		size += snprintf(members + size, sizeof(members) - size, ",\"k%u\":0", count);
		snprintf(twice, sizeof(twice), "{%s,\"\\u006b%u\":1}", members + 1, count / 2);
		snprintf(once, sizeof(once), "{%s}", members + 1);
		expect_once(twice, 1, once);
	}
}

static void test_the_bound_of_values_is_exact(void **state)
{
	(void)state;
	assert_int_equal(parse("{\"a\":[],\"b\":[],\"c\":[]}", 4), 0);
	assert_int_equal(parse("[1,2,3,4]", 4), -ERANGE);
	assert_int_equal(parse("[[],[],[],[],[],[],[],[]]", 4), -ERANGE);
}

static void test_a_lent_document_outlives_other_parses(void **state)
{
	static const char texts[2][128] = {"[\"a\\n\"]", "[\"b\\n\"]"};
	struct json_ahead *ahead[2];
	uint64_t generation;

	(void)state;
	for (unsigned i = 0; i < 2; i++) {
		ahead[i] = json_ahead_parse(slice_of_string(texts[i]), 2);
		json_ahead_lend(ahead[i], p);
	}
	for (unsigned i = 0; i < 6; i++) {
		if (i % 3 == 0)
			expect_once("{\"a\":1,\"a\":2}", 1, "{\"a\":1}");
		assert_int_equal(
			json_parse_bounded(p, slice_of_string(texts[i % 2]), 0, &error), 0); /* no real parse */
		assert_true(slice_equal(json_string(p, 1), i % 2 ? SLICE("b\n") : SLICE("a\n")));
		assert_int_equal(json_find_repeats(p), 0);
	}
	generation = json_generation(p);
	for (unsigned i = 0; i < 2; i++) {
		json_ahead_withdraw(ahead[i], p);
		json_ahead_free(ahead[i]);
		assert_int_equal(json_generation(p), generation + i);
	}
}

static void test_a_refused_document_may_be_repaired(void **state)
{
	char text[128] = "[1,x]";
	struct json_ahead *ahead = json_ahead_parse(slice_of_string(text), 3);

	(void)state;
	json_ahead_lend(ahead, p);
	assert_int_equal(json_parse(p, slice_of_string(text), &error), -EINVAL);
	text[error.offset] = '2';
	assert_int_equal(json_parse(p, slice_of_string(text), &error), 0);
	json_ahead_withdraw(ahead, p);
	json_ahead_free(ahead);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_repeats),
		cmocka_unit_test(test_repeats_in_objects_of_every_size),
		cmocka_unit_test(test_the_bound_of_values_is_exact),
		cmocka_unit_test(test_a_lent_document_outlives_other_parses),
		cmocka_unit_test(test_a_refused_document_may_be_repaired),
	};
	int failed;

	p = json_parser_open(DOCUMENT_BYTES);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	json_parser_close(p);
	return failed;
}
