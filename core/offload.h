/*
 * Threads for work that would block a shard too long. They are shards without sockets, so the simulation runs them like
 * any other. Each shard always uses the same thread. Callers share it as pace.h says, and a job that is no caller's
 * runs in the order in which it was started.
 */
#ifndef CORE_OFFLOAD_H
#define CORE_OFFLOAD_H

#include "core/pace.h"

struct spawner;

struct offload {
	struct shard *threads;
	unsigned count;
	struct pace *paces; /* of each thread */
};

/* A job is embedded in its owner's struct, which must live until done() is called. */
struct offload_job {
	struct letter message;
	struct shard *shard;
	void (*run)(struct offload_job *job);  /* runs on the offload thread */
	void (*done)(struct offload_job *job); /* runs on the shard; if NULL, run() frees the job */
	/* These belong to offload_start_for(). */
	struct fair_owner owner;
	struct pace *thread_pace, *shard_pace;
	struct paced_work work;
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

/* For a caller's job, which has a done(). Both it and run() wait for the owner's turn. `pace` is the shard's. */
void offload_start_for(
	const struct offload *offload, struct pace *pace, struct fair_owner owner, struct offload_job *job);

#endif
