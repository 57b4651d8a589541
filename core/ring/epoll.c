/*
 * The ring on epoll, for hosts that forbid io_uring: starting and ending ops, and the turn.
 *
 * A turn tries the sends and connects that were started since the last one, so they leave at the same moment as on
 * io_uring. It then waits for events, and attempts the ops that are ready. A small request and its response cost one
 * wait, one recv() and one send() each: a socket joins the epoll set once, and a turn that has callbacks to run anyway
 * leaves the wait to the next turn.
 */
#include "core/ring/epoll.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <unistd.h>

#include "core/clock.h"
#include "core/kconfig.h"

#define RETRY_NS NS_PER_MS

enum { WATCHED_POOLED = 16384 }; /* further sockets are allocations */

static int open_set(struct ring *ring, const struct ring_options *)
{
	struct epoll_ring *epoll = epoll_ring_of(ring);
	/* Each write to the eventfd is an edge, so it is never read. */
	struct epoll_event event = {.events = EPOLLIN | (uint32_t)EPOLLET, .data.fd = ring->event};

	list_init(&epoll->started);
	list_init(&epoll->ready);
	list_init(&epoll->retrying);
	epoll->whole_ms = CONFIG(VALGRIND);
	epoll->set = epoll_create1(EPOLL_CLOEXEC);
	if (epoll->set < 0 || epoll_ctl(epoll->set, EPOLL_CTL_ADD, ring->event, &event) < 0)
		return -errno;
	return pool_open(&epoll->watched_pool, sizeof(struct watched), WATCHED_POOLED);
}

static int enable(struct ring *)
{
	return 0;
}

static void close_set(struct ring *ring)
{
	struct epoll_ring *epoll = epoll_ring_of(ring);

	epoll_forget_all(epoll);
	pool_close(&epoll->watched_pool);
	if (epoll->set >= 0)
		close(epoll->set);
}

static void start_writing(struct ring *ring, struct op *op)
{
	op->parked = true;
	list_append(&epoll_ring_of(ring)->started, &op->link);
}

static void start_reading(struct ring *ring, struct op *op)
{
	struct epoll_ring *epoll = epoll_ring_of(ring);
	struct watched *watched = epoll_watch(epoll, op);

	if (!watched)
		return;
	op->parked = true;
	list_append(watched->readable ? &epoll->ready : &watched->readers, &op->link);
}

/*
 * accept4() has no flag against blocking, and another thread or process may take a connection first. The mode holds for
 * every process that shares the listener. An accept on io_uring waits all the same.
 */
static void start_accept(struct ring *ring, struct op *op)
{
	if (fcntl(op->socket, F_SETFL, O_NONBLOCK) < 0)
		op_finish(ring, op, -errno);
	else
		start_reading(ring, op);
}

static void start_send(struct ring *ring, struct op *op, const struct iovec *iov, unsigned count)
{
	op->send = (struct op_send){.iov = iov, .count = count};
	start_writing(ring, op);
}

static void start_datagram(struct ring *ring, struct op *op)
{
	if (op->kind == OP_RECEIVE_DATAGRAM)
		start_reading(ring, op);
	else
		start_writing(ring, op);
}

/* A send is tried once more, as io_uring submits it before its cancel. So last words before a close still leave. */
static void cancel(struct ring *ring, struct op *op)
{
	struct epoll_ring *epoll = epoll_ring_of(ring);

	if (op->parked && op->kind == OP_SEND) {
		list_remove(&op->link);
		epoll_attempt(epoll, op);
	}
	if (!op->parked) /* it has its result */
		return;
	list_remove(&op->link);
	epoll_finish(epoll, op, -ECANCELED);
}

static void shut(struct ring *, int socket, int how)
{
	shutdown(socket, how); /* the peer may have been faster */
}

static void close_socket(struct ring *ring, int socket, bool reset)
{
	epoll_forget(epoll_ring_of(ring), socket);
	if (reset)
		setsockopt(socket, SOL_SOCKET, SO_LINGER, &ring_linger_reset, sizeof(ring_linger_reset));
	close(socket);
}

/* ---- The turn ---- */

/* Runs no callback. */
static void submit(struct epoll_ring *epoll)
{
	struct ring *ring = &epoll->ring;

	list_append_all(&epoll->started, &epoll->retrying);
	list_take_each (op, &epoll->started, struct op, link)
		epoll_attempt(epoll, op);
	if (list_empty(&ring->starved))
		return;
	if (!ring->spare) {
		ring->counts.starved++;
		return;
	}
	list_append_all(&ring->starved, &epoll->ready); /* those that waited for a buffer go first */
	list_append_all(&epoll->ready, &ring->starved);
}

/* Never skips the wait twice in a row, so that an owner who keeps sending does not hide the other sockets. */
static int await_events(struct epoll_ring *epoll, uint64_t until_ns)
{
	bool has_results = !list_empty(&epoll->ring.finished);

	epoll->skipped_wait = has_results && !epoll->skipped_wait;
	if (epoll->skipped_wait)
		return 0;
	if (has_results || !list_empty(&epoll->ready) || epoll->ring.marker.under_way)
		return epoll_gather(epoll, 0);
	if (!list_empty(&epoll->retrying))
		until_ns = MIN(until_ns, clock_monotonic_ns() + RETRY_NS);
	return epoll_gather(epoll, until_ns);
}

/* What becomes ready meanwhile waits for the next turn. The end of a send is told before the bytes that answer it. */
static void run_ready(struct epoll_ring *epoll)
{
	struct list due;

	list_init(&due);
	list_append_all(&due, &epoll->ready);
	ring_end_finished(&epoll->ring);
	list_take_each (op, &due, struct op, link) {
		epoll_attempt(epoll, op);
		ring_end_finished(&epoll->ring);
	}
}

static int turn(struct ring *ring, uint64_t until_ns, uint64_t *now_ns)
{
	struct epoll_ring *epoll = epoll_ring_of(ring);
	uint64_t completions = ring->counts.completions;
	bool had_ready;
	int rc;

	submit(epoll);
	had_ready = !list_empty(&epoll->ready);
	rc = await_events(epoll, until_ns);
	*now_ns = clock_monotonic_ns();
	if (rc < 0)
		return rc;
	/*
	 * After a wake-up the sockets wait one turn, so that the waker's message is read first. Otherwise a client's
	 * next request could overtake the message that settles its last one, and be refused by a limit.
	 */
	if (rc > 0 && !had_ready)
		ring_end_finished(ring);
	else
		run_ready(epoll);
	return (int)(ring->counts.completions - completions);
}

const struct ring_backend epoll_backend = {
	.name = "epoll",
	.bytes = sizeof(struct epoll_ring),
	.open = open_set,
	.enable = enable,
	.close = close_set,
	.turn = turn,
	.accept = start_accept,
	.connect = start_writing,
	.receive = start_reading,
	.send = start_send,
	.datagram = start_datagram,
	.cancel = cancel,
	.shutdown = shut,
	.close_socket = close_socket,
};
