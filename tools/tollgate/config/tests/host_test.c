/* How many shards a host gets, whether they are pinned, and how far their memory shrinks. */
#include "tools/tollgate/config/host.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define NONE UINT64_MAX
#define MIB (UINT64_C(1) << 20)

static void test_plans(void **)
{
	static const int cpus[] = {2, 3, 4, 5, 8, 9, 10, 11};
	static const struct {
		unsigned shards, cpu_count;
		struct cgroup_limits limits;
		unsigned shard_count, memory_shift;
		bool pinned;
	} cases[] = {
		{0, 8, {NONE, NONE, false}, 8, 0, true},
		{0, 8, {2, NONE, false}, 2, 0, false},
		{0, 2, {4, NONE, false}, 2, 0, true},
		{0, 0, {NONE, NONE, false}, 1, 0, false},
		{3, 8, {NONE, NONE, false}, 3, 0, true},
		{3, 8, {1, 256 * MIB, false}, 3, 4, false},
		{9, 8, {NONE, NONE, false}, 9, 0, false},
		{0, 8, {1, 256 * MIB, false}, 1, 3, false},
		{0, 8, {NONE, 256 * MIB, false}, 4, 4, false},
		{0, 8, {NONE, 32 * MIB, false}, 1, 4, false},
		{0, 2, {NONE, 3072 * MIB, false}, 2, 0, true},
		{0, 8, {NONE, 1024 * MIB, true}, 2, 2, false},
	};

	for (size_t i = 0; i < countof(cases); i++) {
		struct host_plan plan;

		host_plan_for(&plan, cases[i].shards, cpus, cases[i].cpu_count, cases[i].limits, 0);
		assert_int_equal(plan.shard_count, cases[i].shard_count);
		assert_int_equal(plan.memory_shift, cases[i].memory_shift);
		for (unsigned shard = 0; shard < plan.shard_count; shard++)
			assert_int_equal(plan.cpus[shard], cases[i].pinned ? cpus[shard] : -1);
	}
}

static void test_the_scarcest_resource_sets_the_default_and_is_named(void **)
{
	static const int cpus[64];
	static const struct {
		unsigned shards;
		struct cgroup_limits limits;
		uint64_t disk_bytes;
		unsigned shard_count;
		const char *short_of;
	} cases[] = {
		{0, {NONE, NONE, false}, 100 * 1024 * MIB, 64, nullptr},
		{0, {NONE, NONE, false}, 1024 * MIB, 7, "disk"},
		{0, {NONE, NONE, false}, 100 * MIB, 1, "disk"},
		{0, {4, NONE, false}, 1024 * MIB, 4, "CPU quota"},
		{0, {4, 128 * MIB, false}, 1024 * MIB, 2, "memory"},
		{32, {NONE, NONE, false}, 1024 * MIB, 32, nullptr},
	};

	for (size_t i = 0; i < countof(cases); i++) {
		struct host_plan plan;

		host_plan_for(&plan, cases[i].shards, cpus, countof(cpus), cases[i].limits, cases[i].disk_bytes);
		assert_int_equal(plan.shard_count, cases[i].shard_count);
		if (cases[i].short_of)
			assert_non_null(strstr(plan.short_of, cases[i].short_of));
		else
			assert_null(plan.short_of);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_plans),
		cmocka_unit_test(test_the_scarcest_resource_sets_the_default_and_is_named)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
