/* Writes AWS event streams for the mock provider, the tests and the fuzzer. The gateway only reads them. */
#ifndef PROTO_LLM_BEDROCK_TESTS_EVENT_WRITER_H
#define PROTO_LLM_BEDROCK_TESTS_EVENT_WRITER_H

#include "core/text.h"

#include <assert.h>
#include <zlib.h>

static inline void event_stream_put_u32(char *at, uint32_t value)
{
	for (unsigned i = 0; i < 4; i++)
		at[i] = (char)(value >> (24 - 8 * i));
}

static inline void event_stream_put_header(struct text *out, struct slice name, struct slice value)
{
	enum { TYPE_STRING = 7 };

	assert(name.size <= UINT8_MAX && value.size <= UINT16_MAX);
	text_char(out, (char)name.size);
	text_add(out, name);
	text_char(out, TYPE_STRING);
	text_char(out, (char)(value.size >> 8));
	text_char(out, (char)value.size);
	text_add(out, value);
}

/* One message around headers that are written already. */
static inline void event_stream_frame(struct slice headers, struct slice payload, struct text *out)
{
	enum { PRELUDE_BYTES = 12, CHECKSUM_BYTES = 4 };
	char prelude[PRELUDE_BYTES], last[CHECKSUM_BYTES];
	size_t from = out->size;

	event_stream_put_u32(prelude, (uint32_t)(sizeof(prelude) + headers.size + payload.size + sizeof(last)));
	event_stream_put_u32(prelude + 4, (uint32_t)headers.size);
	event_stream_put_u32(prelude + 8, (uint32_t)crc32_z(0, (const Bytef *)prelude, 8));
	text_add(out, slice_of(prelude, sizeof(prelude)));
	text_add(out, headers);
	text_add(out, payload);
	if (out->full)
		return;
	event_stream_put_u32(last, (uint32_t)crc32_z(0, (const Bytef *)out->data + from, out->size - from));
	text_add(out, slice_of(last, sizeof(last)));
}

/* One message, with an application/json payload where `payload` is not empty; `type` and `name` are short. */
static inline void event_stream_write(struct slice type, struct slice name, struct slice payload, struct text *out)
{
	bool exception = slice_equal(type, SLICE("exception"));
	char memory[512];
	struct text headers = text_over(memory, sizeof(memory));

	event_stream_put_header(&headers, exception ? SLICE(":exception-type") : SLICE(":event-type"), name);
	if (payload.size)
		event_stream_put_header(&headers, SLICE(":content-type"), SLICE("application/json"));
	event_stream_put_header(&headers, SLICE(":message-type"), type);
	assert(!headers.full);
	event_stream_frame(text_slice(&headers), payload, out);
}

#endif
