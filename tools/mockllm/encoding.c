/* How a response is encoded: in chunks, and on request with CRLF, in several data lines, compressed or cut anywhere. */
#include "tools/mockllm/invoke.h"

#include <stdlib.h>

#define ZLIB_CONST
#include <zlib.h>

enum { GZIP_WINDOW_BITS = MAX_WBITS + 16, GZIP_MEMORY_LEVEL = 8, FLUSH_BYTES = 64, FRAME_MAX_BYTES = 47 };

static struct text allocate(size_t bytes)
{
	return text_over(mock_need(malloc(bytes)), bytes);
}

void mock_gzip_end(struct mock_connection *c)
{
	if (c->gzip)
		deflateEnd(c->gzip);
	free(c->gzip);
	c->gzip = NULL;
}

struct text mock_gzip(struct mock_connection *c, struct slice bytes, bool last)
{
	struct text t;

	if (!c->gzip) {
		c->gzip = mock_need(calloc(1, sizeof(*c->gzip)));
		if (deflateInit2(c->gzip, Z_BEST_SPEED, Z_DEFLATED, GZIP_WINDOW_BITS, GZIP_MEMORY_LEVEL,
			    Z_DEFAULT_STRATEGY) != Z_OK)
			mock_need(NULL);
	}
	t = allocate(deflateBound(c->gzip, bytes.size) + FLUSH_BYTES);
	c->gzip->next_in = (const Bytef *)bytes.data;
	c->gzip->avail_in = (uInt)bytes.size;
	c->gzip->next_out = (Bytef *)t.data;
	c->gzip->avail_out = (uInt)t.capacity;
	if (deflate(c->gzip, last ? Z_FINISH : Z_SYNC_FLUSH) != (last ? Z_STREAM_END : Z_OK))
		abort(); /* the bound is zlib's own */
	t.size = t.capacity - c->gzip->avail_out;
	if (last)
		mock_gzip_end(c);
	return t;
}

static void add_chunk(struct mock_connection *c, struct slice payload)
{
	char memory[32];
	struct text t = text_over(memory, sizeof(memory));

	for (int shift = 28; shift >= 0; shift -= 4)
		if (payload.size >> shift)
			text_char(&t, "0123456789abcdef"[payload.size >> shift & 15]);
	text_literal(&t, "\r\n");
	mock_out_add(c, text_slice(&t));
	mock_out_add(c, payload);
	mock_out_add(c, SLICE("\r\n"));
}

/* The cut points of the option "frames" depend only on the request. */
static void add_chunks(struct mock_connection *c, struct slice bytes)
{
	while (bytes.size) {
		size_t most =
			c->request.plan.frames ? 1 + (c->request.hash ^ bytes.size) % FRAME_MAX_BYTES : bytes.size;
		size_t size = most < bytes.size ? most : bytes.size;

		add_chunk(c, slice_of(bytes.data, size));
		bytes = slice_after(bytes, size);
	}
}

static void add_compressed(struct mock_connection *c, struct slice bytes, bool last)
{
	struct text t = mock_gzip(c, bytes, last);

	add_chunks(c, text_slice(&t));
	free(t.data);
}

/* Breaks a data line after each brace that a quote follows. Inside a string, that quote would be escaped. */
static struct text rewrite_lines(const struct mock_plan *plan, struct slice event)
{
	struct text t = allocate(event.size * sizeof("\r\ndata: "));
	const char *end = plan->crlf ? "\r\n" : "\n";

	for (; event.size; event = slice_after(event, 1)) {
		if (event.data[0] == '\n')
			text_string(&t, end);
		else if (event.data[0] != '\r')
			text_char(&t, event.data[0]);
		if (plan->multiline && slice_starts_with(event, SLICE("{\""))) {
			text_string(&t, end);
			text_literal(&t, "data: ");
		}
	}
	return t;
}

void mock_stream_chunk(struct mock_connection *c, struct slice payload)
{
	const struct mock_plan *plan = &c->request.plan;
	struct text lines = {0};

	if (c->request.at_bedrock) {
		lines = mock_invoke_frames(payload);
		payload = text_slice(&lines);
		if (!payload.size) {
			free(lines.data);
			return;
		}
	} else if ((plan->crlf || plan->multiline) && c->request.path != MOCK_BEDROCK) {
		lines = rewrite_lines(plan, payload);
		payload = text_slice(&lines);
	}
	if (plan->gzip)
		add_compressed(c, payload, false);
	else
		add_chunks(c, payload);
	free(lines.data);
}

void mock_stream_close(struct mock_connection *c)
{
	if (c->request.plan.gzip)
		add_compressed(c, SLICE(""), true);
	mock_out_add(c, SLICE("0\r\n\r\n"));
	c->streaming = false;
}
