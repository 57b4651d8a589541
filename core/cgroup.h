/*
 * The limits on processor time and memory that this process's control groups set, as a container has them, and its
 * resource limits on mappings.
 */
#ifndef CORE_CGROUP_H
#define CORE_CGROUP_H

#include <stdint.h>

enum { CGROUP_SHIFT_MAX = 4 };

/* UINT64_MAX: there is no limit. */
struct cgroup_limits {
	uint64_t cpus; /* the quota, rounded up to whole processors */
	uint64_t memory_bytes;
	bool mappings_limited; /* RLIMIT_DATA or RLIMIT_AS is set */
};

/*
 * Reads version 1 and version 2, and returns the lowest limits of the process's group and of those above it. A file
 * that cannot be read or understood sets no limit. `root` stands before every path, and is "" except for a copy.
 */
struct cgroup_limits cgroup_read(const char *root);

/* This process's limits. RLIMIT_DATA and RLIMIT_AS lower `memory_bytes` too, and so does a stated limit. */
struct cgroup_limits cgroup_read_own(void);

/* Tells of a limit that the process cannot see. 0: there is none. */
void cgroup_state_memory(uint64_t bytes);

/* How much more this process may map now. UINT64_MAX: there is no limit. */
uint64_t cgroup_mappable_bytes(void);

/* How often to halve sizes that suit `ample_bytes` of memory, so that they suit the limit: at most CGROUP_SHIFT_MAX. */
unsigned cgroup_memory_shift(struct cgroup_limits limits, uint64_t ample_bytes);

#endif
