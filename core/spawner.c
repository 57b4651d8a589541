/* Threads that start on demand: see spawner.h. shard_post() sends the letter that asks for one. */
#include "core/spawner.h"

#include "core/clock.h"
#include "core/log.h"
#include "core/shard_pause.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

enum { RING_ENTRIES = 8, RING_BUFFERS = 2, RING_BUFFER_BYTES = 256 };

#define RETRY_NS NS_PER_S

static void warn(const struct spawner *spawner, const struct shard *shard, int error)
{
	const struct log_field fields[] = {
		LOG_TEXT("thread", slice_of_string(shard->name)), LOG_TEXT("error", slice_of_string(strerror(-error)))};

	if (spawner->log)
		log_say(spawner->log, LOG_ERROR, "a thread cannot be started; its work waits", fields, countof(fields));
}

/*
 * A failure is logged, and tried again each second. Until then the thread's work and a shutdown wait, and backups and
 * upgrades are refused.
 */
static void try_start(struct timer *retry)
{
	struct shard *shard = container_of(retry, struct shard, deferred.retry), *own = shard->deferred.spawner;
	int rc = shard->running ? 0 : shard_start(shard);

	assert_on_shard(own);
	if (rc == 0)
		return;
	warn(container_of(own, struct spawner, shard), shard, rc);
	timer_arm(&own->timers, retry, shard_now_ns(own) + RETRY_NS);
}

static void on_asked(struct letter *letter)
{
	try_start(&container_of(letter, struct deferred_start, letter)->retry);
}

int spawner_open(struct spawner *spawner, struct log *log, uint32_t ring_without, char *why, size_t why_bytes)
{
	const struct shard_options options = {.name = "spawner",
		.cpu = -1,
		.ring = {.entry_count = RING_ENTRIES,
			.buffer_count = RING_BUFFERS,
			.buffer_bytes = RING_BUFFER_BYTES,
			.without = ring_without}};
	int rc = shard_open(&spawner->shard, &options, why, why_bytes);

	if (rc < 0)
		return rc;
	spawner->log = log ? log_writer_open(log) : NULL;
	rc = log && !spawner->log ? -ENOMEM : shard_start(&spawner->shard);
	if (rc < 0)
		snprintf(why, why_bytes, "cannot start a thread: %s", strerror(-rc));
	return rc;
}

int spawner_defer(struct spawner *spawner, struct shard *shard)
{
	if (!spawner)
		return shard_start(shard);
	shard->deferred.spawner = &spawner->shard;
	shard->deferred.letter.open = on_asked;
	timer_init(&shard->deferred.retry, try_start);
	shard->deferred.next = spawner->deferred;
	spawner->deferred = shard;
	mailbox_sleep(&shard->mailbox); /* so that the first sender wakes it */
	return 0;
}

struct urgent_start {
	struct shard *shard;
	bool running;
};

static void start_urgently(void *context)
{
	struct urgent_start *start = context;

	atomic_store(&start->shard->deferred.asked, true); /* first: from now on, senders wake the shard itself */
	try_start(&start->shard->deferred.retry);
	start->running = start->shard->running;
}

bool spawner_start_now(struct shard *shard)
{
	struct urgent_start start = {.shard = shard, .running = true};

	if (shard->deferred.spawner)
		shard_call(shard->deferred.spawner, start_urgently, &start);
	return start.running;
}

void spawner_stop(struct spawner *spawner)
{
	if (!spawner->shard.running)
		return;
	shard_stop(&spawner->shard);
	shard_join(&spawner->shard);
	for (struct shard *shard = spawner->deferred; shard; shard = shard->deferred.next) {
		int rc;

		atomic_store(&shard->deferred.asked, true);
		timer_disarm(&spawner->shard.timers, &shard->deferred.retry);
		rc = shard->running ? 0 : shard_start(shard);
		if (rc < 0)
			warn(spawner, shard, rc);
	}
}

void spawner_close(struct spawner *spawner)
{
	if (spawner->shard.ring)
		shard_close(&spawner->shard);
}
