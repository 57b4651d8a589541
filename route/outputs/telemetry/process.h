/* What the kernel knows of the process. The control thread samples it, since a shard makes no system call. */
#ifndef ROUTE_OUTPUTS_TELEMETRY_PROCESS_H
#define ROUTE_OUTPUTS_TELEMETRY_PROCESS_H

#include "core/metrics.h"

#include <dirent.h>

struct process_metrics {
	metric cpu_ns, resident_bytes, virtual_bytes, open_fds, max_fds, disk_free_bytes, disk_bytes;
};

/* It keeps its files open, so that it also works when descriptors are out. What it cannot read stays as it was. */
struct process_sampler {
	DIR *fds;
	int statm, data_dir;
};

void process_sampler_open(struct process_sampler *sampler, const char *data_dir);
void process_sample(const struct process_sampler *sampler, struct process_metrics *metrics);
void process_sampler_close(const struct process_sampler *sampler);

#endif
