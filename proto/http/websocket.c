/* The frames of websocket.h. A frame's length is judged before any memory is taken for it. */
#include "proto/http/websocket.h"

#include "core/utf8.h"

#include <assert.h>
#include <sys/param.h>

enum { FINAL = 0x80, RESERVED = 0x70, OPCODE = 0x0f, CONTROL = 0x08 };   /* of a head's first byte */
enum { MASKED = 0x80, LENGTH = 0x7f, LENGTH_16 = 126, LENGTH_64 = 127 }; /* of its second */

/* ---- writing ---- */

static void add_big_endian(struct text *frame, uint64_t number, unsigned bytes)
{
	while (bytes--)
		text_char(frame, (char)(number >> 8 * bytes));
}

void websocket_add_head(struct text *frame, enum websocket_opcode opcode, size_t payload_bytes, const uint8_t *mask)
{
	size_t length = payload_bytes > UINT16_MAX ? LENGTH_64 : MIN(payload_bytes, LENGTH_16);

	text_char(frame, (char)(FINAL | opcode));
	text_char(frame, (char)(length | (mask ? MASKED : 0)));
	if (length >= LENGTH_16)
		add_big_endian(frame, payload_bytes, length == LENGTH_16 ? 2 : 8);
	if (mask)
		text_add(frame, slice_of(mask, WEBSOCKET_MASK_BYTES));
}

void websocket_add_masked(struct text *frame, struct slice bytes, const uint8_t *mask, uint64_t offset)
{
	uint8_t turned[sizeof(uint64_t)];
	uint64_t wide, word;
	size_t at = 0;

	assert(bytes.size <= frame->capacity - frame->size);
	for (unsigned i = 0; i < sizeof(turned); i++)
		turned[i] = mask[(offset + i) % WEBSOCKET_MASK_BYTES];
	memcpy(&wide, turned, sizeof(wide));
	for (; bytes.size - at >= sizeof(word); at += sizeof(word)) {
		memcpy(&word, bytes.data + at, sizeof(word));
		word ^= wide;
		memcpy(frame->data + frame->size + at, &word, sizeof(word));
	}
	for (; at < bytes.size; at++)
		frame->data[frame->size + at] = (char)(bytes.data[at] ^ turned[at % sizeof(turned)]);
	frame->size += bytes.size;
}

struct slice websocket_close_payload(unsigned code, struct slice reason, char memory[static WEBSOCKET_CONTROL_BYTES])
{
	struct text payload = text_over(memory, WEBSOCKET_CONTROL_BYTES);

	if (code == WEBSOCKET_NO_CODE)
		return text_slice(&payload);
	add_big_endian(&payload, code, 2);
	text_add(&payload, utf8_cut(reason, WEBSOCKET_CONTROL_BYTES - 2));
	return text_slice(&payload);
}

/* ---- reading ---- */

static enum websocket_result bad(struct websocket_event *event, unsigned code, const char *reason)
{
	*event = (struct websocket_event){WEBSOCKET_CLOSE, slice_of_string(reason), code};
	return WEBSOCKET_BAD;
}

static uint64_t read_big_endian(const void *bytes, unsigned count)
{
	uint64_t number = 0;

	for (unsigned i = 0; i < count; i++)
		number = number << 8 | ((const uint8_t *)bytes)[i];
	return number;
}

/* A long message is checked as it arrives, so that its end is no long piece of work. */
static bool check_utf8(struct websocket_reader *reader)
{
	reader->utf8_bytes += utf8_valid_bytes(slice_after(text_slice(&reader->message), reader->utf8_bytes));
	return reader->utf8_bytes == reader->message.size;
}

static unsigned length_bytes(const struct websocket_reader *reader)
{
	unsigned length = reader->head[1] & LENGTH;

	return length == LENGTH_64 ? 8 : length == LENGTH_16 ? 2 : 0;
}

static bool is_head_whole(const struct websocket_reader *reader)
{
	return reader->head_bytes >= 2 &&
	       reader->head_bytes == 2 + length_bytes(reader) + (reader->head[1] & MASKED ? WEBSOCKET_MASK_BYTES : 0);
}

static const char *objection_to_head(const struct websocket_reader *reader)
{
	unsigned opcode = reader->head[0] & OPCODE;

	if (reader->head[0] & RESERVED)
		return "A frame sets a reserved bit, but no extension was agreed.";
	if ((opcode & ~(unsigned)CONTROL) > WEBSOCKET_BINARY)
		return "A frame has a reserved opcode.";
	if (reader->masked != (bool)(reader->head[1] & MASKED))
		return "A client has to mask its frames, and a server must not.";
	if (length_bytes(reader) && reader->frame_bytes < (length_bytes(reader) == 2 ? LENGTH_16 : UINT16_MAX + 1))
		return "A frame's length is not in its shortest form.";
	if (opcode & CONTROL)
		return reader->head[0] & FINAL && reader->frame_bytes <= WEBSOCKET_CONTROL_BYTES
			       ? NULL
			       : "A control frame has to be final, and may have 125 bytes.";
	if (opcode == WEBSOCKET_CONTINUATION)
		return websocket_is_within_message(reader) ? NULL : "A continuation frame continues no message.";
	return websocket_is_within_message(reader) ? "A message begins before the previous one has ended." : NULL;
}

/* A frame's length is only a promise, so the message grows with what arrives. */
static enum websocket_result make_room(struct websocket_reader *reader, size_t bytes, struct websocket_event *event)
{
	struct text *message = &reader->message;
	size_t announced_bytes = message->size + (reader->frame_bytes - reader->frame_read_bytes);

	if (message->data && bytes <= message->capacity - message->size)
		return WEBSOCKET_MORE;
	if (large_text_reserve(reader->pool, reader->holding, message,
		    large_room_for_announced(message->size + bytes, announced_bytes) - message->size))
		return WEBSOCKET_MORE;
	return bad(event, WEBSOCKET_TRY_LATER, "The gateway is out of memory.");
}

static enum websocket_result begin_frame(struct websocket_reader *reader, struct websocket_event *event)
{
	enum websocket_opcode opcode = reader->head[0] & OPCODE;
	const char *objection;

	reader->frame_bytes = length_bytes(reader) ? read_big_endian(reader->head + 2, length_bytes(reader))
						   : reader->head[1] & LENGTH;
	reader->frame_read_bytes = 0;
	reader->in_payload = true;
	objection = objection_to_head(reader);
	if (objection)
		return bad(event, WEBSOCKET_PROTOCOL_ERROR, objection);
	if (opcode & CONTROL)
		return WEBSOCKET_MORE;
	if (reader->frame_bytes > reader->message_bytes_max - reader->message.size)
		return bad(event, WEBSOCKET_TOO_LARGE, "A message is larger than this gateway accepts.");
	if (opcode != WEBSOCKET_CONTINUATION)
		reader->message_opcode = opcode;
	return reader->frame_bytes ? WEBSOCKET_MORE : make_room(reader, 0, event); /* an empty message is padded too */
}

static enum websocket_result read_payload(struct websocket_reader *reader, struct websocket_event *event)
{
	static const uint8_t no_mask[WEBSOCKET_MASK_BYTES];
	struct slice piece =
		slice_of(reader->input.data, MIN(reader->input.size, reader->frame_bytes - reader->frame_read_bytes));
	struct text control = {reader->control, reader->frame_read_bytes, sizeof(reader->control), false};

	if (!(reader->head[0] & CONTROL) && make_room(reader, piece.size, event) == WEBSOCKET_BAD)
		return WEBSOCKET_BAD;
	websocket_add_masked(reader->head[0] & CONTROL ? &control : &reader->message, piece,
		reader->masked ? reader->head + reader->head_bytes - WEBSOCKET_MASK_BYTES : no_mask,
		reader->frame_read_bytes);
	reader->frame_read_bytes += piece.size;
	reader->input = slice_after(reader->input, piece.size);
	return WEBSOCKET_MORE;
}

/* Section 7.4, and the three codes that IANA has registered since. */
static bool may_be_sent(unsigned code)
{
	return (code >= 1000 && code <= 1003) || (code >= 1007 && code <= 1014) || (code >= 3000 && code <= 4999);
}

static enum websocket_result read_close(struct websocket_event *event)
{
	struct slice payload = event->payload;

	event->code = payload.size >= 2 ? (unsigned)read_big_endian(payload.data, 2) : WEBSOCKET_NO_CODE;
	event->payload = slice_after(payload, 2);
	if (payload.size && !may_be_sent(event->code))
		return bad(event, WEBSOCKET_PROTOCOL_ERROR, "A Close frame has no valid code.");
	return utf8_is_valid(event->payload)
		       ? WEBSOCKET_EVENT
		       : bad(event, WEBSOCKET_NOT_UTF8, "The reason of a Close frame is not UTF-8.");
}

static enum websocket_result end_frame(struct websocket_reader *reader, struct websocket_event *event)
{
	enum websocket_opcode opcode = reader->head[0] & OPCODE;

	reader->in_payload = false;
	reader->head_bytes = 0;
	if (opcode & CONTROL) {
		*event = (struct websocket_event){opcode, slice_of(reader->control, reader->frame_bytes), 0};
		return opcode == WEBSOCKET_CLOSE ? read_close(event) : WEBSOCKET_EVENT;
	}
	if (!(reader->head[0] & FINAL))
		return WEBSOCKET_MORE;
	*event = (struct websocket_event){reader->message_opcode, text_slice(&reader->message), 0};
	reader->message_opcode = WEBSOCKET_CONTINUATION;
	if (event->opcode == WEBSOCKET_TEXT && !check_utf8(reader))
		return bad(event, WEBSOCKET_NOT_UTF8, "A text message is not UTF-8.");
	reader->utf8_bytes = 0;
	return WEBSOCKET_EVENT;
}

enum websocket_result websocket_next(struct websocket_reader *reader, struct websocket_event *event)
{
	enum websocket_result result = WEBSOCKET_MORE;

	if (!websocket_is_within_message(reader))
		large_text_free(reader->pool, reader->holding, &reader->message);
	while (result == WEBSOCKET_MORE && reader->input.size) {
		if (reader->in_payload) {
			result = read_payload(reader, event);
		} else {
			reader->head[reader->head_bytes++] = (uint8_t)reader->input.data[0];
			reader->input = slice_after(reader->input, 1);
			if (is_head_whole(reader))
				result = begin_frame(reader, event);
		}
		if (result == WEBSOCKET_MORE && reader->in_payload && reader->frame_read_bytes == reader->frame_bytes)
			result = end_frame(reader, event);
	}
	if (!reader->input.size)
		large_text_free(reader->pool, reader->holding, &reader->backlog);
	return result;
}

bool websocket_feed(struct websocket_reader *reader, struct slice bytes)
{
	struct text *backlog = &reader->backlog;
	bool added;

	if (reader->message_opcode == WEBSOCKET_TEXT)
		check_utf8(reader);
	if (!reader->input.size) {
		reader->input = bytes;
		return true;
	}
	assert(backlog->data); /* what was fed before has been kept */
	memmove(backlog->data, reader->input.data, reader->input.size);
	backlog->size = reader->input.size;
	added = large_text_add(reader->pool, reader->holding, backlog, bytes);
	reader->input = text_slice(backlog);
	return added;
}

bool websocket_keep(struct websocket_reader *reader)
{
	bool kept;

	if (!reader->input.size || reader->backlog.data)
		return true;
	kept = large_text_add(reader->pool, reader->holding, &reader->backlog, reader->input);
	reader->input = text_slice(&reader->backlog);
	return kept;
}

void websocket_reader_fini(struct websocket_reader *reader)
{
	reader->input = SLICE_NONE;
	large_text_free(reader->pool, reader->holding, &reader->backlog);
	large_text_free(reader->pool, reader->holding, &reader->message);
}
