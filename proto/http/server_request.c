/*
 * One request of the server. A head whose body came with it (the usual case) stays in the receive buffer, which is
 * borrowed, and so does the body. Otherwise the head moves to the parser's memory before the service sees it, and the
 * body is gathered in one allocation, which grows with what arrives. TLS decrypts into that allocation.
 */
#include "proto/http/server_internal.h"

#include "core/poison.h"
#include "proto/http/held_refusal.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

/* A chunked body doubles its room up to the second size. Then it gets the third, and at last the largest body's. */
enum {
	BODY_FIRST_BYTES = 16 * 1024,
	BODY_DOUBLED_MAX_BYTES = 2 * 1024 * 1024,
	BODY_COPIED_MAX_BYTES = 8 * 1024 * 1024
};

/* A trusted body gets all its room once one such part has arrived. Up to 1 MiB, one full TLS record is enough. */
enum { TRUSTED_PARTS = 64 };

static struct held_owner find_output_owner(const struct holding *held)
{
	const struct http_exchange *x =
		container_of((struct holding *)(uintptr_t)held, struct http_exchange, output_held);

	return x->request.holding->find_owner(x->request.holding);
}

static struct http_exchange *exchange_new(struct http_server *server)
{
	struct http_exchange *x = calloc(1, sizeof(*x));

	if (!x)
		return NULL;
	x->parser = http_parser_open(HTTP_PARSE_REQUESTS, &server->options.limits);
	if (!x->parser) {
		free(x);
		return NULL;
	}
	x->server = server;
	x->output_held.find_owner = find_output_owner;
	turn_hook_init(&x->hook, http_exchange_turn_end);
	return x;
}

static inline struct http_exchange *take(struct http_server *server, struct connection *c)
{
	struct http_exchange *x = server->free_exchanges;

	if (x) {
		server->free_exchanges = x->next_free;
		server->free_exchange_count--;
	} else {
		x = exchange_new(server);
		if (!x)
			return NULL;
	}
	server->exchange_count++;
	x->connection = c;
	x->inner = NULL;
	x->buffer = NULL;
	x->body = NULL;
	x->body_bytes = x->body_capacity = 0;
	x->held_count = 0;
	x->framing = FRAMING_NONE;
	x->in_hand = x->introduced = x->answered = x->ended = x->broken = x->continued = x->held_back = false;
	x->keep_alive = x->unhurried = x->upgraded = false;
	output_init(&x->output);
	x->request.body = slice_of(NULL, 0);
	x->request.gone = x->request.watched = x->request.metered = x->request.passing = x->request.dropping = false;
	x->request.proxied = x->request.patient = x->request.trusted = x->request.on_hold = false;
	x->request.body_watch = NULL;
	x->request.user = NULL;
	x->request.holding = NULL;
	x->request.body_max_bytes = server->options.limits.max_body_bytes;
	return x;
}

struct http_exchange *http_exchange_take_bare(struct http_server *server)
{
	return take(server, NULL);
}

struct http_exchange *http_exchange_take(struct connection *c)
{
	struct http_server *server = c->server;
	struct http_exchange *x = take(server, c);

	if (!x)
		return NULL;
	x->request.over_tls = c->stream.layer != NULL;
	peer_print(&c->peer, &x->request.peer);
	http_parser_limit(x->parser, &server->options.limits);
	http_parser_begin(x->parser, &x->request.head, false);
	c->exchange = x;
	return x;
}

static void give_buffer(struct http_exchange *x)
{
	if (!x->buffer)
		return;
	x->server->borrowed_count--;
	buffer_give(&x->buffer);
}

bool http_exchange_keep_head(struct http_exchange *x)
{
	if (!http_parser_keep_head(x->parser))
		return false;
	x->request.body = SLICE("");
	give_buffer(x);
	return true;
}

static struct large_pool *large_blocks(struct http_exchange *x)
{
	return &x->server->shard->arenas.large;
}

static void give_body(struct http_exchange *x)
{
	if (!x->body)
		return;
	large_give_held(large_blocks(x), x->body, x->body_capacity + BUFFER_PADDING_BYTES, x->request.holding);
	x->body = NULL;
	x->body_capacity = 0;
}

void http_forget_body(struct http_request *request)
{
	give_body(exchange_of(request));
	request->body.data = NULL;
}

void http_forget_holding(struct http_request *request)
{
	http_forget_body(request);
	request->holding = NULL;
}

void http_pin(struct http_request *request)
{
	exchange_of(request)->pins++;
}

void http_unpin(struct http_request *request)
{
	struct http_exchange *x = exchange_of(request);

	if (--x->pins || !x->release_due)
		return;
	x->release_due = false;
	http_exchange_release(x);
}

void http_exchange_release(struct http_exchange *x)
{
	struct http_server *server = x->server;

	if (x->connection)
		x->connection->exchange = NULL;
	if (x->pins) {
		x->connection = NULL;
		x->release_due = true;
		return;
	}
	if (x->body && x->request.holding) /* on_done may read the body, and may free the holding */
		holding_give(x->request.holding, x->body_capacity + BUFFER_PADDING_BYTES);
	x->request.holding = NULL;
	if (x->introduced)
		server->service->on_done(server->context, &x->request);
	turn_hook_withdraw(&x->hook);
	output_drop(&server->output_pool, &x->output);
	if (x->output_held.bytes)
		holding_give_all(&x->output_held);
	give_buffer(x);
	give_body(x);
	for (unsigned i = 0; i < x->held_count; i++)
		buffer_give(&x->held[i].buffer);
	if (x->inner)
		http_inner_released(x->inner, x->broken);
	server->exchange_count--;
	if (!REUSE_MEMORY || server->free_exchange_count >= EXCHANGES_KEPT) {
		http_parser_close(x->parser);
		free(x);
		return;
	}
	x->next_free = server->free_exchanges;
	server->free_exchanges = x;
	server->free_exchange_count++;
}

static void memory_out(struct http_exchange *x)
{
	http_exchange_fail(x, 503, SLICE("memory_out"), SLICE("The server is out of memory; try again later."));
}

void http_refuse_body(struct http_request *request)
{
	struct http_exchange *x = exchange_of(request);
	const struct holding *holding = x->request.holding;
	LOCAL_TEXT(message, HELD_MESSAGE_BYTES);
	struct http_problem problem;

	if (!holding || !holding->refusal) {
		memory_out(x);
		return;
	}
	problem = held_problem(holding->refusal, holding->owner.table, &message);
	http_exchange_fail(x, problem.status, problem.code, problem.message);
}

static size_t room_for_body(const struct http_exchange *x, size_t bytes)
{
	size_t capacity = MAX(x->body_capacity ? x->body_capacity * 2 : BODY_FIRST_BYTES, bytes);

	if (x->request.proxied || (x->request.on_hold && !x->request.trusted)) /* until its service has begun */
		return 2 * bytes;
	if (x->request.head.has_length && x->request.trusted && bytes >= x->request.head.content_length / TRUSTED_PARTS)
		return (size_t)x->request.head.content_length;
	if (x->request.head.has_length)
		return large_room_for_announced(bytes, (size_t)x->request.head.content_length);
	if (capacity > BODY_DOUBLED_MAX_BYTES)
		capacity =
			capacity <= BODY_COPIED_MAX_BYTES / 2 ? BODY_COPIED_MAX_BYTES - BUFFER_PADDING_BYTES : SIZE_MAX;
	return MIN(capacity, (size_t)x->request.body_max_bytes);
}

/* For bytes that are here already, of a body whose service pauses it until its owner has room again. */
static char *take_beyond_share(struct http_exchange *x, size_t bytes, size_t *capacity)
{
	char *body;

	*capacity = MIN(*capacity, 2 * bytes + BUFFER_PADDING_BYTES);
	body = large_take(large_blocks(x), capacity);
	if (body)
		holding_add(x->request.holding, *capacity);
	return body;
}

static bool body_reserve(struct http_exchange *x, size_t bytes)
{
	size_t capacity;
	char *body;

	if (bytes <= x->body_capacity)
		return true;
	capacity = room_for_body(x, bytes);
	assert(capacity >= bytes); /* the parser keeps the limit */
	capacity += BUFFER_PADDING_BYTES;
	body = large_take_held(large_blocks(x), &capacity, x->request.holding, HELD_ARRIVING);
	if (!body && x->request.body_watch && x->request.metered)
		body = take_beyond_share(x, bytes, &capacity);
	if (!body)
		return false;
	if (x->body_bytes)
		memcpy(body, x->body, x->body_bytes);
	give_body(x);
	x->body = body;
	x->body_capacity = capacity - BUFFER_PADDING_BYTES;
	return true;
}

/* What the service takes over is not kept here as well. */
static void show_body(struct http_exchange *x, struct slice piece)
{
	x->request.body = slice_of(x->body, x->body_bytes);
	x->server->service->on_body(x->server->context, &x->request, piece);
	x->request.body = slice_of(NULL, 0);
	if (x->request.passing)
		give_body(x);
}

static bool is_refused(const struct http_exchange *x)
{
	return x->ended || (x->answered && !(x->request.proxied && x->request.passing));
}

/* Only bytes that all belong to the body get its end: neither a chunk's framing nor the next request may lie there. */
char *http_exchange_find_room(const struct http_exchange *x, size_t bytes)
{
	const struct http_request *request = &x->request;

	if (!request->head.has_length || is_refused(x) || request->dropping || request->passing)
		return NULL;
	if (x->body_bytes + bytes > MIN(x->body_capacity, request->head.content_length))
		return NULL;
	return x->body + x->body_bytes;
}

static void take_body(struct http_exchange *x, struct slice piece)
{
	if (is_refused(x) || (x->request.dropping && !x->request.on_hold))
		return; /* refused: nobody will read it */
	x->uncredited_bytes += piece.size;
	if (x->buffer) {
		x->request.body = piece;
		return;
	}
	if (x->request.passing) {
		x->server->service->on_body(x->server->context, &x->request, piece);
		return;
	}
	if (!body_reserve(x, x->body_bytes + piece.size)) {
		http_refuse_body(&x->request);
		return;
	}
	if (piece.data != x->body + x->body_bytes)
		memcpy(x->body + x->body_bytes, piece.data, piece.size);
	x->body_bytes += piece.size;
	if (x->request.watched || x->request.metered)
		show_body(x, piece);
}

/* True when all of the request is in the bytes at hand: `rest` is what follows the head. */
static bool body_in_hand(const struct http_head *head, struct slice rest)
{
	return !head->chunked && (!head->has_length || head->content_length <= rest.size);
}

/* Before the service sees the head: where it is going to stay. */
static bool settle(struct http_exchange *x, struct buffer *buffer)
{
	bool in_buffer = !http_parser_gathered(x->parser) || x->request.head.has_length;

	if (x->in_hand && in_buffer && x->server->borrowed_count < BUFFERS_KEPT_MAX) {
		x->buffer = buffer_borrow(buffer);
		x->server->borrowed_count++;
		return true;
	}
	return http_parser_keep_head(x->parser);
}

static void on_head(struct connection *c, struct slice rest, struct buffer *buffer)
{
	struct http_exchange *x = c->exchange;
	struct http_server *server = c->server;

	x->in_hand = body_in_hand(&x->request.head, rest);
	if (!settle(x, buffer)) {
		memory_out(x);
		return;
	}
	c->phase = PHASE_BODY;
	server->counts.requests++;
	x->request.received_ns = shard_now_ns(server->shard);
	x->introduced = true;
	server->service->on_head(server->context, &x->request);
	if (c->phase != PHASE_BODY)
		return;
	if (x->request.body_max_bytes > server->options.limits.max_body_bytes && !x->request.proxied)
		x->request.body_max_bytes = server->options.limits.max_body_bytes;
	http_parser_limit_body(x->parser, x->request.body_max_bytes);
	x->continued = !x->request.head.expect_continue || rest.size > 0;
	http_restart_body_timeout(&x->request);
}

static void on_whole(struct connection *c)
{
	struct http_exchange *x = c->exchange;

	if (c->paused) /* only a stream that receives notices that the client has left */
		http_resume_body(&x->request);
	if (c->sender.wary_until_ns > shard_now_ns(c->server->shard)) { /* a stream receives gently after a pause */
		stream_pause(&c->stream);
		stream_resume(&c->stream);
	}
	c->phase = PHASE_SERVING;
	if (!x->answered || !stream_sending(&c->stream)) /* else it is that of a write */
		c->deadline_ns = 0;
	if (is_refused(x))
		return;
	if (x->body && !x->request.dropping) {
		memset(x->body + x->body_bytes, 0, BUFFER_PADDING_BYTES);
		x->request.body = slice_of(x->body, x->body_bytes);
	} else if (!x->request.body.data) {
		x->request.body = SLICE("");
	}
	c->server->service->on_request(c->server->context, &x->request);
}

/* Returns when the bytes are used up, or the request is whole, refused or lost. */
void http_exchange_parse(struct connection *c, struct slice *data, struct buffer *buffer)
{
	struct http_exchange *x = c->exchange;
	const struct http_problem *problem;
	struct slice piece;

	while (c->phase == PHASE_HEAD || c->phase == PHASE_BODY) {
		switch (http_parser_next(x->parser, data, &piece)) {
		case HTTP_PARSED_MORE:
			if (c->phase == PHASE_BODY && !x->continued && !x->answered)
				http_exchange_continue(x);
			return;
		case HTTP_PARSED_HEAD:
			on_head(c, *data, buffer);
			break;
		case HTTP_PARSED_BODY:
			x->continued = true;
			take_body(x, piece);
			break;
		case HTTP_PARSED_END:
			on_whole(c);
			return;
		case HTTP_PARSED_BAD:
			problem = http_parser_problem(x->parser);
			http_exchange_fail(x, problem->status, problem->code, problem->message);
			return;
		}
	}
}
