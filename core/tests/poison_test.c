/* AddressSanitizer sees our own allocators: each test plants a fault in a child process, and expects its report. */
#include "core/poison.h"

#include "core/arena.h"
#include "core/config_memory.h"
#include "core/freelist.h"
#include "core/pool.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

/* SMALL_BYTES is no multiple of an alignment, so the byte behind it lies in what rounding would add. */
enum { SMALL_BYTES = 21, LARGE_BYTES = 100001, BOUND_BYTES = 1 << 20, REPORT_BYTES = 1 << 16 };

/* Each allocator is asked again before the fault, so that memory which is used again would hide it. */
struct fault {
	char *(*prepare)(const struct fault *fault); /* returns the allocation */
	size_t bytes;
	bool freed;
	ptrdiff_t offset;   /* of the byte that is written */
	const char *report; /* NULL: the write is no fault */
};

static char *in_arena(const struct fault *fault)
{
	struct arena_pool pool;
	struct arena arena;
	char *memory;

	arena_pool_init(&pool, 4);
	arena_init(&arena, &pool, BOUND_BYTES);
	assert_non_null(arena_alloc(&arena, SMALL_BYTES));
	memory = arena_alloc(&arena, fault->bytes);
	if (fault->freed) {
		arena_fini(&arena);
		assert_non_null(arena_alloc(&arena, SMALL_BYTES));
	}
	assert_non_null(arena_alloc(&arena, fault->bytes));
	return memory;
}

/* A small allocation is made in the temporary part, and a large one is moved there. */
static char *in_temporary_part(const struct fault *fault)
{
	struct arena arena, temporary;
	struct arena_pool pool;
	char *memory;

	arena_pool_init(&pool, 4);
	arena_init(&arena, &pool, BOUND_BYTES);
	arena_use_temporary(&arena, fault->bytes < ARENA_BLOCK_BYTES);
	memory = arena_alloc(&arena, fault->bytes);
	arena_use_temporary(&arena, false);
	arena_make_temporary(&arena, memory);
	temporary = arena_split_temporary(&arena);
	arena_fini(&temporary);
	assert_non_null(arena_alloc(&arena, fault->bytes));
	return memory;
}

static char *in_pool(const struct fault *fault)
{
	struct pool pool;
	char *memory;

	assert_int_equal(pool_open(&pool, fault->bytes, 4), 0);
	memory = pool_take(&pool);
	if (fault->freed)
		pool_give(&pool, memory);
	assert_non_null(pool_take(&pool));
	return memory;
}

static char *in_freelist(const struct fault *fault)
{
	struct freelist list = {0};
	char *volatile memory = freelist_take(&list, fault->bytes); /* so that the compiler does not see the fault */

	if (fault->freed)
		freelist_give(&list, memory);
	assert_non_null(freelist_take(&list, fault->bytes));
	return memory;
}

static char *in_large_block(const struct fault *fault)
{
	size_t bytes = fault->bytes;
	struct large_pool pool;
	char *memory;

	large_pool_init(&pool, BOUND_BYTES);
	memory = large_take(&pool, &bytes);
	if (fault->freed)
		large_give(&pool, memory, bytes);
	assert_non_null(large_take(&pool, &bytes));
	return memory;
}

static char *in_configuration(const struct fault *fault)
{
	struct config_memory config;
	char *memory;

	config_memory_init(&config, BOUND_BYTES);
	config.packed = true;
	memory = config_alloc(&config, 1, fault->bytes);
	assert_non_null(config_alloc(&config, 1, fault->bytes));
	return memory;
}

static void test_write(void **state)
{
	const struct fault *fault = *state;
	char report[REPORT_BYTES] = "";
	FILE *output;
	pid_t child;
	int status;

	if (fault->report && !CONFIG(SANITIZE))
		skip();
	output = tmpfile();
	assert_non_null(output);
	child = fork();
	assert_true(child >= 0);
	if (child == 0) {
		dup2(fileno(output), STDERR_FILENO);
		((volatile char *)fault->prepare(fault))[fault->offset] = 'x';
		_exit(0);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(pread(fileno(output), report, sizeof(report) - 1, 0) >= 0);
	fclose(output);
	assert_int_equal(status != 0, fault->report != NULL);
	if (!fault->report)
		return;
	assert_non_null(strstr(report, fault->report));
	assert_non_null(strstr(report, "WRITE of size 1 "));
}

#define FAULT(title, ...)                                                                                              \
	{                                                                                                              \
		.name = title,                                                                                         \
		.test_func = test_write,                                                                               \
		.initial_state = &(struct fault){__VA_ARGS__},                                                         \
	}
#define OVERFLOW(place, bytes) FAULT("overflow " #place " " #bytes, place, bytes, false, bytes, "heap-buffer-overflow")
#define USE_AFTER_FREE(place, bytes) FAULT("use after free " #place " " #bytes, place, bytes, true, 0, "use-after-free")

int main(void)
{
	const struct CMUnitTest tests[] = {
		FAULT("last byte in_arena", in_arena, SMALL_BYTES, false, SMALL_BYTES - 1, NULL),
		FAULT("last byte in_pool", in_pool, SMALL_BYTES, false, SMALL_BYTES - 1, NULL),
		OVERFLOW(in_arena, 0),
		OVERFLOW(in_arena, SMALL_BYTES),
		OVERFLOW(in_arena, LARGE_BYTES),
		FAULT("underflow in_arena", in_arena, SMALL_BYTES, false, -1, "use-after-poison"),
		USE_AFTER_FREE(in_arena, SMALL_BYTES),
		USE_AFTER_FREE(in_arena, LARGE_BYTES),
		USE_AFTER_FREE(in_temporary_part, SMALL_BYTES),
		USE_AFTER_FREE(in_temporary_part, LARGE_BYTES),
		OVERFLOW(in_pool, SMALL_BYTES),
		USE_AFTER_FREE(in_pool, SMALL_BYTES),
		OVERFLOW(in_freelist, SMALL_BYTES),
		USE_AFTER_FREE(in_freelist, SMALL_BYTES),
		OVERFLOW(in_large_block, LARGE_BYTES),
		USE_AFTER_FREE(in_large_block, LARGE_BYTES),
		OVERFLOW(in_configuration, SMALL_BYTES),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
