/*
 * POST /admin/reload between two threads. A shard queues a job. The control thread, which alone reads files, takes it,
 * reports into it and finishes it. The shard then answers.
 */
#ifndef ROUTE_ADMIN_RELOAD_H
#define ROUTE_ADMIN_RELOAD_H

#include <stdatomic.h>

struct reload_job;

struct reload_queue {
	_Atomic(struct reload_job *) newest;
};

enum reload_result { RELOAD_DONE, RELOAD_REFUSED, RELOAD_DRAINING };

/* These are the control thread's. NULL: no job waits. A finished job is the shard's again. */
struct reload_job *reload_queue_take(struct reload_queue *queue);
void reload_job_error(struct reload_job *job, const char *line);
void reload_job_warning(struct reload_job *job, const char *line);
void reload_job_change(struct reload_job *job, const char *path, const char *change);
void reload_job_finish(struct reload_job *job, enum reload_result result);

#endif
