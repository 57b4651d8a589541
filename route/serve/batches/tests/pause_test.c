/* How often a job asks its provider. */
#include "route/serve/batches/job.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

static void a_day_takes_few_questions(void **state)
{
	unsigned count = 0;

	(void)state;
	for (uint64_t age_ns = 120 * NS_PER_S; age_ns < NS_PER_DAY; age_ns += job_pause_ns(age_ns), count++)
		assert_true(job_pause_ns(age_ns) <= age_ns / 8 && job_pause_ns(age_ns) <= 300 * NS_PER_S);
	assert_in_range(count, 288, 320);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_day_takes_few_questions)};

	return cmocka_run_group_tests_name("pause", tests, NULL, NULL);
}
