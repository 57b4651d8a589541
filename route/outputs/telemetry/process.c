#include "route/outputs/telemetry/process.h"

#include "core/clock.h"
#include "core/heap.h"

#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>

void process_sampler_open(struct process_sampler *sampler, const char *data_dir)
{
	sampler->fds = opendir("/proc/self/fd");
	snprintf(sampler->data_dir, sizeof(sampler->data_dir), "%s", data_dir);
}

void process_sampler_close(const struct process_sampler *sampler)
{
	if (sampler->fds)
		closedir(sampler->fds);
}

/* From Linux 6.2 on, the directory's size is the count. */
static uint64_t count_fds(DIR *fds)
{
	struct stat status;
	uint64_t count = 0;

	if (fstat(dirfd(fds), &status) == 0 && status.st_size > 0)
		return (uint64_t)status.st_size;
	rewinddir(fds);
	/* cppcheck-suppress readdirCalled ; the stream belongs to one thread */
	for (const struct dirent *entry; (entry = readdir(fds));)
		count += entry->d_name[0] != '.';
	return count;
}

void process_sample(const struct process_sampler *sampler, struct process_metrics *metrics)
{
	struct process_memory memory;
	struct timespec cpu;
	struct rlimit files;
	struct statvfs disk;

	if (clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &cpu) == 0)
		metric_set(&metrics->cpu_ns, (uint64_t)cpu.tv_sec * NS_PER_S + (uint64_t)cpu.tv_nsec);
	if (getrlimit(RLIMIT_NOFILE, &files) == 0)
		metric_set(&metrics->max_fds, files.rlim_cur);
	if (sampler->fds)
		metric_set(&metrics->open_fds, count_fds(sampler->fds));
	if (heap_read_process_memory(&memory)) {
		metric_set(&metrics->virtual_bytes, memory.virtual_bytes);
		metric_set(&metrics->resident_bytes, memory.resident_bytes);
	}
	if (statvfs(sampler->data_dir, &disk) == 0) {
		metric_set(&metrics->disk_free_bytes, (uint64_t)disk.f_bavail * disk.f_frsize);
		metric_set(&metrics->disk_bytes, (uint64_t)disk.f_blocks * disk.f_frsize);
	}
}
