#include "route/outputs/telemetry/span.h"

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
	atomic_init(&queue->written, 0);
	atomic_init(&queue->dropped, 0);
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
	atomic_store_explicit(&queue->read, atomic_load(&queue->read) + 1, memory_order_release);
}
