/* Rows of sums from nodes of different versions. */
#include "route/admin/fanout/sum_row.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

enum { BYTES = 1024 };

/* `rows` ends with NULL. */
static void expect_sum(const char *const *rows, const char *expected)
{
	struct json_parser *json = json_parser_open(BYTES);
	char names[BYTES], printed[BYTES] = "";
	struct text texts = text_over(names, sizeof(names)), out = text_over(printed, sizeof(printed) - 1);
	struct sum_row sum = {.names = SLICE("")}, row;
	struct json_error error;

	for (; *rows; rows++) {
		char memory[BYTES] = ""; /* with the parser's padding */
		struct text padded = text_over(memory, sizeof(memory));

		text_string(&padded, *rows);
		assert_int_equal(json_parse(json, text_slice(&padded), &error), 0);
		assert_true(sum_row_read(&row, json, 0, false, &texts));
		sum_row_add(&sum, &row);
	}
	sum_row_print(&sum, false, &out);
	assert_string_equal(printed, expected);
	json_parser_close(json);
}

static void the_cache_savings_of_an_older_node_count(void **state)
{
	(void)state;
	expect_sum((const char *[]){"{\"spend_usd\":1,\"cache_savings_usd\":0.5}", "{\"spend_usd\":2}", NULL},
		"\"spend_usd\":3,\"cache_savings_usd\":0.5,\"cache_cost_usd\":0,\"routing_savings_usd\":0,"
		"\"routing_cost_usd\":0,\"prompt_cache_savings_usd\":0,\"savings_usd\":0.5");
	expect_sum((const char *[]){"{\"spend_usd\":1,\"cache_savings_usd\":0.5}",
			   "{\"spend_usd\":2,\"cache_savings_usd\":1,\"routing_cost_usd\":3,\"savings_usd\":-2}", NULL},
		"\"spend_usd\":3,\"cache_savings_usd\":1.5,\"cache_cost_usd\":0,\"routing_savings_usd\":0,"
		"\"routing_cost_usd\":3,\"prompt_cache_savings_usd\":0,\"savings_usd\":-1.5");
}

static void a_row_without_spend_gets_no_savings(void **state)
{
	(void)state;
	expect_sum((const char *[]){"{\"requests\":2,\"errors\":1}", NULL}, "\"requests\":2,\"errors\":1");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_cache_savings_of_an_older_node_count),
		cmocka_unit_test(a_row_without_spend_gets_no_savings),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
