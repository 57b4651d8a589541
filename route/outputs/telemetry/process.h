/* The kernel's figures for this process. The control thread samples them, since a shard makes no system call. */
#ifndef ROUTE_OUTPUTS_TELEMETRY_PROCESS_H
#define ROUTE_OUTPUTS_TELEMETRY_PROCESS_H

#include "core/metrics.h"

#include <dirent.h>
#include <limits.h>

struct process_metrics {
	metric cpu_ns, resident_bytes, virtual_bytes, open_fds, max_fds, disk_free_bytes, disk_bytes;
};

/* The sampler opens nothing later, to work even when descriptors run out. A figure it cannot read keeps its value. */
struct process_sampler {
	DIR *fds;
	char data_dir[PATH_MAX];
};

void process_sampler_open(struct process_sampler *sampler, const char *data_dir);
void process_sample(const struct process_sampler *sampler, struct process_metrics *metrics);
void process_sampler_close(const struct process_sampler *sampler);

#endif
