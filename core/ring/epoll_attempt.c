/* Each kind of op on epoll, as system calls that never block. */
#include "core/ring/epoll.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "core/ring/descriptors.h"
#include "core/tcp_options.h"

enum { RESUMED_PARTS_MAX = 64, SEND_FLAGS = MSG_DONTWAIT | MSG_NOSIGNAL };

void epoll_finish(struct epoll_ring *epoll, struct op *op, int error)
{
	if (op->kind == OP_ACCEPT)
		epoll_forget(epoll, op->socket);
	if (op->kind == OP_CONNECT && op->socket >= 0) {
		ring_close_socket(&epoll->ring, op->socket, false);
		op->socket = -1;
	}
	op_finish(&epoll->ring, op, op->kind == OP_SEND && op->send.sent_bytes ? (int)op->send.sent_bytes : error);
}

static void await_room(struct epoll_ring *epoll, struct op *op)
{
	struct watched *watched = epoll_watch(epoll, op);

	if (watched)
		list_append(&watched->writers, &op->link);
}

/* The op has read what it may in this turn. It goes on in the next one, or after the next event. */
static void await_more(struct epoll_ring *epoll, struct op *op, struct watched *watched)
{
	list_append(watched->readable ? &epoll->ready : &watched->readers, &op->link);
}

static void on_nothing_read(struct epoll_ring *epoll, struct op *op, struct watched *watched, int error)
{
	if (error != -EAGAIN) {
		epoll_finish(epoll, op, error);
		return;
	}
	watched->readable = false;
	await_more(epoll, op, watched);
}

/* False: the callback has cancelled the op, which is then finished. */
static bool deliver(struct epoll_ring *epoll, struct op *op, int result, struct buffer *buffer)
{
	epoll->ring.counts.completions++;
	op->done(op, result, OP_MORE, buffer);
	return !op->cancelled;
}

static void attempt_accept(struct epoll_ring *epoll, struct op *op, struct watched *watched)
{
	struct accepting *accepting = container_of(op, struct accepting, op);

	for (unsigned i = 0; i < RING_ACCEPTS; i++) {
		struct sockaddr_storage peer;
		socklen_t peer_bytes = sizeof(peer);
		int socket = accept4(op->socket, (struct sockaddr *)&peer, &peer_bytes, SOCK_CLOEXEC);
		bool goes_on;

		if (socket < 0 && errno == ECONNABORTED)
			continue;
		if (socket < 0) {
			on_nothing_read(epoll, op, watched, -errno);
			return;
		}
		accepting->peer = &peer;
		goes_on = deliver(epoll, op, socket, NULL);
		accepting->peer = NULL;
		if (!goes_on)
			return;
	}
	await_more(epoll, op, watched);
}

/* A read that does not fill its buffer has emptied the socket, so no further read has to find that out. */
static void attempt_receive(struct epoll_ring *epoll, struct op *op, struct watched *watched)
{
	struct ring *ring = &epoll->ring;
	size_t turn_bytes = 0;

	do {
		struct buffer *buffer = ring->spare;
		ssize_t bytes;

		if (!buffer) {
			list_append(&ring->starved, &op->link);
			return;
		}
		UNPOISON(buffer->data, ring->buffer_bytes); /* the sanitizer checks what recv() writes */
		bytes = recv(op->socket, buffer->data, ring->buffer_bytes, MSG_DONTWAIT);
		if (bytes <= 0) {
			on_nothing_read(epoll, op, watched, bytes < 0 ? -errno : 0);
			return;
		}
		if (bytes < ring->buffer_bytes) {
			watched->readable = watched->ending;
			op->gentle = false;
		}
		turn_bytes += ring->buffer_bytes;
		ring->spare = buffer->next;
		ring->counts.receives++;
		if (!deliver(epoll, op, (int)bytes, ring_hold_buffer(ring, buffer, (uint32_t)bytes)))
			return;
	} while (watched->readable && !op->gentle && turn_bytes < RING_RECEIVE_BYTES);
	await_more(epoll, op, watched);
}

static void attempt_receive_datagram(struct epoll_ring *epoll, struct op *op, struct watched *watched)
{
	ssize_t bytes = recvmsg(op->socket, &op->message, MSG_DONTWAIT);

	if (bytes < 0)
		on_nothing_read(epoll, op, watched, -errno);
	else
		op_finish(&epoll->ring, op, (int)bytes);
}

static void attempt_send_datagram(struct epoll_ring *epoll, struct op *op)
{
	ssize_t bytes = sendmsg(op->socket, &op->message, SEND_FLAGS);

	op_finish(&epoll->ring, op, bytes < 0 ? -errno : (int)bytes);
}

/* The vector is the owner's, so a send that resumes inside a part works on a copy. */
static ssize_t send_some(const struct op *op)
{
	struct iovec parts[RESUMED_PARTS_MAX];
	struct msghdr message = {.msg_iov = (struct iovec *)(uintptr_t)op->send.iov, .msg_iovlen = op->send.count};

	if (op->send.offset_bytes) {
		message.msg_iovlen = MIN(op->send.count, RESUMED_PARTS_MAX);
		message.msg_iov = memcpy(parts, op->send.iov, message.msg_iovlen * sizeof(*parts));
		parts[0].iov_base = (char *)parts[0].iov_base + op->send.offset_bytes;
		parts[0].iov_len -= op->send.offset_bytes;
	}
	if (message.msg_iovlen == 1)
		return send(op->socket, message.msg_iov->iov_base, message.msg_iov->iov_len, SEND_FLAGS);
	return sendmsg(op->socket, &message, SEND_FLAGS);
}

static void advance(struct op *op, size_t bytes)
{
	op->send.sent_bytes += bytes;
	op->send.offset_bytes += bytes;
	for (; op->send.count && op->send.offset_bytes >= op->send.iov->iov_len; op->send.count--)
		op->send.offset_bytes -= op->send.iov++->iov_len;
}

/* Only EAGAIN promises an event: a send can also be short because of an error whose event has already come. */
static void attempt_send(struct epoll_ring *epoll, struct op *op)
{
	ssize_t bytes;

	while (op->send.count && (bytes = send_some(op)) >= 0)
		advance(op, (size_t)bytes);
	if (!op->send.count)
		op_finish(&epoll->ring, op, (int)op->send.sent_bytes);
	else if (errno == EAGAIN)
		await_room(epoll, op);
	else
		epoll_finish(epoll, op, -errno);
}

/* Calling connect() again tells what has become of the first call. */
static void attempt_connect(struct epoll_ring *epoll, struct op *op)
{
	int family = op->connect.address->sa_family;

	if (op->socket < 0) {
		op->socket = socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
		if (op->socket >= descriptors_first_reserved(epoll->ring.descriptor_limit)) {
			close(op->socket);
			op->socket = -1;
			errno = EMFILE;
		}
		if (op->socket >= 0 && family != AF_UNIX)
			tcp_options_set(op->socket); /* a connection also works without them */
	}
	if (op->socket >= 0 &&
		(connect(op->socket, op->connect.address, op->connect.address_bytes) == 0 || errno == EISCONN))
		op_finish(&epoll->ring, op, 0);
	else if (errno == EINPROGRESS || errno == EALREADY)
		await_room(epoll, op);
	else if (errno == EAGAIN && family == AF_UNIX) /* the listener's queue is full */
		list_append(&epoll->retrying, &op->link);
	else
		epoll_finish(epoll, op, -errno);
}

static void attempt_read(struct epoll_ring *epoll, struct op *op)
{
	struct watched *watched = epoll_find(epoll, op->socket);

	if (!watched->readable) /* another op has emptied the socket */
		await_more(epoll, op, watched);
	else if (op->kind == OP_RECEIVE)
		attempt_receive(epoll, op, watched);
	else if (op->kind == OP_ACCEPT)
		attempt_accept(epoll, op, watched);
	else
		attempt_receive_datagram(epoll, op, watched);
}

void epoll_attempt(struct epoll_ring *epoll, struct op *op)
{
	assert(op->magic == OP_MAGIC);
	if (op->kind == OP_SEND)
		attempt_send(epoll, op);
	else if (op->kind == OP_CONNECT)
		attempt_connect(epoll, op);
	else if (op->kind == OP_SEND_DATAGRAM)
		attempt_send_datagram(epoll, op);
	else
		attempt_read(epoll, op);
}
