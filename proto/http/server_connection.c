/*
 * Connections of the server: what they receive, by phase; one lazily armed timer each; and their ends.
 *
 * The timer is never armed further ahead than the shortest timeout. A deadline, which is at least that far away when
 * it is set, therefore needs no re-arming: it is a store, and the timer looks at it when it fires.
 */
#include "proto/http/server_internal.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "core/poison.h"
#include "core/ring/descriptors.h"
#include "tls/secure.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

static void arm(struct connection *c)
{
	struct shard *shard = c->server->shard;
	uint64_t at_ns = shard_now_ns(shard) + c->server->tick_ns;

	if (c->deadline_ns && c->deadline_ns < at_ns)
		at_ns = c->deadline_ns;
	timer_arm(&shard->timers, &c->timer, at_ns);
}

void connection_set_deadline(struct connection *c, uint64_t timeout_ns)
{
	c->deadline_ns = timeout_ns ? shard_now_ns(c->server->shard) + timeout_ns : 0;
	if (c->deadline_ns && (!timer_armed(&c->timer) || c->timer.deadline_ns > c->deadline_ns))
		arm(c);
}

/* The service learns that nobody reads its answer; it ends the exchange when it has stopped its work. */
void http_exchange_tell_gone(struct http_exchange *x)
{
	x->request.gone = true;
	if (x->ended)
		return;
	if (!x->introduced) {
		x->ended = true;
		return;
	}
	x->server->service->on_gone(x->server->context, &x->request);
}

static void give_held(struct http_exchange *x)
{
	for (unsigned i = 0; i < x->held_count; i++)
		buffer_give(&x->held[i].buffer);
	x->held_count = 0;
}

void connection_lose(struct connection *c, bool reset)
{
	if (c->phase == PHASE_CLOSED)
		return;
	c->phase = PHASE_CLOSED;
	c->deadline_ns = 0;
	stream_close(&c->stream, reset);
	if (c->exchange) {
		give_held(c->exchange);
		http_exchange_tell_gone(c->exchange);
	}
}

static void resume(struct connection *c)
{
	if (!c->paused)
		return;
	c->paused = false;
	stream_resume(&c->stream);
}

static bool passes_bytes(const struct connection *c)
{
	return c && (c->phase == PHASE_BODY || (c->phase == PHASE_SERVING && c->exchange->upgraded));
}

void http_pause_body(struct http_request *request)
{
	struct connection *c = exchange_of(request)->connection;

	if (!passes_bytes(c) || c->paused)
		return;
	c->paused = true;
	if (!stream_sending(&c->stream)) /* a write that stalls keeps its deadline */
		c->deadline_ns = 0;
	stream_pause(&c->stream);
}

size_t http_unread_bytes(struct http_request *request)
{
	const struct connection *c = exchange_of(request)->connection;

	return passes_bytes(c) ? stream_unread_bytes(&c->stream) : 0;
}

void http_resume_body(struct http_request *request)
{
	struct connection *c = exchange_of(request)->connection;

	if (!passes_bytes(c) || !c->paused)
		return;
	if (c->phase == PHASE_BODY) {
		connection_set_deadline(c, c->server->options.body_timeout_ns);
		/* A service that has waited at the head has lowered the limit only now. */
		http_parser_limit_body(exchange_of(request)->parser, request->body_max_bytes);
	}
	resume(c);
}

struct http_sender *http_sender_of(struct http_request *request)
{
	struct connection *c = exchange_of(request)->connection;

	return c ? &c->sender : NULL;
}

void http_restart_body_timeout(struct http_request *request)
{
	struct connection *c = exchange_of(request)->connection;

	exchange_of(request)->uncredited_bytes = 0;
	if (c && c->phase == PHASE_BODY && !c->paused)
		connection_set_deadline(c, c->server->options.body_timeout_ns);
}

void http_end_patience(struct http_request *request)
{
	struct connection *c = exchange_of(request)->connection;

	request->patient = false;
	if (c && c->phase == PHASE_BODY && !c->paused)
		connection_set_deadline(c, 1);
}

void connection_linger(struct connection *c)
{
	c->phase = PHASE_LINGER;
	stream_shutdown(&c->stream);
	resume(c);
	connection_set_deadline(c, LINGER_S * 1000000000ull);
}

void connection_next(struct connection *c)
{
	struct http_exchange *x = c->exchange;
	bool keep = x->keep_alive && c->phase == PHASE_SERVING && !c->server->winding_down;
	struct held held[HELD_MAX];
	unsigned held_count = x->held_count;

	memcpy(held, x->held, held_count * sizeof(held[0]));
	x->held_count = 0;
	http_exchange_release(x);
	c->served = true;
	if (keep) {
		c->phase = PHASE_IDLE;
		connection_set_deadline(c, c->server->options.keepalive_timeout_ns);
	} else {
		connection_linger(c);
	}
	for (unsigned i = 0; i < held_count; i++) {
		connection_receive(c, held[i].data, held[i].buffer);
		buffer_give(&held[i].buffer);
	}
	if (c->phase != PHASE_CLOSED && !(c->exchange && c->exchange->held_count == HELD_MAX))
		resume(c);
}

static void hold(struct connection *c, struct slice data, struct buffer *buffer)
{
	struct http_exchange *x = c->exchange;

	assert(x->held_count < HELD_MAX);
	buffer = buffer_keep(buffer, &data); /* for as long as the answer takes */
	x->held[x->held_count++] = (struct held){buffer, data};
	if (x->held_count < HELD_MAX)
		return;
	c->paused = true;
	stream_pause(&c->stream);
}

static void pass_on(struct http_exchange *x, struct slice data)
{
	if (!x->ended)
		x->server->service->on_body(x->server->context, &x->request, data);
}

/* What is too much to drop stays where it is: a reset now might overtake the answer, and comes when lingering ends. */
static void drop(struct connection *c, size_t bytes)
{
	c->dropped_bytes += (uint32_t)bytes;
	if (c->dropped_bytes <= LINGER_MAX_BYTES || c->paused)
		return;
	c->paused = true;
	stream_pause(&c->stream);
}

static bool start_request(struct connection *c)
{
	if (c->server->successor) {
		http_relay_start(c);
		return true;
	}
	if (!http_exchange_take(c)) {
		connection_lose(c, true);
		return false;
	}
	c->phase = PHASE_HEAD;
	c->dropped_bytes = 0;
	connection_set_deadline(c, c->server->options.head_timeout_ns);
	return true;
}

void connection_receive(struct connection *c, struct slice data, struct buffer *buffer)
{
	if (c->phase == PHASE_PREFACE) {
		http_origin_received(c, &data);
		if (!data.size)
			return;
	}
	if (c->phase == PHASE_IDLE && !start_request(c))
		return;
	if (c->phase == PHASE_HEAD || c->phase == PHASE_BODY)
		http_exchange_parse(c, &data, buffer);
	if (!data.size)
		return;
	if (c->phase == PHASE_SERVING && c->exchange->upgraded)
		pass_on(c->exchange, data);
	else if (c->phase == PHASE_SERVING)
		hold(c, data, buffer);
	else if (c->phase == PHASE_DROPPING || c->phase == PHASE_LINGER)
		drop(c, data.size);
	else if (c->phase == PHASE_RELAYING)
		http_relay_received(c, data);
}

static void on_received(struct stream *stream, struct slice data, struct buffer *buffer)
{
	struct connection *c = container_of(stream, struct connection, stream);

	if (c->phase == PHASE_CLOSED)
		return;
	if (!buffer) { /* the client has ended: whoever half-closes does not wait for an answer here */
		connection_lose(c, false);
		return;
	}
	c->server->counts.bytes_in += data.size;
	connection_receive(c, data, buffer);
}

static char *find_room(struct stream *stream, size_t bytes)
{
	const struct connection *c = container_of(stream, struct connection, stream);

	return c->phase == PHASE_BODY ? http_exchange_find_room(c->exchange, bytes) : NULL;
}

static void on_sent(struct stream *stream, int result)
{
	struct connection *c = container_of(stream, struct connection, stream);

	if (result < 0)
		connection_lose(c, true);
	else if (c->exchange)
		http_exchange_sent(c->exchange);
	else if (c->phase == PHASE_RELAYING)
		http_relay_sent(c);
}

static void on_failed(struct stream *stream, int error)
{
	(void)error;
	connection_lose(container_of(stream, struct connection, stream), true);
}

static void on_closed(struct stream *stream)
{
	struct connection *c = container_of(stream, struct connection, stream);
	struct http_server *server = c->server;
	struct http_exchange *x = c->exchange;

	timer_disarm(&server->shard->timers, &c->timer);
	if (c->relay || c->origin)
		http_relay_closed(c);
	if (c->counted_peer)
		peers_remove(server->options.peers, &c->peer);
	list_remove(&c->link);
	server->counts.connections--;
	if (x) {
		x->connection = NULL;
		output_drop(&server->output_pool, &x->output);
		if (x->ended)
			http_exchange_release(x);
	}
	if (REUSE_MEMORY && server->free_connection_count < CONNECTIONS_KEPT) {
		list_append(&server->free_connections, &c->link);
		server->free_connection_count++;
	} else {
		free(c);
	}
}

struct slice http_client_certificate(const struct http_request *request)
{
	const struct http_exchange *x = exchange_of(request);

	if (x->connection)
		return connection_certificate(x->connection);
	return x->inner ? http_client_certificate(x->inner->outer) : slice_of(NULL, 0);
}

static const struct stream_handler stream_handler = {
	.on_received = on_received,
	.on_sent = on_sent,
	.on_failed = on_failed,
	.on_closed = on_closed,
	.find_room = find_room,
};

static void expire(struct connection *c)
{
	switch ((enum phase)c->phase) {
	case PHASE_HEAD:
		http_exchange_fail(c->exchange, 408, SLICE("head_timeout"),
			SLICE("The request's headers did not arrive in time."));
		break;
	case PHASE_BODY:
		if (!stream_sending(&c->stream)) {
			http_exchange_fail(c->exchange, 408, SLICE("body_timeout"),
				SLICE("The request's body did not arrive in time."));
			break;
		}
		connection_lose(c, true);
		break;
	case PHASE_PREFACE:
	case PHASE_IDLE:
		connection_lose(c, false);
		break;
	case PHASE_SERVING: /* the client does not read: a FIN would wait behind what it does not take */
	case PHASE_RELAYING:
	case PHASE_DROPPING:
		connection_lose(c, true);
		break;
	case PHASE_LINGER: /* a reset would discard what the kernel has yet to deliver to a slow client */
		connection_lose(c, c->dropped_bytes > LINGER_MAX_BYTES);
		break;
	case PHASE_CLOSED:
		break;
	}
}

/* While something is being sent, the deadline is that of the write. */
static void credit_arrived_bytes(struct connection *c)
{
	if (!c->deadline_ns || !c->exchange->request.patient || stream_sending(&c->stream))
		return;
	c->deadline_ns += c->exchange->uncredited_bytes * HTTP_PATIENCE_NS_PER_BYTE;
	c->exchange->uncredited_bytes = 0;
}

static void on_timer(struct timer *timer)
{
	struct connection *c = container_of(timer, struct connection, timer);

	if (c->phase == PHASE_BODY)
		credit_arrived_bytes(c);
	if (c->deadline_ns && c->deadline_ns <= shard_now_ns(c->server->shard)) {
		c->deadline_ns = 0;
		expire(c);
	}
	if (c->phase != PHASE_CLOSED)
		arm(c);
}

static struct connection *connection_new(struct http_server *server)
{
	struct list *link = list_take_first(&server->free_connections);
	struct connection *c;

	if (link) {
		server->free_connection_count--;
		c = container_of(link, struct connection, link);
	} else {
		c = malloc(sizeof(*c));
		if (!c)
			return NULL;
	}
	c->server = server;
	c->exchange = NULL;
	c->relay = NULL;
	c->origin = NULL;
	c->deadline_ns = 0;
	c->sender = (struct http_sender){0};
	c->dropped_bytes = 0;
	c->phase = PHASE_IDLE;
	c->counted_peer = false;
	c->served = false;
	c->paused = false;
	timer_init(&c->timer, on_timer);
	list_init(&c->link);
	return c;
}

/* Told at once, before the client has asked: it may be one of thousands that keep trying. */
static void refuse(struct connection *c, unsigned status, struct slice code, struct slice message)
{
	c->server->counts.refused_connections++;
	c->phase = PHASE_IDLE;
	if (!http_exchange_take(c)) {
		connection_lose(c, true);
		return;
	}
	http_exchange_fail(c->exchange, status, code, message);
	c->server->counts.bad_requests--; /* it was no request */
}

static void refuse_beyond(struct connection *c, unsigned status, struct slice code, const char *what, unsigned limit)
{
	char message[160];

	snprintf(message, sizeof(message), "%s (%u). Try again later.", what, limit);
	refuse(c, status, code, slice_of_string(message));
}

/* A refused connection does not count for its address. */
static void admit(struct connection *c, bool has_descriptors)
{
	const struct http_server_options *options = &c->server->options;
	int err = c->server->counts.connections > options->max_connections ? -ENOSPC : 0;

	if (!err && !has_descriptors)
		err = -EMFILE;
	if (!err && options->peers && c->peer.family != AF_UNSPEC && c->phase != PHASE_PREFACE) {
		err = peers_add(options->peers, &c->peer, options->max_connections_per_ip);
		c->counted_peer = !err;
	}
	if (err == -EUSERS)
		refuse_beyond(c, 429, SLICE("connections_per_ip"),
			"This address has too many connections for 'http.max_connections_per_ip'",
			options->max_connections_per_ip);
	else if (err == -EMFILE)
		refuse_beyond(c, 503, SLICE("connections_exhausted"),
			"The server has too many connections for its limit of file descriptors, RLIMIT_NOFILE",
			(unsigned)ring_descriptor_limit(c->server->shard->ring));
	else if (err)
		refuse_beyond(c, 503, SLICE("connections_exhausted"),
			"The server has too many connections for a worker thread's part of 'http.max_connections'",
			options->max_connections);
	else
		connection_set_deadline(c, options->head_timeout_ns);
}

/* A stranger's connection has made no call with a key. This one has waited a second for a request's head. */
static bool is_idle_stranger(const struct connection *c, uint64_t now_ns)
{
	const struct http_server_options *options = &c->server->options;
	uint64_t timeout_ns =
		c->phase == PHASE_IDLE && c->served ? options->keepalive_timeout_ns : options->head_timeout_ns;

	return (c->phase == PHASE_IDLE || c->phase == PHASE_HEAD) && !c->sender.caller &&
	       c->deadline_ns + NS_PER_S <= now_ns + timeout_ns;
}

/* Closes the oldest idle strangers, and returns whether there were any. A walk is long, so its result lasts a while. */
static bool sweep_strangers(struct http_server *server)
{
	enum { SWEPT_MAX = 256, SWEEP_MS = 50 };
	const uint64_t now_ns = shard_now_ns(server->shard);
	unsigned count = 0;

	if (now_ns < server->sweep_after_ns)
		return server->has_swept;
	list_for_each_safe (c, &server->connections, struct connection, link) {
		if (count < SWEPT_MAX && is_idle_stranger(c, now_ns)) {
			connection_lose(c, false);
			count++;
		}
	}
	server->sweep_after_ns = now_ns + SWEEP_MS * NS_PER_MS;
	return server->has_swept = count > 0;
}

enum descriptor_room { DESCRIPTORS_FREE, DESCRIPTORS_SHORT, DESCRIPTORS_OUT };

/*
 * Below the store's reserve, as many again are left for upstreams. Half of those may serve to tell a client so. Before
 * that, idle connections that have made no call are closed.
 */
static enum descriptor_room find_descriptor_room(struct http_server *server, int socket)
{
	const int limit = ring_descriptor_limit(server->shard->ring), reserved = descriptors_reserved(limit);
	const int left = descriptors_first_reserved(limit) - socket;

	if (left > reserved || (sweep_strangers(server) && left > 0))
		return DESCRIPTORS_FREE;
	return left > reserved / 2 ? DESCRIPTORS_SHORT : DESCRIPTORS_OUT;
}

static int start_stream(struct connection *c, const struct acceptor *a, int socket, const struct sockaddr_storage *peer)
{
	struct shard *shard = a->server->shard;

	if (CONFIG(TLS) && a->tls && !tls_worker_takes(a->tls->worker, peer))
		return -EBUSY;
	if (CONFIG(TLS) && a->tls)
		return stream_accepted_secure(&c->stream, shard, socket, &stream_handler, a->tls);
	stream_accepted(&c->stream, shard, socket, &stream_handler);
	return 0;
}

void connection_open(struct acceptor *a, int socket, const struct sockaddr_storage *peer)
{
	struct http_server *server = a->server;
	const enum descriptor_room room = find_descriptor_room(server, socket);
	struct connection *c = NULL;

	if (room != DESCRIPTORS_OUT &&
		server->counts.connections < (uint64_t)server->options.max_connections + REFUSALS_MAX)
		c = connection_new(server);
	if (!c || start_stream(c, a, socket, peer) < 0) {
		free(c);
		server->counts.refused_connections++;
		ring_close_socket(server->shard->ring, socket, true);
		return;
	}
	c->peer = peer_of(peer);
	if (c->peer.family == AF_UNIX)
		c->phase = PHASE_PREFACE;
	list_append(&server->connections, &c->link);
	server->counts.connections++;
	server->counts.accepted++;
	arm(c);
	admit(c, room == DESCRIPTORS_FREE);
}
