/* The ring of copies gives the last value of a key or nothing, however often it wraps. */
#include "route/content/cache/memory.h"

#include "core/cgroup.h"
#include "core/rand.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

enum { SEED = 3, KEYS = 256, STEPS = 2000, VALUE_BYTES_MAX = 200000 };

/* Some share a slot. */
static struct cache_key key_of(unsigned number)
{
	return (struct cache_key){.bytes = {[0] = (uint8_t)(number % 200), [31] = (uint8_t)number}};
}

/* Returns how many copies were found. */
static unsigned use_ring(unsigned shift)
{
	static uint64_t noise[VALUE_BYTES_MAX / sizeof(uint64_t) + STEPS];
	struct slice values[KEYS] = {0};
	struct cache_memory memory;
	unsigned found = 0;
	struct rand rand;

	print_message("seed %d\n", SEED);
	rand_seed(&rand, SEED);
	for (size_t i = 0; i < countof(noise); i++)
		noise[i] = rand_u64(&rand);
	assert_int_equal(cache_memory_init(&memory), 0);
	cache_memory_shrink(&memory, shift);
	for (unsigned step = 0; step < STEPS; step++) {
		unsigned number = (unsigned)rand_below(&rand, KEYS);
		struct cache_key key = key_of(number);
		struct slice copy = cache_memory_get(&memory, &key, 1, UINT64_MAX);

		found += copy.data != NULL;
		assert_true(!copy.data || slice_equal(copy, values[number]));
		values[number] = slice_of(noise + step, 1 + rand_below(&rand, VALUE_BYTES_MAX));
		cache_memory_put(&memory, &key, 1, values[number]);
		assert_null(cache_memory_get(&memory, &key, 2, UINT64_MAX).data);
		assert_null(cache_memory_get(&memory, &key, 1, values[number].size).data);
	}
	cache_memory_fini(&memory);
	return found;
}

static void a_copy_is_whole_or_gone(void **)
{
	assert_in_range(use_ring(0), STEPS / 4, STEPS * 3 / 4);
	assert_in_range(use_ring(CGROUP_SHIFT_MAX), 1, STEPS / 16);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_copy_is_whole_or_gone)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
