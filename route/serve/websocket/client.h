/*
 * A client's WebSocket: its handshake, its messages in both directions, pings, and its end. The socket is a call, so it
 * is authenticated like one and ends with its key. What its messages ask for runs as inner requests
 * (proto/http/server_upgrade.h) with the handshake's headers, so each meets the key and the configuration of its
 * moment.
 */
#ifndef ROUTE_SERVE_WEBSOCKET_CLIENT_H
#define ROUTE_SERVE_WEBSOCKET_CLIENT_H

#include "proto/http/server_upgrade.h"
#include "proto/http/websocket.h"
#include "route/serve/call/shared.h"

struct client_socket;

/* None of these is called from inside a function below. */
struct client_socket_handler {
	/* `text` is padded. It lives until the handler returns, or for as long as the socket is held. */
	void (*message)(struct client_socket *client, struct slice text);
	void (*drained)(struct client_socket *client); /* `blocked` is over */
	void (*winding_down)(struct client_socket *client);
	void (*expired)(struct client_socket *client); /* its 60 minutes are over */
	void (*closed)(struct client_socket *client);  /* by either side; the last of these */
	/* What call_admit() has said of an inner request before it began, or NULL. The handler may be NULL too. */
	const struct limit_answer *(*admission)(struct http_inner *inner);
	void (*done)(struct request *request); /* as in struct request_events */
	bool numbers_events;                   /* an error event has an `event_id` */
};

enum client_socket_state { SOCKET_HANDSHAKE, SOCKET_OPEN, SOCKET_CLOSING, SOCKET_CLOSED };

/* It passes these states in order, and may skip any after the first. It lies in its request's arena. */
struct client_socket {
	struct call call; /* first, so the request's handler is both */
	const struct client_socket_handler *handler;
	enum client_socket_state state;
	struct http_head inner_head;
	struct websocket_reader reader;
	struct turn_hook hook;  /* reads on, or reports the close */
	struct paced_work turn; /* reads on, when the shard had no time */
	struct timer tick;
	uint64_t expires_ns;  /* 0: it has been reported */
	size_t queued_bytes;  /* of messages that the handler keeps: see client_socket_hold() */
	size_t ticked_bytes;  /* of the arriving message, at the last tick */
	bool blocked;         /* the client reads slowly: send no more than is needed */
	bool held, stalled;   /* nothing is read: for the handler, or until the client has taken its replies */
	bool hears_wind_down; /* the server wound down during the handshake */
};

static inline struct client_socket *client_socket_of(const struct call *call)
{
	return container_of((struct call *)(uintptr_t)call, struct client_socket, call);
}

/* `client` is zeroed and lies in the request's arena. Starts the call; its CALL_RECEIVE waits for the route's `handle`.
 */
void client_socket_begin(struct client_socket *client, const struct call_kind *kind,
	const struct client_socket_handler *handler, struct request *request);
void client_socket_received(struct request *request);
call_step_function client_socket_accept_head; /* for call_kind.accept_head */

/* Completes the handshake. False: out of memory. */
bool client_socket_open(struct client_socket *client, enum http_method inner_method);

/* The rest does nothing unless the socket is open. */

void client_socket_send(struct client_socket *client, const struct iovec *pieces, unsigned count);

/* The same for what no back-pressure reaches, since the client's messages cause it. A blocked socket stops reading. */
void client_socket_reply(struct client_socket *client, const struct iovec *pieces, unsigned count);

/* `body` is that of an HTTP error. `members` join its error object, and `event_members` the event; each begins with a
 * comma. */
void client_socket_send_error_body(struct client_socket *client, unsigned status, struct slice body,
	struct slice members, struct slice event_members);
void client_socket_send_error(struct client_socket *client, const struct api_error *error, struct slice event_members);

/* No message comes while the socket is held. Also counts `queued_bytes` anew, among the bodies being received. */
void client_socket_hold(struct client_socket *client, bool held);

void client_socket_close(struct client_socket *client, unsigned code, struct slice reason);

/* In the handler's message(): the caller gets the large memory in which `text` lies, and frees it. */
struct text client_socket_take_message(struct client_socket *client);

void client_socket_wind_down(struct request *request);      /* for any upgraded request */
void client_socket_pass_admission(struct request *request); /* for any inner request, before it begins */

#endif
