/*
 * Threads for work that would block a shard too long. They are shards without sockets, so the simulation runs them like
 * any other. Each shard always uses the same thread, and its jobs run in the order in which they were started.
 */
#ifndef CORE_OFFLOAD_H
#define CORE_OFFLOAD_H

#include "core/shard.h"

struct spawner;

struct offload {
	struct shard *threads;
	unsigned count;
};

/* A job is embedded in its owner's struct, which must live until done() is called. */
struct offload_job {
	struct letter message;
	struct shard *shard;
	void (*run)(struct offload_job *job);  /* runs on the offload thread */
	void (*done)(struct offload_job *job); /* runs on the shard; if NULL, run() frees the job */
};

/* `offload` must be zeroed. Stop and close it even if this fails. */
int offload_open(struct offload *offload, unsigned count, struct spawner *spawner, unsigned ring_without, char *why,
	size_t why_bytes);
void offload_stop(struct offload *offload); /* Call after the shards have stopped and before they are closed. */
void offload_close(struct offload *offload);

static inline struct shard *offload_thread(const struct offload *offload, const struct shard *shard)
{
	return &offload->threads[shard->index % offload->count];
}

void offload_start(const struct offload *offload, struct shard *shard, struct offload_job *job);

#endif
