#include "route/serve/mcp_servers/transfer.h"

#include "core/clock.h"
#include "proto/mcp/headers.h"
#include "route/serve/mcp_servers/server.h"
#include "route/serve/request/respond.h"

#include <errno.h>

enum { HEAD_LITERAL_BYTES = 256, RESPONSE_HEAD_BYTES_MAX = 32 * 1024, EVENT_ID_BYTES_MAX = 1024 };

/* A server ends its stream right behind the response. Waiting for that keeps the connection for the next request. */
#define LINGER_NS (20 * NS_PER_MS)

static const char too_large[] = "a message is larger than max_response_bytes";
static const char not_json_rpc[] = "it sent something that is no JSON-RPC message";
static const char no_memory[] = "out of memory";

static struct mcp_transfer *transfer_of(struct upstream_call *upstream)
{
	return container_of(upstream, struct mcp_transfer, upstream);
}

static struct timers *timers_of(const struct mcp_transfer *transfer)
{
	return &transfer->worker->shard->timers;
}

static void mcp_transfer_stop(struct mcp_transfer *transfer)
{
	if (transfer->stopped)
		*transfer->stopped = true;
	transfer->stopped = NULL;
	timer_disarm(timers_of(transfer), &transfer->linger);
	upstream_cancel(&transfer->upstream);
}

static void fail(struct mcp_transfer *transfer, enum mcp_failure failure, const char *why)
{
	mcp_transfer_stop(transfer);
	transfer->handler->on_failed(transfer, failure, why);
}

/* ---- the response ---- */

/* False: it has failed. */
static bool gather(struct mcp_transfer *transfer, struct slice bytes)
{
	if (transfer->document.size + bytes.size > transfer->message_bytes_max) {
		fail(transfer, MCP_FAILURE_TOO_LARGE, too_large);
		return false;
	}
	if (!arena_text_reserve(transfer->arena, &transfer->document, bytes.size + BUFFER_PADDING_BYTES)) {
		fail(transfer, MCP_FAILURE_MEMORY, no_memory);
		return false;
	}
	text_add(&transfer->document, bytes);
	memset(transfer->document.data + transfer->document.size, 0, BUFFER_PADDING_BYTES);
	return true;
}

/* As json_parse(). It parses only if the view has been used since. */
static int read_document(struct mcp_transfer *transfer, struct mcp_message *message)
{
	struct json_parser *json = transfer->worker->json;
	struct json_error syntax;
	struct mcp_error error;
	int rc = transfer->document.size ? 0 : -EINVAL;

	if (rc == 0 && !(transfer->has_response && transfer->generation == json_generation(json)))
		rc = json_parse(json, text_slice(&transfer->document), &syntax);
	transfer->generation = json_generation(json);
	return rc == 0 && !mcp_read(json, message, &error) ? -EINVAL : rc;
}

static void fail_to_read(struct mcp_transfer *transfer, int rc)
{
	if (rc == -EINVAL)
		fail(transfer, MCP_FAILURE_MALFORMED, not_json_rpc);
	else if (rc == -E2BIG)
		fail(transfer, MCP_FAILURE_TOO_LARGE, "a message is larger than http.max_body_bytes");
	else
		fail(transfer, MCP_FAILURE_MEMORY, no_memory);
}

/* A server that refuses a request unread does not know its id. Some then make one up. */
static bool is_response(const struct mcp_transfer *transfer, const struct mcp_message *message)
{
	if (message->kind != MCP_RESULT && message->kind != MCP_ERROR)
		return false;
	if (transfer->status >= 300)
		return message->kind == MCP_ERROR;
	return transfer->outgoing.id.data &&
	       (slice_equal(message->id, transfer->outgoing.id) || (message->kind == MCP_ERROR && !message->id.data));
}

static void finish(struct mcp_transfer *transfer)
{
	bool is_expected = transfer->outgoing.id.data && transfer->status < 300;
	struct mcp_message message;
	int rc;

	mcp_transfer_stop(transfer);
	if (transfer->is_stream && !transfer->has_response) {
		transfer->handler->on_end(transfer, NULL);
		return;
	}
	rc = read_document(transfer, &message);
	if (rc == 0 && is_response(transfer, &message))
		transfer->handler->on_end(transfer, &message);
	else if (!is_expected)
		transfer->handler->on_end(transfer, NULL);
	else if (rc == 0)
		fail(transfer, MCP_FAILURE_MALFORMED, "its message is not the response to the request");
	else
		fail_to_read(transfer, rc);
}

static bool is_visible_ascii(struct slice text)
{
	for (size_t i = 0; i < text.size; i++)
		if (text.data[i] <= ' ' || text.data[i] > '~')
			return false;
	return true;
}

/* An id that cannot be sent back ends the chance to resume. */
static void note_resumption(struct mcp_transfer *transfer)
{
	const struct sse_resumption *fields = &transfer->resumption;
	uint64_t retry_ms;

	if (slice_decimal(fields->retry, 9, &retry_ms))
		transfer->retry_ms = retry_ms;
	if (!fields->id.data)
		return;
	transfer->last_event_id.size = 0;
	if (fields->id.size <= EVENT_ID_BYTES_MAX && is_visible_ascii(fields->id) &&
		arena_text_reserve(transfer->arena, &transfer->last_event_id, fields->id.size))
		text_add(&transfer->last_event_id, fields->id);
}

static void take_event(struct mcp_transfer *transfer, const struct sse_event *event)
{
	struct mcp_message message;
	int rc;

	note_resumption(transfer);
	if (!event->data.size || (event->name.size && !slice_equal(event->name, SLICE("message"))))
		return;
	transfer->document.size = 0;
	if (!gather(transfer, event->data))
		return;
	rc = read_document(transfer, &message);
	if (rc < 0) {
		fail_to_read(transfer, rc);
	} else if (is_response(transfer, &message)) {
		transfer->has_response = true;
		timer_arm(timers_of(transfer), &transfer->linger, shard_now_ns(transfer->worker->shard) + LINGER_NS);
	} else if (message.kind == MCP_REQUEST || message.kind == MCP_NOTIFICATION) {
		transfer->handler->on_message(transfer, &message);
	}
}

static void take_events(struct mcp_transfer *transfer, struct slice bytes)
{
	bool stopped = false;
	bool *volatile flag = &stopped; /* gcc cannot see that a stop clears the pointer, and would warn of it */

	transfer->stopped = flag;
	while (!stopped && !transfer->has_response && bytes.size) {
		struct sse_event event;
		enum sse_result result;

		transfer->resumption = (struct sse_resumption){0};
		result = sse_next(&transfer->events, &bytes, &event);
		if (result == SSE_TOO_LARGE)
			fail(transfer, MCP_FAILURE_TOO_LARGE, too_large);
		else if (result == SSE_NO_MEMORY)
			fail(transfer, MCP_FAILURE_MEMORY, no_memory);
		else if (result == SSE_EVENT && !event.comment)
			take_event(transfer, &event);
	}
	if (!stopped)
		transfer->stopped = NULL;
}

/* False: it has failed. */
static bool take_session_id(struct mcp_transfer *transfer)
{
	struct slice id = http_header(&transfer->upstream.head, SLICE("mcp-session-id"));

	if (id.size > MCP_SESSION_ID_BYTES_MAX || !is_visible_ascii(id)) {
		fail(transfer, MCP_FAILURE_MALFORMED, "its session id is not at most 1024 visible ASCII characters");
		return false;
	}
	transfer->session_id = arena_copy(transfer->arena, id);
	if (!transfer->session_id.data) {
		fail(transfer, MCP_FAILURE_MEMORY, no_memory);
		return false;
	}
	return true;
}

static void on_head(struct upstream_call *upstream)
{
	struct mcp_transfer *transfer = transfer_of(upstream);
	const struct mcp_request *request = transfer->outgoing.request;
	const struct http_head *head = &transfer->upstream.head;

	transfer->status = head->status;
	if (request && request->method == MCP_INITIALIZE && !take_session_id(transfer))
		return;
	transfer->is_stream = head->status == 200 && http_has_media_type(head, SLICE("text/event-stream"));
	if (transfer->is_stream) {
		const struct text pending = transfer->events.pending, joined = transfer->events.joined;

		/* A stream that is resumed again and again keeps its memory. */
		sse_init_growing(&transfer->events, transfer->arena, joined.data, joined.capacity);
		transfer->events.pending = text_over(pending.data, pending.capacity);
		transfer->events.event_max = transfer->message_bytes_max;
		transfer->events.resumption = &transfer->resumption;
		transfer->handler->on_events(transfer);
	} else if (head->has_length && head->content_length > transfer->message_bytes_max) {
		fail(transfer, MCP_FAILURE_TOO_LARGE, too_large);
	}
}

static void on_data(struct upstream_call *upstream, struct slice data)
{
	struct mcp_transfer *transfer = transfer_of(upstream);

	if (transfer->is_stream)
		take_events(transfer, data);
	else
		gather(transfer, data);
}

static void on_end(struct upstream_call *upstream)
{
	finish(transfer_of(upstream));
}

static void on_failed(struct upstream_call *upstream, const struct upstream_failure *failure)
{
	struct mcp_transfer *transfer = transfer_of(upstream);

	if (transfer->is_stream && (transfer->has_response || failure->http == HTTP_FAILURE_TRUNCATED))
		finish(transfer);
	else if (failure->problem == UPSTREAM_NO_MEMORY)
		fail(transfer, MCP_FAILURE_MEMORY, failure->cause);
	else if (failure->http == HTTP_FAILURE_PROTOCOL)
		fail(transfer, MCP_FAILURE_MALFORMED, "its response is not HTTP/1.1");
	else if (failure->problem || failure->http < HTTP_FAILURE_SEND)
		fail(transfer, MCP_FAILURE_UNREACHABLE, failure->cause);
	else
		fail(transfer, MCP_FAILURE_BROKEN, failure->cause);
}

static void on_linger_over(struct timer *timer)
{
	finish(container_of(timer, struct mcp_transfer, linger));
}

/* ---- the request ---- */

/* NULL data: out of memory. */
static struct slice write_headers(struct mcp_transfer *transfer)
{
	const struct mcp_outgoing *outgoing = &transfer->outgoing;
	struct text *head = &transfer->lines;

	head->size = 0;
	if (!arena_text_reserve(transfer->arena, head,
		    HEAD_LITERAL_BYTES + mcp_headers_bytes(outgoing->request) + outgoing->session.id.size +
			    transfer->last_event_id.size + outgoing->lines[0].size + outgoing->lines[1].size))
		return SLICE_NONE;
	if (outgoing->method == HTTP_POST) {
		text_literal(head, "Accept: application/json, text/event-stream\r\nContent-Type: application/json\r\n");
		header_add_number(
			head, SLICE("Content-Length: "), iovec_bytes(outgoing->body.list, outgoing->body.count));
	} else if (outgoing->method == HTTP_GET) {
		text_literal(head, "Accept: text/event-stream\r\n");
	}
	if (!outgoing->request || outgoing->request->method != MCP_INITIALIZE) /* that one settles the version */
		mcp_headers_write(head, outgoing->request, outgoing->session.revision);
	if (outgoing->session.id.size)
		header_add(head, SLICE("Mcp-Session-Id: "), outgoing->session.id);
	if (outgoing->resumes && transfer->last_event_id.size)
		header_add(head, SLICE("Last-Event-ID: "), text_slice(&transfer->last_event_id));
	text_add(head, outgoing->lines[0]);
	text_add(head, outgoing->lines[1]);
	return text_or(head, SLICE_NONE);
}

static void send_request(struct mcp_transfer *transfer)
{
	static const struct upstream_handler handler = {on_head, on_data, NULL, on_end, on_failed};
	static const struct slice methods[] = {
		[HTTP_GET] = SLICE_INIT("GET"), [HTTP_POST] = SLICE_INIT("POST"), [HTTP_DELETE] = SLICE_INIT("DELETE")};
	const struct mcp_outgoing *outgoing = &transfer->outgoing;
	uint64_t connect_ns = transfer->backend->settings->connect_ns;
	const struct upstream_options options = {.handler = &handler,
		.snapshot = transfer->snapshot,
		.arena = transfer->arena,
		.backend = transfer->backend,
		.method = methods[outgoing->method],
		.path = SLICE(""),
		.lines = outgoing->body.count ? write_headers(transfer) : SLICE_NONE,
		.pieces = outgoing->body.list,
		.piece_count = outgoing->method == HTTP_POST ? outgoing->body.count : 0,
		.timeouts = {.connect_ns = connect_ns, .total_ns = transfer->timeout_ns},
		.wait_max_ns = connect_ns,
		.body_bytes_max = UINT64_MAX,
		.head_bytes_max = RESPONSE_HEAD_BYTES_MAX,
		.once = outgoing->once,
		.paused = transfer->paused};

	upstream_start(&transfer->upstream, &options);
}

void mcp_transfer_start(struct mcp_transfer *transfer, const struct mcp_outgoing *outgoing)
{
	transfer->outgoing = *outgoing;
	transfer->status = 0;
	transfer->document.size = 0;
	transfer->is_stream = transfer->has_response = false;
	if (!outgoing->resumes)
		transfer->last_event_id.size = 0;
	send_request(transfer);
}

void mcp_transfer_pause(struct mcp_transfer *transfer, bool paused)
{
	transfer->paused = paused;
	upstream_pause(&transfer->upstream, paused);
}

void mcp_transfer_init(struct mcp_transfer *transfer, const struct mcp_server *server, struct arena *arena,
	const struct mcp_transfer_handler *handler)
{
	*transfer = (struct mcp_transfer){.handler = handler,
		.worker = server->own->worker,
		.arena = arena,
		.message_bytes_max = server->settings->max_response_bytes,
		.snapshot = shard_snapshot_borrow(server->snapshot),
		.backend = server->backend};
	timer_init(&transfer->linger, on_linger_over);
}

void mcp_transfer_close(struct mcp_transfer *transfer)
{
	mcp_transfer_stop(transfer);
	shard_snapshot_give(transfer->snapshot);
}
