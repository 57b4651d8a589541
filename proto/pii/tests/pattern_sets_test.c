/* The order in which sets are compiled. A stand-in for patterns.c ends a compile only when the test lets it. */
#include "proto/pii/patterns.h"

#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>
#include <cmocka.h>

enum { MEMORY_BYTES = 1 << 20, HANG_S = 60 };

static struct config_memory memory;
static atomic_uint stuck, last_serial;
static atomic_bool released;

bool patterns_build(struct patterns *patterns, const char *const *expressions, unsigned, enum pattern_use)
{
	if (strstr(expressions[0], "stuck")) {
		stuck++;
		while (!released)
			usleep(1000);
	}
	patterns->serial = ++last_serial;
	return true;
}

void patterns_unbuild(struct patterns *)
{
}

static const struct patterns *queued(const char *expression)
{
	struct pattern_problem problem;
	const struct patterns *patterns = patterns_share(&expression, 1, PATTERNS_PRESENCE, &memory, &problem);

	patterns_compile_later(patterns, true);
	return patterns;
}

static uint64_t turn_of(const struct patterns *patterns)
{
	while (patterns->state == PATTERNS_PENDING)
		sched_yield();
	return patterns->serial;
}

static void test_a_set_waits_only_for_its_like_and_a_hurried_one_goes_first(void **)
{
	const struct patterns *costly, *early, *late;

	config_memory_init(&memory, MEMORY_BYTES);
	costly = queued("stuck.{400}");
	assert_int_equal(turn_of(queued("heavy.{100}")), 1);
	queued("stuck.{100}");
	assert_int_equal(turn_of(queued("light")), 2);
	while (stuck < 2)
		sched_yield();
	early = queued("early.{100}");
	late = queued("late.{100}");
	patterns_hurry(late);
	patterns_hurry(costly); /* which is under way */
	released = true;
	assert_true(turn_of(late) < turn_of(early));
	assert_true(turn_of(costly) > 2);
	config_memory_fini(&memory);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_set_waits_only_for_its_like_and_a_hurried_one_goes_first)};

	alarm(HANG_S);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
