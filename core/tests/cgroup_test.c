/* Limits are read from folders that are laid out as hosts and container engines lay out /proc and /sys. */
#include "core/cgroup.h"

#include <ftw.h>
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#define NONE UINT64_MAX
#define MIB (UINT64_C(1) << 20)
#define GROUPS "proc/self/cgroup"
#define MOUNTS "proc/self/mountinfo"
#define OTHER_MOUNT "22 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw\n"
#define V2_MOUNT OTHER_MOUNT "30 22 0:26 / /cg rw,nosuid shared:4 master:2 - cgroup2 cgroup2 rw,nsdelegate\n"
#define V1_MOUNTS(group)                                                                                               \
	"35 22 0:31 " group " /cg/cpuset ro - cgroup cgroup rw,cpuset\n"                                               \
	"36 22 0:32 " group " /cg/cpu,cpuacct ro - cgroup cgroup rw,cpu,cpuacct\n"                                     \
	"37 22 0:33 " group " /cg/memory ro - cgroup cgroup rw,memory\n"

static const struct host {
	const char *name;
	struct cgroup_limits expected;
	struct {
		const char *path, *text;
	} files[10];
} hosts[] = {
	{"no /proc", {NONE, NONE, false}, {{0}}},
	{"version 2 in a container", {2, 256 * MIB, false},
		{{GROUPS, "0::/\n"}, {MOUNTS, V2_MOUNT}, {"cg/cpu.max", "200000 100000\n"},
			{"cg/memory.max", "268435456\n"}}},
	{"version 2 without limits", {NONE, NONE, false},
		{{GROUPS, "0::/\n"}, {MOUNTS, V2_MOUNT}, {"cg/cpu.max", "max 100000\n"}, {"cg/memory.max", "max\n"}}},
	{"memory.high alone", {NONE, 1024 * MIB, false},
		{{GROUPS, "0::/\n"}, {MOUNTS, V2_MOUNT}, {"cg/memory.max", "max\n"},
			{"cg/memory.high", "1073741824\n"}}},
	{"memory.high of a group above, below memory.max", {NONE, 1024 * MIB, false},
		{{GROUPS, "0::/a\n"}, {MOUNTS, V2_MOUNT}, {"cg/a/memory.max", "2147483648\n"},
			{"cg/a/memory.high", "max\n"}, {"cg/memory.high", "1073741824\n"}}},
	{"version 1 below a group that cannot be seen", {NONE, 1024 * MIB, false},
		{{GROUPS, "4:memory:/ecs/task/app\n"}, {MOUNTS, V1_MOUNTS("/ecs/task/app")},
			{"cg/memory/memory.limit_in_bytes", "9223372036854771712\n"},
			{"cg/memory/memory.stat",
				"cache 4096\nhierarchical_memory_limit 1073741824\nhierarchical_memsw_limit 4096\n"}}},
	{"a part of a processor", {1, NONE, false},
		{{GROUPS, "0::/\n"}, {MOUNTS, V2_MOUNT}, {"cg/cpu.max", "5000 50000\n"}}},
	{"nested groups, the lowest limit of each kind", {3, 64 * MIB, false},
		{{GROUPS, "0::/pods/pod:1/app\n"}, {MOUNTS, V2_MOUNT}, {"cg/pods/cpu.max", "250000 100000\n"},
			{"cg/pods/memory.max", "1073741824\n"}, {"cg/pods/pod:1/cpu.max", "max 100000\n"},
			{"cg/pods/pod:1/app/cpu.max", "800000 100000\n"},
			{"cg/pods/pod:1/app/memory.max", "67108864\n"}, {"cg/pods/pod/cpu.max", "1000 100000\n"}}},
	{"a group outside the namespace", {4, NONE, false},
		{{GROUPS, "0::/../other\n"}, {MOUNTS, V2_MOUNT}, {"cg/cpu.max", "400000 100000\n"},
			{"other/cpu.max", "1000 100000\n"}}},
	{"version 1 in a container", {2, 512 * MIB, false},
		{{GROUPS, "5:cpuset:/docker/a\n4:memory:/docker/a\n3:cpu,cpuacct:/docker/a\n0::/\n"},
			{MOUNTS, V1_MOUNTS("/docker/a")}, {"cg/cpu,cpuacct/cpu.cfs_quota_us", "150000\n"},
			{"cg/cpu,cpuacct/cpu.cfs_period_us", "100000\n"},
			{"cg/memory/memory.limit_in_bytes", "536870912\n"},
			{"cg/memory/docker/a/memory.limit_in_bytes", "4096\n"}}},
	{"version 1 on a host, beside version 2", {NONE, 128 * MIB, false},
		{{GROUPS, "5:cpuset:/b\n4:memory:/a/b\n3:cpu,cpuacct:/\n0::/\n"}, {MOUNTS, V2_MOUNT V1_MOUNTS("/")},
			{"cg/cpu,cpuacct/cpu.cfs_quota_us", "-1\n"}, {"cg/cpu,cpuacct/cpu.cfs_period_us", "100000\n"},
			{"cg/cpu,cpuacct/b/cpu.cfs_quota_us", "1000\n"},
			{"cg/cpu,cpuacct/b/cpu.cfs_period_us", "1000\n"},
			{"cg/memory/a/memory.limit_in_bytes", "134217728\n"},
			{"cg/memory/a/b/memory.limit_in_bytes", "9223372036854771712\n"}}},
	{"files that make no sense", {NONE, NONE, false},
		{{GROUPS, "\n:\n::\n0::/a\n"}, {MOUNTS, "\n- -\n1 2 3\n" V2_MOUNT}, {"cg/cpu.max", "100000 0\n"},
			{"cg/a/cpu.max", "100000"}, {"cg/memory.max", ""}, {"cg/a/memory.max", "12M\n"}}},
};

static void write_file(const char *root, const char *name, const char *text)
{
	char path[PATH_MAX];
	FILE *file;

	snprintf(path, sizeof(path), "%s/%s", root, name);
	for (char *slash = path + strlen(root); (slash = strchr(slash + 1, '/')); *slash = '/') {
		*slash = '\0';
		mkdir(path, 0700);
	}
	file = fopen(path, "w");
	assert_non_null(file);
	fputs(text, file);
	assert_int_equal(fclose(file), 0);
}

static int remove_entry(const char *path, const struct stat *, int, struct FTW *)
{
	return remove(path);
}

static void test_limits_of_each_layout(void **)
{
	for (const struct host *host = hosts; host < hosts + countof(hosts); host++) {
		char root[] = "/tmp/tollgate-cgroup-XXXXXX";
		struct cgroup_limits limits;

		assert_non_null(mkdtemp(root));
		for (unsigned i = 0; host->files[i].path; i++)
			write_file(root, host->files[i].path, host->files[i].text);
		limits = cgroup_read(root);
		assert_int_equal(nftw(root, remove_entry, 8, FTW_DEPTH | FTW_PHYS), 0);
		print_message("%s\n", host->name);
		assert_int_equal(limits.cpus, host->expected.cpus);
		assert_int_equal(limits.memory_bytes, host->expected.memory_bytes);
	}
}

static unsigned shift_for(uint64_t limit_bytes)
{
	return cgroup_memory_shift((struct cgroup_limits){.memory_bytes = limit_bytes}, 2048 * MIB);
}

static void test_sizes_are_halved_until_they_fit(void **)
{
	assert_int_equal(shift_for(NONE), 0);
	assert_int_equal(shift_for(2048 * MIB), 0);
	assert_int_equal(shift_for(2048 * MIB - 1), 1);
	assert_int_equal(shift_for(256 * MIB), 3);
	assert_int_equal(shift_for(1), CGROUP_SHIFT_MAX);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_limits_of_each_layout),
		cmocka_unit_test(test_sizes_are_halved_until_they_fit),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
