/* For a service that leaves the bodies of a flooding client unread. */
#ifndef PROTO_HTTP_SERVER_HOLD_H
#define PROTO_HTTP_SERVER_HOLD_H

#include "proto/http/server.h"

/* What the service remembers of a connection between its requests. It begins zeroed. */
struct http_sender {
	uint64_t wary_until_ns; /* after a request that ends before this, the next is read a buffer at a time */
	uint32_t caller;
	bool shared; /* it has had several callers */
};

struct http_sender *http_sender_of(struct http_request *request); /* NULL: the request has no connection */

/*
 * Pauses the body of a request that is `dropping`, and keeps what has come of it. So the service may still clear
 * `dropping` before it releases the body.
 */
void http_hold_body(struct http_request *request);
void http_release_body(struct http_request *request);

#endif
