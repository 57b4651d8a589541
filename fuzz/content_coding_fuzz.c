/*
 * Fuzzes compressed bodies. As bytes: what was measured decodes to just that size, and a limit of one byte less refuses
 * it. As a choice the input is a plain text instead: what the library makes of it comes back, and not if it is cut.
 *
 * An input: a byte that chooses, a byte for the level and for how often a plain text is repeated, and then the body.
 */
#include "fuzz/input.h"
#include "proto/http/content_coding.h"

#include <errno.h>
#include <zstd.h>

#define ZLIB_CONST
#include <zlib.h>

enum { PLAIN_BYTES_MAX = 1 << 18, REPEATS_MAX = 16, CHOOSES_ZSTD = 1, CHOOSES_PLAIN = 2 };

static int measure(enum content_coding coding, struct slice body, struct arena *arena, size_t max_bytes, size_t *bytes)
{
	char *copy = copy_of(body);
	int err = content_measure(coding, slice_of(copy, body.size), arena, max_bytes, bytes);

	assert(!err || err == -EFBIG || err == -EDQUOT || err == -EILSEQ || (err == -ERANGE && coding == CODING_ZSTD));
	assert((err == -EFBIG) == (*bytes > max_bytes));
	free(copy);
	return err;
}

/* NULL data: it is refused. The caller frees it. */
static struct text decode(enum content_coding coding, struct slice body, struct arena *arena)
{
	struct text plain;
	size_t bytes, again;

	if (measure(coding, body, arena, PLAIN_BYTES_MAX, &bytes) < 0)
		return (struct text){0};
	assert(measure(coding, body, arena, bytes, &again) == 0 && again == bytes);
	assert(!bytes || measure(coding, body, arena, bytes - 1, &again) == -EFBIG);
	plain = text_over(malloc(bytes ? bytes : 1), bytes);
	assert(plain.data && content_decode(coding, body, arena, &plain) && plain.size == bytes);
	return plain;
}

static void add_gzip(struct text *body, struct slice plain, int level)
{
	z_stream zlib = {.next_in = (const Bytef *)plain.data,
		.avail_in = (unsigned)plain.size,
		.next_out = (Bytef *)body->data,
		.avail_out = (unsigned)body->capacity};

	assert(deflateInit2(&zlib, level, Z_DEFLATED, 16 + MAX_WBITS, 8, Z_DEFAULT_STRATEGY) == Z_OK);
	assert(deflate(&zlib, Z_FINISH) == Z_STREAM_END);
	body->size = zlib.total_out;
	deflateEnd(&zlib);
}

static void add_zstd(struct text *body, struct slice plain, int level)
{
	body->size = ZSTD_compress(body->data, body->capacity, plain.data, plain.size, level);
	assert(!ZSTD_isError(body->size));
}

static void check_round_trip(enum content_coding coding, struct slice part, uint8_t choice, struct arena *arena)
{
	static char plain_memory[PLAIN_BYTES_MAX], body_memory[2 * PLAIN_BYTES_MAX];
	struct text plain = text_over(plain_memory, sizeof(plain_memory));
	struct text body = text_over(body_memory, sizeof(body_memory)), back;
	size_t bytes;

	for (unsigned i = 0; i <= choice % REPEATS_MAX; i++)
		text_add(&plain, part);
	(coding == CODING_GZIP ? add_gzip : add_zstd)(&body, text_slice(&plain), choice / REPEATS_MAX % 10);
	back = decode(coding, text_slice(&body), arena);
	assert(back.data);
	expect_same(&plain, &back);
	free(back.data);
	body.size -= 1 + choice % (body.size - 1);
	assert(measure(coding, text_slice(&body), arena, PLAIN_BYTES_MAX, &bytes) == -EILSEQ);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct input input = {data, data + size};
	const uint8_t choice = input_byte(&input), manner = input_byte(&input);
	const enum content_coding coding = choice & CHOOSES_ZSTD ? CODING_ZSTD : CODING_GZIP;
	struct arena_pool pool;
	struct arena arena;

	arena_pool_init(&pool, 0);
	arena_init(&arena, &pool, SIZE_MAX);
	if (choice & CHOOSES_PLAIN)
		check_round_trip(coding, input_take(&input, PLAIN_BYTES_MAX / REPEATS_MAX), manner, &arena);
	else
		free(decode(coding, input_rest(&input), &arena).data);
	arena_fini(&arena);
	arena_pool_fini(&pool);
	return 0;
}
