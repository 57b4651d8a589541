/* AWS event streams: see event_stream.h. */
#include "proto/llm/bedrock/event_stream.h"

#include "core/base64.h"

#include "core/arena_text.h"

#include <assert.h>
#include <zlib.h>

enum {
	PRELUDE_BYTES = 12,
	FRAME_BYTES = 16, /* beside headers and payload */
	CHECKSUM_BYTES = 4,
	TYPE_STRING = 7
};

void event_stream_init(struct event_stream *stream, struct arena *arena, size_t message_max)
{
	*stream = (struct event_stream){.arena = arena, .message_max = message_max};
}

static uint32_t read_u32(const char *at)
{
	const unsigned char *b = (const unsigned char *)at;

	return (uint32_t)b[0] << 24 | (uint32_t)b[1] << 16 | (uint32_t)b[2] << 8 | b[3];
}

/* CRC-32 of IEEE 802.3, reflected. */
static uint32_t checksum(struct slice bytes)
{
	return (uint32_t)crc32_z(0, (const Bytef *)bytes.data, bytes.size);
}

/* ---- headers ------------------------------------------------------------------------------------------------ */

/* The bytes of a value of that type; 0 and *sized when two bytes before it tell; -1: no such type. */
static int value_bytes(unsigned char type, bool *sized)
{
	static const signed char bytes[] = {0, 0, 1, 2, 4, 8, 0, 0, 8, 16};

	*sized = type == 6 || type == TYPE_STRING;
	return type < sizeof(bytes) ? bytes[type] : -1;
}

static void take_header(struct event_stream_message *message, struct slice name, struct slice value)
{
	const struct {
		struct slice name;
		struct slice *to;
	} known[] = {
		{SLICE(":message-type"), &message->type},
		{SLICE(":event-type"), &message->name},
		{SLICE(":exception-type"), &message->name},
		{SLICE(":error-code"), &message->name},
		{SLICE(":error-message"), &message->error_message},
	};

	for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++)
		if (slice_equal(name, known[i].name))
			*known[i].to = value;
}

static bool take(struct slice *from, size_t size, struct slice *taken)
{
	if (from->size < size)
		return false;
	*taken = slice_of(from->data, size);
	*from = slice_after(*from, size);
	return true;
}

static bool read_header(struct slice *headers, struct event_stream_message *message)
{
	struct slice name, type, value, length;
	int bytes;
	bool sized;

	if (!take(headers, 1, &length) || !take(headers, (unsigned char)length.data[0], &name) || !name.size ||
		!take(headers, 1, &type))
		return false;
	bytes = value_bytes((unsigned char)type.data[0], &sized);
	if (bytes < 0 || (sized && !take(headers, 2, &length)))
		return false;
	if (sized)
		bytes = (unsigned char)length.data[0] << 8 | (unsigned char)length.data[1];
	if (!take(headers, (size_t)bytes, &value))
		return false;
	if (type.data[0] == TYPE_STRING)
		take_header(message, name, value);
	return true;
}

/* ---- messages ----------------------------------------------------------------------------------------------- */

/* Of at least a prelude: the message's size, or why there is none. */
static enum event_stream_result read_prelude(const struct event_stream *stream, struct slice bytes, size_t *total)
{
	uint32_t size = read_u32(bytes.data), headers = read_u32(bytes.data + 4);

	if (checksum(slice_of(bytes.data, 8)) != read_u32(bytes.data + 8) || size < FRAME_BYTES ||
		headers > size - FRAME_BYTES)
		return EVENT_STREAM_BROKEN;
	*total = size;
	return size > stream->message_max ? EVENT_STREAM_TOO_LARGE : EVENT_STREAM_MESSAGE;
}

static enum event_stream_result read_message(struct slice whole, struct event_stream_message *message)
{
	struct slice headers = slice_of(whole.data + PRELUDE_BYTES, read_u32(whole.data + 4));
	size_t checked = whole.size - CHECKSUM_BYTES;

	*message = (struct event_stream_message){
		.payload = slice_of(headers.data + headers.size, checked - PRELUDE_BYTES - headers.size)};
	if (checksum(slice_of(whole.data, checked)) != read_u32(whole.data + checked))
		return EVENT_STREAM_BROKEN;
	while (headers.size)
		if (!read_header(&headers, message))
			return EVENT_STREAM_BROKEN;
	return EVENT_STREAM_MESSAGE;
}

/* Moves what is missing of `wanted` bytes to `pending`. */
static enum event_stream_result gather(struct event_stream *stream, struct slice *bytes, size_t wanted)
{
	size_t missing = wanted - stream->pending.size;
	struct slice piece = slice_of(bytes->data, bytes->size < missing ? bytes->size : missing);

	if (!arena_text_reserve(stream->arena, &stream->pending, missing))
		return EVENT_STREAM_NO_MEMORY;
	text_add(&stream->pending, piece);
	assert(!stream->pending.full);
	*bytes = slice_after(*bytes, piece.size);
	return stream->pending.size == wanted ? EVENT_STREAM_MESSAGE : EVENT_STREAM_MORE;
}

static enum event_stream_result next_joined(
	struct event_stream *stream, struct slice *bytes, struct event_stream_message *message)
{
	enum event_stream_result result = EVENT_STREAM_MESSAGE;
	size_t total = 0;

	if (stream->pending.size < PRELUDE_BYTES)
		result = gather(stream, bytes, PRELUDE_BYTES);
	if (result == EVENT_STREAM_MESSAGE)
		result = read_prelude(stream, text_slice(&stream->pending), &total);
	if (result == EVENT_STREAM_MESSAGE)
		result = gather(stream, bytes, total);
	if (result != EVENT_STREAM_MESSAGE)
		return result;
	stream->yielded = true;
	return read_message(text_slice(&stream->pending), message);
}

enum event_stream_result event_stream_next(
	struct event_stream *stream, struct slice *bytes, struct event_stream_message *message)
{
	enum event_stream_result result;
	struct slice whole;
	size_t total;

	if (stream->yielded)
		stream->pending.size = 0;
	stream->yielded = false;
	if (!bytes->size)
		return EVENT_STREAM_MORE;
	if (stream->pending.size || bytes->size < PRELUDE_BYTES)
		return next_joined(stream, bytes, message);
	result = read_prelude(stream, *bytes, &total);
	if (result != EVENT_STREAM_MESSAGE)
		return result;
	if (!take(bytes, total, &whole))
		return next_joined(stream, bytes, message);
	return read_message(whole, message);
}

/* ---- writing ------------------------------------------------------------------------------------------------ */

/* Some writers of JSON escape a slash. */
static struct slice unescape_slashes(struct slice code, char *place)
{
	size_t size = 0;

	for (; code.size; code = slice_after(code, 1))
		if (!slice_starts_with(code, SLICE("\\/")))
			place[size++] = code.data[0];
	return slice_of(place, size);
}

/* The payload is {"bytes":BASE64,"p":PADDING}. It is not parsed, since there is one for each token. */
static void print_chunk(struct slice payload, struct text *json)
{
	const struct slice key = SLICE("\"bytes\"");
	const char *at = memmem(payload.data, payload.size, key.data, key.size);
	struct slice rest = at ? slice_after(payload, (size_t)(at - payload.data) + key.size) : SLICE_NONE, code;
	char *place = json->data + json->size;
	size_t size;

	slice_cut(&rest, '"');
	code = slice_cut(&rest, '"');
	json->full |= code.size > json->capacity - json->size;
	if (json->full)
		return;
	if (slice_contains(code, SLICE("\\")))
		code = unescape_slashes(code, place);
	size = base64_decode_lenient(code, place).size;
	json->size += size;
	if (!size)
		text_literal(json, "null");
}

void event_stream_print(const struct event_stream_message *message, struct text *json)
{
	struct slice payload = message->payload.size ? message->payload : SLICE("{}");

	if (slice_equal(message->type, SLICE("error")) || slice_equal(message->type, SLICE("exception"))) {
		text_append(json, "{\"error\":{\"type\":", QUOTED(message->name));
		if (message->error_message.data)
			text_append(json, ",\"message\":", QUOTED(message->error_message));
		else
			text_append(json, ",\"exception\":", payload);
		text_literal(json, "}}");
		return;
	}
	if (slice_equal(message->name, SLICE("chunk")))
		print_chunk(payload, json);
	else
		text_append(json, "{", QUOTED(message->name), ":", payload, "}");
}
