/* The trusted clock is slow to accept a jump, and ends up right however the gateway is stopped and started. */
#include "route/control/tenancy/retention/trusted_clock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define HOUR_NS (3600 * NS_PER_S)
#define START_NS (20454 * NS_PER_DAY)

struct world {
	struct trusted_clock clock;
	uint64_t wall_ns;
};

static struct world make_world(void)
{
	return (struct world){{.time_ns = START_NS}, START_NS};
}

/* Returns how far the trusted time is behind after so many hours. */
static uint64_t run(struct world *world, unsigned hours)
{
	trusted_clock_advance(&world->clock, 0, world->wall_ns);
	for (unsigned i = 0; i < hours; i++) {
		world->wall_ns += HOUR_NS;
		trusted_clock_advance(&world->clock, HOUR_NS, world->wall_ns);
	}
	return world->wall_ns - trusted_clock_ns(&world->clock, world->wall_ns);
}

static void a_short_stop_is_made_up_for(void **)
{
	struct world world = make_world();

	assert_int_equal(run(&world, 100), 0);
	world.wall_ns += HOUR_NS;
	assert_int_equal(run(&world, 4), HOUR_NS / 2);
	assert_int_equal(run(&world, 4), 0);
}

static void a_jump_is_believed_after_a_week_and_a_second_one_after_its_own(void **)
{
	struct world world = make_world();

	world.wall_ns += 30 * NS_PER_DAY;
	assert_true(run(&world, 7 * 24 - 1) > 29 * NS_PER_DAY);
	world.wall_ns += 400 * NS_PER_DAY;
	assert_int_equal(run(&world, 1), 400 * NS_PER_DAY);
	assert_true(run(&world, 7 * 24 - 1) > 399 * NS_PER_DAY);
	assert_int_equal(run(&world, 1), 0);
}

static void wrong_clocks_that_are_set_right_do_not_add_up(void **)
{
	struct world world = make_world();

	for (unsigned i = 0; i < 10; i++) {
		world.wall_ns += 400 * NS_PER_DAY;
		assert_true(run(&world, 6 * 24) > 398 * NS_PER_DAY);
		world.wall_ns -= 400 * NS_PER_DAY;
		assert_int_equal(run(&world, 24), 0);
		world.wall_ns -= 400 * NS_PER_DAY;
		assert_int_equal(run(&world, 1), 0);
		world.wall_ns += 400 * NS_PER_DAY;
		assert_int_equal(run(&world, 24), 0);
	}
}

static void a_gateway_that_runs_eight_hours_a_day_stays_within_a_month(void **)
{
	struct world world = make_world();

	for (unsigned day = 0; day < 1000; day++) {
		world.wall_ns += 16 * HOUR_NS;
		assert_true(run(&world, 8) < 30 * NS_PER_DAY);
	}
}

static void a_store_that_began_in_the_future_is_protected_again(void **)
{
	struct world world = make_world();

	world.wall_ns -= 400 * NS_PER_DAY;
	assert_int_equal(run(&world, 7 * 24), 0);
	world.wall_ns += 100 * NS_PER_DAY;
	assert_true(run(&world, 1) > 99 * NS_PER_DAY);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_short_stop_is_made_up_for),
		cmocka_unit_test(a_jump_is_believed_after_a_week_and_a_second_one_after_its_own),
		cmocka_unit_test(wrong_clocks_that_are_set_right_do_not_add_up),
		cmocka_unit_test(a_gateway_that_runs_eight_hours_a_day_stays_within_a_month),
		cmocka_unit_test(a_store_that_began_in_the_future_is_protected_again),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
