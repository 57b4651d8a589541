/* Fuzzes the reader of frames between nodes: however the bytes are cut, the same frames come out. */
#include "fuzz/input.h"
#include "route/cluster/connection.h"

struct reader {
	struct cluster_connection connection;
	struct text record;
};

static void on_received(struct cluster_connection *connection, struct cluster_frame *frame)
{
	struct text *record = &container_of(connection, struct reader, connection)->record;

	assert(frame->body[frame->body_bytes + BUFFER_PADDING_BYTES - 1] == 0);
	note_number(record, frame->number);
	note_number(record, (uint64_t)frame->result << 8 | frame->kind);
	note(record, slice_of(frame->body, frame->body_bytes));
	free(frame->body);
}

static void on_closed(struct cluster_connection *connection)
{
	note_number(&container_of(connection, struct reader, connection)->record, connection->stream.closing);
}

static void never_runs(struct turn_hook *)
{
	abort();
}

/* The stream has no socket, and its shard never turns. */
static struct text read_frames(struct slice bytes, struct cuts cuts)
{
	static const struct cluster_connection_handler handler = {
		.received = on_received, .closed = on_closed, .body_max_bytes = 4096};
	size_t capacity = 2 * bytes.size + 8;
	struct reader reader = {.record = text_over(malloc(capacity), capacity)};
	struct stream *stream = &reader.connection.stream;
	struct shard shard = {0};
	struct buffer buffer = {0};

	list_init(&shard.turn_end);
	*stream = (struct stream){.shard = &shard, .socket = -1};
	stream->handler = cluster_connection_init(&reader.connection, &handler);
	turn_hook_init(&stream->close_hook, never_runs);
	turn_hook_init(&stream->resume_hook, never_runs);
	while (bytes.size && !stream->closing) {
		size_t size = cuts_next(&cuts, bytes.size);
		char *piece = copy_of(slice_of(bytes.data, size));

		stream->handler->on_received(stream, slice_of(piece, size), &buffer);
		bytes = slice_after(bytes, size);
		free(piece);
	}
	stream->handler->on_closed(stream);
	return reader.record;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct input input = {data, data + size};
	struct cuts cuts = cuts_drawn(input_byte(&input));
	struct text whole = read_frames(input_rest(&input), cuts_none()),
		    pieces = read_frames(input_rest(&input), cuts);

	expect_same(&whole, &pieces);
	free(whole.data);
	free(pieces.data);
	return 0;
}
