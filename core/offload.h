/*
 * Threads for work that would block a shard too long. They are shards without sockets, so the simulation runs them like
 * any other, and each starts with its first job. Each shard always uses the same group of them.
 *
 * A job cannot be interrupted, since much of it is a library's. So callers' jobs run in lanes, and the kernel shares
 * the processors between those. A key takes one lane at a time, a team two and a workspace never all. So no job,
 * however long, is in another key's way while lanes are left. Within a lane, callers take turns as pace.h says.
 *
 * Each group has one more thread for the jobs that are no caller's, which run in the order in which they were started.
 */
#ifndef CORE_OFFLOAD_H
#define CORE_OFFLOAD_H

#include "core/pace.h"

struct spawner;

enum { OFFLOAD_LANES = 4 }; /* of a group */

struct offload_lane {
	struct shard *thread;
	unsigned number;                       /* within its group */
	_Atomic unsigned job_count;            /* 0: it is free, and the next four mean nothing */
	_Atomic uint64_t workspace, team, key; /* who took it when it was last free */
	_Atomic uint64_t since_ns;             /* when its present job began */
	struct pace pace;
};

struct offload {
	struct shard *threads;      /* first the one of each group that is no lane */
	unsigned count;             /* of groups */
	struct offload_lane *lanes; /* OFFLOAD_LANES for each group */
	unsigned open_count;        /* of threads */
};

/* A job is embedded in its owner's struct, which must live until done() is called. */
struct offload_job {
	struct letter message;
	struct shard *shard;
	void (*run)(struct offload_job *job);  /* runs on the offload thread */
	void (*done)(struct offload_job *job); /* runs on the shard; if NULL, run() frees the job */
	struct offload_lane *lane;             /* where it runs; NULL: in none */
	/* These belong to offload_start_for(). */
	struct fair_owner owner;
	struct pace *shard_pace;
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

static inline struct offload_lane *offload_lanes(const struct offload *offload, const struct shard *shard)
{
	return &offload->lanes[(size_t)(shard->index % offload->count) * OFFLOAD_LANES];
}

void offload_start(const struct offload *offload, struct shard *shard, struct offload_job *job);
void offload_start_in(struct offload_lane *lane, struct shard *shard, struct offload_job *job); /* to free its memory */

/* For a caller's job, which has a done(). Both it and run() wait for the owner's turn. `pace` is the shard's. */
void offload_start_for(
	const struct offload *offload, struct pace *pace, struct fair_owner owner, struct offload_job *job);

#endif
