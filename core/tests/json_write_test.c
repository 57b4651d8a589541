/* The writer of JSON: where commas go, and which values are null. */
#include "core/json_write.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_only_the_end_of_a_value_gets_a_comma(void **)
{
	static const struct {
		const char *before, *after;
	} rows[] = {
		{"", "1"},
		{"[", "[1"},
		{"[0,", "[0,1"},
		{"{\"a\":", "{\"a\":1"},
		{"[0", "[0,1"},
		{"[\"[\"", "[\"[\",1"},
		{"[{}", "[{},1"},
		{"[[]", "[[],1"},
		{"[{}\n", "[{}\n,1"},
		{"[{} ", "[{} ,1"},
	};

	for (size_t i = 0; i < countof(rows); i++) {
		char memory[16] = "";
		struct text json = text_over(memory, sizeof(memory) - 1);

		text_string(&json, rows[i].before);
		json_put_u64(&json, NULL, 1);
		assert_string_equal(memory, rows[i].after);
	}
}

static void test_values(void **)
{
	char memory[256] = "";
	struct text json = text_over(memory, sizeof(memory) - 1);

	json_put_object(&json, NULL);
	json_put_strings(&json, "list", (char *const[]){"", "\"", NULL}, 3);
	json_put_text(&json, "text", SLICE_NONE);
	json_put_text_or_null(&json, "none", SLICE_NONE);
	json_put_bool(&json, "flag", false);
	json_put_usd(&json, "usd", -1500000000);
	json_put_time(&json, "time", 0);
	assert_false(json_put_known(&json, "unknown", false));
	assert_true(json_put_known(&json, "known", true));
	text_literal(&json, "1}");
	assert_string_equal(memory,
		"{\"list\":[\"\",\"\\\"\",null],\"text\":\"\",\"none\":null,\"flag\":false,\"usd\":-1.5,"
		"\"time\":\"1970-01-01T00:00:00.000000Z\",\"unknown\":null,\"known\":1}");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_the_end_of_a_value_gets_a_comma),
		cmocka_unit_test(test_values),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
