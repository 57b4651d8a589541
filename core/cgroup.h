/* The limits on processor time and memory that this process's control groups set, as a container has them. */
#ifndef CORE_CGROUP_H
#define CORE_CGROUP_H

#include <stdint.h>

enum { CGROUP_SHIFT_MAX = 4 };

/* UINT64_MAX: there is no limit. */
struct cgroup_limits {
	uint64_t cpus; /* the quota, rounded up to whole processors */
	uint64_t memory_bytes;
};

/*
 * Reads version 1 and version 2, and returns the lowest limits of the process's group and of those above it. A file
 * that cannot be read or understood sets no limit. `root` stands before every path, and is "" except for a copy.
 */
struct cgroup_limits cgroup_read(const char *root);

/* How often to halve sizes that suit `ample_bytes` of memory, so that they suit the limit: at most CGROUP_SHIFT_MAX. */
unsigned cgroup_memory_shift(struct cgroup_limits limits, uint64_t ample_bytes);

#endif
