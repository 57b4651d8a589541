/* The steps that price a request, send it to its server, pass on what the server says, and charge for the result. */
#include "route/serve/mcp/input.h"

#include "route/serve/call/trace.h"
#include "route/serve/mcp_servers/links.h"
#include "route/serve/call/interim.h"

#include <assert.h>

/* ---- money ---- */

static struct cost price_of(const struct mcp_call *call)
{
	struct cost cost = price_with_fee(call->upstream.is_connect ? 0 : call->upstream.server->upstream.per_call_nusd,
		call_fee_ppm(&call->base));

	cost.source = cost.total_nusd ? COST_SOURCE_CONFIGURED : COST_SOURCE_NONE;
	return cost;
}

/* All but tool calls are free and belong to no run, but count in rate limits. */
enum call_step step_mcp_price(struct call *base)
{
	struct mcp_call *call = mcp_call_of(base);

	if (mcp_is_tool_call(call))
		return limits_set_price(base, price_of(call).total_nusd);
	base->receipt.run = SLICE_NONE;
	return step_find_limits(base);
}

static void charge(struct mcp_call *call)
{
	if (!mcp_is_tool_call(call))
		return;
	call_charge_once(&call->base, price_of(call));
	if (!call->request->http) /* call_done() has counted the call already */
		metric_add(&call->base.shard->metrics.cost_nusd, (uint64_t)call->base.charge.cost.total_nusd);
}

/* ---- the end of the exchange ---- */

static void note_end(struct mcp_call *call)
{
	struct mcp_upstream *upstream = &call->upstream;
	const struct mcp_exchange_report *report = mcp_exchange_report(upstream->exchange);

	assert(upstream->is_running);
	if (!upstream->was_reached && report->sent_ns > call->request->received_ns)
		call->base.overhead_ns = report->sent_ns - call->request->received_ns;
	if (report->sent)
		call->base.receipt.start = receipt_start(call->request->received_ns, report->sent_ns);
	upstream->was_reached |= report->sent;
	upstream->is_running = false;
}

/* A tool that was started may have done its work, so a client that leaves pays for it. */
void mcp_stop_exchange(struct mcp_call *call)
{
	if (!call->upstream.is_running)
		return;
	mcp_exchange_cancel(call->upstream.exchange);
	note_end(call);
	if (call->base.outcome == OUTCOME_ABANDONED && mcp_exchange_report(call->upstream.exchange)->sent)
		charge(call);
}

void mcp_resume(struct mcp_call *call, mcp_step *step)
{
	call->resume = step;
	call_wake(&call->base, CALL_AWAIT);
}

static enum call_step fail(struct mcp_call *call)
{
	mcp_stop_exchange(call);
	return CALL_FAIL;
}

void mcp_break(struct mcp_call *call, struct api_error error)
{
	call->base.error = error;
	mcp_resume(call, fail);
}

struct api_error mcp_server_error(
	struct mcp_call *call, const struct mcp_server_settings *server, enum mcp_failure failure, const char *why)
{
	static const struct slice kinds[] = {[MCP_FAILURE_UNREACHABLE] = SLICE_INIT("unreachable"),
		[MCP_FAILURE_TIMEOUT] = SLICE_INIT("timeout"),
		[MCP_FAILURE_BROKEN] = SLICE_INIT("broken"),
		[MCP_FAILURE_STATUS] = SLICE_INIT("status"),
		[MCP_FAILURE_SCOPE] = SLICE_INIT("status"),
		[MCP_FAILURE_MALFORMED] = SLICE_INIT("malformed"),
		[MCP_FAILURE_TOO_LARGE] = SLICE_INIT("too_large")};
	struct api_error error = api_error_of(502, SLICE("upstream_error"), SLICE("The server failed."), SLICE_NONE);
	LOCAL_TEXT(advice, 512);

	if (failure == MCP_FAILURE_MEMORY)
		return api_error_no_memory();
	if (failure == MCP_FAILURE_TIMEOUT)
		error = api_error_of(504, SLICE("upstream_timeout"), error.message, SLICE_NONE);
	if (failure == MCP_FAILURE_SCOPE)
		mcp_print_connect_link(call->request, server, "Connect again", &advice);
	error.message = arena_format(&call->request->arena, error.message, "The server '%s' failed: %s.%s%.*s",
		server->upstream.name, why, advice.size ? " " : "", SLICE_ARGUMENTS(text_slice(&advice)));
	error.kind = kinds[failure];
	return error;
}

static void on_failed(void *owner, enum mcp_failure failure, const char *why)
{
	struct mcp_call *call = owner;

	note_end(call);
	mcp_break(call, mcp_server_error(call, call->upstream.server, failure, why));
}

/* The server's message may quote the arguments, so the receipt has only its code. */
static void note_error(struct mcp_call *call, int32_t code)
{
	struct slice message =
		arena_format(&call->request->arena, SLICE(""), "The server responded with the error %d.", code);

	call->base.error = api_error_of(code == MCP_INVALID_PARAMS || code == MCP_CAPABILITY_MISSING ? 400 : 502,
		SLICE("upstream_error"), message, SLICE_NONE);
	call->base.error.kind = SLICE("rpc_error");
	call->upstream.has_error = true;
	if (!mcp_client_is_legacy(call) && (code == MCP_CAPABILITY_MISSING || code == MCP_METHOD_NOT_FOUND))
		call->status = code == MCP_CAPABILITY_MISSING ? 400 : 404;
}

static enum call_step take_response(struct mcp_call *call)
{
	const struct json_parser *json = call->request->worker->json;
	const struct mcp_message *response = call->upstream.response;

	if (response->kind == MCP_RESULT && mcp_requires_input(json, response->body))
		return (mcp_client_is_legacy(call) ? mcp_ask_legacy_client : mcp_pass_input_required)(
			call, response->body);
	if (response->kind == MCP_ERROR) {
		note_error(call, response->code);
	} else {
		charge(call);
		if (json_is(json, json_member(json, response->body, SLICE("isError")), JSON_TRUE))
			call->base.receipt.finish_reason = SLICE("is_error");
	}
	call->reply = mcp_response_rewrite(
		&call->request->arena, json, response, call->asked.method, call->client.revision, call->id);
	if (call->project->server_count > 1 && response->kind == MCP_RESULT)
		call->reply = mcp_mark_links(call->request, call->project, mcp_server_index(call), call->reply);
	return call->reply.data ? CALL_NEXT : call_fail(&call->base, api_error_no_memory());
}

static void on_response(void *owner, const struct mcp_message *message)
{
	struct mcp_call *call = owner;

	note_end(call);
	call->upstream.response = message;
	mcp_resume(call, take_response);
}

enum call_step step_mcp_settle(struct call *base)
{
	struct mcp_call *call = mcp_call_of(base);

	mcp_stop_keepalive(call);
	base->outcome = call->upstream.has_error ? OUTCOME_FAILED : OUTCOME_SERVED;
	call->request->status = call->upstream.has_error ? base->error.status : 200;
	return CALL_NEXT;
}

/* ---- what the server says meanwhile ---- */

static void on_message(void *owner, const struct mcp_message *message)
{
	struct mcp_call *call = owner;
	const struct json_parser *json = call->request->worker->json;
	struct slice relayed = SLICE_NONE;

	if (message->kind == MCP_REQUEST)
		mcp_take_server_request(call, message);
	else if (message->method == MCP_PROGRESS || mcp_is_wanted_log(call, message))
		relayed = json_document(json);
	else if (mcp_client_is_legacy(call))
		relayed = mcp_relay_to_legacy(
			call, &call->request->arena, &mcp_exchange_report(call->upstream.exchange)->session, message);
	if (relayed.data)
		mcp_send_event(call, relayed);
}

/* ---- the start ---- */

/* Of the client's headers, its trace goes upstream, but no free text past guardrails. NULL data: out of memory. */
static struct slice write_trace_headers(struct request *request, bool is_guarded)
{
	struct slice parent = request_header(request, SLICE("traceparent"));
	struct slice state = parent.data && !is_guarded ? request_header(request, SLICE("tracestate")) : SLICE_NONE;
	struct trace_context context;
	struct text lines;

	if (is_guarded && (parent.size != TRACEPARENT_BYTES || !trace_context_parse(parent, &context)))
		parent = SLICE_NONE;
	if (!parent.data && !request_is_traced(request))
		return SLICE("");
	lines = arena_text(&request->arena, 64 + TRACEPARENT_BYTES + parent.size + state.size);
	text_literal(&lines, "traceparent: ");
	if (request_is_traced(request) && (request->trace = arena_alloc(&request->arena, sizeof(*request->trace)))) {
		trace_init(request->trace, request);
		trace_context_print(&request->trace->context, &lines);
	} else {
		text_add(&lines, parent);
	}
	text_literal(&lines, "\r\n");
	if (state.size)
		header_add(&lines, SLICE("tracestate: "), state);
	return text_or(&lines, SLICE_NONE);
}

enum call_step mcp_start_exchange(struct mcp_call *call)
{
	static const struct mcp_exchange_handler handler = {on_message, on_response, on_failed};
	struct mcp_upstream *upstream = &call->upstream;

	assert(!upstream->is_running);
	if (mcp_is_tool_call(call) && call->base.limits.asked)
		call_keep_interim_once(&call->base, price_of(call),
			slice_of_string(upstream->server->upstream.full_name), mcp_endpoint_name(call));
	upstream->exchange = mcp_exchange_start(
		call->request, call->project, mcp_server_index(call), &upstream->ask, &handler, call);
	upstream->is_running = upstream->exchange != NULL;
	call->request->held.is_paid = upstream->is_running && mcp_is_tool_call(call);
	return upstream->is_running ? CALL_WAIT : call_fail(&call->base, api_error_no_memory());
}

enum call_step step_mcp_forward(struct call *base)
{
	struct mcp_call *call = mcp_call_of(base);
	struct mcp_ask *ask = &call->upstream.ask;

	if (call->admitted) {
		call->upstream.was_reached = true;
		return call->admitted(call);
	}
	if (call->upstream.is_connect) {
		call->reply = mcp_connect_reply(call->request, call->upstream.server, call->id, call->client.revision);
		return call->reply.data ? CALL_NEXT : call_fail(base, api_error_no_memory());
	}
	ask->caller = &call->client.caller;
	ask->request = &call->upstream.request;
	ask->headers = write_trace_headers(call->request, base->guard);
	if (!ask->headers.data)
		return call_fail(base, api_error_no_memory());
	mcp_start_keepalive(call);
	return call->client.has_session ? mcp_start_exchange(call) : mcp_open_own_session(call);
}
