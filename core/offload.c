/* Jobs as messages to another thread and back: see offload.h. */
#include "core/offload.h"

#include "core/spawner.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { RING_ENTRIES = 64, RING_BUFFERS = 2, RING_BUFFER_BYTES = 4096 };

int offload_open(struct offload *offload, unsigned count, struct spawner *spawner, unsigned ring_without, char *why,
	size_t why_bytes)
{
	struct shard_options options = {.name = "offload",
		.cpu = -1,
		.ring = {.entry_count = RING_ENTRIES,
			.buffer_count = RING_BUFFERS,
			.buffer_bytes = RING_BUFFER_BYTES,
			.without = ring_without}};
	int err;

	offload->threads = calloc(count, sizeof(*offload->threads));
	offload->paces = calloc(count, sizeof(*offload->paces));
	err = offload->threads && offload->paces ? 0 : -ENOMEM;
	for (; !err && options.index < count; options.index++) {
		err = shard_open(&offload->threads[options.index], &options, why, why_bytes);
		if (err)
			return err;
		offload->count++;
		pace_init(&offload->paces[options.index], &offload->threads[options.index]);
		err = spawner_defer(spawner, &offload->threads[options.index]);
	}
	if (err)
		snprintf(why, why_bytes, "cannot start a thread for large bodies: %s", strerror(-err));
	return err;
}

void offload_stop(struct offload *offload)
{
	for (unsigned i = 0; i < offload->count; i++)
		shard_end(&offload->threads[i]);
}

void offload_close(struct offload *offload)
{
	for (unsigned i = 0; i < offload->count; i++)
		shard_close(&offload->threads[i]);
	free(offload->threads);
	free(offload->paces);
}

DEFINE_REPLY(finish, struct offload_job, message)

static void run(struct letter *message)
{
	struct offload_job *job = container_of(message, struct offload_job, message);
	bool replies = job->done != NULL;

	job->run(job);
	if (!replies)
		return;
	shard_send(job->shard, message, finish, NULL); /* a wake-up through the ring would wait for the next jobs */
}

void offload_start(const struct offload *offload, struct shard *shard, struct offload_job *job)
{
	job->shard = shard;
	shard_send(offload_thread(offload, shard), &job->message, run, shard);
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

	job->run(job);
	shard_send(job->shard, &job->message, on_returned, NULL);
}

static void on_arrived(struct letter *message)
{
	struct offload_job *job = container_of(message, struct offload_job, message);

	assert_on_shard(job->thread_pace->shard);
	take_turn(job, job->thread_pace, run_in_turn);
}

void offload_start_for(
	const struct offload *offload, struct pace *pace, struct fair_owner owner, struct offload_job *job)
{
	job->shard = pace->shard;
	job->owner = owner;
	job->shard_pace = pace;
	job->thread_pace = &offload->paces[pace->shard->index % offload->count];
	job->work.run = NULL;
	shard_send(offload_thread(offload, pace->shard), &job->message, on_arrived, pace->shard);
}
