/* The turns of a shard under a clock that only its work moves. */
#include "core/pace.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define WORK_NS (PACE_TURN_NS / 4)

enum { WORKS = 40, WORKS_A_TURN = PACE_TURN_NS / WORK_NS };

static struct {
	struct shard shard;
	struct pace pace;
	struct paced_work works[WORKS];
	const struct paced_work *done[WORKS];
	unsigned done_count, pieces_left;
	uint64_t now_ns;
} world;

uint64_t clock_monotonic_ns(void)
{
	return world.now_ns;
}

static int start(void **)
{
	memset(&world, 0, sizeof(world));
	world.now_ns = world.shard.now_ns = NS_PER_S;
	mailbox_init(&world.shard.mailbox);
	pace_init(&world.pace, &world.shard);
	return 0;
}

static void run(struct paced_work *work)
{
	world.done[world.done_count++] = work;
	world.now_ns += WORK_NS;
}

static void arrive(unsigned number, uint64_t group)
{
	if (pace_has_time(&world.pace))
		run(&world.works[number]);
	else
		pace_postpone(&world.pace, (struct fair_owner){group, 1, 0}, &world.works[number], run);
}

/* Returns how long the turn took. */
static uint64_t end_turn(void)
{
	uint64_t began_ns = world.shard.now_ns;

	mailbox_open_all(&world.shard.mailbox);
	world.shard.now_ns = world.now_ns;
	return world.now_ns - began_ns;
}

static bool may_sleep(void)
{
	return !atomic_load(&world.shard.mailbox.posted);
}

static void a_flood_is_spread_over_short_turns(void **)
{
	for (unsigned i = 0; i < WORKS; i++)
		arrive(i, 1);
	while (world.done_count < WORKS) {
		assert_false(may_sleep());
		assert_int_equal(end_turn(), PACE_TURN_NS);
	}
	assert_true(may_sleep() && pace_has_time(&world.pace));
}

static void another_owner_goes_next(void **)
{
	for (unsigned i = 1; i < WORKS; i++)
		arrive(i, 1);
	end_turn();
	end_turn();
	arrive(0, 2);
	end_turn();
	assert_ptr_equal(world.done[2 * WORKS_A_TURN], &world.works[0]);
}

static void withdrawn_work_does_not_run(void **)
{
	world.now_ns += PACE_TURN_NS;
	arrive(0, 1);
	pace_withdraw(&world.pace, &world.works[0]);
	pace_withdraw(&world.pace, &world.works[0]);
	end_turn();
	assert_true(may_sleep());
	assert_int_equal(world.done_count, 0);
}

static void run_pieces(struct paced_work *work)
{
	for (; world.pieces_left && pace_has_time(&world.pace); world.pieces_left--)
		run(work);
	if (world.pieces_left)
		pace_postpone(&world.pace, (struct fair_owner){1, 1, 0}, work, run_pieces);
}

static void work_in_pieces_goes_on_in_each_turn(void **)
{
	world.pieces_left = WORKS;
	run_pieces(&world.works[0]);
	for (unsigned i = 0; i < WORKS / WORKS_A_TURN; i++)
		assert_int_equal(end_turn(), PACE_TURN_NS);
	assert_true(may_sleep() && !world.pieces_left);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_flood_is_spread_over_short_turns, start),
		cmocka_unit_test_setup(another_owner_goes_next, start),
		cmocka_unit_test_setup(withdrawn_work_does_not_run, start),
		cmocka_unit_test_setup(work_in_pieces_goes_on_in_each_turn, start),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
