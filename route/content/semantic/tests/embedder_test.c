/* Pieces, pooling, the arithmetic of vectors, and damaged tables. */
#include "route/content/semantic/tests/small_table.h"

#include <errno.h>
#include <math.h>
#include <unistd.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#define BYTE(c) (EMBEDDER_FIRST_BYTE + (c))

static void merges_by_rank_and_falls_back_to_bytes(void **state)
{
	static const struct {
		const char *word;
		unsigned count;
		uint16_t pieces[4];
	} cases[] = {
		{"The", 1, {PIECE_THE}},
		{"ab", 2, {BYTE(' '), PIECE_AB}},
		{"abc", 2, {PIECE_SPACE_A, PIECE_BC}},
		{"abcdab", 3, {PIECE_SPACE_A, PIECE_BCD, PIECE_AB}},
		{"Éü", 4, {BYTE(' '), PIECE_E_ACUTE, BYTE(0xc3), BYTE(0xbc)}},
		{"a\xff", 2, {PIECE_SPACE_A, BYTE(0xff)}},
	};
	uint16_t pieces[EMBEDDER_PIECES_MAX];

	for (size_t i = 0; i < countof(cases); i++) {
		assert_int_equal(embedder_tokenize(*state, slice_of_string(cases[i].word), pieces), cases[i].count);
		assert_memory_equal(pieces, cases[i].pieces, cases[i].count * sizeof(pieces[0]));
	}
}

static void pools_the_scaled_rows(void **state)
{
	const struct embedder *table = *state;
	const struct embedder_row *the = &table->rows[PIECE_THE], *a = &table->rows[PIECE_SPACE_A];
	int8_t got[EMBEDDER_DIMENSIONS], expected[EMBEDDER_DIMENSIONS];
	float sum[EMBEDDER_DIMENSIONS];
	struct vector vector;

	for (unsigned i = 0; i < EMBEDDER_DIMENSIONS; i++)
		sum[i] = 2 * the->scale * the->values[i] + a->scale * a->values[i];
	assert_true(vector_make(&vector, expected, sum, EMBEDDER_DIMENSIONS));
	assert_true(embedder_embed(table, SLICE("¿The “a”, the?"), &vector, got));
	assert_memory_equal(got, expected, sizeof(got));
	assert_false(embedder_embed(table, SLICE(" ?! "), &vector, got));
}

static void cosines_hold_at_every_length(void **)
{
	float a[70], b[70], ab = 0, aa = 0, bb = 0;
	int8_t memory[2][70];
	struct vector left, right;

	for (unsigned i = 0; i < 70; i++) {
		a[i] = cosf((float)i);
		b[i] = a[i] + sinf((float)(i * i));
		ab += a[i] * b[i];
		aa += a[i] * a[i];
		bb += b[i] * b[i];
		assert_true(vector_make(&left, memory[0], a, i + 1) && vector_make(&right, memory[1], b, i + 1));
		assert_true(fabsf(vector_cosine(&left, &right) - ab / sqrtf(aa * bb)) < 0.005f);
		assert_true(vector_cosine(&left, &left) == 1);
	}
	assert_false(vector_make(&left, memory[0], (float[]){1, NAN}, 2));
}

static int open_copy(const void *bytes, size_t size)
{
	char path[] = "/tmp/embedder_test.XXXXXX";
	const struct embedder *opened;
	int fd = mkstemp(path), err;

	assert_int_equal(write(fd, bytes, size), size);
	err = embedder_open(&opened, path);
	embedder_close(opened);
	close(fd);
	unlink(path);
	return err;
}

static void refuses_a_damaged_file(void **state)
{
	struct embedder *table = *state;

	assert_int_equal(open_copy(table, SMALL_TABLE_BYTES), 0);
	assert_int_equal(open_copy(table, SMALL_TABLE_BYTES - 1), -EINVAL);
	assert_int_equal(open_copy(table, 0), -EINVAL);
	table->magic[0]++;
	assert_int_equal(open_copy(table, SMALL_TABLE_BYTES), -EINVAL);
}

static int set_up(void **state)
{
	*state = small_table();
	return 0;
}

static int tear_down(void **state)
{
	free(*state);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(merges_by_rank_and_falls_back_to_bytes),
		cmocka_unit_test(pools_the_scaled_rows),
		cmocka_unit_test(cosines_hold_at_every_length),
		cmocka_unit_test(refuses_a_damaged_file),
	};

	return cmocka_run_group_tests(tests, set_up, tear_down);
}
