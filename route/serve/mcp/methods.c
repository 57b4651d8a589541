/*
 * The table of methods, and the small ones among those that the gateway answers itself.
 *
 * Clients are told of tools, prompts, resources, completions and logging, whatever the servers have, and get log
 * messages from the level that they asked for.
 */
#include "route/serve/mcp/input.h"

#include "route/serve/mcp_servers/greeting.h"
#include "route/serve/mcp_servers/links.h"
#include "route/serve/mcp_servers/subscriptions.h"

#include <errno.h>

/* ---- waits ---- */

static void on_lists_ready(struct mcp_lists_wait *wait)
{
	call_wake(&container_of(wait, struct mcp_call, lists)->base, CALL_PLAN);
}

enum call_step mcp_await_lists(struct mcp_call *call, enum mcp_list_kind kind, struct slice name, mcp_step *then)
{
	call->lists.ready = on_lists_ready;
	return mcp_lists_prepare(&call->lists, call->request, call->project, kind, name) ? then(call)
											 : mcp_wait(call, then);
}

static void on_posted(struct request *request, int result, struct slice reply)
{
	struct mcp_call *call = request_handler(request, HANDLER_MCP_CALL);

	if (call->base.step != CALL_PLAN)
		return;
	call->post_result = result;
	call->reply = reply;
	call_wake(&call->base, CALL_PLAN);
}

enum call_step mcp_await_post(struct mcp_call *call, struct mcp_envelope envelope, uint64_t wait_ns, mcp_step *then)
{
	envelope.key_id = slice_of_string(call->request->key->id);
	return mcp_post(call->request, &envelope, wait_ns, on_posted) ? mcp_wait(call, then)
								      : call_refuse_memory(&call->base);
}

/* ---- requests ---- */

static enum call_step ping(struct mcp_call *call)
{
	return mcp_reply(call, SLICE(""));
}

#define DISCOVERY(revisions)                                                                                           \
	SLICE("\"supportedVersions\":" revisions ",\"capabilities\":" MCP_OWN_CAPABILITIES                             \
	      ",\"ttlMs\":60000,\"cacheScope\":\"private\",\"_meta\":{\"" MCP_META "serverInfo\":" MCP_OWN_INFO "}")

/* Only a legacy client can be told from others of its key, and so keep its state at a server between two calls. */
static enum call_step reply_to_discover(struct mcp_call *call)
{
	return mcp_greet(call, mcp_needs_sessions(call->request, call->project)
				       ? DISCOVERY("[\"2025-11-25\",\"2025-06-18\",\"2025-03-26\"]")
				       : DISCOVERY(MCP_REVISION_LIST));
}

/* The gateway greets a server on the way to its first list. */
static enum call_step discover(struct mcp_call *call)
{
	return mcp_await_lists(call, MCP_TOOLS, SLICE_NONE, reply_to_discover);
}

static enum mcp_list_kind list_kind(const struct mcp_call *call)
{
	static const enum mcp_list_kind kinds[MCP_METHODS] = {[MCP_TOOLS_LIST] = MCP_TOOLS,
		[MCP_PROMPTS_LIST] = MCP_PROMPTS,
		[MCP_RESOURCES_LIST] = MCP_RESOURCES,
		[MCP_TEMPLATES_LIST] = MCP_TEMPLATES};

	return kinds[call->asked.method];
}

static enum call_step reply_with_page(struct mcp_call *call)
{
	const struct json_parser *json = mcp_view(call);
	struct slice cursor = SLICE_NONE;
	struct mcp_page page;
	struct text members;
	json_ref member;
	int err;

	if (!json)
		return call_refuse_memory(&call->base);
	member = json_member(json, call->message.body, SLICE("cursor"));
	if (member != JSON_NONE && json_type(json, member) != JSON_NULL && !(cursor = json_string(json, member)).data)
		return mcp_refuse_params(call, "`params.cursor` must be a string.");
	err = mcp_lists_page(call->request, call->project, list_kind(call), cursor, &page);
	if (err == -EINVAL)
		return mcp_refuse_params(call, "The cursor is unknown. Ask for the list again, without a cursor.");
	if (!err && list_kind(call) == MCP_TOOLS)
		page.members = mcp_mark_views(call->request, call->project, page.members);
	if (err || !page.members.data)
		return call_refuse_memory(&call->base);
	if (mcp_client_is_legacy(call))
		return mcp_reply(call, page.members);
	members = arena_text(&call->request->arena, page.members.size + 64);
	text_append(&members, page.members, ",\"cacheScope\":\"private\",\"ttlMs\":", page.ttl_ms);
	return members.full ? call_refuse_memory(&call->base) : mcp_reply(call, text_slice(&members));
}

static enum call_step list(struct mcp_call *call)
{
	return mcp_await_lists(call, list_kind(call), SLICE_NONE, reply_with_page);
}

/* ---- what route/serve/mcp_servers/subscriptions.h answers ---- */

static void start_listening(struct mcp_call *call)
{
	json_ref params;
	const struct json_parser *json = mcp_view_params(call, &params);

	if (json)
		mcp_listen(call->request, call->project, &call->client.caller, call->id, json, params);
	else
		request_refuse_memory(call->request);
}

static void start_subscribing(struct mcp_call *call)
{
	const struct mcp_request asked = {.method = call->asked.method,
		.subject = call->guarded_uri.data ? call->guarded_uri : call->asked.subject,
		.capabilities = call->client.caller.capabilities};

	mcp_subscribe(
		call->request, call->project, &call->client.caller, call->id, &asked, mcp_spread_of(call->request));
}

static void start_stream(struct mcp_call *call)
{
	struct request *request = call->request;
	mcp_spread *spread = mcp_spread_of(request);

	mcp_stream_open(request, call->project, &call->client.caller, mcp_relay_to_legacy, call);
	if (spread && request->status < 400)
		mcp_client_opened(request, call->project, &call->client.caller, spread);
}

/* What guardrails have left is parsed on the shard, so it must be small. */
static enum call_step listen_to_changes(struct mcp_call *call)
{
	enum { GUARDED_BYTES_MAX = 128 * 1024 };

	if (call->base.guard && call->asked.members.size > GUARDED_BYTES_MAX)
		return mcp_refuse_params(
			call, "Under guardrails, the `params` of this method may have at most 128 KiB.");
	call->hand_over = start_listening;
	return CALL_ANSWER;
}

static enum call_step hand_over_subscription(struct mcp_call *call)
{
	limits_settle(&call->base);
	call->hand_over = start_subscribing;
	return CALL_ANSWER;
}

static enum call_step subscribe(struct mcp_call *call)
{
	call->admitted = hand_over_subscription;
	return CALL_NEXT;
}

static enum call_step open_stream(struct mcp_call *call)
{
	call->hand_over = start_stream;
	return CALL_ANSWER;
}

/* ---- notifications ---- */

static enum call_step confirm_cancellation(struct mcp_call *call)
{
	return call->post_result == -EDQUOT ? mcp_refuse_unsent(call, -EDQUOT) : mcp_accept(call);
}

static enum call_step cancel_call(struct mcp_call *call)
{
	struct mcp_envelope envelope = {.verb = MCP_VERB_CANCEL};
	const struct json_parser *json = mcp_view(call);
	json_ref id = json ? json_member(json, call->message.body, SLICE("requestId")) : JSON_NONE;

	if (!json)
		return call_refuse_memory(&call->base);
	if (id == JSON_NONE)
		return mcp_accept(call);
	mcp_address_of(call, json_raw(json, id), &envelope.to);
	return mcp_await_post(call, envelope, MCP_POST_WAIT_NS, confirm_cancellation);
}

static enum call_step take_notification(struct mcp_call *call)
{
	const struct mcp_caller *caller = &call->client.caller;

	if (call->asked.method == MCP_CANCELLED && call->client.has_session)
		return cancel_call(call);
	for (unsigned i = 0; call->asked.method == MCP_ROOTS_CHANGED && i < caller->session_count; i++) {
		int err = mcp_send_to_session(call, &caller->sessions[i],
			SLICE("{\"jsonrpc\":\"2.0\",\"method\":\"notifications/roots/list_changed\"}"));

		if (err && err != -ENOENT)
			return mcp_refuse_unsent(call, err);
	}
	return mcp_accept(call);
}

/* ---- the table ---- */

enum clients { LEGACY = 1, NEW = 2, BOTH = LEGACY | NEW };

static const struct method {
	mcp_step *handle;
	enum clients clients;
	bool needs_session;
	bool passes_content; /* else the gateway writes all that servers get */
} methods[MCP_METHODS] = {
	[MCP_TOOLS_CALL] = {mcp_find_target, .clients = BOTH, .passes_content = true},
	[MCP_PROMPTS_GET] = {mcp_find_target, .clients = BOTH, .passes_content = true},
	[MCP_RESOURCES_READ] = {mcp_find_target, .clients = BOTH, .passes_content = true},
	[MCP_COMPLETE] = {mcp_find_target, .clients = BOTH, .passes_content = true},
	[MCP_TOOLS_LIST] = {list, .clients = BOTH},
	[MCP_PROMPTS_LIST] = {list, .clients = BOTH},
	[MCP_RESOURCES_LIST] = {list, .clients = BOTH},
	[MCP_TEMPLATES_LIST] = {list, .clients = BOTH},
	[MCP_DISCOVER] = {discover, .clients = NEW},
	[MCP_LISTEN] = {listen_to_changes, .clients = NEW, .passes_content = true},
	[MCP_INITIALIZE] = {mcp_initialize, .clients = LEGACY},
	[MCP_PING] = {ping, .clients = LEGACY},
	[MCP_SET_LEVEL] = {mcp_set_level, .clients = LEGACY, .needs_session = true},
	[MCP_SUBSCRIBE] = {subscribe, .clients = LEGACY, .needs_session = true, .passes_content = true},
	[MCP_UNSUBSCRIBE] = {subscribe, .clients = LEGACY, .needs_session = true, .passes_content = true},
};

bool mcp_is_forwarded(const struct mcp_call *call)
{
	return call->message.kind == MCP_REQUEST && methods[call->asked.method].handle == mcp_find_target &&
	       !call->is_retry;
}

bool mcp_passes_content(const struct mcp_call *call)
{
	return call->message.kind == MCP_REQUEST ? methods[call->asked.method].passes_content : mcp_is_response(call);
}

static enum call_step refuse_http_method(struct mcp_call *call)
{
	struct api_error error = api_error_of(405, SLICE("method_not_allowed"),
		SLICE("Send POST. GET and DELETE need the Mcp-Session-Id of a revision before 2026-07-28."),
		SLICE_NONE);

	error.headers = SLICE("Allow: POST\r\n");
	return call_refuse(&call->base, error);
}

/* To a legacy client, 404 would mean that its session has ended. */
static enum call_step refuse_method(struct mcp_call *call)
{
	call->status = mcp_client_is_legacy(call) ? 200 : 404;
	return mcp_refuse(call, 404,
		(struct mcp_error){.code = MCP_METHOD_NOT_FOUND,
			.message = methods[call->asked.method].handle
					   ? SLICE("The request's version of the protocol does not have this method.")
					   : SLICE("The gateway does not serve this method.")});
}

static enum call_step refuse_request(struct mcp_call *call, struct slice message)
{
	return mcp_refuse(call, 400, (struct mcp_error){.code = MCP_INVALID_REQUEST, .message = message});
}

enum call_step mcp_check_method(struct mcp_call *call)
{
	const struct method *method = &methods[call->asked.method];
	bool is_legacy = mcp_client_is_legacy(call);

	if (call->request->route->method != HTTP_POST)
		return call->client.has_session && call->request->http->head.method != HTTP_HEAD
			       ? CALL_NEXT
			       : refuse_http_method(call);
	if (call->message.kind == MCP_NOTIFICATION)
		return CALL_NEXT;
	if (call->message.kind != MCP_REQUEST)
		return is_legacy ? CALL_NEXT
				 : refuse_request(call, SLICE("A client of 2026-07-28 sends no responses. Repeat the "
							      "request with `inputResponses`."));
	if (!(method->clients & (is_legacy ? LEGACY : NEW)))
		return refuse_method(call);
	if (method->needs_session && !call->client.has_session)
		return refuse_request(call, SLICE("This method needs the Mcp-Session-Id that `initialize` returned."));
	return CALL_NEXT;
}

enum call_step step_mcp_plan(struct call *base)
{
	struct mcp_call *call = mcp_call_of(base);

	if (call->request->route->method != HTTP_POST)
		return call->request->route->method == HTTP_GET ? open_stream(call) : mcp_end_session(call);
	if (call->message.kind == MCP_REQUEST)
		return call->is_retry ? mcp_retry(call) : methods[call->asked.method].handle(call);
	return call->message.kind == MCP_NOTIFICATION ? take_notification(call) : mcp_pass_response(call);
}
