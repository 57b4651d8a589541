/*
 * The receive buffers on io_uring: one provided-buffer group.
 *
 * The kernel uses buffers in the order in which it was given them. Were it given all, each receive would go to the one
 * that lies longest and has left every cache; so it is given a stock that suffices for a turn, of those that came back
 * last. The stock doubles when a turn runs it dry, and shrinks slowly.
 */
#include "core/ring/uring.h"

enum { STOCK_LEAST = 64, STOCK_CALM_TURNS = 1024 };

static void adapt_stock(struct uring *uring)
{
	uint32_t least = uring->stock_max < STOCK_LEAST ? uring->stock_max : STOCK_LEAST;

	if (uring->stock_ran_dry) {
		uring->stock_wanted =
			uring->stock_wanted < uring->stock_max / 2 ? 2 * uring->stock_wanted : uring->stock_max;
		uring->calm_turns = 0;
		uring->stock_ran_dry = false;
	} else if (++uring->calm_turns >= STOCK_CALM_TURNS) {
		uring->stock_wanted -= uring->stock_wanted / 8;
		uring->calm_turns = 0;
	}
	if (uring->stock_wanted < least)
		uring->stock_wanted = least;
}

void uring_publish_buffers(struct uring *uring)
{
	int added = 0;

	adapt_stock(uring);
	for (; uring->stock < uring->stock_wanted && uring->ring.spare; uring->stock++) {
		struct buffer *buffer = uring->ring.spare;

		uring->ring.spare = buffer->next;
		io_uring_buf_ring_add(uring->buffer_ring, buffer->data, buffer->capacity_bytes,
			(unsigned short)buffer->index, io_uring_buf_ring_mask(uring->ring.buffer_count), added++);
	}
	if (added)
		io_uring_buf_ring_advance(uring->buffer_ring, added);
}

int uring_open_buffers(struct uring *uring)
{
	int rc = 0;

	uring->buffer_ring = io_uring_setup_buf_ring(&uring->queue, uring->ring.buffer_count, BUFFER_GROUP, 0, &rc);
	if (!uring->buffer_ring)
		return rc;
	uring_publish_buffers(uring);
	return 0;
}

struct buffer *uring_take_buffer(struct uring *uring, uint32_t cqe_flags, int size)
{
	uint32_t index = cqe_flags >> IORING_CQE_BUFFER_SHIFT;

	assert(index < uring->ring.buffer_count);
	assert(uring->stock > 0);
	uring->stock--;
	return ring_hold_buffer(&uring->ring, &uring->ring.buffers[index], (uint32_t)size);
}
