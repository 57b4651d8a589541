/*
 * Threads for work that would hold a shard too long. They are shards without sockets, so the simulation runs them as it
 * runs any other. Each shard always uses the same one, and its jobs run in the order of their start.
 */
#ifndef CORE_OFFLOAD_H
#define CORE_OFFLOAD_H

#include "core/shard.h"

struct offload {
	struct shard *threads;
	unsigned count;
};

/* It lies in its owner's struct, which lives until done() is called. */
struct offload_job {
	struct letter message;
	struct shard *shard;
	void (*run)(struct offload_job *job);  /* on the other thread */
	void (*done)(struct offload_job *job); /* back on the shard; NULL: run() frees the job */
};

/* Of zeroed memory. After a failure it is stopped and closed all the same. */
int offload_open(struct offload *offload, unsigned count, unsigned ring_without, char *why, size_t why_bytes);
void offload_stop(struct offload *offload); /* after the shards have stopped, before they are closed */
void offload_close(struct offload *offload);

static inline struct shard *offload_thread(const struct offload *offload, const struct shard *shard)
{
	return &offload->threads[shard->index % offload->count];
}

void offload_start(const struct offload *offload, struct shard *shard, struct offload_job *job);

#endif
