/*
 * What the sources of the epoll backend share; for them alone.
 *
 * An op in flight is `parked` until it has its result. It is then in one of these lists, or is being attempted:
 *
 *   started            sends and connects that the next turn tries first
 *   ready              the socket may have something for it
 *   readers, writers   of its socket: it waits for an event
 *   retrying           it waits for something that has no event
 *   ring.starved       it waits for a buffer
 */
#ifndef CORE_RING_EPOLL_H
#define CORE_RING_EPOLL_H

#include "core/pool.h"
#include "core/ring/backend.h"

/* A socket in the epoll set. It is added once, edge-triggered and for both directions. */
struct watched {
	struct list readers, writers;
	bool readable; /* an event has come, and no read has emptied the socket since */
	bool ending;   /* an end, an error or urgent data has come: a short read no longer shows that it is empty */
	bool shared;   /* another descriptor may keep it open, so that close() would leave it in the set */
};

struct epoll_ring {
	struct ring ring;
	int set;
	struct watched **sockets; /* by descriptor; NULL: not in the set */
	size_t socket_capacity;
	struct pool watched_pool;
	struct list started, ready, retrying;
	bool skipped_wait; /* the last turn did not ask for events */
	bool whole_ms;     /* the kernel lacks epoll_pwait2(), which came with Linux 5.11 */
};

static inline struct epoll_ring *epoll_ring_of(struct ring *ring)
{
	return container_of(ring, struct epoll_ring, ring);
}

/* NULL if the socket is not in the set. */
static inline struct watched *epoll_find(const struct epoll_ring *epoll, int socket)
{
	return (size_t)socket < epoll->socket_capacity ? epoll->sockets[socket] : NULL;
}

/* epoll_sockets.c */

/* Adds the op's socket to the set unless it is there. On failure it finishes the op and returns NULL. */
struct watched *epoll_watch(struct epoll_ring *epoll, struct op *op);

/* No op may wait for the socket. One that is not `shared` stays in the set until it is closed. */
void epoll_forget(struct epoll_ring *epoll, int socket);

void epoll_forget_all(struct epoll_ring *epoll);

/*
 * Waits for events until `until_ns`, and makes the ops ready that they concern. Returns 1 if ring_wake() was among
 * them, else 0 or -errno.
 */
int epoll_gather(struct epoll_ring *epoll, uint64_t until_ns);

/* epoll_attempt.c */

/*
 * Makes the system calls of an op that is in no list, and leaves it in the list that it now belongs to. Only receives
 * and accepts run callbacks here, those with OP_MORE.
 */
void epoll_attempt(struct epoll_ring *epoll, struct op *op);

/* Finishes an op that is in no list, and frees what it leaves behind. A send reports its bytes if some have gone. */
void epoll_finish(struct epoll_ring *epoll, struct op *op, int error);

#endif
