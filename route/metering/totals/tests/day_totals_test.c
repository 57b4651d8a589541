/* Daily totals against the counters that they were read from. */
#include "route/metering/totals/day_totals.h"

#include "core/clock.h"
#include "core/rand.h"
#include "store/disk_sim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

enum { DAY = 22000, SEED = 50, KEYS = 300, ROUNDS = 6, CALLS_A_ROUND = 100 };

struct world {
	struct rand rand;
	struct sim_disk *disk;
	struct kv *kv;
	struct kv_batch *batch;
	struct counters *counters;
	int64_t spend_nusd[KEYS];
	char memory[3][DAY_TOTALS_BYTES_MAX], packed[DAY_TOTALS_BYTES_MAX + DAY_TOTALS_FRAME_BYTES];
};

static int set_up(void **state)
{
	struct world *world = *state = calloc(1, sizeof(*world));
	char why[256];

	rand_seed(&world->rand, SEED);
	world->disk = sim_disk_open(&world->rand);
	sim_disk_use(world->disk);
	assert_int_equal(kv_open(&world->kv, "/db", false, why, sizeof(why)), 0);
	world->batch = kv_batch_open();
	return counters_open(&world->counters);
}

static int tear_down(void **state)
{
	struct world *world = *state;

	counters_close(world->counters);
	kv_batch_close(world->batch);
	kv_close(world->kv);
	sim_disk_use(NULL);
	sim_disk_close(world->disk);
	free(world);
	return 0;
}

static void call(struct world *world, const char *key, uint32_t day, int64_t nusd)
{
	static struct receipt receipt;

	receipt = (struct receipt){.wall_ns = day * NS_PER_DAY,
		.workspace = SLICE("w"),
		.key_id = slice_of_string(key),
		.model = SLICE("m"),
		.provider_cost_nusd = nusd};
	counters_add(world->counters, &receipt);
}

static void put(void *context, struct slice key, struct slice value)
{
	struct world *world = context;

	kv_batch_put(world->kv, world->batch, KV_COUNTERS, key, value);
}

static struct day_totals scan(struct world *world, uint32_t dimensions, unsigned place)
{
	struct day_totals day_totals;

	kv_batch_clear(world->batch);
	counters_take_touched(world->counters, put, world);
	assert_int_equal(kv_write(world->kv, world->batch, false), 0);
	assert_int_equal(day_totals_scan(world->kv, DAY, dimensions, world->memory[place], &day_totals), 0);
	return day_totals;
}

static int note_key(void *spend_nusd, struct slice name, const struct counter *counter)
{
	uint64_t key;

	assert_true(slice_decimal(name, 3, &key) && key < KEYS);
	((int64_t *)spend_nusd)[key] += counter->spend_nusd;
	return 0;
}

static void call_at_random(struct world *world, struct rand *rand)
{
	for (unsigned i = 0; i < CALLS_A_ROUND; i++) {
		unsigned key = (unsigned)(rand_u64(rand) % KEYS), day = DAY - 1 + (unsigned)(rand_u64(rand) % 3);
		int64_t nusd = (int64_t)(rand_u64(rand) >> (20 + i % 44));
		char name[8];

		snprintf(name, sizeof(name), "%u", key);
		call(world, name, day, nusd);
		world->spend_nusd[key] += day == DAY ? nusd : 0;
	}
}

static void a_base_and_its_changes_give_the_counters(void **state)
{
	struct world *world = *state;
	struct node_day node_day = {.day = DAY};
	int64_t at_base_nusd[KEYS];

	print_message("seed %d\n", SEED);
	call_at_random(world, &world->rand);
	node_day.base = scan(world, DAY_TOTALS_FULL, 0);
	memcpy(at_base_nusd, world->spend_nusd, sizeof(at_base_nusd));
	for (unsigned round = 0; round < ROUNDS; round++) {
		struct packer writer = PACKER(world->packed);
		int64_t found_nusd[KEYS] = {0};
		struct day_totals now;

		call_at_random(world, &world->rand);
		now = scan(world, DAY_TOTALS_FULL, 1);
		node_day.changes = day_totals_changes(&node_day.base, &now, world->memory[2]);
		assert_true(node_day.changes.rows[COUNTER_KEY].size < now.rows[COUNTER_KEY].size);
		day_totals_write(&node_day.changes, DAY_TOTALS_FULL, &writer);
		node_day.changes = day_totals_read(packed(&writer));
		assert_int_equal(node_day.changes.base_receipts, node_day.base.receipts);
		/* In every other round, a restored node counts the base's calls. */
		node_day.counted_base = round % 2 ? node_day.base : (struct day_totals){0};
		if (round % 2)
			memcpy(found_nusd, at_base_nusd, sizeof(found_nusd));
		assert_int_equal(node_day_each(&node_day, COUNTER_KEY, note_key, found_nusd), 0);
		assert_memory_equal(found_nusd, world->spend_nusd, sizeof(found_nusd));
	}
}

/* A restored node that served before it knew of its rollback has calls that the old daily totals lack, and lacks some
 * of theirs. */
static void the_calls_of_a_restored_node_hide_no_more_than_they_cost(void **state)
{
	struct world *world = *state;
	struct node_day node_day = {.day = DAY};
	int64_t found_nusd[KEYS] = {0};

	call(world, "0", DAY, 90);
	call(world, "1", DAY, 5);
	call(world, "1", DAY, 5);
	node_day.base = scan(world, DAY_TOTALS_FULL, 0);
	node_day.changes.receipts = node_day.base.receipts;
	counters_close(world->counters);
	assert_int_equal(counters_open(&world->counters), 0);
	for (unsigned i = 0; i < 4; i++)
		call(world, "0", DAY, 0);
	call(world, "1", DAY, 70);
	node_day.counted_changes = scan(world, DAY_TOTALS_FULL, 1);
	assert_true(node_day_has_calls(&node_day));
	assert_int_equal(node_day_each(&node_day, COUNTER_KEY, note_key, found_nusd), 0);
	assert_int_equal(found_nusd[0], 90);
	assert_int_equal(found_nusd[1], 0);
	node_day.counted_changes = node_day.base;
	assert_false(node_day_has_calls(&node_day));
}

static void day_totals_say_which_rows_they_lack(void **state)
{
	enum { NAME_BYTES = 120, CALLS = DAY_TOTALS_DIMENSION_BYTES_MAX / NAME_BYTES };
	struct world *world = *state;
	char name[NAME_BYTES + 1];
	struct day_totals day_totals;

	for (unsigned i = 0; i < CALLS; i++) {
		snprintf(name, sizeof(name), "%0*u", NAME_BYTES, i);
		call(world, name, DAY, 1);
	}
	day_totals = scan(world, DAY_TOTALS_FULL, 0);
	assert_int_equal(day_totals.receipts, CALLS);
	assert_int_equal(day_totals.lacking, 1 << COUNTER_KEY);
	assert_in_range(day_totals.rows[COUNTER_KEY].size, DAY_TOTALS_DIMENSION_BYTES_MAX * 9 / 10,
		DAY_TOTALS_DIMENSION_BYTES_MAX);
	day_totals = scan(world, DAY_TOTALS_BRIEF, 0);
	assert_int_equal(day_totals.lacking, 1 << COUNTER_KEY | 1 << COUNTER_MODEL);
	assert_true(day_totals.rows[COUNTER_WORKSPACE].size && !day_totals.rows[COUNTER_KEY].size);
}

static void call_with_tag(struct world *world, const char *workspace, const char *value)
{
	static struct receipt receipt;

	receipt =
		(struct receipt){.wall_ns = DAY * NS_PER_DAY, .workspace = slice_of_string(workspace), .tag_count = 1};
	receipt.tags[0].name = SLICE("trace");
	receipt.tags[0].value = slice_of_string(value);
	counters_add(world->counters, &receipt);
}

static int count_by_first_letter(void *counts, struct slice name, const struct counter *counter)
{
	((uint64_t *)counts)[name.data[0] - 'a'] += counter->receipts;
	return 0;
}

static void one_workspace_leaves_room_for_the_tags_of_others(void **state)
{
	enum { VALUE_BYTES = 130, MANY = 8000, FEW = 50 };
	struct world *world = *state;
	struct node_day node_day = {.day = DAY};
	char value[VALUE_BYTES + 1];
	uint64_t counts[4] = {0};

	for (unsigned i = 0; i < MANY; i++) {
		snprintf(value, sizeof(value), "%0*u", VALUE_BYTES, i);
		call_with_tag(world, "a", value);
		call_with_tag(world, "c", value);
		if (i >= FEW)
			continue;
		call_with_tag(world, "b", value);
		call_with_tag(world, "d", value);
	}
	node_day.base = scan(world, DAY_TOTALS_FULL, 0);
	assert_int_equal(node_day.base.lacking, 1 << COUNTER_TAG);
	assert_int_equal(node_day_each(&node_day, COUNTER_TAG, count_by_first_letter, counts), 0);
	assert_int_equal(counts[1], FEW);
	assert_int_equal(counts[3], FEW);
	assert_in_range(counts[0], MANY / 5, MANY - 1);
	assert_int_equal(counts[2], counts[0]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_base_and_its_changes_give_the_counters, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			the_calls_of_a_restored_node_hide_no_more_than_they_cost, set_up, tear_down),
		cmocka_unit_test_setup_teardown(day_totals_say_which_rows_they_lack, set_up, tear_down),
		cmocka_unit_test_setup_teardown(one_workspace_leaves_room_for_the_tags_of_others, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
