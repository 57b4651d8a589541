/*
 * Passes /admin/reload, /admin/config, /admin/catalog and /admin/setup between two threads. A shard queues a job. The
 * control thread, which alone reads files, takes it, records the results and finishes it. The shard then responds.
 */
#ifndef ROUTE_ADMIN_API_RELOAD_H
#define ROUTE_ADMIN_API_RELOAD_H

#include "route/settings/settings.h"

#include <stdatomic.h>

struct api_error;
struct reload_job;

struct reload_queue {
	_Atomic(struct reload_job *) newest;
};

enum reload_result { RELOAD_DONE, RELOAD_REHEARSED, RELOAD_REFUSED, RELOAD_DRAINING, RELOAD_ANSWERED };

enum reload_task {
	TASK_RELOAD,
	TASK_DRY_RUN,
	TASK_PUBLISH,
	TASK_PUBLISH_DRY_RUN,
	TASK_EXPORT,
	TASK_EXPORT_VARIABLES,
	TASK_SHOW,
	TASK_CHECK,
	TASK_APPLY,
	TASK_PATCH,
	TASK_TEST_PROVIDER,
	TASK_LIST_VERSIONS,
	TASK_SHOW_VERSION,
	TASK_RESTORE,
	TASK_SHOW_SETUP,
	TASK_TEST_SETUP,
	TASK_SET_UP,
	TASK_UPDATE_PRICES,
	TASK_RESET_PRICES,
	TASK_PLAN_CHANGE, /* sets change->undo unless undoing, and answers with the diff as a JSON string */
	TASK_MAKE_CHANGE,
	RELOAD_TASKS
};

enum { RELOAD_BODY_BYTES = 2 << 20 };

/* A recommendation's change of the file: see route/admin/recommendations/change.h. */
struct file_change {
	enum reload_task task;
	struct change *change;
	bool undoing;
	/* Runs on the shard; after a change also if the client has left. A plan's `answer` is valid during the call. */
	void (*done)(struct file_change *change, struct slice answer);
	/* Runs on the shard instead of done(), unless the client has left. It must answer the request. */
	void (*refused)(struct file_change *change, const struct api_error *error);
};

struct reload_order {
	enum reload_task task;
	struct slice argument, actor;
	struct slice body;          /* padded for the JSON parser */
	bool is_forced;             /* It may remove what is in use. */
	struct file_change *change; /* of the last two tasks */
};

/* For the control thread. reload_queue_take() returns NULL if no job waits. The shard owns a finished job again. */
struct reload_job *reload_queue_take(struct reload_queue *queue);
const struct reload_order *reload_job_order(const struct reload_job *job);
void reload_job_error(struct reload_job *job, const char *line);
void reload_job_in_use(struct reload_job *job);       /* Its errors are refused with 409, and not with 400. */
void reload_job_lacks_memory(struct reload_job *job); /* Likewise with 503. */
void reload_job_warning(struct reload_job *job, const char *line);
void reload_job_mute(struct reload_job *job, const char *message); /* Warnings that end so are left out. */
void reload_job_change(struct reload_job *job, const char *path, const char *change);
void reload_job_effect(struct reload_job *job, const char *path, struct slice before, struct slice after);
void reload_job_edit_ignored(struct reload_job *job); /* The cluster's version hides a new edit of the file. */
void reload_job_unconfirmed(struct reload_job *job, const char *names); /* JSON strings, with commas between */
/* Ends a job whose change is current here, and is audited, but which too few nodes have. Its client gets 503. */
void reload_job_finish_unconfirmed(struct reload_job *job, const char *message);
void reload_job_finish(struct reload_job *job, enum reload_result result);

/* These finish a job without a reload, and copy everything but `code`. NULL data in `json` means out of memory. */
void reload_job_answer(struct reload_job *job, struct slice json);
void reload_job_refuse(
	struct reload_job *job, unsigned status, struct slice code, const char *message, struct slice param);

/* True if there is no provider yet, or only the built-in demo. */
bool is_first_run(const struct settings *settings);

#endif
