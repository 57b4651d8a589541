/* A table is all zeros, wherever it lies in a heap that was used before. */
#include "core/heap.h"

#include <malloc.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

static void expect_zeros(size_t bytes)
{
	char *table = heap_table(bytes);

	assert_non_null(table);
	for (size_t at = 0; at < bytes; at++)
		assert_int_equal(table[at], 0);
	free(table);
}

static void a_table_in_used_memory_is_zeros(void **)
{
	size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE), used_bytes = 16 * page_bytes;

	mallopt(M_TRIM_THRESHOLD, 1 << 30);
	for (size_t bytes = 1; bytes < 5 * page_bytes; bytes += page_bytes / 3) {
		char *used = malloc(used_bytes);

		assert_non_null(used);
		memset(used, 0xa5, used_bytes);
		free(used);
		expect_zeros(bytes);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_table_in_used_memory_is_zeros)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
