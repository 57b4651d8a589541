/*
 * A request's body. A small one is gathered, so that it can go on a pooled connection, and with its length. A larger
 * one streams: the call goes on without it, and the client is paused while the upstream is behind.
 */
#include "route/serve/proxy/internal.h"

#include "proto/http/chunked.h"

#include <inttypes.h>

/* The most that is gathered, and that waits for an upstream. Each such part has the time of http.body_timeout_ms. */
enum { WINDOW_BYTES = 64 * 1024 };

enum call_step proxy_refuse_large_body(struct proxy_call *call)
{
	struct slice message = arena_format(&call->base.request->arena, SLICE("The body is too large."),
		"The body is larger than the %" PRIu64 " bytes of this route's max_body_bytes.",
		call->route->max_body_bytes);

	return call_refuse(&call->base, api_error_of(413, SLICE("body_too_large"), message, SLICE_NONE));
}

/* Each of these returns false with base.error. */
static bool reserve(struct proxy_call *call, size_t bytes)
{
	struct http_upload *upload = &call->body.upload;

	if (arena_text_reserve(&call->base.request->arena, &upload->filling, bytes))
		return body_hold(&call->base, upload->filling.capacity + upload->sending.capacity);
	call_refuse_memory(&call->base);
	return false;
}

static bool count(struct proxy_call *call, struct slice piece)
{
	uint64_t before = call->body.received_bytes;

	call->body.received_bytes += piece.size;
	if (before / WINDOW_BYTES != call->body.received_bytes / WINDOW_BYTES)
		http_restart_body_timeout(call->base.request->http);
	return call->body.received_bytes <= call->route->max_body_bytes || proxy_refuse_large_body(call) != CALL_REFUSE;
}

static bool add(struct proxy_call *call, struct slice piece)
{
	struct http_upload *upload = &call->body.upload;
	char line[HTTP_CHUNK_FRAME_BYTES];

	if (!piece.size)
		return true;
	if (!reserve(call, piece.size + HTTP_CHUNK_FRAME_BYTES))
		return false;
	if (!call->body.streams) {
		text_add(&upload->filling, piece);
	} else if (!proxy_request_head(call)->chunked) {
		http_upload_add(upload, piece);
	} else {
		http_upload_add(upload, slice_of(line, (size_t)(http_chunk_write_size(line, piece.size) - line)));
		http_upload_add(upload, piece);
		http_upload_add(upload, SLICE("\r\n"));
	}
	return true;
}

static bool begin_chunks(struct proxy_call *call)
{
	struct slice gathered = text_slice(&call->body.upload.filling);

	call->body.streams = true;
	call->body.upload = (struct http_upload){.left = UINT64_MAX};
	return add(call, gathered);
}

static bool end_chunks(struct proxy_call *call)
{
	if (!reserve(call, HTTP_CHUNK_FRAME_BYTES))
		return false;
	http_upload_add(&call->body.upload, SLICE("0\r\n\r\n"));
	call->body.upload.left = 0;
	return true;
}

enum call_step proxy_receive(struct call *base)
{
	struct proxy_call *call = proxy_call_of(base);
	struct http_request *http = base->request->http;

	http->passing = !base->request->identifying.has_waited; /* else the server may have gathered a beginning */
	call->body.streams = http->head.has_length && http->head.content_length > WINDOW_BYTES;
	if (call->body.streams)
		call->body.upload.left = http->head.content_length;
	return call->body.streams || (http->dropping && http->head.chunked) ? step_received(base) : CALL_WAIT;
}

static void push(struct proxy_call *call)
{
	upstream_push(&call->attempt.upstream);
	if (call->body.upload.filling.size >= WINDOW_BYTES)
		http_pause_body(call->base.request->http);
}

static void pass_frames(struct proxy_call *call, struct slice bytes)
{
	if (!call_is_open(&call->base))
		return;
	if (!reserve(call, bytes.size)) {
		proxy_stop(call);
		return;
	}
	http_upload_add(&call->body.upload, bytes);
	push(call);
}

void proxy_body_piece(struct request *request, struct slice piece)
{
	struct proxy_call *call = request_handler(request, HANDLER_PROXY_CALL);

	if (call->websocket) { /* its handshake has no body */
		pass_frames(call, piece);
		return;
	}
	if (!request->http->passing)
		piece = request->http->body;
	request->http->passing = true;
	if (!call_is_open(&call->base))
		return;
	if (!count(call, piece) || !add(call, piece)) {
		proxy_stop(call);
	} else if (call->body.streams) {
		push(call);
	} else if (call->body.received_bytes > WINDOW_BYTES) {
		if (begin_chunks(call))
			call_wake(&call->base, CALL_RECEIVE);
		else
			proxy_stop(call);
	}
}

/* The server has what came with the head, or while the caller was being identified. */
void proxy_body_end(struct request *request)
{
	struct proxy_call *call = request_handler(request, HANDLER_PROXY_CALL);
	struct proxy_body *body = &call->body;
	struct slice rest = request->http->body;

	if (!call_is_open(&call->base))
		return;
	if (!count(call, rest)) {
		proxy_stop(call);
	} else if (!body->streams) {
		body->whole = rest.size ? rest : text_slice(&body->upload.filling);
		call_wake(&call->base, CALL_RECEIVE);
	} else if (add(call, rest) && (!request->http->head.chunked || end_chunks(call))) {
		push(call);
	} else {
		proxy_stop(call);
	}
}
