#include "route/outputs/telemetry/span.h"

#include "core/share.h"

#include <sys/param.h>

void span_set_text(struct span *span, enum span_text which, struct slice text)
{
	uint16_t size = (uint16_t)MIN(MIN(text.size, SPAN_ONE_TEXT_BYTES_MAX), sizeof(span->bytes) - span->used_bytes);

	if (size)
		memcpy(span->bytes + span->used_bytes, text.data, size);
	span->texts[which].at = span->used_bytes;
	span->texts[which].size = size;
	span->used_bytes += size;
}

void span_queue_init(struct span_queue *queue)
{
	memset(queue, 0, offsetof(struct span_queue, slots));
	atomic_init(&queue->read, 0);
}

struct span *span_queue_reserve(struct span_queue *queue)
{
	uint64_t written = atomic_load(&queue->written);

	if (written - atomic_load(&queue->read) == SPAN_QUEUE_SLOTS) {
		metric_add(&queue->dropped, 1);
		return NULL;
	}
	return memset(&queue->slots[written % SPAN_QUEUE_SLOTS], 0, offsetof(struct span, bytes));
}

/* Messages slow the export, so they stop long before a span could find the queue full. */
void span_add_messages(struct span_queue *queue, struct span *span, enum span_messages which, struct slice json)
{
	uint32_t used_bytes = atomic_load(&queue->message_bytes); /* first, so that it is never below `own_bytes` */
	uint32_t own_bytes = atomic_load(&queue->owner_bytes[span->owner]);

	if (!json.size)
		return;
	if (atomic_load(&queue->written) - atomic_load(&queue->read) > SPAN_QUEUE_SLOTS / 4 ||
		own_bytes + json.size > share_of(SPAN_QUEUE_MESSAGES_BYTES, used_bytes, own_bytes)) {
		metric_add(&queue->messages_dropped, 1);
		return;
	}
	span->messages[which] =
		slice_of(memcpy(queue->messages + queue->next_message_at, json.data, json.size), json.size);
	queue->next_message_at = (queue->next_message_at + (uint32_t)json.size) % SPAN_QUEUE_MESSAGES_BYTES;
	atomic_fetch_add(&queue->message_bytes, (uint32_t)json.size);
	atomic_fetch_add(&queue->owner_bytes[span->owner], (uint32_t)json.size);
}

void span_queue_push(struct span_queue *queue)
{
	atomic_store_explicit(&queue->written, atomic_load(&queue->written) + 1, memory_order_release);
}

const struct span *span_queue_peek(const struct span_queue *queue)
{
	uint64_t read = atomic_load(&queue->read);

	return read == atomic_load(&queue->written) ? NULL : &queue->slots[read % SPAN_QUEUE_SLOTS];
}

void span_queue_pop(struct span_queue *queue)
{
	const struct span *span = span_queue_peek(queue);
	uint32_t bytes = (uint32_t)(span->messages[SPAN_OUTPUT].size + span->messages[SPAN_INPUT].size);

	atomic_fetch_sub(&queue->owner_bytes[span->owner], bytes);
	atomic_fetch_sub(&queue->message_bytes, bytes);
	atomic_store_explicit(&queue->read, atomic_load(&queue->read) + 1, memory_order_release);
}
