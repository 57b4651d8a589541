#include "proto/http/gzip.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>

#define ZLIB_CONST
#include <zlib.h>

enum { GZIP_WINDOW_BITS = 16 + MAX_WBITS }; /* zlib's way to ask for gzip's header */

struct gzip {
	z_stream zlib;
};

static void *allocate(void *arena, unsigned count, unsigned size)
{
	return arena_alloc(arena, (size_t)count * size);
}

static void leave_to_arena(void *, void *)
{
}

struct gzip *gzip_open(struct arena *arena)
{
	struct gzip *gzip = arena_alloc(arena, sizeof(*gzip));

	if (!gzip)
		return NULL;
	gzip->zlib = (z_stream){.zalloc = allocate, .zfree = leave_to_arena, .opaque = arena};
	return inflateInit2(&gzip->zlib, GZIP_WINDOW_BITS) == Z_OK ? gzip : NULL;
}

void gzip_reset(struct gzip *gzip)
{
	inflateReset(&gzip->zlib);
}

static int run(struct gzip *gzip, int flush, struct slice *input, struct text *output)
{
	z_stream *zlib = &gzip->zlib;
	int result;

	assert(input->size <= UINT_MAX && output->capacity <= UINT_MAX);
	zlib->next_in = (const Bytef *)input->data;
	zlib->avail_in = (unsigned)input->size;
	zlib->next_out = (Bytef *)output->data + output->size;
	zlib->avail_out = (unsigned)(output->capacity - output->size);
	while ((result = inflate(zlib, flush)) == Z_STREAM_END)
		inflateReset(zlib); /* another member may follow */
	*input = slice_of(zlib->next_in, zlib->avail_in);
	output->size = output->capacity - zlib->avail_out;
	if (result == Z_OK || result == Z_BUF_ERROR)
		return 0;
	return result == Z_MEM_ERROR ? -ENOMEM : -EPROTO;
}

int gzip_inflate(struct gzip *gzip, struct slice *input, struct text *output)
{
	return run(gzip, Z_NO_FLUSH, input, output);
}

int gzip_inflate_block(struct gzip *gzip, struct slice *input, struct text *output)
{
	return run(gzip, Z_BLOCK, input, output);
}

bool gzip_is_complete(const struct gzip *gzip)
{
	return gzip->zlib.total_in == 0;
}
