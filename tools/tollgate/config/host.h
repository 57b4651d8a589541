/* How a gateway fits itself to its host: its I/O, congestion control, shards, and the size of its caches and pools. */
#ifndef TOOLS_TOLLGATE_CONFIG_HOST_H
#define TOOLS_TOLLGATE_CONFIG_HOST_H

#include "core/cgroup.h"
#include "core/ring/ring.h"
#include "core/tcp_options.h"
#include "route/settings/settings.h"

enum { HOST_WHY_BYTES = 256 };

struct host_io {
	bool on_epoll;
	char why[HOST_WHY_BYTES]; /* why io_uring was wanted in vain, and how to allow it; else empty */
};

/*
 * Finds the algorithm that `congestion: auto` gets. Returns what to tell a person if connections to the providers of
 * `settings` will be slow after a pause for want of a better one; else NULL.
 */
const char *host_choose_congestion(const struct settings *settings, char algorithm[static TCP_CONGESTION_BYTES]);

/* Tells of each provider whose own algorithm the kernel refuses. */
void host_review_congestion(const struct settings *settings, void (*tell)(void *, const char *line), void *context);

struct host_plan {
	unsigned shard_count;
	bool is_default;               /* `shards` is not set */
	int cpus[SETTINGS_SHARDS_MAX]; /* where each shard is pinned; -1: it is not */
	unsigned memory_shift;         /* for struct shard_options */
	uint64_t memory_bytes;         /* the limit; UINT64_MAX: none */
	bool mappings_limited;         /* as in struct cgroup_limits */
	const char *short_of;          /* what keeps the default number of shards below that of the cores; else NULL */
};

/*
 * `shards` is the setting. `cpus` lists the processors that the process may run on. `disk_bytes` is the size of the
 * file system of data_dir, or 0 if that is unknown.
 */
void host_plan_for(struct host_plan *plan, unsigned shards, const int *cpus, unsigned cpu_count,
	struct cgroup_limits limits, uint64_t disk_bytes);

/* The same for this process. */
void host_plan(struct host_plan *plan, const struct settings *settings);

extern const struct ring_options host_shard_ring;

/*
 * Chooses the I/O for the plan's shards, and lowers their default number to what the locked memory has room for.
 * `takes_over`: an earlier process holds its rings meanwhile. Returns -errno if `choice` insists on io_uring and the
 * host lacks it. With IO_EPOLL it makes no call of io_uring.
 */
int host_choose_io(struct host_io *io, enum io_choice choice, struct host_plan *plan, bool takes_over);

/* Reads the memory limit anew, and states that of `settings`. Without a limit, it is what the machine has. */
uint64_t host_memory_bytes(const struct settings *settings);

/* What a limit on mappings leaves for callers. Call it once the shards have mapped what they need. */
uint64_t host_held_bytes(void);

#endif
