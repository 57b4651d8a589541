/* assert_on_shard() between real threads: this one turns a worker's shard, and an offload thread serves it. */
#include "core/offload.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "core/tests/child.h"

static struct {
	struct shard worker;
	struct pace pace;
	struct offload offload;
	struct offload_job job;
	const struct shard *ran_on, *done_on;
} world;

static void run(struct offload_job *)
{
	world.ran_on = shard_current;
}

static void done(struct offload_job *)
{
	world.done_on = shard_current;
}

/* Returns once the job has been on the offload thread and is back. */
static void start_and_do_job(void)
{
	const struct shard_options options = {
		.name = "worker", .cpu = -1, .ring = {.entry_count = 8, .buffer_count = 2, .buffer_bytes = 256}};
	char why[256];

	memset(&world, 0, sizeof(world));
	if (shard_open(&world.worker, &options, why, sizeof(why)) < 0 || ring_enable(world.worker.ring) < 0 ||
		offload_open(&world.offload, 1, NULL, 0, why, sizeof(why)) < 0)
		exit(EXIT_FAILURE);
	pace_init(&world.pace, &world.worker);
	world.job = (struct offload_job){.run = run, .done = done};
	offload_start_for(&world.offload, &world.pace, (struct fair_owner){1, 1, 0}, &world.job);
	while (!world.done_on)
		shard_turn(&world.worker, shard_sleep(&world.worker));
}

/* The thread opens all earlier letters before it ends. */
static void stop(void)
{
	offload_stop(&world.offload);
	offload_close(&world.offload);
	shard_close(&world.worker);
}

static void each_handler_runs_on_its_own_thread(void **)
{
	start_and_do_job();
	assert_ptr_equal(world.ran_on, world.offload.lanes[0].thread);
	assert_ptr_equal(world.done_on, &world.worker);
	stop();
}

/* The letter that has come back still names the worker's handler. */
static void post_reply_to_offload_thread(void)
{
	start_and_do_job();
	shard_post(&world.offload.threads[0], &world.job.message, NULL);
	stop();
}

static void a_handler_on_the_wrong_thread_aborts(void **)
{
	assert_child_aborts(post_reply_to_offload_thread, "on_returned", "shard_is_ours(job->shard)");
}

static void a_running_shard_is_ours_only_after_it_has_ended(void **)
{
	start_and_do_job();
	assert_false(shard_is_ours(&world.offload.threads[0]));
	offload_stop(&world.offload);
	assert_true(shard_is_ours(&world.offload.threads[0]));
	stop();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_handler_on_the_wrong_thread_aborts),
		cmocka_unit_test(each_handler_runs_on_its_own_thread),
		cmocka_unit_test(a_running_shard_is_ours_only_after_it_has_ended),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
