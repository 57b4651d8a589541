/* How often a job asks its provider. */
#include "route/serve/batches/job.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#define POLL_NS (15 * NS_PER_S)

/* Polls from `now_ns` on for so long, and returns how many of them have asked. */
static unsigned count_questions(struct job *job, uint64_t now_ns, uint64_t span_ns)
{
	unsigned count = 0;

	for (uint64_t end_ns = now_ns + span_ns; now_ns < end_ns; now_ns += POLL_NS) {
		if (job_is_due(job, now_ns)) {
			job->asked_ns = now_ns;
			count++;
		}
	}
	return count;
}

static void a_day_takes_few_questions_until_there_is_news(void **)
{
	struct job job = {.news_ns = 0};

	assert_in_range(count_questions(&job, 0, NS_PER_DAY), 288, 320);
	job.news_ns = NS_PER_DAY;
	assert_int_equal(count_questions(&job, NS_PER_DAY, 8 * POLL_NS), 8);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_day_takes_few_questions_until_there_is_news)};

	return cmocka_run_group_tests_name("pause", tests, NULL, NULL);
}
