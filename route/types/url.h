/* The URL of a server, a route or a hook, in its parts. */
#ifndef ROUTE_TYPES_URL_H
#define ROUTE_TYPES_URL_H

#include <stdint.h>

struct upstream_url {
	const char *text; /* It may hold a secret, so messages name the host. */
	char *host;       /* without the brackets of an IPv6 address */
	char *path; /* A server's begins with "/" and may have a query. A route's has no final "/", so may be empty. */
	uint16_t port;
	bool tls;
};

#endif
