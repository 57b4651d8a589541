#include "route/outputs/telemetry/process.h"

#include "core/clock.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

void process_sampler_open(struct process_sampler *sampler, const char *data_dir)
{
	sampler->fds = opendir("/proc/self/fd");
	sampler->statm = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
	sampler->data_dir = open(data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

void process_sampler_close(const struct process_sampler *sampler)
{
	if (sampler->fds)
		closedir(sampler->fds);
	if (sampler->statm >= 0)
		close(sampler->statm);
	if (sampler->data_dir >= 0)
		close(sampler->data_dir);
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

static void sample_memory(int statm, struct process_metrics *metrics)
{
	uint64_t page_bytes = (uint64_t)sysconf(_SC_PAGESIZE);
	char line[128] = "", *rest;

	if (pread(statm, line, sizeof(line) - 1, 0) <= 0)
		return;
	metric_set(&metrics->virtual_bytes, strtoull(line, &rest, 10) * page_bytes);
	metric_set(&metrics->resident_bytes, strtoull(rest, NULL, 10) * page_bytes);
}

void process_sample(const struct process_sampler *sampler, struct process_metrics *metrics)
{
	struct timespec cpu;
	struct rlimit files;
	struct statvfs disk;

	if (clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &cpu) == 0)
		metric_set(&metrics->cpu_ns, (uint64_t)cpu.tv_sec * NS_PER_S + (uint64_t)cpu.tv_nsec);
	if (getrlimit(RLIMIT_NOFILE, &files) == 0)
		metric_set(&metrics->max_fds, files.rlim_cur);
	if (sampler->fds)
		metric_set(&metrics->open_fds, count_fds(sampler->fds));
	sample_memory(sampler->statm, metrics);
	if (fstatvfs(sampler->data_dir, &disk) == 0) {
		metric_set(&metrics->disk_free_bytes, (uint64_t)disk.f_bavail * disk.f_frsize);
		metric_set(&metrics->disk_bytes, (uint64_t)disk.f_blocks * disk.f_frsize);
	}
}
