/* Jobs as messages to another thread and back: see offload.h. */
#include "core/offload.h"

#include "core/spawner.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { RING_ENTRIES = 64, RING_BUFFERS = 2, RING_BUFFER_BYTES = 4096 };
enum { TEAM_LANES = 2 };

/* Only a group's first lane is used so often that it pays to keep large blocks. */
static int open_thread(struct offload *offload, struct shard_options *options, char *why, size_t why_bytes)
{
	unsigned index = options->index = offload->open_count;
	struct shard *thread = &offload->threads[index];
	struct offload_lane *lane = index < offload->count ? NULL : &offload->lanes[index - offload->count];
	int err = shard_open(thread, options, why, why_bytes);

	if (err)
		return err;
	offload->open_count++;
	if (lane) {
		lane->thread = thread;
		lane->number = (index - offload->count) % OFFLOAD_LANES;
		pace_init(&lane->pace, thread);
	}
	if (!lane || lane->number) {
		large_pool_fini(&thread->arenas.large);
		thread->arenas.large = (struct large_pool){0};
	}
	return 0;
}

int offload_open(struct offload *offload, unsigned count, struct spawner *spawner, unsigned ring_without, char *why,
	size_t why_bytes)
{
	struct shard_options options = {.name = "offload",
		.cpu = -1,
		.ring = {.entry_count = RING_ENTRIES,
			.buffer_count = RING_BUFFERS,
			.buffer_bytes = RING_BUFFER_BYTES,
			.without = ring_without}};
	unsigned thread_count = count * (1 + OFFLOAD_LANES);
	int err;

	offload->count = count;
	offload->threads = calloc(thread_count, sizeof(*offload->threads));
	offload->lanes = calloc((size_t)count * OFFLOAD_LANES, sizeof(*offload->lanes));
	err = offload->threads && offload->lanes ? 0 : -ENOMEM;
	while (!err && offload->open_count < thread_count) {
		err = open_thread(offload, &options, why, why_bytes);
		if (err)
			return err;
		err = spawner_defer(spawner, &offload->threads[options.index]);
	}
	if (err)
		snprintf(why, why_bytes, "cannot start a thread for large bodies: %s", strerror(-err));
	return err;
}

void offload_stop(struct offload *offload)
{
	for (unsigned i = 0; i < offload->open_count; i++)
		shard_end(&offload->threads[i]);
}

void offload_close(struct offload *offload)
{
	for (unsigned i = 0; i < offload->open_count; i++)
		shard_close(&offload->threads[i]);
	free(offload->threads);
	free(offload->lanes);
}

DEFINE_REPLY(finish, struct offload_job, message)

static void run(struct letter *message)
{
	struct offload_job *job = container_of(message, struct offload_job, message);
	struct offload_lane *lane = job->lane;
	bool replies = job->done != NULL;

	job->run(job);
	if (lane)
		lane->job_count--;
	if (!replies)
		return;
	shard_send(job->shard, message, finish, NULL); /* a wake-up through the ring would wait for the next jobs */
}

void offload_start(const struct offload *offload, struct shard *shard, struct offload_job *job)
{
	job->shard = shard;
	job->lane = NULL;
	shard_send(offload_thread(offload, shard), &job->message, run, shard);
}

void offload_start_in(struct offload_lane *lane, struct shard *shard, struct offload_job *job)
{
	job->shard = shard;
	job->lane = lane;
	lane->job_count++;
	shard_send(lane->thread, &job->message, run, shard);
}

/* ---- choosing a lane ---- */

static bool take_if_free(struct offload_lane *lane, struct fair_owner owner, uint64_t now_ns)
{
	unsigned none = 0;

	if (!atomic_compare_exchange_strong(&lane->job_count, &none, 1))
		return false;
	lane->workspace = owner.group;
	lane->team = owner.team;
	lane->key = owner.member;
	lane->since_ns = now_ns;
	return true;
}

static struct offload_lane *join(struct offload_lane *lane)
{
	lane->job_count++;
	return lane;
}

/* A job that began long ago is likely to go on for long. `best` may be NULL. */
static struct offload_lane *younger(struct offload_lane *best, struct offload_lane *lane)
{
	return !best || lane->since_ns > best->since_ns ? lane : best;
}

/*
 * A team's second lane spares its other keys the wait for one key's long job. It is never the last free one. The shards
 * of a group choose without a lock. A choice that is out of date is only slower.
 */
static struct offload_lane *choose_lane(struct offload_lane *lanes, struct fair_owner owner, uint64_t now_ns)
{
	struct offload_lane *of_team = NULL, *of_workspace = NULL, *any = NULL;
	unsigned team_count = 0, workspace_count = 0, free_count = 0;
	bool may_take;

	for (struct offload_lane *lane = lanes; lane < lanes + OFFLOAD_LANES; lane++) {
		const bool is_free = !lane->job_count;

		any = younger(any, lane);
		free_count += is_free;
		if (is_free || lane->workspace != owner.group)
			continue;
		of_workspace = younger(of_workspace, lane);
		workspace_count++;
		if (lane->team != owner.team)
			continue;
		if (lane->key == owner.member)
			return join(lane);
		of_team = younger(of_team, lane);
		team_count++;
	}
	may_take = workspace_count < OFFLOAD_LANES - 1 && (!team_count || (team_count < TEAM_LANES && free_count > 1));
	for (unsigned i = 0; i < OFFLOAD_LANES && may_take; i++)
		if (take_if_free(&lanes[i], owner, now_ns))
			return &lanes[i];
	return join(of_team ? of_team : of_workspace ? of_workspace : any);
}

/* ---- a caller's job ---- */

static void take_turn(struct offload_job *job, struct pace *pace, void (*step)(struct paced_work *work))
{
	if (pace_has_time(pace))
		step(&job->work);
	else
		pace_postpone(pace, job->owner, &job->work, step);
}

static void finish_in_turn(struct paced_work *work)
{
	struct offload_job *job = container_of(work, struct offload_job, work);

	job->done(job);
}

static void on_returned(struct letter *message)
{
	struct offload_job *job = container_of(message, struct offload_job, message);

	assert_on_shard(job->shard);
	take_turn(job, job->shard_pace, finish_in_turn);
}

static void run_in_turn(struct paced_work *work)
{
	struct offload_job *job = container_of(work, struct offload_job, work);

	job->lane->since_ns = clock_monotonic_ns();
	job->run(job);
	job->lane->job_count--;
	shard_send(job->shard, &job->message, on_returned, NULL);
}

static void on_arrived(struct letter *message)
{
	struct offload_job *job = container_of(message, struct offload_job, message);

	assert_on_shard(job->lane->thread);
	take_turn(job, &job->lane->pace, run_in_turn);
}

void offload_start_for(
	const struct offload *offload, struct pace *pace, struct fair_owner owner, struct offload_job *job)
{
	job->shard = pace->shard;
	job->owner = owner;
	job->shard_pace = pace;
	job->lane = choose_lane(offload_lanes(offload, pace->shard), owner, shard_now_ns(pace->shard));
	job->work.run = NULL;
	shard_send(job->lane->thread, &job->message, on_arrived, pace->shard);
}
