/* What a request's body goes through beyond its grammar: repeated names and the bound of values. */
#include "proto/json/json.h"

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

static void test_repeats(void **)
{
	expect_once("{\"a\":1,\"a\":2 ,\"a\":[3],\"b\":4}", 2, "{\"a\":1 ,\"b\":4}");
	expect_once("{\"ab\":1,\"a\\u0062\":2}", 1, "{\"ab\":1}");
	expect_once("{\"\\u00e9\":1,\"\xc3\xa9\":2}", 1, "{\"\\u00e9\":1}");
	expect_once("{\"\":1,\"\" :2}", 1, "{\"\":1}");
	expect_once("[{\"a\":{\"b\":1,\"b\":2},\"a\":{\"c\":1,\"c\":2}}]", 3, "[{\"a\":{\"b\":1}}]");
	expect_once("{\"abc\":{\"abc\":1},\"abd\":[\"a\",\"a\"]}", 0, "{\"abc\":{\"abc\":1},\"abd\":[\"a\",\"a\"]}");
}

static void test_repeats_in_objects_of_every_size(void **)
{
	static char members[DOCUMENT_BYTES / 2], twice[DOCUMENT_BYTES], once[DOCUMENT_BYTES];
	int size = 0;

	for (unsigned count = 0; count < 600; count++) {
		size += snprintf(members + size, sizeof(members) - size, ",\"k%u\":0", count);
		snprintf(twice, sizeof(twice), "{%s,\"\\u006b%u\":1}", members + 1, count / 2);
		snprintf(once, sizeof(once), "{%s}", members + 1);
		expect_once(twice, 1, once);
	}
}

static void test_the_bound_of_values_is_exact(void **)
{
	assert_int_equal(parse("{\"a\":[],\"b\":[],\"c\":[]}", 4), 0);
	assert_int_equal(parse("[1,2,3,4]", 4), -ERANGE);
	assert_int_equal(parse("[[],[],[],[],[],[],[],[]]", 4), -ERANGE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_repeats),
		cmocka_unit_test(test_repeats_in_objects_of_every_size),
		cmocka_unit_test(test_the_bound_of_values_is_exact),
	};
	int failed;

	p = json_parser_open(DOCUMENT_BYTES);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	json_parser_close(p);
	return failed;
}
