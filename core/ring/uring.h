/*
 * What the sources of the io_uring backend share (uring*.c); for them alone.
 *
 * user_data is the op's address, or one of the small values below. The op's magic word is checked when its completion
 * comes back.
 */
#ifndef CORE_RING_URING_H
#define CORE_RING_URING_H

#include "core/pool.h"
#include "core/ring/backend.h"

#include <liburing.h>

enum {
	BUFFER_GROUP = 0,
	COMPLETION_BATCH = 256,
	RING_SHUTDOWNS = 256,      /* beyond it they are allocations */
	COMPLETIONS_PER_ENTRY = 8, /* multishot operations complete more often than they are submitted */
};

enum user_data { USER_DATA_IGNORED = 1, USER_DATA_WOKEN, USER_DATA_EVENT, USER_DATA_MARKER, USER_DATA_LIMIT = 16 };

/* A shutdown under way: see uring_close.c. */
struct ring_shutdown {
	struct op op;
	struct list link;
	bool close, reset; /* what is to follow */
};

struct uring {
	struct ring ring;
	struct io_uring queue;
	struct io_uring_buf_ring *buffer_ring;
	uint32_t stock, stock_wanted, stock_max; /* with the kernel: see uring_buffers.c */
	uint32_t calm_turns;
	bool stock_ran_dry;
	uint32_t enter_flags;
	uint64_t last_completion_ns;
	int completion_event;  /* eventfd, without RING_NO_IOWAIT: see uring_wait.c */
	uint64_t event_count;  /* what the read of ring.event fills in */
	struct list shutdowns; /* under way */
	struct pool shutdown_pool;
};

static inline struct uring *uring_of(struct ring *ring)
{
	return container_of(ring, struct uring, ring);
}

static inline struct io_uring_sqe *next_entry(struct ring *ring)
{
	struct io_uring *queue = &uring_of(ring)->queue;
	struct io_uring_sqe *entry = io_uring_get_sqe(queue);

	while (!entry) { /* full: the kernel takes all entries at each submit, so the next try succeeds */
		ring->counts.enters++;
		io_uring_submit(queue);
		entry = io_uring_get_sqe(queue);
	}
	return entry;
}

/* An operation nobody waits for: only its failure completes, and is dropped. */
static inline void finish_ignored(struct io_uring_sqe *entry)
{
	io_uring_sqe_set_data64(entry, USER_DATA_IGNORED);
	entry->flags |= IOSQE_CQE_SKIP_SUCCESS;
}

/* uring_open.c */
int uring_open(struct ring *ring, const struct ring_options *options);
const char *uring_explain(int error);
void uring_close(struct ring *ring);

/* uring_buffers.c */
int uring_open_buffers(struct uring *uring);
void uring_publish_buffers(struct uring *uring); /* before each turn: fills up the kernel's stock */
struct buffer *uring_take_buffer(struct uring *uring, uint32_t cqe_flags, int size);

/* uring_close.c */
void uring_shutdown(struct ring *ring, int socket, int how);
void uring_close_socket(struct ring *ring, int socket, bool reset);
/* When the kernel has let go of the ring: closes what is still to be closed. */
void uring_end_shutdowns(struct uring *uring);

/* uring_wait.c. A wait that is interrupted or times out returns 0 too: both mean that the turn is over. */
int uring_wait_open(struct uring *uring);
int uring_submit_and_wait(struct uring *uring, uint64_t until_ns);

/* uring_accept.c */
void uring_accept(struct ring *ring, struct op *op);
void uring_cancel_accept(struct ring *ring, struct op *op);

#endif
