/* /proc/self/cgroup names the process's group in each hierarchy, and /proc/self/mountinfo says where that is mounted.
 */
#include "core/cgroup.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include "core/slice.h"

enum { DIGITS_MAX = 18 }; /* version 1 writes "no limit" as a number of 19 digits */

static _Atomic uint64_t stated_memory_bytes;

struct hierarchy {
	const char *controller; /* of version 1; "": version 2 */
	void (*lower)(struct cgroup_limits *limits, const char *folder);
};

static FILE *open_in(const char *folder, const char *name)
{
	char path[PATH_MAX];

	return snprintf(path, sizeof(path), "%s/%s", folder, name) < (int)sizeof(path) ? fopen(path, "re") : NULL;
}

/* Skips words at the front of `rest`, and takes the next one. */
static struct slice word_after(struct slice *rest, unsigned skipped_count)
{
	while (skipped_count--)
		slice_cut(rest, ' ');
	return slice_cut(rest, ' ');
}

/* The file's word number `index`. 0: there is none, or it is no positive number, as "max" and "-1" are. */
static uint64_t read_number(const char *folder, const char *name, unsigned index)
{
	FILE *file = open_in(folder, name);
	char line[160];
	struct slice rest = SLICE("");
	uint64_t number;

	if (!file)
		return 0;
	if (fgets(line, sizeof(line), file))
		rest = slice_of(line, strcspn(line, "\n"));
	fclose(file);
	return slice_decimal(word_after(&rest, index), DIGITS_MAX, &number) ? number : 0;
}

static void lower_cpus(struct cgroup_limits *limits, uint64_t quota_us, uint64_t period_us)
{
	if (quota_us && period_us)
		limits->cpus = MIN(limits->cpus, (quota_us - 1) / period_us + 1);
}

static void lower_memory(struct cgroup_limits *limits, uint64_t bytes)
{
	if (bytes)
		limits->memory_bytes = MIN(limits->memory_bytes, bytes);
}

static void lower_by_v2(struct cgroup_limits *limits, const char *folder)
{
	lower_cpus(limits, read_number(folder, "cpu.max", 0), read_number(folder, "cpu.max", 1));
	lower_memory(limits, read_number(folder, "memory.max", 0));
	/* Beyond this one, the kernel slows every allocation of the process. */
	lower_memory(limits, read_number(folder, "memory.high", 0));
}

static void lower_by_v1_cpu(struct cgroup_limits *limits, const char *folder)
{
	lower_cpus(limits, read_number(folder, "cpu.cfs_quota_us", 0), read_number(folder, "cpu.cfs_period_us", 0));
}

/* memory.stat also has the limit of groups above, which a container cannot see, such as an ECS task's. */
static void lower_by_v1_memory(struct cgroup_limits *limits, const char *folder)
{
	FILE *file = open_in(folder, "memory.stat");
	char line[160];
	uint64_t bytes;

	lower_memory(limits, read_number(folder, "memory.limit_in_bytes", 0));
	if (!file)
		return;
	while (fgets(line, sizeof(line), file)) {
		struct slice rest = slice_of(line, strcspn(line, "\n"));

		if (slice_equal(word_after(&rest, 0), SLICE("hierarchical_memory_limit")) &&
			slice_decimal(rest, DIGITS_MAX, &bytes))
			lower_memory(limits, bytes);
	}
	fclose(file);
}

static bool lists(struct slice list, const char *name)
{
	do {
		if (slice_equal(slice_cut(&list, ','), slice_of_string(name)))
			return true;
	} while (list.size);
	return false;
}

/* A line is ID:CONTROLLERS:GROUP. */
static bool find_group(const char *root, const char *controller, char group[static PATH_MAX])
{
	FILE *file = open_in(root, "proc/self/cgroup");
	char line[PATH_MAX];
	bool found = false;

	if (!file)
		return false;
	while (!found && fgets(line, sizeof(line), file)) {
		struct slice rest = slice_of(line, strcspn(line, "\n"));

		slice_cut(&rest, ':');
		found = lists(slice_cut(&rest, ':'), controller) && rest.size;
		if (found)
			snprintf(group, PATH_MAX, "%.*s", (int)rest.size, rest.data);
	}
	fclose(file);
	return found;
}

/* The part of `group` below the group that a mount shows. A container that sees none of it sees its own group there. */
static struct slice below(struct slice group, struct slice mounted)
{
	if (slice_equal(mounted, SLICE("/")))
		mounted.size = 0;
	if (!slice_starts_with(group, mounted) || slice_starts_with(group, SLICE("/..")))
		return SLICE("");
	group = slice_after(group, mounted.size);
	return slice_starts_with(group, SLICE("/")) ? group : SLICE("");
}

/* A line is ID PARENT DEVICE GROUP FOLDER OPTIONS [TAGS...] - TYPE SOURCE CONTROLLERS. */
static void lower_by_mount(struct cgroup_limits *limits, const char *root, const struct hierarchy *hierarchy,
	const char *group, struct slice line)
{
	struct slice mounted = word_after(&line, 3), top = word_after(&line, 0), type, path;
	char folder[PATH_MAX];

	while (line.size && !slice_equal(word_after(&line, 0), SLICE("-")))
		continue;
	type = word_after(&line, 0);
	if (hierarchy->controller[0]
			? !slice_equal(type, SLICE("cgroup")) || !lists(word_after(&line, 1), hierarchy->controller)
			: !slice_equal(type, SLICE("cgroup2")))
		return;
	path = below(slice_of_string(group), mounted);
	for (size_t size = path.size + 1; size-- > 0;) {
		if (size < path.size && path.data[size] != '/')
			continue;
		snprintf(folder, sizeof(folder), "%s%.*s%.*s", root, (int)top.size, top.data, (int)size, path.data);
		hierarchy->lower(limits, folder);
	}
}

static void lower_by_hierarchy(struct cgroup_limits *limits, const char *root, const struct hierarchy *hierarchy)
{
	char group[PATH_MAX], *line = NULL;
	FILE *mounts = find_group(root, hierarchy->controller, group) ? open_in(root, "proc/self/mountinfo") : NULL;
	size_t capacity = 0;

	if (!mounts)
		return;
	while (getline(&line, &capacity, mounts) > 0)
		lower_by_mount(limits, root, hierarchy, group, slice_of(line, strcspn(line, "\n")));
	free(line);
	fclose(mounts);
}

struct cgroup_limits cgroup_read(const char *root)
{
	static const struct hierarchy hierarchies[] = {
		{"", lower_by_v2}, {"cpu", lower_by_v1_cpu}, {"memory", lower_by_v1_memory}};
	struct cgroup_limits limits = {UINT64_MAX, UINT64_MAX, false};

	for (size_t i = 0; i < countof(hierarchies); i++)
		lower_by_hierarchy(&limits, root, &hierarchies[i]);
	return limits;
}

static uint64_t resource_limit_bytes(int resource)
{
	struct rlimit limit;

	return getrlimit(resource, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY ? limit.rlim_cur : UINT64_MAX;
}

struct cgroup_limits cgroup_read_own(void)
{
	struct cgroup_limits limits = cgroup_read("");
	uint64_t mapped_bytes = MIN(resource_limit_bytes(RLIMIT_DATA), resource_limit_bytes(RLIMIT_AS));

	limits.mappings_limited = mapped_bytes != UINT64_MAX;
	lower_memory(&limits, mapped_bytes);
	lower_memory(&limits, stated_memory_bytes);
	return limits;
}

void cgroup_state_memory(uint64_t bytes)
{
	stated_memory_bytes = bytes;
}

/* `word` of /proc/self/statm has the pages that count against the resource. */
static uint64_t left_bytes(int resource, unsigned word)
{
	uint64_t max_bytes = resource_limit_bytes(resource);
	uint64_t used_bytes = read_number("/proc/self", "statm", word) * (uint64_t)sysconf(_SC_PAGESIZE);

	return max_bytes == UINT64_MAX ? max_bytes : max_bytes - MIN(used_bytes, max_bytes);
}

uint64_t cgroup_mappable_bytes(void)
{
	enum { STATM_SIZE = 0, STATM_DATA = 5 };
	uint64_t data_bytes = left_bytes(RLIMIT_DATA, STATM_DATA), all_bytes = left_bytes(RLIMIT_AS, STATM_SIZE);

	return MIN(data_bytes, all_bytes);
}

unsigned cgroup_memory_shift(struct cgroup_limits limits, uint64_t ample_bytes)
{
	unsigned shift = 0;

	while (shift < CGROUP_SHIFT_MAX && ample_bytes >> shift > limits.memory_bytes)
		shift++;
	return shift;
}
