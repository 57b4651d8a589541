/*
 * What the client gets: one JSON-RPC response, as a body or as the last event of a stream.
 *
 * Faults of the protocol have the status 400: a body that is not JSON (-32700) or not one message (-32600), a header
 * that contradicts it (-32020), an unknown version (-32022), and bad params (-32602). An unknown method has 404. A
 * legacy client gets 200 for the last two. An unknown tool, prompt, resource or cursor gets -32602 within a 200, or
 * -32002 for a legacy client's resource.
 */
#include "route/serve/mcp/input.h"

#include "route/providers/dialects/mcp.h"
#include "route/serve/mcp_servers/greeting.h"

enum call_step mcp_refuse(struct mcp_call *call, unsigned status, struct mcp_error error)
{
	call->rpc_error = error;
	call->base.error = api_error_of(400, SLICE("invalid_message"), error.message, SLICE_NONE);
	call->base.error.status = status;
	return CALL_REFUSE;
}

enum call_step mcp_refuse_params(struct mcp_call *call, const char *message)
{
	call->status = 200;
	return mcp_refuse(
		call, 400, (struct mcp_error){.code = MCP_INVALID_PARAMS, .message = slice_of_string(message)});
}

enum call_step mcp_reply_with(struct mcp_call *call, struct slice response)
{
	if (!response.data)
		return call_refuse_memory(&call->base);
	call->reply = response;
	call->base.outcome = OUTCOME_SERVED;
	return CALL_ANSWER;
}

enum call_step mcp_reply(struct mcp_call *call, struct slice members)
{
	return mcp_reply_with(call, mcp_result_write(&call->request->arena, call->id, call->client.revision, members));
}

enum call_step mcp_greet(struct mcp_call *call, struct slice members)
{
	members = mcp_with_instructions(call->request, call->project, members);
	return members.data ? mcp_reply(call, members) : call_refuse_memory(&call->base);
}

enum call_step mcp_accept(struct mcp_call *call)
{
	if (!call->status)
		call->status = 202;
	return mcp_reply_with(call, SLICE(""));
}

/* ---- a stream, which begins only when there is something to send before the response ---- */

static bool takes_events(const struct request *request)
{
	struct slice accept = request_header(request, SLICE("accept"));

	return !request->internal && (slice_contains(accept, SLICE("text/event-stream")) || !accept.data ||
					     slice_contains(accept, SLICE("*/*")));
}

static bool open_stream(struct mcp_call *call)
{
	struct request *request = call->request;
	struct response head;

	if (request->gone || request->head_sent)
		return !request->gone;
	if (!takes_events(request))
		return false;
	response_init(&head, request, 200, MEDIA_EVENTS);
	text_literal(&head.headers, "Cache-Control: no-cache\r\nX-Accel-Buffering: no\r\n");
	limit_add_headers(&call->base, &head.headers);
	if (head.headers.full)
		return false;
	request_send_head(request, &head);
	call->base.receipt.stream = true;
	return true;
}

/* The event takes no memory of the call's, since a server may send any number. Line breaks are white space. */
bool mcp_send_event(struct mcp_call *call, struct slice message)
{
	if (!open_stream(call))
		return false;
	request_write(call->request, SLICE("event: message\ndata: "));
	while (message.data)
		for (struct slice line = slice_cut(&message, '\n'); line.data;)
			request_write(call->request, slice_cut(&line, '\r'));
	if (!request_write(call->request, SLICE("\n\n")) && call->upstream.is_running)
		mcp_exchange_pause(call->upstream.exchange, true);
	return true;
}

static void keep_alive(struct timer *timer)
{
	struct mcp_call *call = container_of(timer, struct mcp_call, client.keepalive);

	if (!open_stream(call))
		return;
	request_write(call->request, SLICE(": keep-alive\n\n"));
	mcp_start_keepalive(call);
}

void mcp_start_keepalive(struct mcp_call *call)
{
	const struct request *request = call->request;
	uint64_t period_ns = request->settings->http.keepalive_ns;

	timer_init(&call->client.keepalive, keep_alive);
	if (period_ns)
		timer_arm(request_timers(request), &call->client.keepalive, request_now_ns(request) + period_ns);
}

void mcp_stop_keepalive(struct mcp_call *call)
{
	timer_disarm(request_timers(call->request), &call->client.keepalive);
}

/* ---- the response ---- */

static void set_body(struct mcp_call *call)
{
	if (call->request->head_sent)
		call->base.last_bytes = mcp_event_write(&call->request->arena, call->reply);
	else
		response_set_body(&call->base.response, call->request, call->reply);
}

static void add_session_id(struct mcp_call *call, struct text *headers)
{
	if (arena_text_reserve(&call->request->arena, headers, call->session_id.size + 32))
		header_add(headers, SLICE("Mcp-Session-Id: "), call->session_id);
	else
		headers->full = true;
}

static void prepare_response(struct mcp_call *call)
{
	struct response *response = &call->base.response;

	if (!call->request->head_sent) {
		response_init(response, call->request, 200, MEDIA_JSON);
		limit_add_headers(&call->base, &response->headers);
		if (call->session_id.data)
			add_session_id(call, &response->headers);
	}
	set_body(call);
}

void mcp_send_early(struct mcp_call *call, struct slice response)
{
	struct request *request = call->request;

	if (request->head_sent) {
		mcp_send_event(call, response);
		request_end(request);
	} else {
		request_answer(request, 200, MEDIA_JSON, response);
	}
	request->gone = true;
}

void mcp_end_with_error(struct call *base)
{
	struct mcp_call *call = mcp_call_of(base);
	struct arena *arena = &call->request->arena;

	mcp_stop_keepalive(call);
	call->hand_over = NULL;
	call->ends_with_error = true;
	if (call->rpc_error.code) {
		call->reply = mcp_error_write(arena, call->id, &call->rpc_error);
	} else {
		struct text json = arena_text(arena, mcp_api_error_bytes(&base->error) + call->id.size);

		mcp_api_error_print(&base->error, request_id(call->request), call->id, &json);
		call->reply = text_or(&json, SLICE_NONE);
		call->status = 0;
	}
	set_body(call);
}

/*
 * Some clients end their whole session at any status but 200. So the failure of one server is an error within a 200,
 * and so is the refusal of a legacy client's valid request. A 401 stays, since it makes a client sign in.
 */
static unsigned status_to_send(const struct mcp_call *call)
{
	bool is_legacy_request =
		call->is_valid && call->id.data && !mcp_is_response(call) && mcp_client_is_legacy(call);

	if (call->status)
		return call->status;
	return (call->base.outcome == OUTCOME_FAILED || is_legacy_request) && call->request->status != 401
		       ? 200
		       : call->request->status;
}

/* A cancelled request gets no response. */
static void end_cancelled(struct mcp_call *call)
{
	if (open_stream(call))
		request_end(call->request);
	else if (!call->request->head_sent)
		request_answer(call->request, 202, MEDIA_JSON, SLICE(""));
}

static void hand_over(struct mcp_call *call)
{
	call->request->events = NULL;
	if (call->base.guard)
		call_count_guardrails(&call->base);
	call_fini(&call->base);
	call->hand_over(call);
}

enum call_step step_mcp_answer(struct call *base)
{
	struct mcp_call *call = mcp_call_of(base);
	struct request *request = call->request;
	unsigned own_status = request->status;

	if (call->hand_over && base->outcome == OUTCOME_OPEN) {
		hand_over(call);
		return CALL_NEXT;
	}
	mcp_stop_keepalive(call);
	if (base->outcome != OUTCOME_ABANDONED && !call->ends_with_error)
		prepare_response(call);
	if (base->outcome != OUTCOME_ABANDONED)
		request->status = status_to_send(call);
	else if (call->is_cancelled && !request->gone)
		end_cancelled(call);
	step_answer(base);
	if (own_status >= 400) /* for the log and the metrics, as in the receipt */
		request->status = own_status;
	if (call->input)
		mcp_end_input(call);
	mcp_unlist_call(call);
	return CALL_NEXT;
}
