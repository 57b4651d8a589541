/*
 * Connections of the server that change their protocol (RFC 9110, 7.8), and the requests that their messages stand for.
 *
 * After http_upgrade() the request goes on in both directions. What the client sends comes to on_body, and
 * http_pause_body() holds it back. http_write() sends bytes as they are, and http_end() closes the connection in order.
 *
 * An inner request reaches the service like any other, so it gets the service's checks as they are at that moment. But
 * its answer goes to the owner of the connection, without framing.
 */
#ifndef PROTO_HTTP_SERVER_UPGRADE_H
#define PROTO_HTTP_SERVER_UPGRADE_H

#include "proto/http/server.h"

/*
 * From on_request on, for a request without a body: answers 101 with these lines, which name the protocol. The head
 * moves, so slices that were taken from it end. A client that has sent more without waiting for the answer is dropped.
 */
void http_upgrade(struct http_request *request, struct slice headers);

/* The server drains, or a successor has its listeners. on_wind_down tells connections that were upgraded before. */
bool http_is_winding_down(const struct http_request *request);

struct http_inner;

/* These run at the end of a turn, never from inside a call. */
struct http_inner_handler {
	void (*on_head)(struct http_inner *inner, unsigned status, struct slice headers);
	void (*on_data)(struct http_inner *inner, struct slice bytes);
	/* Exactly once, and last. `whole`: the answer was neither broken off nor cancelled. */
	void (*on_end)(struct http_inner *inner, bool whole);
};

struct http_inner { /* Set the handler and zero the rest. */
	const struct http_inner_handler *handler;
	struct http_request *request; /* from its start until on_end; else NULL */
	/* The server's own. */
	struct http_request *outer;
	struct slice body;
	size_t head_bytes;
	unsigned status; /* of a head that on_head is still to get; else 0 */
	bool paused, cancelled;
};

/*
 * The request begins at the end of the turn, and pins `outer`. What `head` points to and the padded `body` have to live
 * until on_end. False: out of memory, and nothing follows.
 */
bool http_inner_start(
	struct http_inner *inner, struct http_request *outer, const struct http_head *head, struct slice body);

/* These do nothing unless the request runs. */
void http_inner_pause(struct http_inner *inner, bool paused); /* no on_data or on_end in a later turn */
void http_inner_cancel(struct http_inner *inner);             /* as if its client had left; only on_end follows */

struct http_inner *http_inner_of(const struct http_request *request); /* NULL: it has a connection of its own */

#endif
