/*
 * See server_upgrade.h. An inner request is an exchange without a connection. It queues its answer as any exchange
 * does, header lines first, and its turn hook hands over what a send would take.
 */
#include "proto/http/server_internal.h"

#include <assert.h>

void http_upgrade(struct http_request *request, struct slice headers)
{
	struct http_exchange *x = exchange_of(request);
	struct output_pool *pool = &x->server->output_pool;

	assert(!x->answered && !x->inner && !request->body.size);
	x->answered = x->upgraded = true;
	x->framing = FRAMING_TO_END;
	x->output.failed |= x->held_count || !http_exchange_keep_head(x);
	output_copy(pool, &x->output, SLICE("HTTP/1.1 101 Switching Protocols\r\n"));
	output_copy(pool, &x->output, headers);
	output_copy(pool, &x->output, SLICE("\r\n"));
	shard_at_turn_end(x->server->shard, &x->hook);
}

bool http_is_winding_down(const struct http_request *request)
{
	const struct http_server *server = exchange_of(request)->server;

	return server->winding_down || server->retired;
}

void http_tell_wind_down(struct http_server *server)
{
	list_for_each (connection, &server->connections, struct connection, link) {
		struct http_exchange *x = connection->exchange;

		if (x && x->upgraded && !x->ended && server->service->on_wind_down)
			server->service->on_wind_down(server->context, &x->request);
	}
}

/* ---- inner requests ---- */

static void wake(struct http_exchange *x)
{
	shard_at_turn_end(x->server->shard, &x->hook);
}

bool http_inner_start(
	struct http_inner *inner, struct http_request *outer, const struct http_head *head, struct slice body)
{
	struct http_exchange *x = http_exchange_take_bare(exchange_of(outer)->server);

	if (!x)
		return false;
	x->inner = inner;
	x->request.head = *head;
	x->request.head.has_length = true;
	x->request.head.content_length = body.size;
	x->request.peer = outer->peer;
	x->request.over_tls = outer->over_tls;
	*inner = (struct http_inner){.handler = inner->handler, .request = &x->request, .outer = outer, .body = body};
	http_pin(outer);
	wake(x);
	return true;
}

void http_inner_pause(struct http_inner *inner, bool paused)
{
	if (inner->request && inner->paused && !paused)
		wake(exchange_of(inner->request));
	inner->paused = paused;
}

void http_inner_cancel(struct http_inner *inner)
{
	inner->cancelled = true;
	if (inner->request)
		wake(exchange_of(inner->request));
}

struct http_inner *http_inner_of(const struct http_request *request)
{
	return exchange_of(request)->inner;
}

void http_inner_write_head(struct http_exchange *x, unsigned status, struct slice headers)
{
	x->inner->status = status;
	x->inner->head_bytes = headers.size;
	output_copy(&x->server->output_pool, &x->output, headers); /* as the first bytes, they get one piece */
}

static void introduce(struct http_exchange *x)
{
	struct http_server *server = x->server;

	x->request.received_ns = shard_now_ns(server->shard);
	x->introduced = true;
	server->service->on_head(server->context, &x->request);
	if (x->answered)
		return;
	x->request.body = x->inner->body;
	server->service->on_request(server->context, &x->request);
}

static void hand_over(struct http_exchange *x)
{
	struct http_inner *inner = x->inner;
	unsigned count = output_take(&x->output), status = inner->status;
	struct slice bytes = count ? slice_of(x->output.vectors[0].iov_base, x->output.vectors[0].iov_len) : SLICE("");

	inner->status = 0;
	if (status) {
		inner->handler->on_head(inner, status, slice_of(bytes.data, inner->head_bytes));
		bytes = slice_after(bytes, inner->head_bytes);
	}
	for (unsigned i = 0; i < count && !inner->cancelled; i++) {
		if (i)
			bytes = slice_of(x->output.vectors[i].iov_base, x->output.vectors[i].iov_len);
		inner->handler->on_data(inner, bytes);
	}
	http_exchange_output_landed(x);
}

static bool has_news(const struct http_exchange *x)
{
	return !x->inner->cancelled && (x->inner->status || x->output.waiting_bytes);
}

void http_inner_turn_end(struct http_exchange *x)
{
	struct http_inner *inner = x->inner;

	if (!x->introduced && !inner->cancelled)
		introduce(x);
	inner->cancelled |= x->output.failed;
	while (has_news(x) && !inner->paused)
		hand_over(x);
	if (has_news(x) || (inner->paused && !inner->cancelled)) /* what it has handed over has not left yet */
		return;
	if (inner->cancelled && !x->request.gone)
		http_exchange_tell_gone(x);
	if (x->ended) {
		http_exchange_release(x);
	} else if (x->held_back) {
		x->held_back = false;
		x->server->service->on_drained(x->server->context, &x->request);
	}
}

void http_inner_released(struct http_inner *inner, bool broken)
{
	struct http_request *outer = inner->outer;

	inner->request = NULL;
	inner->handler->on_end(inner, !broken && !inner->cancelled);
	http_unpin(outer);
}
