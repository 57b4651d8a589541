/* The metrics of limits: sums over the shards, and one series for each label value. */
#include "route/metering/limits/limits.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_series(void **)
{
	static const char *const expected[] = {
		"# TYPE tollgate_limit_refusals_total counter\n",
		"tollgate_limit_refusals_total{kind=\"rpm\"} 0\n",
		"tollgate_limit_refusals_total{kind=\"tpm\"} 5\n",
		"tollgate_limit_letters_total 7\n",
		"tollgate_budget_unaccounted_usd{scope=\"endpoint\"} 0",
		"tollgate_budget_unaccounted_usd{scope=\"tag\"} 0",
	};
	static struct limit_shard first, second;
	const void *bases[] = {&first, &second};
	struct limit_book *book = limit_book_open(2);
	char memory[8192] = "";
	struct text text = text_over(memory, sizeof(memory) - 1);

	assert_non_null(book);
	metric_add(&first.metrics.refusals[LIMIT_TPM], 2);
	metric_add(&second.metrics.refusals[LIMIT_TPM], 3);
	metric_add(&second.metrics.messages, 7);
	limit_metrics_print((struct metrics_shards){bases, 2, offsetof(struct limit_shard, metrics)}, book, &text);
	limit_book_close(book);
	for (unsigned i = 0; i < countof(expected); i++)
		if (!strstr(memory, expected[i]))
			fail_msg("missing: %s", expected[i]);
	assert_null(strstr(memory, "=\"\""));
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_series)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
