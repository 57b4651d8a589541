#include "proto/http/content_coding.h"

#include "proto/http/gzip.h"

#include <errno.h>
#include <sys/param.h>
#include <zstd.h>
#include <zstd_errors.h>

enum { PIECE_BYTES = 16384, ZSTD_WINDOW_BITS_MAX = 23 };

/* A block of a few bytes can bring new tables, which take as long to build as many kilobytes take to copy. */
enum { STEPS_FREE = 1024, PLAIN_BYTES_PER_STEP = 256 };

struct measure {
	size_t plain_bytes, max_bytes;
	size_t steps;      /* each has read one block at most */
	struct text *kept; /* of zstd: gets the plain bytes; NULL: nothing does */
};

enum content_coding content_coding_of(struct slice header_value)
{
	if (!header_value.size || slice_equal_nocase(header_value, SLICE("identity")))
		return CODING_IDENTITY;
	if (slice_equal_nocase(header_value, SLICE("gzip")) || slice_equal_nocase(header_value, SLICE("x-gzip")))
		return CODING_GZIP;
	return slice_equal_nocase(header_value, SLICE("zstd")) ? CODING_ZSTD : CODING_UNKNOWN;
}

static int count_step(struct measure *measure, size_t plain_bytes)
{
	measure->plain_bytes += plain_bytes;
	if (measure->plain_bytes > measure->max_bytes)
		return -EFBIG;
	return ++measure->steps > STEPS_FREE + measure->plain_bytes / PLAIN_BYTES_PER_STEP ? -EDQUOT : 0;
}

static int measure_gzip(struct gzip *gzip, struct slice input, struct measure *measure)
{
	char memory[PIECE_BYTES];
	struct text piece;
	int err, excess;

	do {
		piece = text_over(memory, sizeof(memory));
		err = gzip_inflate_block(gzip, &input, &piece);
		if ((excess = count_step(measure, piece.size)))
			return excess;
	} while (!err && (input.size || piece.size == sizeof(memory)));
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

/* The library asks for one block at a time, and gets no more. */
static int measure_zstd(ZSTD_DCtx *zstd, struct slice input, struct measure *measure)
{
	char memory[PIECE_BYTES] = {0};
	ZSTD_inBuffer in = {input.data, 0, 0};
	ZSTD_outBuffer out;
	size_t wanted = 0; /* 0: a frame has ended */
	int excess;

	ZSTD_DCtx_setParameter(zstd, ZSTD_d_windowLogMax, ZSTD_WINDOW_BITS_MAX);
	do {
		if (in.pos == in.size)
			in.size += MIN(MAX(wanted, 1), input.size - in.size);
		out = (ZSTD_outBuffer){memory, sizeof(memory), 0};
		wanted = ZSTD_decompressStream(zstd, &out, &in);
		if (ZSTD_isError(wanted))
			return error_of_zstd(wanted);
		if ((excess = count_step(measure, out.pos)))
			return excess;
		if (measure->kept)
			text_add(measure->kept, slice_of(memory, out.pos));
	} while (in.pos < input.size || (wanted && out.pos == out.size));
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

static int measure_coded(enum content_coding coding, struct slice input, struct arena *arena, struct measure *measure)
{
	ZSTD_DCtx *zstd;
	int err;

	if (coding == CODING_GZIP) {
		struct gzip *gzip = gzip_open(arena);

		return gzip ? measure_gzip(gzip, input, measure) : -ENOMEM;
	}
	if (!has_only_frames(input))
		return -EILSEQ;
	zstd = ZSTD_createDCtx();
	err = zstd ? measure_zstd(zstd, input, measure) : -ENOMEM;
	ZSTD_freeDCtx(zstd);
	return err;
}

int content_measure(
	enum content_coding coding, struct slice input, struct arena *arena, size_t max_bytes, size_t *plain_bytes)
{
	struct measure measure = {.max_bytes = max_bytes};
	int err = measure_coded(coding, input, arena, &measure);

	*plain_bytes = measure.plain_bytes;
	return err;
}

bool content_decode(enum content_coding coding, struct slice input, struct arena *arena, struct text *plain)
{
	if (coding == CODING_GZIP) {
		struct gzip *gzip = gzip_open(arena);

		return gzip && gzip_inflate(gzip, &input, plain) == 0;
	}
	/* ZSTD_decompress() would refuse some bodies that were measured, such as one with an empty compressed block. */
	return measure_coded(coding, input, arena, &(struct measure){.max_bytes = plain->capacity, .kept = plain}) == 0;
}
