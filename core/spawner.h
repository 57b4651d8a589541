/*
 * Makes the thread of a service when its first letter comes, so that a feature which nobody uses has none. The spawner
 * is a thread of its own: a sender must not wait for the kernel, and a new thread inherits its maker's pinning and
 * priority. The service's ring exists from the start, because the seccomp filter allows no new ones.
 */
#ifndef CORE_SPAWNER_H
#define CORE_SPAWNER_H

#include "core/shard.h"

struct log;
struct log_writer;

struct spawner {
	struct shard shard;
	struct shard *deferred; /* linked by deferred.next */
	struct log_writer *log; /* NULL: no log */
};

/* `spawner` must be zeroed, and `log` may be NULL. Stop and close it even if this fails. */
int spawner_open(struct spawner *spawner, struct log *log, uint32_t ring_without, char *why, size_t why_bytes);

/*
 * Replaces shard_start(), before any other thread knows the shard, which must stay open until spawner_stop(). Letters
 * wait while no thread can be made. It cannot fail, except with a NULL spawner: that starts the thread at once.
 */
int spawner_defer(struct spawner *spawner, struct shard *shard);

/* Whether nobody has asked for the shard's thread so far. Any thread. */
static inline bool spawner_is_unused(const struct shard *shard)
{
	return shard->deferred.spawner && !atomic_load(&shard->deferred.asked);
}

/* Blocks until the shard has its thread, for a caller of shard_pause.h. False: no thread can be made at the moment. */
bool spawner_start_now(struct shard *shard);

/* Starts the remaining threads, so that all open their last letters and stop alike. Only then may `running` be read. */
void spawner_stop(struct spawner *spawner);
void spawner_close(struct spawner *spawner); /* after all threads have stopped */

#endif
