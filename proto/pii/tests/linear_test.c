/* The deciders' work grows with the size of a text and no faster, whole and in pieces. */
#include "core/tests/count_work.h"
#include "proto/pii/stream.h"
#include "proto/pii/tests/samples.h"

/* NOLINTBEGIN(bugprone-suspicious-include): their functions are counted */
#include "proto/pii/addresses.c"
#include "proto/pii/cues.c"
#include "proto/pii/escapes.c"
#include "proto/pii/names.c"
#include "proto/pii/numbers.c"
#include "proto/pii/parts.c"
#include "proto/pii/passwords.c"
#include "proto/pii/private_keys.c"
#include "proto/pii/secrets.c"
#include "proto/pii/table.c"
/* NOLINTEND(bugprone-suspicious-include) */

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <cmocka.h>

enum { SMALL_BYTES = 2048, LARGE_BYTES = 4 * SMALL_BYTES };

static unsigned long work_of(const char *unit, size_t size, size_t piece_bytes)
{
	static char text[LARGE_BYTES];
	const struct pii_rules rules = {.kinds = PII_BUILT_IN | 1 << PII_KIND_PLACEHOLDER};
	struct pii_scanner scanner = {0};
	struct pii_stream stream = {0};
	struct pii_release release;
	struct arena_pool pool;
	struct arena arena;

	arena_pool_init(&pool, 0);
	arena_init(&arena, &pool, 1 << 20);
	samples_repeat(unit, text, size);
	functions_entered = 0;
	for (size_t at = 0; at < size; at += piece_bytes)
		assert_int_equal(pii_stream_add(&stream, &arena, &scanner, &rules, slice_of(text + at, piece_bytes),
					 at + piece_bytes == size, &release),
			0);
	arena_fini(&arena);
	arena_pool_fini(&pool);
	pii_scanner_fini(&scanner);
	return functions_entered;
}

static void test_four_times_the_text_is_less_than_five_times_the_work(void **)
{
	assert_true(pii_prepare());
	for (const char *const *unit = hard_units; *unit; unit++) {
		assert_in_range(
			work_of(*unit, LARGE_BYTES, LARGE_BYTES), 0, 5 * work_of(*unit, SMALL_BYTES, SMALL_BYTES));
		assert_in_range(work_of(*unit, LARGE_BYTES, 8), 1, 5 * work_of(*unit, SMALL_BYTES, 8));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_four_times_the_text_is_less_than_five_times_the_work)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
