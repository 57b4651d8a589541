/*
 * Reads the tools of a request to the Responses API into the form of a chat. They stand in `tools`, in items of type
 * additional_tools, and in what a search for tools found. To a provider each is a plain function.
 */
#include "proto/llm/responses/responses.h"

#include "proto/llm/openai/custom.h"
#include "proto/llm/chat/deferred.h"

enum { NAMESPACE_BYTES_MAX = 256 }; /* each of its tools gets a copy of the name */

bool responses_runs_at_client(const struct json_parser *p, json_ref search)
{
	return slice_equal(chat_member_text(p, search, SLICE("execution")), SLICE("client"));
}

int responses_read_origin(
	struct chat_reading *r, enum chat_tool_form form, struct slice group, const struct chat_tool_origin **origin)
{
	/* "functions" is the namespace of tools that have none. Calls may name it or leave it out. */
	return chat_read_origin(r, form, slice_equal(group, SLICE("functions")) ? SLICE_NONE : group, origin);
}

/*
 * A tool_search that the client executes becomes a function of that name. The tools of its tool_search_output, like
 * those of additional_tools, are offered from then on.
 */
static int read_search(struct chat_reading *r, json_ref value)
{
	int err = chat_read_named_tool(r, value, RESPONSES_SEARCH_TOOL, SLICE("parameters"));

	return err ? err : chat_read_origin(r, CHAT_FORM_SEARCH, SLICE_NONE, &r->chat->last_tool->origin);
}

/* Only OpenAI has a search that keeps to its own cache of the web, which Codex offers by default. */
static bool is_live_search(const struct json_parser *p, json_ref tool)
{
	return responses_names_web_search(p, tool) &&
	       !json_is(p, json_member(p, tool, SLICE("external_web_access")), JSON_FALSE);
}

/* Codex always offers tools that OpenAI runs itself, so these are dropped. See responses_settle_tools(). */
static int read_member_tool(struct chat_reading *r, json_ref value, struct slice group)
{
	struct slice type = chat_member_text(r->p, value, SLICE("type"));
	enum chat_tool_form form = slice_equal(type, SLICE("custom")) ? CHAT_FORM_CUSTOM : CHAT_FORM_FUNCTION;
	int err;

	if (!type.size)
		return chat_read_refuse(r, CHAT_INVALID, SLICE("Each of 'tools' needs a type."), SLICE("tools"));
	if (slice_equal(type, SLICE("tool_search")) && responses_runs_at_client(r->p, value))
		return read_search(r, value);
	if (is_live_search(r->p, value))
		return chat_openai_read_search(r, value);
	if (form != CHAT_FORM_CUSTOM && !slice_equal(type, SLICE("function"))) {
		chat_drop(r->chat, type);
		r->chat->only_dropped_tools = true; /* until the tools are settled */
		return 0;
	}
	err = chat_read_tool(r, value, SLICE("parameters"));
	if (!err && form == CHAT_FORM_CUSTOM)
		err = chat_make_custom(r, r->chat->last_tool, json_member(r->p, value, SLICE("format")));
	if (err)
		return err;
	chat_read_deferral(r, value);
	return responses_read_origin(r, form, group, &r->chat->last_tool->origin);
}

/* A namespace's description is added once, to its last tool. */
static int read_namespace(struct chat_reading *r, json_ref value)
{
	struct slice group = chat_member_text(r->p, value, SLICE("name"));
	json_ref tools = json_member(r->p, value, SLICE("tools"));
	const struct chat_tool *before = r->chat->last_tool;
	int err = 0;

	if (group.size > NAMESPACE_BYTES_MAX)
		return chat_read_refuse(
			r, CHAT_INVALID, SLICE("The name of a namespace may have 256 bytes at most."), SLICE("tools"));
	for (json_ref v = chat_first(r->p, tools); v != JSON_NONE && !err; v = json_next(r->p, v))
		err = read_member_tool(r, v, group);
	if (err || r->chat->last_tool == before)
		return err;
	return chat_add_description(r, r->chat->last_tool, SLICE("About all tools with this prefix: "),
		chat_member_text(r->p, value, SLICE("description")));
}

static int read_tool(struct chat_reading *r, json_ref value)
{
	if (slice_equal(chat_member_text(r->p, value, SLICE("type")), SLICE("namespace")))
		return read_namespace(r, value);
	return read_member_tool(r, value, SLICE_NONE);
}

int responses_read_tools(struct chat_reading *r, json_ref value)
{
	return chat_read_tools(r, value, read_tool);
}

static bool has_search(const struct chat *chat)
{
	for (const struct chat_tool *tool = chat->tools; tool; tool = tool->next)
		if (tool->origin && tool->origin->form == CHAT_FORM_SEARCH)
			return true;
	return false;
}

/* Claude takes no function with the name of its search. */
static bool may_search(const struct chat_reading *r)
{
	const struct chat *chat = r->chat;

	for (const struct chat_tool *tool = chat->tools; tool; tool = tool->next)
		if (slice_equal(tool->name, SLICE("web_search")) && !tool->origin)
			return false;
	if (!chat->allowed_tools)
		return chat->tools || (chat->choice != CHAT_CHOICE_NONE && !chat->compacts);
	for (json_ref v = json_first(r->p, chat->allowed_tools); v != JSON_NONE; v = json_next(r->p, v))
		if (responses_names_web_search(r->p, v))
			return true;
	return false;
}

/* An agent offers the search beside its functions in every turn, and must work with a model that has none. */
static void settle_web_search(const struct chat_reading *r)
{
	struct chat *chat = r->chat;

	if (!chat->search->forced && !may_search(r)) {
		chat->search = nullptr;
		chat_drop(chat, SLICE("web_search"));
	} else if (chat->tools && !chat->search->forced) {
		chat->needs |= CHAT_SPARE_SEARCH;
	} else {
		chat_need_search(chat, SLICE("tools"));
	}
}

int responses_settle_tools(const struct chat_reading *r)
{
	struct chat *chat = r->chat;
	int err;

	/* OpenAI's own search is dropped, and without the client's nothing would find a deferred tool. */
	if (chat->tools_unsettled && !has_search(chat))
		for (struct chat_tool *tool = chat->tools; tool; tool = tool->next)
			tool->offer = CHAT_TOOL_OFFERED;
	err = chat_settle_tools(chat);
	if (!chat->tools)
		chat->needs &= ~(uint32_t)CHAT_TOOLS;
	if (chat->search)
		settle_web_search(r);
	chat->only_dropped_tools &= !chat->tools && !chat->search;
	if (chat->only_dropped_tools && chat->choice != CHAT_CHOICE_NONE) /* the model would answer from memory */
		chat_need(chat, CHAT_OWN_TOOLS, SLICE("tools"));
	return err;
}
