/*
 * A ring's receive buffers, in memory that is mapped at start and untouched until the kernel fills it. The buffer that
 * came back last is used next, since it is the most likely to be in the processor's cache.
 */
#include "core/ring/backend.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>

static void keep_buffer(struct ring *ring, struct buffer *buffer)
{
	buffer->next = ring->spare;
	ring->spare = buffer;
}

static void release_buffer(struct buffer *buffer)
{
	struct ring *ring = buffer->pool;

	assert(ring->buffers_held > 0);
	ring->buffers_held--;
	POISON(buffer->data, ring->buffer_bytes + BUFFER_PADDING_BYTES);
	keep_buffer(ring, buffer);
}

int ring_make_buffers(struct ring *ring)
{
	size_t stride = ((size_t)ring->buffer_bytes + BUFFER_PADDING_BYTES + 63) & ~(size_t)63;

	ring->buffers = calloc(ring->buffer_count, sizeof(*ring->buffers));
	if (!ring->buffers)
		return -ENOMEM;
	ring->buffer_memory_bytes = stride * ring->buffer_count;
	ring->buffer_memory =
		mmap(NULL, ring->buffer_memory_bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (ring->buffer_memory == MAP_FAILED) {
		ring->buffer_memory = NULL;
		return -ENOMEM;
	}
	for (uint32_t i = ring->buffer_count; i-- > 0;) {
		ring->buffers[i] = (struct buffer){.data = ring->buffer_memory + stride * i,
			.capacity_bytes = ring->buffer_bytes,
			.release = release_buffer,
			.pool = ring,
			.index = i};
		keep_buffer(ring, &ring->buffers[i]);
	}
	return 0;
}

void ring_free_buffers(struct ring *ring)
{
	if (ring->buffer_memory) {
		UNPOISON(ring->buffer_memory, ring->buffer_memory_bytes);
		munmap(ring->buffer_memory, ring->buffer_memory_bytes);
	}
	free(ring->buffers);
}
