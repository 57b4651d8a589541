/*
 * Frames on a TLS connection between two nodes. A frame is its head and then `size` bytes; numbers are little-endian.
 *
 *   kind u8, result i32, size u32, number u64
 *
 * The client begins with HELLO and numbers its requests from 1. Frames of unknown kinds are skipped.
 */
#ifndef ROUTE_CLUSTER_CONNECTION_H
#define ROUTE_CLUSTER_CONNECTION_H

#include "tls/stream.h"

enum frame_kind {
	FRAME_HELLO = 1, /* the client's id u64, the server's id u64 or 0, the service u8 */
	FRAME_REQUEST,
	FRAME_REPLY,     /* carries its request's number */
	FRAME_GOAWAY,    /* requests above its number are not served here, and may be sent again on a new connection */
	FRAME_FOLLOW_UP, /* a request that belongs to an earlier one */
	FRAME_RETIRED,   /* like GOAWAY, but follow-ups are still served, and the server closes */
};

enum { FRAME_HEAD_BYTES = 17, FRAME_HELLO_BYTES = 17, FRAMES_A_SEND = 16 };

struct cluster_frame {
	uint8_t kind;
	int result;
	uint64_t number;
	char *body; /* from malloc(), owned by whoever is given the frame; padded in a received frame */
	size_t body_bytes;
};

struct cluster_connection;

struct cluster_connection_handler {
	void (*connected)(struct cluster_connection *connection); /* client connections only */
	void (*received)(struct cluster_connection *connection, struct cluster_frame *frame);
	void (*closed)(struct cluster_connection *connection); /* the last callback; never nested */
	size_t body_max_bytes;                                 /* a larger frame closes the connection */
};

struct cluster_connection {
	struct stream stream;
	const struct cluster_connection_handler *handler;
	/* The frame being received. */
	char head[FRAME_HEAD_BYTES];
	struct cluster_frame frame;
	size_t filled_bytes; /* bytes received of the head, then of the body */
	/* The frames waiting to be sent. */
	struct list queue;
	size_t queued_bytes;
	unsigned sending_count;
	struct iovec vectors[2 * FRAMES_A_SEND];
};

/* *connection must be zeroed. Returns the handler with which the caller then starts `stream`. */
const struct stream_handler *cluster_connection_init(
	struct cluster_connection *connection, const struct cluster_connection_handler *handler);

/* Closes the connection when out of memory, or if the peer has left too much unread. */
void cluster_connection_send(struct cluster_connection *connection, const struct cluster_frame *frame);
void cluster_connection_close(struct cluster_connection *connection); /* drops queued frames; idempotent */

/* Joins both slices in memory from malloc(), followed by BUFFER_PADDING_BYTES of zeros. NULL: out of memory. */
char *cluster_join_padded(struct slice first, struct slice second);

#endif
