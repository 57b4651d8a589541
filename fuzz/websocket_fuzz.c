/*
 * Fuzzes the reader of WebSocket frames: a stream read at once, byte by byte, and in drawn pieces with pauses between
 * its events yields the same events, and no message beyond the limit. Each message, written anew, reads back the same.
 *
 * An input: a byte of choices, a byte that seeds the pieces, then the stream.
 */
#include "fuzz/input.h"
#include "proto/http/websocket.h"

enum { STREAM_MAX_BYTES = 1 << 17, SMALL_LIMIT_BYTES = 24 };

static void write_and_read(const struct websocket_reader *like, const struct websocket_event *event)
{
	static const uint8_t mask[WEBSOCKET_MASK_BYTES] = {0x37, 0xfa, 0x21, 0x3d};
	struct websocket_reader reader = {.pool = like->pool, .message_bytes_max = STREAM_MAX_BYTES, .masked = true};
	char close[WEBSOCKET_CONTROL_BYTES];
	struct slice payload = event->opcode == WEBSOCKET_CLOSE
				       ? websocket_close_payload(event->code, event->payload, close)
				       : event->payload;
	struct text frame = text_over(malloc(WEBSOCKET_HEAD_BYTES + payload.size), WEBSOCKET_HEAD_BYTES + payload.size);
	struct websocket_event again;
	bool read;

	assert(frame.data);
	websocket_add_head(&frame, event->opcode, payload.size, mask);
	websocket_add_masked(&frame, payload, mask, 0);
	read = websocket_feed(&reader, text_slice(&frame)) && websocket_next(&reader, &again) == WEBSOCKET_EVENT;
	assert(read && !reader.input.size);
	assert(again.opcode == event->opcode && again.code == event->code &&
		slice_equal(again.payload, event->payload));
	websocket_reader_fini(&reader);
	free(frame.data);
}

/* Reads at most so many events. False: the stream is bad. */
static bool read_events(struct websocket_reader *reader, size_t count, struct text *record)
{
	enum websocket_result result = WEBSOCKET_EVENT;
	struct websocket_event event;

	while (count-- && result != WEBSOCKET_BAD && (result = websocket_next(reader, &event)) != WEBSOCKET_MORE) {
		note_number(record, (uint64_t)event.opcode << 16 | event.code);
		note(record, event.payload);
		assert(event.payload.size <=
			(event.opcode >= WEBSOCKET_CLOSE ? WEBSOCKET_CONTROL_BYTES : reader->message_bytes_max));
		write_and_read(reader, &event);
	}
	return result != WEBSOCKET_BAD;
}

/* Each piece lies in memory of its own that is gone before the next. */
static void read_stream(
	struct websocket_reader reader, struct slice stream, struct cuts cuts, bool pauses, struct text *record)
{
	bool good = true;

	while (stream.size && good) {
		size_t size = cuts_next(&cuts, stream.size);
		char *copy = copy_of(slice_of(stream.data, size));

		good = websocket_feed(&reader, slice_of(copy, size)) &&
		       read_events(&reader, pauses ? size % 2 : SIZE_MAX, record) && websocket_keep(&reader);
		free(copy);
		stream = slice_after(stream, size);
	}
	if (good && read_events(&reader, SIZE_MAX, record))
		assert(websocket_is_within_message(&reader) || (!reader.message.data && !reader.backlog.data));
	websocket_reader_fini(&reader);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct large_pool pool;
	struct input input = {data, data + size};
	uint8_t choices = input_byte(&input), seed = input_byte(&input);
	struct slice stream = input_take(&input, STREAM_MAX_BYTES);
	const struct websocket_reader reader = {.pool = &pool,
		.message_bytes_max = choices & 2 ? SMALL_LIMIT_BYTES : STREAM_MAX_BYTES,
		.masked = choices & 1};
	size_t room = 8 * stream.size + 256;
	char *memory = malloc(2 * room);
	struct text whole = text_over(memory, room), pieces = text_over(memory + room, room);

	assert(memory);
	if (!pool.kept_max_bytes)
		large_pool_init(&pool, 4 * (size_t)STREAM_MAX_BYTES);
	read_stream(reader, stream, cuts_none(), false, &whole);
	read_stream(reader, stream, cuts_drawn(seed), true, &pieces);
	expect_same(&whole, &pieces);
	pieces.size = 0;
	read_stream(reader, stream, cuts_bytes(), false, &pieces);
	expect_same(&whole, &pieces);
	free(memory);
	return 0;
}
