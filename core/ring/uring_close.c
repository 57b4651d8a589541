/*
 * Shutting and closing sockets. The kernel hands a shutdown to a worker, which looks its descriptor up only when it
 * gets to it (io_shutdown_prep forces that; seen on Linux 6.x): if the socket was closed meanwhile and its number given
 * to another, the other would be shut. So a close waits until the socket's shutdown has come home.
 */
#include "core/ring/uring.h"

#include <unistd.h>

static void close_now(struct ring *ring, int socket, bool reset)
{
	struct io_uring_sqe *entry;

	if (reset)
		ring_set_option(ring, socket, SOL_SOCKET, SO_LINGER, &ring_linger_reset, sizeof(ring_linger_reset));
	entry = next_entry(ring);
	io_uring_prep_close(entry, socket);
	finish_ignored(entry);
}

/* Few are under way at a time: a worker takes microseconds for one. */
static struct ring_shutdown *find(struct ring *ring, int socket)
{
	struct list *shutdowns = &uring_of(ring)->shutdowns;

	for (struct list *link = shutdowns->next; link != shutdowns; link = link->next) {
		struct ring_shutdown *shutdown = container_of(link, struct ring_shutdown, link);

		if (shutdown->op.socket == socket)
			return shutdown;
	}
	return NULL;
}

static void on_shut(struct op *op, int result, uint32_t flags, struct buffer *buffer)
{
	struct ring_shutdown *shutdown = container_of(op, struct ring_shutdown, op);
	struct ring *ring = op->ring;

	(void)result; /* the peer may have been faster */
	(void)flags;
	(void)buffer;
	list_remove(&shutdown->link);
	if (shutdown->close)
		close_now(ring, op->socket, shutdown->reset);
	pool_give(&uring_of(ring)->shutdown_pool, shutdown);
}

void uring_shutdown(struct ring *ring, int socket, int how)
{
	struct io_uring_sqe *entry;
	struct ring_shutdown *shutdown;

	if (find(ring, socket))
		return;
	shutdown = pool_take(&uring_of(ring)->shutdown_pool);
	if (!shutdown)
		return; /* without memory the close is what ends the stream */
	*shutdown = (struct ring_shutdown){.op.done = on_shut};
	op_start(ring, &shutdown->op, OP_SHUTDOWN, socket);
	list_append(&uring_of(ring)->shutdowns, &shutdown->link);
	entry = next_entry(ring);
	io_uring_prep_shutdown(entry, socket, how);
	io_uring_sqe_set_data(entry, &shutdown->op);
}

void uring_close_socket(struct ring *ring, int socket, bool reset)
{
	struct ring_shutdown *shutdown = find(ring, socket);

	if (!shutdown) {
		close_now(ring, socket, reset);
		return;
	}
	assert(!shutdown->close);
	shutdown->close = true;
	shutdown->reset = reset;
}

void uring_end_shutdowns(struct uring *uring)
{
	struct list *link;

	while ((link = list_take_first(&uring->shutdowns))) {
		struct ring_shutdown *shutdown = container_of(link, struct ring_shutdown, link);

		if (shutdown->close)
			close(shutdown->op.socket);
		pool_give(&uring->shutdown_pool, shutdown);
	}
	pool_close(&uring->shutdown_pool);
}
