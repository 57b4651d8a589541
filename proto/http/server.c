/* The server's outer life: options, listeners, drain and abort, counts. */
#include "proto/http/server_internal.h"

#include "core/clock.h"
#include "proto/http/dead_peer.h"
#include "proto/http/server_relay.h"

#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>

enum { ACCEPT_RETRY_MS = 100, TICK_S = 10 };

static void least(uint64_t *tick_ns, uint64_t timeout_ns)
{
	if (timeout_ns && timeout_ns < *tick_ns)
		*tick_ns = timeout_ns;
}

/*
 * A slow stream to a dead client stalls no write, and its unacknowledged bytes keep the kernel from probing. Connections
 * inherit this limit from their listener.
 */
static void set_patience(const struct acceptor *a)
{
	const struct http_server *server = a->server;

	if (a->listener >= 0)
		ring_set_option(server->shard->ring, a->listener, IPPROTO_TCP, TCP_USER_TIMEOUT, &server->patience_ms,
			sizeof(server->patience_ms));
}

void http_server_configure(struct http_server *server, const struct http_server_options *options)
{
	server->options = *options;
	server->tick_ns = TICK_S * NS_PER_S;
	least(&server->tick_ns, options->head_timeout_ns);
	least(&server->tick_ns, options->body_timeout_ns);
	least(&server->tick_ns, options->keepalive_timeout_ns);
	least(&server->tick_ns, options->write_stall_timeout_ns);
	/* The limit also ends a client that reads nothing, so it must not undercut the time allowed for that. */
	server->patience_ms = options->write_stall_timeout_ns <= DEAD_PEER_MS * NS_PER_MS ? DEAD_PEER_MS : 0;
	for (const struct acceptor *a = server->acceptors; a; a = a->next)
		set_patience(a);
}

int http_server_open(struct http_server **out, struct shard *shard, const struct http_server_options *options,
	const struct http_service *service, void *context)
{
	struct http_server *server = calloc(1, sizeof(*server));

	if (!server)
		return -ENOMEM;
	server->shard = shard;
	server->service = service;
	server->context = context;
	list_init(&server->connections);
	list_init(&server->free_connections);
	list_init(&server->batch.hooks);
	timer_init(&server->batch.timer, http_send_batch);
	http_server_configure(server, options);
	*out = server;
	return 0;
}

static void start_accepting(struct acceptor *a)
{
	a->server->accepting_count++;
	ring_accept(a->server->shard->ring, &a->accepting, a->listener);
}

static void on_retry(struct timer *timer)
{
	start_accepting(container_of(timer, struct acceptor, retry));
}

/* Its accept has ended: who connects from now on is refused, instead of waiting for a process that will not accept. */
static void close_listener(struct acceptor *a)
{
	if (a->listener < 0)
		return;
	ring_close_socket(a->server->shard->ring, a->listener, false);
	a->listener = -1;
}

static void on_accepted(struct op *op, int result, uint32_t flags, struct buffer *buffer)
{
	struct acceptor *a = container_of(op, struct acceptor, accepting.op);
	struct http_server *server = a->server;

	(void)buffer;
	if (result >= 0 && server->draining)
		ring_close_socket(server->shard->ring, result, true);
	else if (result >= 0)
		connection_open(a, result, a->accepting.peer);
	if (flags & OP_MORE)
		return;
	server->accepting_count--;
	if (server->draining || server->retired)
		close_listener(a);
	else if (!server->successor) /* descriptors or memory are out: trying at once would only spin */
		timer_arm(&server->shard->timers, &a->retry, shard_now_ns(server->shard) + ACCEPT_RETRY_MS * NS_PER_MS);
}

int http_server_listen(struct http_server *server, int listener, struct tls_listener *tls)
{
	struct acceptor *a;

	assert(!server->draining);
	a = calloc(1, sizeof(*a));
	if (!a)
		return -ENOMEM;
	a->server = server;
	a->listener = listener;
	a->tls = tls;
	a->accepting.op.done = on_accepted;
	timer_init(&a->retry, on_retry);
	a->next = server->acceptors;
	server->acceptors = a;
	set_patience(a);
	if (!server->successor)
		start_accepting(a);
	return 0;
}

static void cancel_accepts(struct http_server *server)
{
	for (struct acceptor *a = server->acceptors; a; a = a->next) {
		timer_disarm(&server->shard->timers, &a->retry);
		if (a->accepting.op.in_flight)
			ring_cancel(server->shard->ring, &a->accepting.op);
		else if (server->draining || server->retired)
			close_listener(a);
	}
}

static void stop_accepting(struct http_server *server)
{
	server->last_answers = server->winding_down = server->draining = true;
	cancel_accepts(server);
}

void http_server_end_keep_alive(struct http_server *server)
{
	server->last_answers = true;
}

void http_server_pause(struct http_server *server, const struct sockaddr_un *successor)
{
	server->successor = successor;
	server->last_answers = true;
	cancel_accepts(server);
}

void http_server_resume(struct http_server *server)
{
	assert(server->successor && !server->retired && !server->winding_down);
	server->successor = NULL;
	server->last_answers = false;
	for (struct acceptor *a = server->acceptors; a; a = a->next)
		if (!a->accepting.op.in_flight)
			start_accepting(a);
}

void http_server_retire(struct http_server *server)
{
	assert(server->successor);
	server->retired = true;
	cancel_accepts(server);
	http_tell_wind_down(server);
}

/* `fresh`: also those that were opened for a request which has not come yet. */
static void close_idle(struct http_server *server, bool fresh)
{
	for (struct list *link = server->connections.next, *next; link != &server->connections; link = next) {
		struct connection *c = container_of(link, struct connection, link);

		next = link->next;
		if (c->phase == PHASE_IDLE && (c->served || fresh))
			connection_lose(c, false);
	}
}

void http_server_wind_down(struct http_server *server)
{
	if (server->winding_down)
		return;
	server->last_answers = server->winding_down = true;
	close_idle(server, false);
	http_tell_wind_down(server);
}

void http_server_drain(struct http_server *server)
{
	if (server->draining)
		return;
	stop_accepting(server);
	close_idle(server, true);
}

void http_server_abort(struct http_server *server)
{
	if (!server->draining)
		stop_accepting(server);
	for (struct list *link = server->connections.next, *next; link != &server->connections; link = next) {
		next = link->next;
		connection_lose(container_of(link, struct connection, link), true);
	}
}

bool http_server_idle(const struct http_server *server)
{
	return list_empty(&server->connections) && !server->exchange_count && !server->accepting_count &&
	       !server->relay_count;
}

void http_server_close(struct http_server *server)
{
	if (!server)
		return;
	assert(http_server_idle(server));
	for (struct list *link; (link = list_take_first(&server->free_connections));)
		free(container_of(link, struct connection, link));
	for (struct http_exchange *x = server->free_exchanges, *next; x; x = next) {
		next = x->next_free;
		http_parser_close(x->parser);
		free(x);
	}
	for (struct acceptor *a = server->acceptors, *next; a; a = next) {
		next = a->next;
		timer_disarm(&server->shard->timers, &a->retry);
		free(a);
	}
	timer_disarm(&server->shard->timers, &server->batch.timer);
	output_pool_fini(&server->output_pool);
	free(server);
}

struct http_server_counts http_server_counts(const struct http_server *server)
{
	struct http_server_counts counts = server->counts;

	/* Who is not idle has an exchange; exchanges that outlive their connection make this a lower bound. */
	if (counts.connections > server->exchange_count)
		counts.connections_idle = counts.connections - server->exchange_count;
	return counts;
}
