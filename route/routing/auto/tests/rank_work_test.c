/* A decision grows no faster than its candidates, in whatever order they are declared. */
#include "core/tests/count_work.h"
#include "route/routing/auto/rank.c" /* NOLINT(bugprone-suspicious-include) */

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <cmocka.h>

enum { FEW = 256, MANY = 4096, TAKEN = 8 };

/* An odd stride gives each place once; place 0 is the best in every respect. */
static unsigned long work_among(unsigned count, unsigned stride, enum route_priority priority)
{
	static struct model_settings settings[MANY];
	static struct rank_model models[MANY];
	struct ranking ranking;

	for (unsigned i = 0; i < count; i++) {
		unsigned place = i * stride % count;

		settings[i] = (struct model_settings){.price.known = true, .quality_milli = MANY - place};
		models[i] = (struct rank_model){&settings[i], place, place, VERDICT_CHOSEN, 0};
	}
	functions_entered = 0;
	ranking = ranking_open(models, rank_judge(models, count, &(struct rank_rules){.priority = priority}), priority);
	for (unsigned place = 0; place < TAKEN; place++)
		assert_int_equal(ranking_take(&ranking)->cost_nusd, place);
	return functions_entered;
}

static void work_is_linear(void **)
{
	static const unsigned strides[] = {1, MANY - 1, 1597};
	static const enum route_priority priorities[] = {PRIORITY_COST, PRIORITY_LATENCY, PRIORITY_QUALITY};

	for (unsigned s = 0; s < 3; s++)
		for (unsigned p = 0; p < 3; p++)
			assert_in_range(work_among(MANY, strides[s], priorities[p]), MANY,
				MANY / FEW * work_among(FEW, strides[s], priorities[p]));
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(work_is_linear)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
