/* A connection's sealed records on their way to the socket, in the buffers in which wolfSSL made them. */
#ifndef TLS_OUTPUT_H
#define TLS_OUTPUT_H

#include "core/buffer.h"

#include <sys/uio.h>

enum {
	/* Of one send. Eight full records carry an agent's request, and the reader's progress still shows. */
	TLS_FLIGHT_BUFFERS = 8,
};

struct tls_output {
	struct buffer *first, *last; /* waiting */
	struct buffer *flying;       /* given to a send */
	unsigned waiting_count;
	struct iovec vectors[TLS_FLIGHT_BUFFERS];
};

/* Queues the buffer's bytes behind what waits, and takes the reference. */
void tls_output_add(struct tls_output *output, struct buffer *buffer);

/* Puts what waits, as far as it fits, into `vectors` for one send; how many. Its end is told by tls_output_landed(). */
unsigned tls_output_take(struct tls_output *output);
void tls_output_landed(struct tls_output *output);
void tls_output_drop(struct tls_output *output); /* no send is in flight */

#endif
