/* A shard in a thread of its own: its loop, from shard_start() to shard_join(). The simulation has another
 * (shard_sim.c). */
#include "core/shard.h"
#include "core/clock.h"
#include "core/heap.h"
#include "core/shard_yield.h"

#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HELD_UP_NS (200 * NS_PER_MS) /* less than the shortest default timeout */
#define GRACE_NS (10 * NS_PER_S)

static void pin(const struct shard *shard)
{
	cpu_set_t set;

	if (shard->cpu < 0)
		return;
	CPU_ZERO(&set);
	CPU_SET((size_t)shard->cpu, &set);
	/* A container may forbid it; the shard then runs wherever it is put. */
	pthread_setaffinity_np(pthread_self(), sizeof(set), &set);
}

/*
 * A turn can be held up, as by a write to a mapped file on a frozen file system. Its calls must not time out for that.
 * For a second afterwards only a much longer turn counts, so that timers expire on a thread whose turns are all long.
 */
static void run_turns(struct shard *shard)
{
	uint64_t last_held_ns = 0, last_ended_ns = 0;

	while (!shard->stopping) {
		uint64_t held_ns;

		shard_turn(shard, shard_sleep(shard));
		held_ns = clock_monotonic_ns() - shard->now_ns;
		if (held_ns < HELD_UP_NS || (shard->now_ns < last_ended_ns + NS_PER_S && held_ns < 2 * last_held_ns))
			continue;
		last_held_ns = held_ns;
		last_ended_ns = shard->now_ns + held_ns;
		timers_postpone(&shard->timers, shard->now_ns, last_ended_ns, GRACE_NS);
	}
}

static void *shard_main(void *argument)
{
	struct shard *shard = argument;
	int rc = ring_enable(shard->ring);

	if (rc < 0) {
		fprintf(stderr, "tollgate: %s: enabling io_uring: %s\n", shard->name, strerror(-rc));
		abort();
	}
	pin(shard);
	heap_enrol_thread();
	shard_begin(shard);
	run_turns(shard);
	return NULL;
}

int shard_start(struct shard *shard)
{
	int rc = pthread_create(&shard->thread, NULL, shard_main, shard);
	char name[16];

	if (rc != 0)
		return -rc;
	shard->running = true;
	snprintf(name, sizeof(name), "%s/%u", shard->name, shard->index % 1000);
	pthread_setname_np(shard->thread, name);
	return 0;
}

void shard_yield(void)
{
	sched_yield();
}

void shard_join(struct shard *shard)
{
	if (!shard->running)
		return;
	pthread_join(shard->thread, NULL);
	shard->running = false;
}
