/* Finds the server of a request's tool, prompt or resource, and writes the request in that server's names. */
#include "route/serve/mcp/call.h"

#include "core/json_write.h"
#include "proto/mcp/headers.h"
#include "route/serve/mcp_servers/links.h"
#include "route/serve/mcp_servers/personal.h"
#include "route/serve/upstream/upstream.h"

#include <errno.h>
#include <stdio.h>

static const struct noun {
	struct slice code, unknown;
} nouns[MCP_LIST_KINDS] = {
	[MCP_TOOLS] = {SLICE_INIT("tool_not_found"), SLICE_INIT("Unknown tool: ")},
	[MCP_PROMPTS] = {SLICE_INIT("prompt_not_found"), SLICE_INIT("Unknown prompt: ")},
	[MCP_RESOURCES] = {SLICE_INIT("resource_not_found"), SLICE_INIT("Resource not found: ")},
	[MCP_TEMPLATES] = {SLICE_INIT("resource_not_found"), SLICE_INIT("Unknown resource template: ")},
};

static enum call_step refuse_unknown(struct mcp_call *call)
{
	const struct noun *noun = &nouns[call->upstream.kind];
	struct arena *arena = &call->request->arena;
	struct slice name = call->asked.subject;
	struct text message = arena_text(arena, noun->unknown.size + name.size);
	struct mcp_error error = {.code = MCP_INVALID_PARAMS};

	text_add(&message, noun->unknown);
	text_add(&message, api_error_excerpt(name, API_ERROR_NAME_BYTES_MAX));
	error.message = text_or(&message, noun->unknown);
	if (call->asked.method == MCP_RESOURCES_READ) {
		struct text data = arena_text(arena, 16 + 6 * name.size);

		text_char(&data, '{');
		json_put_text(&data, "uri", name);
		text_char(&data, '}');
		error.data = text_or(&data, SLICE_NONE);
		error.code = mcp_client_is_legacy(call) ? MCP_RESOURCE_NOT_FOUND : MCP_INVALID_PARAMS;
	}
	call->status = 200;
	mcp_refuse(call, 404, error);
	call->base.error.code = noun->code;
	return CALL_REFUSE;
}

/* The client's headers repeat what it sent, and the server's what the guardrails have left of that. */
static enum call_step repeat_arguments(struct mcp_call *call, struct slice marks)
{
	struct arena *arena = &call->request->arena;
	const struct json_parser *json;
	struct mcp_error error;

	if (!mcp_client_is_legacy(call)) {
		int err = (json = mcp_view(call))
				  ? mcp_param_headers_check(arena, &call->request->http->head, marks, json,
					    json_member(json, call->message.body, SLICE("arguments")), &error)
				  : -ENOMEM;

		if (err)
			return err == -EINVAL ? mcp_refuse(call, 400, error) : call_refuse_memory(&call->base);
	}
	json = mcp_view_members(call);
	if (json)
		call->upstream.ask.param_headers =
			mcp_param_headers_write(arena, marks, json, json_member(json, 0, SLICE("arguments")));
	return call->upstream.ask.param_headers.data ? CALL_NEXT : call_refuse_memory(&call->base);
}

static bool rewrite_reference(struct mcp_call *call, struct slice own_name)
{
	struct text member = arena_text(&call->request->arena, 64 + 6 * own_name.size);

	text_add(&member, call->upstream.kind == MCP_PROMPTS ? SLICE("\"ref\":{\"type\":\"ref/prompt\",\"name\":")
							     : SLICE("\"ref\":{\"type\":\"ref/resource\",\"uri\":"));
	text_append(&member, QUOTED(own_name), "}");
	return !member.full && mcp_view_members(call) && mcp_replace_member(call, SLICE("ref"), text_slice(&member));
}

static enum call_step fail_unlisted(struct mcp_call *call, const struct mcp_found *found)
{
	char why[64 + UPSTREAM_CAUSE_BYTES];

	snprintf(why, sizeof(why), "it has not listed what it has%s%s", *found->problem ? ": " : "", found->problem);
	return call_fail(&call->base,
		mcp_server_error(call, &call->project->servers[found->server], MCP_FAILURE_UNREACHABLE, why));
}

static bool has_marked_links(const struct mcp_call *call)
{
	return call->project->server_count > 1 && slice_contains(call->asked.members, MCP_LINK_MARK);
}

static enum call_step edit_request(struct call *base)
{
	struct mcp_call *call = mcp_call_of(base);
	struct mcp_upstream *upstream = &call->upstream;

	if (has_marked_links(call) && !mcp_unmark_links(&call->request->arena, upstream->server, &call->asked.members))
		return call_refuse_memory(base);
	if (call->asked.method == MCP_COMPLETE && !rewrite_reference(call, upstream->own_name))
		return call_refuse_memory(base);
	if (call->server_state.data &&
		!(mcp_view_members(call) && mcp_replace_member(call, SLICE("requestState"), call->server_state)))
		return call_refuse_memory(base);
	return upstream->marks.size ? repeat_arguments(call, upstream->marks) : CALL_NEXT;
}

/* The client may have cancelled the call while it was on the offload thread. */
static enum call_step take_request(struct call *base)
{
	struct mcp_call *call = mcp_call_of(base);
	struct mcp_upstream *upstream = &call->upstream;

	if (call->is_cancelled) {
		call->request->status = STATUS_CLIENT_GONE;
		return CALL_ABANDON;
	}
	upstream->request = call->asked;
	upstream->request.subject =
		call->guarded_uri.data ? mcp_link_read(call->project, call->guarded_uri).uri : upstream->own_name;
	upstream->request.capabilities = call->client.caller.capabilities;
	upstream->request.log_level = mcp_log_level(call);
	return CALL_NEXT;
}

static enum call_step take_found(struct mcp_call *call, const struct mcp_found *found)
{
	struct mcp_upstream *upstream = &call->upstream;

	upstream->server = &call->project->servers[found->server];
	upstream->own_name = found->name;
	upstream->is_connect = upstream->server->upstream.per_caller && mcp_is_tool_call(call) &&
			       mcp_has_connect_tool(mcp_server_of(call->request, call->project, found->server));
	if (!found->marks.size && !call->server_state.data && call->asked.method != MCP_COMPLETE &&
		!has_marked_links(call))
		return take_request(&call->base);
	if (found->marks.size && !(upstream->marks = arena_copy(&call->request->arena, found->marks)).data)
		return call_refuse_memory(&call->base);
	return call_offload(&call->base, call->request->http->body.size, edit_request, take_request);
}

static enum call_step take_target(struct mcp_call *call)
{
	const struct mcp_view view = mcp_view_of(call->request, call->project);
	struct mcp_found found;
	int err = mcp_view_find(&view, call->upstream.kind, call->asked.subject, &found);

	if (err == -ENOENT)
		return refuse_unknown(call);
	return err ? fail_unlisted(call, &found) : take_found(call, &found);
}

static enum call_step read_reference(struct mcp_call *call)
{
	json_ref params;
	const struct json_parser *json = mcp_view_params(call, &params);
	json_ref reference = json ? json_member(json, params, SLICE("ref")) : JSON_NONE;
	struct slice type, name = SLICE_NONE;

	if (!json)
		return call_refuse_memory(&call->base);
	type = mcp_string(json, reference, SLICE("type"));
	if (slice_equal(type, SLICE("ref/prompt"))) {
		name = mcp_string(json, reference, SLICE("name"));
		call->upstream.kind = MCP_PROMPTS;
	} else if (slice_equal(type, SLICE("ref/resource"))) {
		name = mcp_string(json, reference, SLICE("uri"));
		call->upstream.kind = slice_contains(name, SLICE("{")) ? MCP_TEMPLATES : MCP_RESOURCES;
	}
	if (!name.size || name.size > MCP_NAME_BYTES_MAX)
		return mcp_refuse_params(
			call, "`params.ref` must be a ref/prompt with its `name`, or a ref/resource with its `uri`.");
	call->asked.subject = arena_copy(&call->request->arena, name);
	return call->asked.subject.data ? CALL_NEXT : call_refuse_memory(&call->base);
}

enum call_step mcp_find_target(struct mcp_call *call)
{
	static const enum mcp_list_kind kinds[MCP_METHODS] = {
		[MCP_TOOLS_CALL] = MCP_TOOLS, [MCP_PROMPTS_GET] = MCP_PROMPTS, [MCP_RESOURCES_READ] = MCP_RESOURCES};
	const struct mcp_view view = mcp_view_of(call->request, call->project);
	struct mcp_found found;

	call->upstream.kind = kinds[call->asked.method];
	if (call->asked.method == MCP_COMPLETE && read_reference(call) == CALL_REFUSE)
		return CALL_REFUSE;
	mcp_list_call(call);
	if (mcp_view_knows(&view, call->upstream.kind, call->asked.subject, &found))
		return take_found(call, &found);
	return mcp_await_lists(call, call->upstream.kind, call->asked.subject, take_target);
}
