#include "proto/http/content_coding.h"

#include "proto/http/gzip.h"

#include <errno.h>
#include <zstd.h>
#include <zstd_errors.h>

enum { PIECE_BYTES = 16384, ZSTD_WINDOW_BITS_MAX = 23 };

enum content_coding content_coding_of(struct slice header_value)
{
	if (!header_value.size || slice_equal_nocase(header_value, SLICE("identity")))
		return CODING_IDENTITY;
	if (slice_equal_nocase(header_value, SLICE("gzip")) || slice_equal_nocase(header_value, SLICE("x-gzip")))
		return CODING_GZIP;
	return slice_equal_nocase(header_value, SLICE("zstd")) ? CODING_ZSTD : CODING_UNKNOWN;
}

static int measure_gzip(struct gzip *gzip, struct slice input, size_t max_bytes, size_t *plain_bytes)
{
	char memory[PIECE_BYTES];
	struct text piece;
	int err;

	do {
		piece = text_over(memory, sizeof(memory));
		err = gzip_inflate(gzip, &input, &piece);
		*plain_bytes += piece.size;
		if (*plain_bytes > max_bytes)
			return -EFBIG;
	} while (!err && piece.size == sizeof(memory));
	if (err == -ENOMEM)
		return err;
	return !err && gzip_is_complete(gzip) ? 0 : -EILSEQ;
}

static int error_of_zstd(size_t result)
{
	if (ZSTD_getErrorCode(result) == ZSTD_error_memory_allocation)
		return -ENOMEM;
	return ZSTD_getErrorCode(result) == ZSTD_error_frameParameter_windowTooLarge ? -ERANGE : -EILSEQ;
}

static int measure_zstd(ZSTD_DCtx *zstd, struct slice input, size_t max_bytes, size_t *plain_bytes)
{
	char memory[PIECE_BYTES] = {0};
	ZSTD_inBuffer in = {input.data, input.size, 0};
	ZSTD_outBuffer out;
	size_t wanted; /* 0: a frame has ended */

	ZSTD_DCtx_setParameter(zstd, ZSTD_d_windowLogMax, ZSTD_WINDOW_BITS_MAX);
	do {
		out = (ZSTD_outBuffer){memory, sizeof(memory), 0};
		wanted = ZSTD_decompressStream(zstd, &out, &in);
		if (ZSTD_isError(wanted))
			return error_of_zstd(wanted);
		*plain_bytes += out.pos;
		if (*plain_bytes > max_bytes)
			return -EFBIG;
	} while (in.pos < in.size || (wanted && out.pos == out.size));
	return wanted ? -EILSEQ : 0;
}

/* The library also reads the formats from before RFC 8878, for which it bounds no window. */
static bool has_only_frames(struct slice input)
{
	while (input.size) {
		size_t bytes = ZSTD_findFrameCompressedSize(input.data, input.size);

		if (ZSTD_isError(bytes))
			return false;
		if (!slice_starts_with(input, SLICE("\x28\xb5\x2f\xfd")) &&
			!slice_starts_with(slice_after(input, 1), SLICE("\x2a\x4d\x18"))) /* a frame to be skipped */
			return false;
		input = slice_after(input, bytes);
	}
	return true;
}

int content_measure(
	enum content_coding coding, struct slice input, struct arena *arena, size_t max_bytes, size_t *plain_bytes)
{
	ZSTD_DCtx *zstd;
	int err;

	*plain_bytes = 0;
	if (coding == CODING_GZIP) {
		struct gzip *gzip = gzip_open(arena);

		return gzip ? measure_gzip(gzip, input, max_bytes, plain_bytes) : -ENOMEM;
	}
	if (!has_only_frames(input))
		return -EILSEQ;
	zstd = ZSTD_createDCtx();
	err = zstd ? measure_zstd(zstd, input, max_bytes, plain_bytes) : -ENOMEM;
	ZSTD_freeDCtx(zstd);
	return err;
}

bool content_decode(enum content_coding coding, struct slice input, struct arena *arena, struct text *plain)
{
	if (coding == CODING_GZIP) {
		struct gzip *gzip = gzip_open(arena);

		return gzip && gzip_inflate(gzip, &input, plain) == 0;
	}
	if (ZSTD_decompress(plain->data, plain->capacity, input.data, input.size) != plain->capacity)
		return false;
	plain->size = plain->capacity;
	return true;
}
