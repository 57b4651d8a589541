#include "route/cluster/connection.h"

#include "core/pack.h"
#include "route/cluster/rpc.h"

#include <assert.h>
#include <stdlib.h>

enum { QUEUED_MAX_BYTES = 3 * CLUSTER_BODY_MAX_BYTES };

struct queued {
	struct list link;
	uint8_t head[FRAME_HEAD_BYTES];
	struct iovec body;
};

static struct cluster_connection *connection_of(struct stream *stream)
{
	return container_of(stream, struct cluster_connection, stream);
}

char *cluster_join_padded(struct slice first, struct slice second)
{
	char *joined = calloc(1, first.size + second.size + BUFFER_PADDING_BYTES);

	if (joined && first.size)
		memcpy(joined, first.data, first.size);
	if (joined && second.size)
		memcpy(joined + first.size, second.data, second.size);
	return joined;
}

void cluster_connection_close(struct cluster_connection *connection)
{
	stream_close(&connection->stream, !list_empty(&connection->queue));
}

/* ---- sending ---- */

static void flush(struct cluster_connection *connection)
{
	struct list *link = connection->queue.next;
	unsigned count = 0;

	if (connection->sending_count)
		return;
	for (; link != &connection->queue && connection->sending_count < FRAMES_A_SEND; link = link->next) {
		struct queued *queued = container_of(link, struct queued, link);

		connection->vectors[count++] = (struct iovec){queued->head, sizeof(queued->head)};
		connection->vectors[count++] = queued->body;
		connection->sending_count++;
	}
	if (count)
		stream_send(&connection->stream, connection->vectors, count);
}

void cluster_connection_send(struct cluster_connection *connection, const struct cluster_frame *frame)
{
	bool has_room = !connection->stream.closing && connection->queued_bytes < QUEUED_MAX_BYTES;
	struct queued *queued = has_room ? malloc(sizeof(*queued)) : NULL;
	struct packer head;

	if (!queued) {
		free(frame->body);
		cluster_connection_close(connection);
		return;
	}
	head = PACKER(queued->head);
	pack_fixed(&head, frame->kind, 1);
	pack_fixed(&head, (uint32_t)frame->result, 4);
	pack_fixed(&head, frame->body_bytes, 4);
	pack_u64(&head, frame->number);
	queued->body = (struct iovec){frame->body, frame->body_bytes};
	connection->queued_bytes += sizeof(*queued) + frame->body_bytes;
	list_append(&connection->queue, &queued->link);
	flush(connection);
}

static void drop_first(struct cluster_connection *connection)
{
	struct queued *queued = container_of(connection->queue.next, struct queued, link);

	assert(connection->queued_bytes >= sizeof(*queued) + queued->body.iov_len);
	list_remove(&queued->link);
	connection->queued_bytes -= sizeof(*queued) + queued->body.iov_len;
	free(queued->body.iov_base);
	free(queued);
}

static void on_sent(struct stream *stream, int result)
{
	struct cluster_connection *connection = connection_of(stream);

	for (; connection->sending_count; connection->sending_count--)
		drop_first(connection);
	if (result < 0)
		cluster_connection_close(connection);
	else
		flush(connection);
}

/* ---- receiving ---- */

/* Moves bytes from *data to `to`. Returns true once `to` is full. */
static bool fill(struct cluster_connection *connection, char *to, size_t bytes, struct slice *data)
{
	size_t missing = bytes - connection->filled_bytes, taken = data->size < missing ? data->size : missing;

	assert(connection->filled_bytes <= bytes); /* the head and the body share this count */
	memcpy(to + connection->filled_bytes, data->data, taken);
	*data = slice_after(*data, taken);
	connection->filled_bytes = taken == missing ? 0 : connection->filled_bytes + taken;
	return taken == missing;
}

static void begin_frame(struct cluster_connection *connection)
{
	struct unpacker head = unpacker_over(slice_of(connection->head, sizeof(connection->head)));
	struct cluster_frame *frame = &connection->frame;

	frame->kind = unpack_u8(&head);
	frame->result = (int32_t)unpack_u32(&head);
	frame->body_bytes = unpack_u32(&head);
	frame->number = unpack_u64(&head);
	if (frame->body_bytes <= connection->handler->body_max_bytes)
		frame->body = calloc(1, frame->body_bytes + BUFFER_PADDING_BYTES);
	if (!frame->body)
		cluster_connection_close(connection);
}

static void on_received(struct stream *stream, struct slice data, struct buffer *buffer)
{
	struct cluster_connection *connection = connection_of(stream);
	struct cluster_frame *frame = &connection->frame;

	if (!buffer)
		cluster_connection_close(connection);
	while (data.size && !stream->closing) {
		if (!frame->body && fill(connection, connection->head, sizeof(connection->head), &data))
			begin_frame(connection);
		if (frame->body && fill(connection, frame->body, frame->body_bytes, &data)) {
			connection->handler->received(connection, frame);
			frame->body = NULL;
		}
	}
}

/* ---- opening and closing ---- */

static void on_connected(struct stream *stream, int result)
{
	struct cluster_connection *connection = connection_of(stream);

	if (result < 0)
		cluster_connection_close(connection);
	else
		connection->handler->connected(connection);
}

static void on_failed(struct stream *stream, int)
{
	stream_close(stream, true);
}

static void on_closed(struct stream *stream)
{
	struct cluster_connection *connection = connection_of(stream);

	while (!list_empty(&connection->queue))
		drop_first(connection);
	assert(connection->queued_bytes == 0);
	free(connection->frame.body);
	connection->handler->closed(connection);
}

const struct stream_handler *cluster_connection_init(
	struct cluster_connection *connection, const struct cluster_connection_handler *handler)
{
	static const struct stream_handler of_stream = {on_connected, on_received, on_sent, on_failed, on_closed, NULL};

	connection->handler = handler;
	list_init(&connection->queue);
	return &of_stream;
}
