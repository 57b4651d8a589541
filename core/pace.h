/*
 * Keeps the turns of a shard short, whatever callers send. Work begins at once while the turn is young and nobody
 * waits. Otherwise it is postponed. Each later turn then does postponed work for PACE_TURN_NS, in the order of fair.h,
 * and the shard reads its sockets and its mailbox in between.
 *
 * Work is never interrupted, so a turn also lasts as long as its last piece. It belongs to the shard's thread.
 */
#ifndef CORE_PACE_H
#define CORE_PACE_H

#include "core/clock.h"
#include "core/fair.h"
#include "core/shard.h"

#define PACE_TURN_NS (2 * NS_PER_MS)

/* Embedded in its owner, which withdraws it before it dies. Zeroed is valid. */
struct paced_work {
	struct fair_waiter waiter;
	void (*run)(struct paced_work *work); /* NULL: it is not postponed */
};

struct pace {
	struct shard *shard;
	uint64_t until_ns; /* how long postponed work may go on; 0: none is running */
	/* A letter to the shard itself, and no turn hook, so that what the work writes is sent in the same turn. */
	struct letter letter;
	bool posted;
	bool rests; /* the turn that postponed the first work has had its time */
	struct fair fair;
};

void pace_init(struct pace *pace, struct shard *shard); /* takes zeroed memory */

static inline bool pace_is_behind(const struct pace *pace)
{
	return pace->fair.count > 0;
}

/* Whether work may begin now. Postponed work asks too, before each piece after its first. */
static inline bool pace_has_time(const struct pace *pace)
{
	if (pace->until_ns)
		return clock_monotonic_ns() < pace->until_ns;
	return !pace_is_behind(pace) && clock_monotonic_ns() - shard_now_ns(pace->shard) < PACE_TURN_NS;
}

static inline bool pace_is_postponed(const struct paced_work *work)
{
	return work->run != NULL;
}

/* run() follows, but never from inside this call. It may free the work, or postpone it again. */
void pace_postpone(
	struct pace *pace, struct fair_owner owner, struct paced_work *work, void (*run)(struct paced_work *work));
void pace_withdraw(struct pace *pace, struct paced_work *work); /* does nothing unless it is postponed */

#endif
