/* Which lane a caller's job gets. No thread starts, so a job keeps its lane until the test runs it. */
#include "core/offload.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define SPEC(test) static void test(void **state __attribute__((unused)))
#define TEST(test) cmocka_unit_test_setup(test, set_up)

enum { JOBS_MAX = 16 };

static struct {
	struct shard shard, threads[OFFLOAD_LANES];
	struct offload_lane lanes[OFFLOAD_LANES];
	struct offload offload;
	struct pace pace;
	struct offload_job jobs[JOBS_MAX];
	unsigned job_count;
} world;

static void do_nothing(struct offload_job *)
{
}

static int set_up(void **)
{
	memset(&world, 0, sizeof(world));
	mailbox_init(&world.shard.mailbox);
	pace_init(&world.pace, &world.shard);
	for (unsigned i = 0; i < OFFLOAD_LANES; i++) {
		mailbox_init(&world.threads[i].mailbox);
		world.lanes[i].thread = &world.threads[i];
		world.lanes[i].number = i;
		pace_init(&world.lanes[i].pace, &world.threads[i]);
	}
	world.offload = (struct offload){.count = 1, .lanes = world.lanes};
	return 0;
}

static unsigned lane_of_key(uint64_t workspace, uint64_t team, uint64_t key)
{
	struct offload_job *job = &world.jobs[world.job_count++];

	*job = (struct offload_job){.run = do_nothing, .done = do_nothing};
	world.shard.now_ns++;
	offload_start_for(&world.offload, &world.pace, (struct fair_owner){workspace, key, team}, job);
	return job->lane->number;
}

static unsigned lane_of(uint64_t workspace, uint64_t team)
{
	return lane_of_key(workspace, team, team);
}

static void run_lane(unsigned number)
{
	while (world.lanes[number].job_count)
		mailbox_open_all(&world.threads[number].mailbox);
}

SPEC(a_team_takes_a_second_lane_for_another_key_and_no_third)
{
	assert_int_equal(lane_of_key(1, 1, 1), 0);
	assert_int_equal(lane_of_key(1, 1, 2), 1);
	assert_int_equal(lane_of_key(1, 1, 3), 1);
	assert_int_equal(lane_of_key(1, 1, 1), 0);
	assert_int_equal(lane_of_key(1, 2, 4), 2);
	assert_int_equal(lane_of_key(1, 2, 5), 2);
	assert_int_equal(lane_of_key(2, 1, 6), 3);
}

SPEC(a_second_lane_is_never_the_last_free_one)
{
	for (unsigned workspace = 1; workspace < OFFLOAD_LANES; workspace++)
		lane_of(workspace, 1);
	assert_int_equal(lane_of_key(1, 1, 2), 0);
	assert_int_equal(lane_of(OFFLOAD_LANES, 1), OFFLOAD_LANES - 1);
}

SPEC(a_key_keeps_to_one_lane)
{
	assert_int_equal(lane_of(1, 1), 0);
	assert_int_equal(lane_of(1, 1), 0);
	assert_int_equal(lane_of(1, 2), 1);
	assert_int_equal(lane_of(2, 1), 2);
	assert_int_equal(lane_of(1, 2), 1);
}

SPEC(a_workspace_leaves_a_lane_to_the_others)
{
	for (unsigned team = 1; team <= 2 * OFFLOAD_LANES; team++)
		assert_in_range(lane_of(1, team), 0, OFFLOAD_LANES - 2);
	assert_int_equal(lane_of(2, 1), OFFLOAD_LANES - 1);
}

SPEC(without_a_free_lane_a_job_joins_the_one_that_began_last)
{
	for (unsigned workspace = 1; workspace <= OFFLOAD_LANES; workspace++)
		lane_of(workspace, 1);
	run_lane(1);
	assert_int_equal(lane_of(8, 1), 1);
	assert_int_equal(lane_of(9, 1), 1);
	assert_int_equal(lane_of(1, 2), 0); /* but never another workspace's, while its own has one */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_team_takes_a_second_lane_for_another_key_and_no_third),
		TEST(a_second_lane_is_never_the_last_free_one),
		TEST(a_key_keeps_to_one_lane),
		TEST(a_workspace_leaves_a_lane_to_the_others),
		TEST(without_a_free_lane_a_job_joins_the_one_that_began_last),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
