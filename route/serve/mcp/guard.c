/*
 * The guardrails. Every message passes step_mcp_guard(), and later steps take what a server gets only from what that
 * has left: `asked`, `guarded_uri` and `answer`. These are checked as a model's call of a function, which the walk of
 * requests knows. The response has a walk of its own, since nearly all of it is the server's text.
 *
 * Of a result, no image, audio or blob is scanned. A `tool_call` hook is asked only about tools/call. If a legacy
 * client's answer is blocked, the client gets 422, and the server's question ends with an error.
 */
#include "route/serve/mcp/call.h"

#include "proto/mcp/members.h"
#include "route/content/guardrails/personal.h"
#include "route/serve/mcp_servers/links.h"

#include <sys/param.h>

/* ---- the response ---- */

/* Only in a content block do these hold a keyword or base64. */
static bool is_code(struct slice key)
{
	return slice_equal(key, SLICE("type")) || slice_equal(key, SLICE("mimeType")) ||
	       slice_equal(key, SLICE("data")) || slice_equal(key, SLICE("blob")) || slice_equal(key, SLICE("role"));
}

static void visit_text(struct walk *walk, json_ref value, struct slice text, unsigned traits)
{
	struct slice edited =
		walk->editor->edit(walk->editor, &(struct piece){.bytes = text, .traits = traits, .last = true});

	if (!slice_equal(edited, text))
		walk_replace(walk, value, edited);
}

/* A value whose shape the protocol does not define. Its names and numbers are the server's text too. */
static void visit_data(struct walk *walk, json_ref value)
{
	const struct json_parser *json = walk->json;
	enum json_type type = json_type(json, value);

	if (type == JSON_OBJECT)
		visit_text(walk, value, json_raw(json, value), TEXT_PROSE | TEXT_JSON);
	else if (type == JSON_STRING)
		visit_text(walk, value, json_string(json, value), TEXT_PROSE);
	else if (type != JSON_ARRAY)
		visit_text(walk, value, json_raw(json, value), TEXT_JSON | TEXT_IN_JSON);
	else
		for (json_ref inner = json_first(json, value);
			inner != JSON_NONE && !guard_refuses(walk->editor->guard); inner = json_next(json, inner))
			visit_data(walk, inner);
}

static void visit(struct walk *walk, json_ref value, bool is_in_block)
{
	const struct json_parser *json = walk->json;
	struct slice key = json_key(json, value), text = json_string(json, value);
	bool is_data = slice_equal(key, SLICE("structuredContent")) || slice_equal(key, SLICE("_meta")) ||
		       (!is_in_block && slice_equal(key, SLICE("data")));

	if (is_data) {
		visit_data(walk, value);
	} else if (text.data && !(is_in_block && is_code(key)) && !slice_equal(key, SLICE("resultType")) &&
		   !slice_equal(key, SLICE("cacheScope"))) {
		visit_text(walk, value, text, TEXT_PROSE);
	} else {
		is_in_block |= slice_equal(key, SLICE("content")) || slice_equal(key, SLICE("contents")) ||
			       slice_equal(key, SLICE("messages"));
		for (json_ref inner = json_first(json, value);
			inner != JSON_NONE && !guard_refuses(walk->editor->guard); inner = json_next(json, inner))
			visit(walk, inner, is_in_block);
	}
}

static struct slice edit_response(struct guard_editor *editor, const struct json_parser *json)
{
	struct walk walk = {.editor = editor, .json = json, .out = &(struct text){0}};
	json_ref body = json_member(json, 0, SLICE("result"));

	visit(&walk, body == JSON_NONE ? json_member(json, 0, SLICE("error")) : body, false);
	return walk_finish(&walk);
}

static struct slice walk_content(struct call *call, struct guard_editor *editor)
{
	struct json_parser *json = call_parser(call);

	if (!guard_parse(editor->guard, json, call->guard->content))
		return call->guard->content;
	return (call->step == CALL_GUARD ? edit_document : edit_response)(editor, json);
}

static void screen(struct call *call)
{
	struct call_guard *own = call->guard;
	struct pii_editor editor;

	own->content = mcp_call_of(call)->reply;
	personal_screen_init(&editor, &own->guard);
	if (own->guard.policy.searches_answers)
		own->content = walk_content(call, &editor.editor);
}

static void restore(struct call *call)
{
	struct call_guard *own = call->guard;
	struct pii_editor editor;

	personal_restore_init(&editor, &own->guard);
	mcp_call_of(call)->reply = guard_restores(&own->guard) ? walk_content(call, &editor.editor) : own->content;
}

static enum call_step restore_response(struct call *call)
{
	return guard_run(call, call->guard->content.size, restore, NULL);
}

static enum call_step ask_about_response(struct call *call)
{
	return guard_ask_hooks(call, restore_response);
}

enum call_step step_mcp_guard_answer(struct call *base)
{
	const struct mcp_call *call = mcp_call_of(base);

	if (!base->guard || call->upstream.needs_input)
		return CALL_NEXT;
	base->guard->guard.answer_calls_tools = false;
	return guard_search(base, call->reply.size, screen, ask_about_response);
}

/* ---- the request ---- */

static bool is_answer(const struct mcp_call *call)
{
	return call->is_retry || mcp_is_response(call);
}

static bool calls_tool(const struct mcp_call *call)
{
	return mcp_is_tool_call(call) && !call->is_retry;
}

static struct slice without_braces(struct slice object)
{
	return slice_of(object.data + 1, object.size - 2);
}

static void add_object(struct guard *guard, struct text *json, struct slice opening, struct slice members)
{
	if (!members.size)
		return;
	guard_add(guard, json, opening);
	guard_add(guard, json, members);
	guard_add(guard, json, SLICE("}"));
}

struct link_editor {
	struct guard_editor editor;
	const struct project_settings *project;
};

/* A server gets a link without its mark, so a deny pattern that ends where the link ends must see it that way too. */
static struct slice check_unmarked(struct guard_editor *editor, const struct piece *piece)
{
	const struct project_settings *project = container_of(editor, struct link_editor, editor)->project;
	struct text unmarked = {0};

	if (!slice_contains(piece->bytes, MCP_LINK_MARK))
		return piece->bytes;
	for (struct slice rest = piece->bytes; rest.data;) {
		guard_add(editor->guard, &unmarked, mcp_link_read(project, slice_cut(&rest, '"')).uri);
		if (rest.data)
			guard_add(editor->guard, &unmarked, SLICE("\""));
	}
	guard_check_denied(editor->guard, text_slice(&unmarked));
	return piece->bytes;
}

/* The walk reads `parameters` and `metadata` as JSON texts, so no member in them can pass for an id or for the call. */
static void check_request(struct call *base)
{
	const struct mcp_call *call = mcp_call_of(base);
	struct guard *guard = &base->guard->guard;
	struct link_editor links = {{.guard = guard, .edit = check_unmarked, .of_request = true}, call->project};
	struct slice others = call->asked.members;
	struct text json = {0};

	guard_check_size(guard, call->request->http->body.size);
	if (calls_tool(call))
		guard_check_tool(guard, call->asked.subject);
	guard_add(guard, &json, SLICE("{\"function\":{\"name\":"));
	guard_add_quoted(guard, &json, call->asked.subject.data ? call->asked.subject : SLICE(""));
	if (is_answer(call)) {
		others = without_braces(call->answer);
	} else if (call->argument_bytes) {
		guard_add(guard, &json, SLICE(","));
		guard_add(guard, &json, slice_of(others.data, call->argument_bytes));
		others = slice_after(others, MIN(others.size, call->argument_bytes + strlen(",")));
	} else if (calls_tool(call)) { /* so that hooks see the call */
		guard_add(guard, &json, SLICE(",\"arguments\":{}"));
	}
	add_object(guard, &json, SLICE(",\"parameters\":{"), others);
	add_object(guard, &json, SLICE(",\"metadata\":{"), call->asked.meta);
	guard_add(guard, &json, SLICE("}}"));
	if (!guard_parse(guard, call_parser(base), text_slice(&json)))
		return;
	if (guard->policy.denies && slice_contains(text_slice(&json), MCP_LINK_MARK))
		edit_document(&links.editor, call_parser(base));
	base->guard->content = personal_hide(guard, call_parser(base));
}

static struct slice object_of(const struct json_parser *json, json_ref function, struct slice name)
{
	json_ref member = json_member(json, function, name);

	return json_is(json, member, JSON_OBJECT) ? json_raw(json, member) : SLICE("{}");
}

/* The client's name or URI chooses the server. A URI may hold arguments, so the server gets the edited one. */
static void take_members(struct call *base)
{
	struct mcp_call *call = mcp_call_of(base);
	struct json_parser *json = call_parser(base);
	struct guard *guard = &base->guard->guard;
	struct text members = {0}, meta = {0}, uri = {0};
	json_ref function, arguments;
	struct slice others;

	if (!guard_parse(guard, json, base->guard->content) ||
		!guard_reserve(guard, &members, base->guard->content.size))
		return;
	function = json_first(json, 0);
	others = object_of(json, function, SLICE("parameters"));
	if (is_answer(call)) {
		text_add(&members, others);
		call->answer = text_slice(&members);
		return;
	}
	arguments = json_member(json, function, SLICE("arguments"));
	if (arguments != JSON_NONE)
		members_copy(&members, json, arguments);
	members_add(&members, without_braces(others));
	call->asked.members = text_slice(&members);
	guard_add(guard, &meta, without_braces(object_of(json, function, SLICE("metadata"))));
	call->asked.meta = text_slice(&meta);
	if (slice_equal(mcp_methods[call->asked.method].subject, SLICE("uri"))) {
		guard_add(guard, &uri, json_string(json, json_first(json, function)));
		call->guarded_uri = text_slice(&uri);
	}
}

static enum call_step pass_request(struct call *call)
{
	return guard_run_cheap(call, call->guard->content.size, take_members, NULL);
}

static enum call_step ask_about_request(struct call *call)
{
	return guard_ask_hooks(call, pass_request);
}

static enum call_step check(struct call *base)
{
	struct mcp_call *call = mcp_call_of(base);
	struct guard *guard = &base->guard->guard;

	base->guard->endpoint = mcp_endpoint_name(call);
	guard->answer_calls_tools = calls_tool(call); /* so the hooks of tool calls are asked too */
	/* Only a forwarded request has a response to restore. Another's placeholders would pass for those of a call. */
	if (guard->policy.action == GUARD_MASK && !mcp_is_forwarded(call))
		guard->policy.action = GUARD_REDACT;
	return guard_search(base, call->asked.members.size + call->asked.meta.size + call->answer.size, check_request,
		ask_about_request);
}

enum call_step step_mcp_guard(struct call *base)
{
	struct mcp_call *call = mcp_call_of(base);

	call->is_valid = true;
	if (mcp_passes_content(call))
		return call_has_guardrails(base) ? guard_start(base, walk_content, check) : CALL_NEXT;
	call->asked.members = call->asked.meta = SLICE_NONE;
	return CALL_NEXT;
}
