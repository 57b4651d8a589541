/* What the control thread of `tollgate run` watches: the log's file, the disk, the store and the descriptors. */
#ifndef TOOLS_TOLLGATE_DAEMON_RUN_WATCH_H
#define TOOLS_TOLLGATE_DAEMON_RUN_WATCH_H

#include "route/admin/api/live_sampler.h"
#include "route/outputs/telemetry/process.h"
#include "tools/tollgate/config/run_config.h"
#include "tools/tollgate/daemon/systemd.h"

struct run_watch {
	struct run_config *config;
	struct node *node;
	struct process_sampler sampler;
	struct live_sampler live;
	uint64_t next_ns, next_attach_ns, failed_commits;
	const char *damage;                                          /* the store's damage, as last logged */
	bool disk_filling, disk_low, store_failing, descriptors_out; /* as last logged */
};

/* Call before the store opens. Logs the data directory, and whether it is new. */
void run_say_data_dir(const struct run_config *config, const char *data_dir);

void run_watch_open(struct run_watch *watch, struct run_config *config, struct node *node);
void run_watch_tick(struct run_watch *watch);   /* call while serving; works once a second */
void run_watch_retire(struct run_watch *watch); /* sends the live page to the next process */
void run_watch_close(struct run_watch *watch);

/* Call while all threads run. Attaches the files of store/disk_maps.h once a full disk has room again. */
void run_watch_attach_files(struct run_watch *watch, const struct systemd *systemd);

void run_reopen_log(const struct run_config *config, struct node *node);

#endif
