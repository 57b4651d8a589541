/* Inputs come back as they were noted, keep their coding, and stay within their room. */
#include "route/routing/replay_inputs/replay_inputs.h"

#include "core/arena.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct replay_inputs noted, loaded;

static void keeps_its_coding(void **)
{
	const struct input_load first = {.deployment = 5, .latency_ns = 300}, second = {.deployment = 7, .age_ns = 1};
	struct input_load found = {.deployment = 7, .latency_ns = 9, .in_flight = 9}, absent = {.deployment = 6};
	const struct slice bytes = SLICE("\x55\x05\xac\x02\x02\x75\x07\x00\x01");

	inputs_begin(&noted);
	INPUTS_NOTE(&noted, INPUT_LOAD, &first);
	inputs_mark(&noted, INPUT_RANKED);
	INPUTS_NOTE(&noted, INPUT_LOAD, &second);
	assert_true(slice_equal(slice_of(noted.bytes, noted.size), bytes));
	assert_true(inputs_load(&loaded, bytes));
	assert_true(INPUTS_FIND(&loaded, INPUT_LOAD, &found));
	assert_memory_equal(&found, &second, sizeof(found));
	assert_false(INPUTS_FIND(&loaded, INPUT_LOAD, &absent));
	inputs_mark(&loaded, INPUT_CACHED);
	assert_int_equal(loaded.kinds, noted.kinds);
}

static struct arena_pool pool;
static struct arena arena;

static void note_large_plan(size_t arena_bytes)
{
	arena_pool_init(&pool, 0);
	arena_init(&arena, &pool, arena_bytes);
	inputs_begin(&noted);
	noted.arena = &arena;
	arena_use_temporary(&arena, true);
	for (uint64_t i = 0; i < 4096; i++)
		INPUTS_NOTE(&noted, INPUT_LATENCY, (&(struct input_latency){i, UINT64_MAX}));
	assert_true(arena_use_temporary(&arena, false));
	assert_null(arena_split_temporary(&arena).blocks); /* a long stream frees that part */
}

static int free_arena(void **)
{
	arena_fini(&arena);
	arena_pool_fini(&pool);
	return 0;
}

static void without_memory_they_overflow(void **)
{
	note_large_plan(0);
	assert_in_range(noted.size, INPUTS_FIRST_BYTES / 2, INPUTS_FIRST_BYTES);
	assert_true(inputs_load(&loaded, slice_of(noted.bytes, noted.size)));
	assert_true(loaded.assumed);
}

static void a_large_plan_leaves_room_for_the_charge(void **)
{
	struct input_charge charge, found;

	memset(&charge, 0xff, sizeof(charge));
	note_large_plan(ARENA_BLOCK_BYTES);
	for (unsigned i = 0; i < 100; i++)
		INPUTS_NOTE(&noted, INPUT_CHARGE, &charge);
	assert_true(inputs_load(&loaded, slice_of(noted.bytes, noted.size)));
	assert_true(loaded.assumed);
	assert_true(INPUTS_FIRST(&loaded, INPUT_CHARGE, &found));
	assert_memory_equal(&found, &charge, sizeof(found));
	assert_true(INPUTS_FIND(&loaded, INPUT_LATENCY, &(struct input_latency){.deployment = 1}));
}

static void refuses_what_no_call_wrote(void **)
{
	static const char zeros[RECEIPT_FACTS_BYTES_MAX + 1], many[200] = "\x80\x10";

	assert_true(inputs_load(&loaded, SLICE("")));
	assert_false(inputs_load(&loaded, SLICE_NONE));
	assert_false(inputs_load(&loaded, slice_of(zeros, sizeof(zeros))));
	assert_false(inputs_load(&loaded, slice_of(many, sizeof(many))));
	assert_false(inputs_load(&loaded, SLICE("\x02\x55\x05\xac")));
	assert_int_equal(loaded.kinds, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(keeps_its_coding),
		cmocka_unit_test_teardown(a_large_plan_leaves_room_for_the_charge, free_arena),
		cmocka_unit_test_teardown(without_memory_they_overflow, free_arena),
		cmocka_unit_test(refuses_what_no_call_wrote),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
