/* What the folders above see of files and batches: their routes, and each shard's jobs. */
#ifndef ROUTE_SERVE_BATCHES_BATCHES_H
#define ROUTE_SERVE_BATCHES_BATCHES_H

#include "route/serve/call/shard.h"

extern const struct route *const batches_routes[];

/*
 * Sets calls->jobs, and holds the money of the stored jobs that are this shard's, before it decides any call.
 * `current` is where the shard keeps its snapshot. 0, -ENOMEM or -EIO; call jobs_close() either way.
 */
int jobs_open(struct call_shard *calls, struct shard_snapshot *const *current);
void jobs_close(struct job_shard *jobs); /* accepts NULL, as do the others */

/* Calls then() once the end users' budgets hold their part too, which may be at once. It waits for no provider. */
void jobs_when_held(struct job_shard *jobs, void (*then)(void *context), void *context);

/* Once jobs_pause() returns, no receipt is appended and no provider asked; the money stays held. */
void jobs_pause(struct job_shard *jobs);
void jobs_resume(struct job_shard *jobs);

/* For good, and releases the money: the next process holds it, or will. */
void jobs_stop(struct job_shard *jobs);

/* The same before an exit. But a node of a cluster keeps the money from the others, and does not leave with a job. */
void jobs_drain(struct job_shard *jobs);

#endif
