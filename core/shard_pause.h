/* Blocking calls into a running shard, for the control thread's rare work. The simulation does not use them. */
#ifndef CORE_SHARD_PAUSE_H
#define CORE_SHARD_PAUSE_H

#include "core/shard.h"

#include <semaphore.h>

/* Returns when `function` has run in the shard's thread. */
void shard_call(struct shard *shard, void (*function)(void *context), void *context);

struct shard_pause {
	struct letter message;
	struct shard *shard;
	sem_t reached, resumed;
};

/* Between these two calls the shard's thread is blocked, and the caller owns all of its data except the ring. */
void shard_pause(struct shard *shard, struct shard_pause *pause);
void shard_resume(struct shard_pause *pause);

#endif
