/* UDP on a ring. Operations, cancelling and closing are as in ring.h; any number may be in flight on one socket. */
#ifndef CORE_RING_DATAGRAM_H
#define CORE_RING_DATAGRAM_H

#include "core/ring/ring.h"

struct datagram_op {
	struct op op;
	struct sockaddr_storage peer; /* where it goes, or where it came from */
	struct iovec bytes;           /* the owner's memory: what is sent, or room for what comes */
};

/* A bound UDP socket that shares its port with nobody, or -errno. A system call: at set-up only. */
int ring_bind_datagrams(struct ring *ring, const struct sockaddr_storage *address);

/* Receives one datagram. The result is its size; one that does not fit is cut. */
void ring_receive_datagram(struct ring *ring, struct datagram_op *datagram, int socket);

/* Never waits for room in the socket: it fails with -EAGAIN instead. */
void ring_send_datagram(struct ring *ring, struct datagram_op *datagram, int socket);

#endif
