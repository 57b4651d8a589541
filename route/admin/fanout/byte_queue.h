/* A queue of bytes, kept contiguous and followed by BUFFER_PADDING_BYTES. */
#ifndef ROUTE_ADMIN_FANOUT_BYTE_QUEUE_H
#define ROUTE_ADMIN_FANOUT_BYTE_QUEUE_H

#include "core/buffer.h"

#include <stdlib.h>

struct byte_queue { /* zeroed: empty */
	struct slice bytes;
	char *memory; /* The owner frees it. */
	size_t capacity;
};

/* May move the queued bytes. Returns false if out of memory, and the queue is then empty. */
static inline bool byte_queue_add(struct byte_queue *queue, struct slice more)
{
	size_t kept = queue->bytes.size, size = kept + more.size;

	if (!more.size)
		return true;
	if (kept && queue->bytes.data != queue->memory)
		memmove(queue->memory, queue->bytes.data, kept);
	queue->bytes = SLICE("");
	if (size > queue->capacity) {
		char *grown = realloc(queue->memory, size + kept + BUFFER_PADDING_BYTES);

		if (!grown)
			return false;
		queue->memory = grown;
		queue->capacity = size + kept;
	}
	memcpy(queue->memory + kept, more.data, more.size);
	memset(queue->memory + size, 0, BUFFER_PADDING_BYTES);
	queue->bytes = slice_of(queue->memory, size);
	return true;
}

static inline void byte_queue_drop(struct byte_queue *queue, size_t bytes)
{
	if (bytes)
		queue->bytes = slice_after(queue->bytes, bytes);
}

#endif
