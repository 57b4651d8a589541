/* Rows of sums from several nodes. */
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

/* Each figure has another value, so two rows of the table cannot share a place unnoticed. */
static void every_figure_is_read_added_and_printed(void **)
{
	const char *row =
		"{\"requests\":1,\"prompt_tokens\":2,\"completion_tokens\":3,\"spend_usd\":40000000.000000001,"
		"\"cache_savings_usd\":5,\"cache_cost_usd\":6,\"routing_savings_usd\":-7,\"routing_cost_usd\":8,"
		"\"prompt_cache_savings_usd\":9,\"savings_usd\":-7,\"errors\":10,\"deleted\":11,\"cached_tokens\":12,"
		"\"cache_write_tokens\":13,\"prompt_cache_miss_usd\":0.14,\"of_a_later_release\":15}";

	expect_sum((const char *[]){row, row, NULL},
		"\"requests\":2,\"prompt_tokens\":4,\"completion_tokens\":6,\"spend_usd\":80000000.000000002,"
		"\"cache_savings_usd\":10,\"cache_cost_usd\":12,\"routing_savings_usd\":-14,\"routing_cost_usd\":16,"
		"\"prompt_cache_savings_usd\":18,\"savings_usd\":-14,\"errors\":20,\"deleted\":22,\"cached_tokens\":24,"
		"\"cache_write_tokens\":26,\"prompt_cache_miss_usd\":0.28");
}

static void a_row_without_spend_gets_no_savings(void **)
{
	expect_sum((const char *[]){"{\"requests\":2,\"errors\":1}", NULL}, "\"requests\":2,\"errors\":1");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_figure_is_read_added_and_printed),
		cmocka_unit_test(a_row_without_spend_gets_no_savings),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
