#include "core/shard_pause.h"

#include <assert.h>
#include <errno.h>

struct shard_call {
	struct letter message;
	void (*function)(void *context);
	void *context;
	sem_t done;
};

static void wait_for(sem_t *semaphore)
{
	while (sem_wait(semaphore) < 0)
		assert(errno == EINTR);
}

static void on_call(struct letter *message)
{
	struct shard_call *call = container_of(message, struct shard_call, message);

	call->function(call->context);
	sem_post(&call->done);
}

void shard_call(struct shard *shard, void (*function)(void *context), void *context)
{
	struct shard_call call = {.message.open = on_call, .function = function, .context = context};

	sem_init(&call.done, 0, 0);
	shard_post_surely(shard, &call.message);
	wait_for(&call.done);
	sem_destroy(&call.done);
}

static void on_pause(struct letter *message)
{
	struct shard_pause *pause = container_of(message, struct shard_pause, message);

	sem_post(&pause->reached);
	wait_for(&pause->resumed);
	sem_post(&pause->reached);
}

void shard_pause(struct shard *shard, struct shard_pause *pause)
{
	pause->message.open = on_pause;
	sem_init(&pause->reached, 0, 0);
	sem_init(&pause->resumed, 0, 0);
	shard_post_surely(shard, &pause->message);
	wait_for(&pause->reached);
	pause->shard = shard;
	shard->paused = true;
}

void shard_resume(struct shard_pause *pause)
{
	pause->shard->paused = false;
	sem_post(&pause->resumed);
	wait_for(&pause->reached);
	sem_destroy(&pause->reached);
	sem_destroy(&pause->resumed);
}
