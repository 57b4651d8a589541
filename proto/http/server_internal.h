/*
 * What the server's files share. A connection is idle (nothing but its stream, timer and peer) or has an `exchange`:
 * the request with its parser, buffers and output, taken from a free list when the request's first byte comes.
 *
 *   server.c             listeners, admission, drain, counts
 *   server_connection.c  what a connection receives, its phases, its deadline, its end
 *   server_request.c     one request: head, body, handing over to the service
 *   server_answer.c      what the service calls to answer, and what is sent
 *   server_relay.c       requests that go on to the next process
 *   server_upgrade.c     connections that change their protocol, and the requests inside them
 */
#ifndef PROTO_HTTP_SERVER_INTERNAL_H
#define PROTO_HTTP_SERVER_INTERNAL_H

#include "proto/http/parser.h"
#include "proto/http/server.h"
#include "proto/http/server_output.h"
#include "proto/http/server_peers.h"
#include "proto/http/server_upgrade.h"
#include "tls/stream.h"

enum phase {
	PHASE_IDLE,     /* waits for a request's first byte; no exchange */
	PHASE_HEAD,     /* some of a head came */
	PHASE_BODY,     /* the service has seen the head */
	PHASE_SERVING,  /* the request is whole; what comes now is the next one's, and is held */
	PHASE_DROPPING, /* an answer is on its way before the request was whole; what comes is dropped */
	PHASE_LINGER,   /* our side is shut; waits for the client's end, so that a reset does not overtake the answer */
	PHASE_PREFACE,  /* from a retired process, which first says whose connection it is; no exchange */
	PHASE_RELAYING, /* its bytes go to the next process and back; no exchange */
	PHASE_CLOSED,   /* the stream is being closed */
};

enum {
	HELD_MAX = 4, /* receive buffers of pipelined requests before the stream is paused */
	OUTPUT_HIGH_BYTES = 64 * 1024,
	OUTPUT_LOW_BYTES = 16 * 1024,
	LINGER_MAX_BYTES = 1024 * 1024, /* dropped after an early answer; then no more is received */
	LINGER_S = 2,
	REFUSALS_MAX = 64, /* connections above the bound that are being told so */
	CONNECTIONS_KEPT = 1024,
	EXCHANGES_KEPT = 256,
};

struct held {
	struct buffer *buffer;
	struct slice data;
};

enum framing { FRAMING_NONE, FRAMING_LENGTH, FRAMING_CHUNKED, FRAMING_TO_END };

struct http_exchange {
	struct http_request request;
	struct http_server *server;
	struct connection *connection; /* NULL once it is closed */
	struct http_inner *inner;      /* NULL: it is no inner request */
	struct http_exchange *next_free;
	struct http_parser *parser;
	struct buffer *buffer; /* head and body lie in it; NULL when they lie in our memory */
	char *body;            /* gathered: body_capacity, then the padding; of the large blocks */
	size_t body_bytes, body_capacity;
	uint64_t uncredited_bytes; /* of the body: they have arrived, and have not added to its time yet */
	struct held held[HELD_MAX];
	unsigned held_count;
	enum framing framing;
	bool in_hand; /* the body came whole with the head */
	uint8_t pins;
	bool release_due;     /* when the last pin goes */
	bool introduced;      /* the service knows the request: on_done is due */
	bool answered, ended; /* the answer has begun; nothing will be added to it */
	bool broken;          /* ends by closing in mid-answer */
	bool keep_alive;
	bool continued; /* 100 Continue was sent, or is not wanted any more */
	bool held_back; /* http_write() said false: on_drained is due */
	bool unhurried; /* `hook` waits in server->batch */
	bool upgraded;  /* in PHASE_SERVING: what comes goes to the service, and is not held */
	struct output output;
	struct holding output_held; /* apart from the request's, which another thread may be using */
	struct turn_hook hook; /* sends what the turn wrote; finishes what is gone */
};

struct connection {
	struct list link;
	struct http_server *server;
	struct http_exchange *exchange;
	struct http_relay *relay;   /* to the next process; NULL: none */
	struct http_origin *origin; /* NULL: the client connected to this process */
	struct stream stream;
	struct timer timer;
	uint64_t deadline_ns; /* 0: none */
	struct http_sender sender;
	struct peer peer;
	uint32_t dropped_bytes;
	uint8_t phase;
	bool counted_peer;
	bool served; /* had a request before: when it is idle, it may be closed */
	bool paused; /* too much is held: the stream does not receive */
};

struct acceptor {
	struct acceptor *next;
	struct http_server *server;
	struct accepting accepting;
	struct timer retry; /* accepting failed for want of descriptors or memory */
	int listener;
	struct tls_listener *tls; /* NULL: plain */
};

/* Unhurried writes, which leave together: see server_answer.c. */
struct send_batch {
	struct list hooks; /* of the exchanges that wait */
	struct timer timer;
	uint64_t period;                      /* the number of the current one */
	uint32_t write_count, previous_count; /* in that period, and in the one before */
};

struct http_server {
	struct shard *shard;
	struct http_server_options options;
	uint64_t tick_ns; /* the shortest timeout: how far ahead a connection's timer is armed at most */
	int patience_ms;  /* the listeners' TCP_USER_TIMEOUT */
	const struct http_service *service;
	void *context;
	struct acceptor *acceptors;
	struct list connections;
	struct list free_connections;
	struct http_exchange *free_exchanges;
	unsigned free_connection_count, free_exchange_count, exchange_count, borrowed_count, accepting_count;
	struct output_pool output_pool;
	struct send_batch batch;
	uint64_t date_s; /* which second `date` tells */
	char date[HTTP_DATE_BYTES];
	const struct sockaddr_un *successor; /* new requests go there, and nothing is accepted; NULL: they are served */
	uint64_t sweep_after_ns;             /* when descriptors are short: see sweep_strangers() */
	bool has_swept;                      /* The latest sweep closed connections. */
	unsigned relay_count;
	bool retired;      /* the listeners are the successor's alone */
	bool last_answers; /* answers that begin say "Connection: close" */
	bool winding_down; /* connections end after their answer */
	bool draining;     /* and none is accepted any more */
	struct http_server_counts counts;
};

static inline struct http_exchange *exchange_of(const struct http_request *request)
{
	return (struct http_exchange *)((uintptr_t)request - offsetof(struct http_exchange, request));
}

/* server_connection.c */
void connection_open(struct acceptor *acceptor, int socket, const struct sockaddr_storage *peer);
void connection_receive(struct connection *c, struct slice data, struct buffer *buffer);
void connection_set_deadline(struct connection *c, uint64_t timeout_ns); /* from now; 0: none */
void connection_lose(struct connection *c, bool reset); /* closes at once; tells the service when it is in mid-answer */
void connection_linger(struct connection *c);
void connection_next(struct connection *c); /* the answer has left: done with it, and on to the next request */
void http_exchange_tell_gone(struct http_exchange *x);

/* server_relay.c */
void http_relay_start(struct connection *c); /* of an idle one */
void http_relay_received(struct connection *c, struct slice data);
void http_relay_sent(struct connection *c);
void http_relay_closed(struct connection *c);
void http_origin_received(struct connection *c, struct slice *data);
struct slice connection_certificate(const struct connection *c);

/* server_request.c */
struct http_exchange *http_exchange_take(struct connection *c); /* NULL when memory is out */
void http_exchange_release(struct http_exchange *x);            /* on_done, then back to the free list */
struct http_exchange *http_exchange_take_bare(struct http_server *server); /* without a connection or a head */
bool http_exchange_keep_head(struct http_exchange *x); /* frees its receive buffer; false: out of memory */
void http_exchange_parse(struct connection *c, struct slice *data, struct buffer *buffer);
char *http_exchange_find_room(const struct http_exchange *x, size_t bytes); /* as stream_handler.find_room */

/* server_answer.c */
void http_exchange_turn_end(struct turn_hook *hook);
void http_send_batch(struct timer *timer);
void http_exchange_fail(struct http_exchange *x, unsigned status, struct slice code, struct slice message);
void http_exchange_continue(struct http_exchange *x); /* sends 100 Continue */
void http_exchange_sent(struct http_exchange *x);
void http_exchange_output_landed(struct http_exchange *x);

/* server_upgrade.c */
void http_tell_wind_down(struct http_server *server);
void http_inner_write_head(struct http_exchange *x, unsigned status, struct slice headers);
void http_inner_turn_end(struct http_exchange *x);
void http_inner_released(struct http_inner *inner, bool broken);

#endif
