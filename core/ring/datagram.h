/* UDP on a ring. Operations, cancelling and closing are as in ring.h; any number may be in flight on one socket. */
#ifndef CORE_RING_DATAGRAM_H
#define CORE_RING_DATAGRAM_H

#include "core/ring/ring.h"

struct datagram_op {
	struct op op;
	struct sockaddr_storage peer; /* the destination or the source */
	struct iovec bytes;           /* the owner's memory: the data to send, or the receive buffer */
};

/* Returns a bound UDP socket with an exclusive port, or -errno. Makes system calls, so use it only at startup. */
int ring_bind_datagrams(struct ring *ring, const struct sockaddr_storage *address);

/* Receives one datagram. The result is its size; a datagram that does not fit is truncated. */
void ring_receive_datagram(struct ring *ring, struct datagram_op *datagram, int socket);

/* Never waits for room in the socket: it fails with -EAGAIN instead. */
void ring_send_datagram(struct ring *ring, struct datagram_op *datagram, int socket);

#endif
