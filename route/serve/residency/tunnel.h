/*
 * One HTTP exchange between two nodes, as requests of CLUSTER_SERVICE_FORWARD. Each begins with its verb (1) and the
 * tunnel's id (8). At most one write and one read are under way, which gives each direction its back-pressure.
 */
#ifndef ROUTE_SERVE_RESIDENCY_TUNNEL_H
#define ROUTE_SERVE_RESIDENCY_TUNNEL_H

#include "core/clock.h"
#include "core/slice.h"

#include <stdlib.h>

enum tunnel_verb {
	TUNNEL_OPEN,  /* the client's address and certificate, then as a write. -ESHUTDOWN: ask another node. */
	TUNNEL_WRITE, /* bytes of the request; the reply comes when the server has them */
	TUNNEL_READ,  /* replies with response bytes, or with none after TUNNEL_POLL_NS. -ENOENT: no more will come. */
	TUNNEL_CLOSE,
};

enum { TUNNEL_HEAD_BYTES = 9, TUNNEL_WINDOW_BYTES = 128 * 1024 };

#define TUNNEL_POLL_NS (5 * NS_PER_S)

struct tunnel_bytes {
	char *data; /* from malloc() */
	size_t size;
};

/* Returns false when out of memory. */
static inline bool tunnel_append(struct tunnel_bytes *bytes, struct slice more)
{
	char *grown = realloc(bytes->data, bytes->size + more.size + 1);

	if (!grown)
		return false;
	memcpy(grown + bytes->size, more.data, more.size);
	bytes->data = grown;
	bytes->size += more.size;
	return true;
}

#endif
