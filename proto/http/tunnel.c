/*
 * The start of a connection through a proxy: sends CONNECT and reads the response. Meanwhile the connection is still
 * CONNECTING, so the connect timeout runs and none of the call's request has left. The stream has this file's handler
 * until the tunnel is open.
 */
#include "proto/http/client_internal.h"

#include "core/arena_text.h"
#include "core/kconfig.h"

#include <errno.h>
#include <stdlib.h>

/* A call's own limits are for its origin's response. */
static const struct http_limits limits = {.max_head_bytes = 16384, .max_headers = HTTP_HEADERS_MAX};

struct http_tunnel {
	struct http_parser *parser;
	bool accepted;
	struct iovec iov[2];
	char request[HTTP_TUNNEL_REQUEST_BYTES];
};

static struct http_connection *connection_of(struct stream *stream)
{
	return container_of(stream, struct http_connection, stream);
}

static void free_tunnel(struct http_connection *c)
{
	if (!c->tunnel)
		return;
	http_parser_close(c->tunnel->parser);
	explicit_bzero(c->tunnel->request, sizeof(c->tunnel->request));
	free(c->tunnel);
	c->tunnel = NULL;
}

/* The proxy's other addresses may work where this one is down. */
static void on_failed(struct stream *stream, int error)
{
	struct http_connection *c = connection_of(stream);

	if (!http_connection_try_next(c, &error))
		http_call_fail(c->call, HTTP_FAILURE_CONNECT, error, SLICE("the proxy failed"));
}

static void on_connected(struct stream *stream, int result)
{
	struct http_connection *c = connection_of(stream);
	struct http_call *call = c->call;
	struct text request;

	if (result < 0) {
		on_failed(stream, result);
		return;
	}
	c->tunnel = calloc(1, sizeof(*c->tunnel));
	if (!c->tunnel || !(c->tunnel->parser = http_parser_open(HTTP_PARSE_RESPONSES, &limits))) {
		http_call_fail(call, HTTP_FAILURE_CONNECT, -ENOMEM, SLICE("out of memory"));
		return;
	}
	http_parser_begin(c->tunnel->parser, call->head, true);
	request = text_over(c->tunnel->request, sizeof(c->tunnel->request));
	http_tunnel_write_request(
		&request, c->origin->proxy, call->tunnel_to.size ? call->tunnel_to : c->origin->host, c->origin->port);
	c->tunnel->iov[0] = iovec_of(text_slice(&request));
	c->tunnel->iov[1] = iovec_of(slice_of(request.data, 0));
	stream_send(stream, c->tunnel->iov, 2);
}

/* The ring may report the response before the end of the send, and a stream has one send at a time. */
static void enter_if_open(struct http_connection *c)
{
	int rc = 0;

	if (!c->tunnel->accepted || stream_sending(&c->stream))
		return;
	free_tunnel(c);
	c->stream.handler = &http_connection_handler;
	if (CONFIG(TLS) && c->origin->trust.size)
		rc = stream_start_secure(&c->stream, c->origin->tls_worker, &c->origin->tls);
	else
		http_connection_handler.on_connected(&c->stream, 0);
	if (rc < 0)
		http_call_fail(c->call, HTTP_FAILURE_CONNECT, rc, SLICE("out of memory"));
}

static void on_sent(struct stream *stream, int result)
{
	if (result < 0)
		on_failed(stream, result);
	else
		enter_if_open(connection_of(stream));
}

static void on_received(struct stream *stream, struct slice data, struct buffer *buffer)
{
	struct http_connection *c = connection_of(stream);
	struct http_call *call = c->call;
	int rc;

	if (!buffer) {
		on_failed(stream, -ECONNRESET);
		return;
	}
	rc = c->tunnel->accepted ? -EPROTO : http_tunnel_read_response(c->tunnel->parser, call->head, data);
	if (rc == 0) {
		c->tunnel->accepted = true;
		enter_if_open(c);
	} else if (rc != -EINPROGRESS) {
		call->proxy_status = rc == -EACCES ? call->head->status : 0;
		http_call_fail(call, HTTP_FAILURE_CONNECT, rc, SLICE("the proxy opened no tunnel"));
	}
}

static void on_closed(struct stream *stream)
{
	free_tunnel(connection_of(stream));
	http_connection_handler.on_closed(stream);
}

const struct stream_handler http_tunnel_handler = {
	.on_connected = on_connected,
	.on_received = on_received,
	.on_sent = on_sent,
	.on_failed = on_failed,
	.on_closed = on_closed,
};
