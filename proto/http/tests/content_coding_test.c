/* A compressed body may have only so many blocks for its plain size. What ordinary clients send stays below that. */
#include "proto/http/content_coding.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/param.h>
#include <zstd.h>

#define ZLIB_CONST
#include <zlib.h>

#include <cmocka.h>

enum { KIB = 1 << 10, MIB = 1 << 20, PLAIN_BYTES_MAX = 32 * MIB, BODY_BYTES_MAX = 8 * MIB };

/* What follows each piece of the plain text. */
enum boundary { ENDS_BLOCK, ENDS_FRAME };

static const enum content_coding codings[] = {CODING_GZIP, CODING_ZSTD};
static char body_memory[BODY_BYTES_MAX];

static struct slice gzip_of(struct slice plain, size_t piece_bytes, enum boundary boundary)
{
	z_stream zlib = {.next_out = (Bytef *)body_memory, .avail_out = sizeof(body_memory)};

	assert_int_equal(deflateInit2(&zlib, 1, Z_DEFLATED, 16 + MAX_WBITS, 8, Z_DEFAULT_STRATEGY), Z_OK);
	while (plain.size) {
		bool ends = boundary == ENDS_FRAME || plain.size <= piece_bytes;

		zlib.next_in = (const Bytef *)plain.data;
		zlib.avail_in = (unsigned)MIN(plain.size, piece_bytes);
		plain = slice_after(plain, zlib.avail_in);
		assert_int_equal(deflate(&zlib, ends ? Z_FINISH : Z_SYNC_FLUSH), ends ? Z_STREAM_END : Z_OK);
		if (ends)
			deflateReset(&zlib);
	}
	deflateEnd(&zlib);
	return slice_of(body_memory, sizeof(body_memory) - zlib.avail_out);
}

static struct slice zstd_of(struct slice plain, size_t piece_bytes, enum boundary boundary)
{
	ZSTD_outBuffer out = {body_memory, sizeof(body_memory), 0};
	ZSTD_CCtx *zstd = ZSTD_createCCtx();

	assert_non_null(zstd);
	while (plain.size) {
		bool ends = boundary == ENDS_FRAME || plain.size <= piece_bytes;
		ZSTD_inBuffer in = {plain.data, MIN(plain.size, piece_bytes), 0};

		plain = slice_after(plain, in.size);
		assert_int_equal(ZSTD_compressStream2(zstd, &out, &in, ends ? ZSTD_e_end : ZSTD_e_flush), 0);
	}
	ZSTD_freeCCtx(zstd);
	return slice_of(body_memory, out.pos);
}

/* Returns the result of measuring. A body that passes must decode to `plain`. */
static int read_body(enum content_coding coding, struct slice body, struct slice plain, size_t *plain_bytes)
{
	struct arena_pool pool;
	struct arena arena;
	int err;

	arena_pool_init(&pool, 0);
	arena_init(&arena, &pool, SIZE_MAX);
	err = content_measure(coding, body, &arena, PLAIN_BYTES_MAX, plain_bytes);
	if (!err) {
		struct text decoded = text_over(malloc(*plain_bytes + 1), *plain_bytes);

		assert_non_null(decoded.data);
		assert_true(content_decode(coding, body, &arena, &decoded));
		assert_true(slice_equal(text_slice(&decoded), plain));
		free(decoded.data);
	}
	arena_fini(&arena);
	arena_pool_fini(&pool);
	return err;
}

/* A refusal must come early, since the work up to it is what the rule bounds. */
static void expect(int result, struct slice plain, size_t piece_bytes, enum boundary boundary)
{
	for (size_t i = 0; i < countof(codings); i++) {
		struct slice body = (codings[i] == CODING_GZIP ? gzip_of : zstd_of)(plain, piece_bytes, boundary);
		size_t plain_bytes;

		assert_int_equal(read_body(codings[i], body, plain, &plain_bytes), result);
		assert_true(result == 0 || plain_bytes < plain.size / 2);
	}
}

static struct slice words(size_t bytes)
{
	static char memory[4 * MIB];
	struct text text = text_over(memory, sizeof(memory));

	for (uint64_t i = 0; text.size < bytes && !text.full; i++) {
		text_literal(&text, " word ");
		text_u64(&text, i * i % 9973);
	}
	assert_false(text.full);
	return slice_of(memory, bytes);
}

static void test_tiny_blocks_and_frames_are_refused(void **)
{
	expect(-EDQUOT, words(64 * KIB), 16, ENDS_BLOCK);
	expect(-EDQUOT, words(64 * KIB), 16, ENDS_FRAME);
}

static int read_empty_blocks(enum content_coding coding, unsigned count)
{
	struct text body = text_over(body_memory, sizeof(body_memory));
	const bool is_gzip = coding == CODING_GZIP;
	size_t plain_bytes;

	text_add(&body, is_gzip ? SLICE("\x1f\x8b\x08\0\0\0\0\0\0\x03") : SLICE("\x28\xb5\x2f\xfd\0\0"));
	while (count--)
		text_add(&body, is_gzip ? SLICE("\0\0\0\xff\xff") : SLICE("\0\0\0"));
	text_add(&body, is_gzip ? SLICE("\x03\0\0\0\0\0\0\0\0\0") : SLICE("\x01\0\0"));
	return read_body(coding, text_slice(&body), SLICE(""), &plain_bytes);
}

static void test_many_empty_blocks_are_refused(void **)
{
	for (size_t i = 0; i < countof(codings); i++) {
		assert_int_equal(read_empty_blocks(codings[i], 100), 0);
		assert_int_equal(read_empty_blocks(codings[i], 2000), -EDQUOT);
	}
}

static void test_a_flush_after_each_kib_passes(void **)
{
	expect(0, words(3 * MIB), KIB, ENDS_BLOCK);
}

static void test_several_members_or_frames_pass(void **)
{
	expect(0, words(100), 16, ENDS_FRAME);
	expect(0, words(3 * MIB), 4 * KIB, ENDS_FRAME);
}

static void test_30_mib_of_zeros_pass(void **)
{
	const size_t bytes = 30 * MIB;
	char *zeros = calloc(1, bytes);

	assert_non_null(zeros);
	expect(0, slice_of(zeros, bytes), bytes, ENDS_FRAME);
	free(zeros);
}

/* Some versions of the library take a compressed block of no bytes in a stream, but not in one call. */
static void test_what_was_measured_decodes(void **)
{
	size_t plain_bytes;
	int err = read_body(CODING_ZSTD, SLICE("\x28\xb5\x2f\xfd\0\0\x04\0\0\x09\0\0a"), SLICE("a"), &plain_bytes);

	assert_true(err == 0 || err == -EILSEQ);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_tiny_blocks_and_frames_are_refused),
		cmocka_unit_test(test_many_empty_blocks_are_refused),
		cmocka_unit_test(test_a_flush_after_each_kib_passes),
		cmocka_unit_test(test_several_members_or_frames_pass),
		cmocka_unit_test(test_30_mib_of_zeros_pass),
		cmocka_unit_test(test_what_was_measured_decodes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
