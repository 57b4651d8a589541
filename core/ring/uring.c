/*
 * The ring on Linux io_uring (liburing): its operations, and its turn.
 *
 * A turn: submit everything that was started and wait in one io_uring_enter; copy completions out in batches; run their
 * callbacks. Completions are copied before callbacks run, because a callback may submit and thereby move the queue.
 *
 * Receive buffers are one provided-buffer group. A receive that finds the group empty ends with -ENOBUFS; its op waits
 * in `starved` and starts again once buffers have come back. Left alone, a multishot receive takes up to 64 buffers in
 * a turn (two times the kernel's 32 tries), all of them before its owner can say that it is too much: hence the limit,
 * and gentle receives.
 */
#include "core/ring/uring.h"

#include <errno.h>

#include "core/clock.h"
#include "core/ring/descriptors.h"
#include "core/tcp_options.h"

enum connect_stage { CONNECT_SOCKET, CONNECT_OPTION, CONNECT_CONNECT };

static void start_connect(struct ring *ring, struct op *op)
{
	struct io_uring_sqe *entry = next_entry(ring);

	op->stage = CONNECT_SOCKET;
	io_uring_prep_socket(entry, op->connect.address->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0, 0);
	io_uring_sqe_set_data(entry, op);
}

/* The kernel sets each as it is submitted, so the completion of the last one stands for all. */
static void submit_options(struct ring *ring, struct op *op)
{
	for (unsigned i = 0; i < TCP_OPTION_COUNT; i++) {
		const struct tcp_option *option = &tcp_options[i];
		struct io_uring_sqe *entry = next_entry(ring);

		io_uring_prep_cmd_sock(entry, SOCKET_URING_OP_SETSOCKOPT, op->socket, option->level, option->name,
			(void *)(uintptr_t)&option->value, sizeof(option->value));
		if (i + 1 < TCP_OPTION_COUNT)
			finish_ignored(entry);
		else
			io_uring_sqe_set_data(entry, op);
	}
}

static void set_option(struct ring *ring, int socket, int level, int name, const void *value, socklen_t bytes)
{
	struct io_uring_sqe *entry = next_entry(ring);

	io_uring_prep_cmd_sock(
		entry, SOCKET_URING_OP_SETSOCKOPT, socket, level, name, (void *)(uintptr_t)value, (int)bytes);
	finish_ignored(entry);
}

/* The options first, then the connect: both are started by completions of the step before. */
static void connect_step(struct ring *ring, struct op *op)
{
	struct io_uring_sqe *entry;

	if (op->stage == CONNECT_SOCKET && op->connect.address->sa_family != AF_UNIX) {
		op->stage = CONNECT_OPTION;
		if (ring->features & RING_SOCKET_OPTIONS) {
			submit_options(ring, op);
			return;
		}
		tcp_options_set(op->socket); /* a connection also works without them */
	}
	op->stage = CONNECT_CONNECT;
	entry = next_entry(ring);
	io_uring_prep_connect(entry, op->socket, op->connect.address, op->connect.address_bytes);
	io_uring_sqe_set_data(entry, op);
}

static void on_connect_completed(struct ring *ring, struct op *op, int result)
{
	if (result >= 0 && op->stage == CONNECT_SOCKET)
		op->socket = result;
	if (op->stage == CONNECT_SOCKET && result >= descriptors_first_reserved(ring->descriptor_limit))
		result = -EMFILE;
	if (result >= 0 && op->cancelled && op->stage != CONNECT_CONNECT)
		result = -ECANCELED;
	if (result >= 0 && op->stage != CONNECT_CONNECT) {
		connect_step(ring, op);
		return;
	}
	if (result < 0 && op->socket >= 0) {
		uring_close_socket(ring, op->socket, false);
		op->socket = -1;
	}
	op_end(ring, op, result < 0 ? result : 0, NULL);
}

static void submit_receive(struct ring *ring, struct op *op)
{
	struct io_uring_sqe *entry = next_entry(ring);

	if (op->gentle) {
		io_uring_prep_recv(entry, op->socket, NULL, 0, 0);
	} else {
		io_uring_prep_recv_multishot(entry, op->socket, NULL, 0, 0);
		if (ring->features & RING_RECEIVE_LIMIT)
			entry->optlen = RING_RECEIVE_BYTES;
	}
	entry->flags |= IOSQE_BUFFER_SELECT;
	entry->buf_group = BUFFER_GROUP;
	io_uring_sqe_set_data(entry, op);
}

static void submit_send(struct ring *ring, struct op *op, const struct iovec *iov, unsigned count)
{
	struct io_uring_sqe *entry = next_entry(ring);

	/* MSG_WAITALL: the kernel itself continues a short send (Linux 5.19). */
	if (count == 1) {
		io_uring_prep_send(entry, op->socket, iov->iov_base, iov->iov_len, MSG_NOSIGNAL | MSG_WAITALL);
	} else {
		op->message = (struct msghdr){.msg_iov = (struct iovec *)(uintptr_t)iov, .msg_iovlen = count};
		io_uring_prep_sendmsg(entry, op->socket, &op->message, MSG_NOSIGNAL | MSG_WAITALL);
	}
	io_uring_sqe_set_data(entry, op);
}

static void submit_datagram(struct ring *ring, struct op *op)
{
	struct io_uring_sqe *entry = next_entry(ring);

	if (op->kind == OP_RECEIVE_DATAGRAM)
		io_uring_prep_recvmsg(entry, op->socket, &op->message, 0);
	else
		io_uring_prep_sendmsg(entry, op->socket, &op->message, MSG_DONTWAIT);
	io_uring_sqe_set_data(entry, op);
}

static void cancel(struct ring *ring, struct op *op)
{
	struct io_uring_sqe *entry;

	if (op->kind == OP_ACCEPT) {
		uring_cancel_accept(ring, op);
		return;
	}
	if (op->parked) {
		list_remove(&op->link);
		op_finish(ring, op, -ECANCELED);
		return;
	}
	entry = next_entry(ring);
	io_uring_prep_cancel(entry, op, 0);
	finish_ignored(entry);
}

static void wake(struct ring *ring, struct ring *from)
{
	struct io_uring_sqe *entry = next_entry(from);

	io_uring_prep_msg_ring(entry, uring_of(ring)->queue.ring_fd, 0, USER_DATA_WOKEN, 0);
	finish_ignored(entry);
}

/*
 * Unlike a no-op, a message waits behind the ring's deferred work, of which Linux 6.13 and later do 20 pieces a turn. If
 * it fails, its own completion ends the marker.
 */
static void send_marker(struct ring *ring)
{
	struct io_uring_sqe *entry = next_entry(ring);

	io_uring_prep_msg_ring(entry, uring_of(ring)->queue.ring_fd, 0, USER_DATA_MARKER, 0);
	entry->flags |= IOSQE_CQE_SKIP_SUCCESS;
	entry->user_data = USER_DATA_MARKER;
}

/* ---- The turn ---- */

static void await_event(struct ring *ring)
{
	struct io_uring_sqe *entry = next_entry(ring);

	io_uring_prep_read(entry, ring->event, &uring_of(ring)->event_count, sizeof(uint64_t), 0);
	io_uring_sqe_set_data64(entry, USER_DATA_EVENT);
}

static int enable(struct ring *ring)
{
	struct uring *uring = uring_of(ring);
	int rc = io_uring_enable_rings(&uring->queue);

	if (rc < 0)
		return rc;
	if (io_uring_register_ring_fd(&uring->queue) == 1) /* saves a table look-up an enter; not essential */
		uring->enter_flags |= IORING_ENTER_REGISTERED_RING;
	await_event(ring);
	return 0;
}

static void on_received(struct ring *ring, struct op *op, int result, uint32_t flags)
{
	bool more = flags & IORING_CQE_F_MORE;
	struct buffer *buffer = NULL;

	if (flags & IORING_CQE_F_BUFFER) {
		buffer = uring_take_buffer(uring_of(ring), flags, result > 0 ? result : 0);
		if (result <= 0)
			buffer_give(&buffer);
	}
	if (result == -ENOBUFS && !op->cancelled) {
		assert(!more);
		uring_of(ring)->stock_ran_dry = true;
		op->parked = true;
		list_append(&ring->starved, &op->link);
		return;
	}
	if (result == -ENOBUFS)
		result = -ECANCELED;
	if (result == -EINVAL && !op->gentle && (ring->features & RING_RECEIVE_LIMIT)) {
		ring->features &= ~(uint32_t)RING_RECEIVE_LIMIT;
		submit_receive(ring, op);
		return;
	}
	if (result > 0) {
		ring->counts.receives++;
		op->gentle = op->gentle && (uint32_t)result == ring->buffer_bytes;
		/* A receive may end after a good read, at its limit or for the kernel's own reasons: it goes on unseen.
		 */
		if (!more && !op->cancelled) {
			submit_receive(ring, op);
			more = true;
		}
	}
	if (!more) {
		op_end(ring, op, result, buffer);
		return;
	}
	ring->counts.completions++;
	op->done(op, result, OP_MORE, buffer);
}

static void on_completed(struct ring *ring, uint64_t user_data, int result, uint32_t flags)
{
	struct op *op;

	if (user_data == USER_DATA_EVENT)
		await_event(ring);
	if (user_data == USER_DATA_MARKER)
		ring_marker_returned(ring);
	if (user_data < USER_DATA_LIMIT)
		return;
	op = (struct op *)(uintptr_t)user_data;
	assert(op->magic == OP_MAGIC);
	switch ((enum op_kind)op->kind) {
	case OP_CONNECT:
		on_connect_completed(ring, op, result);
		break;
	case OP_RECEIVE:
		on_received(ring, op, result, flags);
		break;
	case OP_ACCEPT_SLOT:
	case OP_SEND:
	case OP_SHUTDOWN:
	case OP_RECEIVE_DATAGRAM:
	case OP_SEND_DATAGRAM:
		op_end(ring, op, result, NULL);
		break;
	case OP_ACCEPT: /* its slots complete, never itself */
		assert(false);
	}
}

/* At most what was there at the start: an op that parks again waits for the next turn. */
static void restart_starved(struct ring *ring)
{
	uint32_t free_count = uring_of(ring)->stock;

	for (struct list *link; free_count > 0 && (link = list_take_first(&ring->starved)); free_count--) {
		struct op *op = container_of(link, struct op, link);

		op->parked = false;
		submit_receive(ring, op);
	}
	ring->counts.starved += !list_empty(&ring->starved) && ring->buffers_held == ring->buffer_count;
}

static int turn(struct ring *ring, uint64_t until_ns, uint64_t *now_ns)
{
	struct uring *uring = uring_of(ring);
	struct {
		uint64_t user_data;
		int result;
		uint32_t flags;
	} batch[COMPLETION_BATCH];
	struct io_uring_cqe *cqes[COMPLETION_BATCH];
	unsigned count, total = 0;
	int rc;

	uring_publish_buffers(uring);
	restart_starved(ring);
	rc = uring_submit_and_wait(uring, until_ns);
	*now_ns = clock_monotonic_ns();
	if (rc < 0)
		return rc;
	total += ring_end_finished(ring);
	do {
		count = io_uring_peek_batch_cqe(&uring->queue, cqes, COMPLETION_BATCH);
		for (unsigned i = 0; i < count; i++) {
			batch[i].user_data = cqes[i]->user_data;
			batch[i].result = cqes[i]->res;
			batch[i].flags = cqes[i]->flags;
		}
		io_uring_cq_advance(&uring->queue, count);
		for (unsigned i = 0; i < count; i++)
			on_completed(ring, batch[i].user_data, batch[i].result, batch[i].flags);
		total += count;
		/* What a full batch left behind is taken in this turn; what comes meanwhile waits for the next. */
	} while (count == COMPLETION_BATCH && total < 16 * COMPLETION_BATCH);
	if (total)
		uring->last_completion_ns = *now_ns;
	return (int)total;
}

const struct ring_backend uring_backend = {
	.name = "io_uring",
	.bytes = sizeof(struct uring),
	.open = uring_open,
	.explain = uring_explain,
	.enable = enable,
	.close = uring_close,
	.turn = turn,
	.wake = wake,
	.send_marker = send_marker,
	.accept = uring_accept,
	.connect = start_connect,
	.receive = submit_receive,
	.send = submit_send,
	.datagram = submit_datagram,
	.cancel = cancel,
	.shutdown = uring_shutdown,
	.set_option = set_option,
	.close_socket = uring_close_socket,
};
