/* The epoll set: which sockets are in it, and what its events say about them. */
#include "core/ring/epoll.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/param.h>

#include "core/array.h"
#include "core/clock.h"

enum {
	EVENT_BATCH = 512,
	FAILED = EPOLLERR | EPOLLHUP,
	ENDING = FAILED | EPOLLRDHUP | EPOLLPRI,
};

static bool make_room(struct epoll_ring *epoll, int socket)
{
	size_t before = epoll->socket_capacity;

	if (!ARRAY_RESERVE(epoll->sockets, epoll->socket_capacity, (size_t)socket + 1))
		return false;
	memset(epoll->sockets + before, 0, (epoll->socket_capacity - before) * sizeof(*epoll->sockets));
	return true;
}

/* The kernel reports at once what the socket is ready for, so nothing is read before an event has come. */
static int add(struct epoll_ring *epoll, int socket, bool shared)
{
	struct epoll_event event = {.events = EPOLLIN | EPOLLOUT | ENDING | (uint32_t)EPOLLET, .data.fd = socket};
	struct watched *watched;

	if (socket < 0)
		return -EBADF;
	if (!make_room(epoll, socket) || !(watched = pool_take(&epoll->watched_pool)))
		return -ENOMEM;
	if (epoll_ctl(epoll->set, EPOLL_CTL_ADD, socket, &event) < 0) {
		int rc = -errno;

		pool_give(&epoll->watched_pool, watched);
		return rc;
	}
	*watched = (struct watched){.shared = shared};
	list_init(&watched->readers);
	list_init(&watched->writers);
	epoll->sockets[socket] = watched;
	return 0;
}

struct watched *epoll_watch(struct epoll_ring *epoll, struct op *op)
{
	if (!epoll_find(epoll, op->socket)) {
		int rc = add(epoll, op->socket, op->kind == OP_ACCEPT || op->kind == OP_RECEIVE_DATAGRAM);

		if (rc < 0) {
			epoll_finish(epoll, op, rc);
			return NULL;
		}
	}
	return epoll->sockets[op->socket];
}

void epoll_forget(struct epoll_ring *epoll, int socket)
{
	struct watched *watched = epoll_find(epoll, socket);

	if (!watched)
		return;
	assert(list_empty(&watched->readers));
	assert(list_empty(&watched->writers));
	if (watched->shared)
		epoll_ctl(epoll->set, EPOLL_CTL_DEL, socket, NULL);
	epoll->sockets[socket] = NULL;
	pool_give(&epoll->watched_pool, watched);
}

void epoll_forget_all(struct epoll_ring *epoll)
{
	for (size_t i = 0; i < epoll->socket_capacity; i++)
		if (epoll->sockets[i])
			pool_give(&epoll->watched_pool, epoll->sockets[i]);
	free(epoll->sockets);
}

static void take_event(struct epoll_ring *epoll, const struct epoll_event *event)
{
	struct watched *watched = epoll_find(epoll, event->data.fd);

	if (!watched)
		return;
	if (event->events & (EPOLLOUT | FAILED))
		list_append_all(&epoll->ready, &watched->writers);
	if (event->events & (EPOLLIN | ENDING)) {
		watched->readable = true;
		watched->ending |= (event->events & ENDING) != 0;
		list_append_all(&epoll->ready, &watched->readers);
	}
}

/* As epoll_wait(). A wait of UINT64_MAX has no timeout. */
static int wait_for(struct epoll_ring *epoll, struct epoll_event *events, uint64_t wait_ns)
{
	const struct timespec timeout = {(time_t)(wait_ns / NS_PER_S), (long)(wait_ns % NS_PER_S)};

	if (wait_ns == 0 || wait_ns == UINT64_MAX)
		return epoll_wait(epoll->set, events, EVENT_BATCH, wait_ns ? -1 : 0);
	if (!epoll->whole_ms) {
		int count = epoll_pwait2(epoll->set, events, EVENT_BATCH, &timeout, NULL);

		/* A seccomp profile that is older than the call answers EPERM. */
		if (count >= 0 || (errno != ENOSYS && errno != EPERM))
			return count;
		epoll->whole_ms = true;
	}
	return epoll_wait(epoll->set, events, EVENT_BATCH, (int)MIN((wait_ns - 1) / NS_PER_MS + 1, INT_MAX));
}

/* A batch that is not full has left nothing in the kernel's queue. Otherwise a wake-up goes to its end, as the marker.
 */
static void follow_marker(struct ring *ring, bool queue_passed)
{
	if (queue_passed)
		ring_marker_returned(ring);
	else
		ring_wake(ring, NULL);
}

int epoll_gather(struct epoll_ring *epoll, uint64_t until_ns)
{
	struct epoll_event events[EVENT_BATCH];
	uint64_t now_ns = until_ns == UINT64_MAX || until_ns == 0 ? 0 : clock_monotonic_ns();
	int count = wait_for(epoll, events, until_ns - MIN(now_ns, until_ns));
	bool woken = false;

	epoll->ring.counts.enters++;
	if (count < 0)
		return errno == EINTR ? 0 : -errno;
	for (int i = 0; i < count; i++) {
		woken |= events[i].data.fd == epoll->ring.event;
		take_event(epoll, &events[i]);
	}
	if (epoll->ring.marker.under_way)
		follow_marker(&epoll->ring, woken || count < EVENT_BATCH);
	return woken;
}
