#include "proto/llm/known/side_calls.h"

#include "proto/llm/chat/chat.h"
#include "proto/llm/known/tools.h"

#include <sys/param.h>

enum { CLAUDE_TRIGGER_TOKENS = 150000 }; /* Anthropic's default */

static uint32_t limit_of(const struct json_parser *json, json_ref object, struct slice key)
{
	json_ref value = json_member(json, object, key);
	int64_t count;

	if (!chat_given(json, value))
		return 0;
	return json_integer(json, value, &count) && count >= 0 ? (uint32_t)MIN(count, INT32_MAX)
							       : SIDE_LIMIT_UNREADABLE;
}

static uint32_t trigger_of(const struct json_parser *json, json_ref object, struct slice key)
{
	uint32_t tokens = limit_of(json, object, key);

	return tokens == SIDE_LIMIT_UNREADABLE ? 0 : tokens;
}

/* Anthropic's entries are objects, and those of routers such as OpenRouter are names. */
static void read_fallback(const struct side_walk *walk, struct slice field, json_ref entry)
{
	const struct json_parser *json = walk->json;
	const struct side_call side = {.kind = SIDE_FALLBACK,
		.field = field,
		.model = json_type(json, entry) == JSON_STRING ? json_string(json, entry)
							       : chat_member_text(json, entry, SLICE("model")),
		.max_tokens = limit_of(json, entry, SLICE("max_tokens")),
		.fast = slice_equal(chat_member_text(json, entry, SLICE("speed")), SLICE("fast"))};

	walk->visit(walk->context, &side);
}

/* Whatever is no list, such as "default", leaves the choice to the provider. */
static void read_fallbacks(const struct side_walk *walk, struct slice field, json_ref list)
{
	if (json_type(walk->json, list) != JSON_ARRAY) {
		walk->visit(walk->context, &(struct side_call){.kind = SIDE_FALLBACK, .field = field});
		return;
	}
	for (json_ref entry = json_first(walk->json, list); entry != JSON_NONE; entry = json_next(walk->json, entry))
		read_fallback(walk, field, entry);
}

static void read_compaction(const struct side_walk *walk, struct slice field, json_ref)
{
	walk->visit(walk->context, &(struct side_call){.kind = SIDE_COMPACTION, .field = field});
}

/* OpenAI's context_management is a list; Anthropic's has one in `edits`. Edits that clear content call no model. */
static void read_context_management(const struct side_walk *walk, struct slice field, json_ref value)
{
	const struct json_parser *json = walk->json;
	bool is_list = json_type(json, value) == JSON_ARRAY;
	json_ref edits = is_list ? value : json_member(json, value, SLICE("edits"));

	for (json_ref edit = chat_first(json, edits); edit != JSON_NONE; edit = json_next(json, edit)) {
		struct side_call side = {.kind = SIDE_COMPACTION, .field = field, .counts_output = is_list};
		json_ref trigger = json_member(json, edit, SLICE("trigger"));

		if (slice_starts_with(chat_member_text(json, edit, SLICE("type")), SLICE("clear_")))
			continue;
		if (is_list)
			side.trigger_tokens = trigger_of(json, edit, SLICE("compact_threshold"));
		else if (chat_given(json, trigger))
			side.trigger_tokens = trigger_of(json, trigger, SLICE("value"));
		else
			side.trigger_tokens = CLAUDE_TRIGGER_TOKENS;
		walk->visit(walk->context, &side);
	}
}

static void read_agents(const struct side_walk *walk, struct slice field, json_ref value)
{
	json_ref enabled = json_member(walk->json, value, SLICE("enabled"));

	if (enabled == JSON_NONE || json_type(walk->json, enabled) != JSON_FALSE)
		walk->visit(walk->context, &(struct side_call){.kind = SIDE_AGENTS, .field = field});
}

/* OpenAI has a text model write an SVG image. */
static void read_author(const struct side_walk *walk, struct slice field, json_ref svg)
{
	struct slice model = chat_member_text(walk->json, svg, SLICE("model"));

	if (model.data)
		walk->visit(walk->context, &(struct side_call){.kind = SIDE_AUTHOR, .field = field, .model = model});
}

/* As a form spells it. */
static void read_author_field(const struct side_walk *walk, struct slice field, json_ref model)
{
	walk->visit(walk->context,
		&(struct side_call){.kind = SIDE_AUTHOR, .field = field, .model = json_string(walk->json, model)});
}

static const struct {
	struct slice name;
	void (*read)(const struct side_walk *walk, struct slice field, json_ref value);
} members[] = {
	{SLICE_INIT("fallbacks"), read_fallbacks},
	{SLICE_INIT("models"), read_fallbacks},
	{SLICE_INIT("compaction"), read_compaction},
	{SLICE_INIT("context_management"), read_context_management},
	{SLICE_INIT("multi_agent"), read_agents},
	{SLICE_INIT("svg"), read_author},
	{SLICE_INIT("svg[model]"), read_author_field},
};

void side_calls_of_members(const struct side_walk *walk)
{
	const struct json_parser *json = walk->json;

	for (json_ref value = json_first(json, 0); value != JSON_NONE; value = json_next(json, value)) {
		struct slice name = json_key(json, value);

		for (size_t i = 0; i < countof(members); i++)
			if (slice_equal(name, members[i].name) && json_type(json, value) != JSON_NULL)
				members[i].read(walk, members[i].name, value);
	}
}

static void read_tool(void *context, const struct json_parser *json, json_ref tool)
{
	const struct side_walk *walk = context;
	enum tool_runner runner = tool_runner_of(json, tool);
	struct side_call side = {.kind = runner == TOOL_ADVISOR ? SIDE_ADVISOR : SIDE_TOOL, .field = SLICE("tools")};

	if (runner != TOOL_ADVISOR && runner != TOOL_PROVIDER)
		return;
	side.model = chat_member_text(json, tool, SLICE("model"));
	side.max_tokens = limit_of(json, tool, SLICE("max_tokens"));
	side.max_uses = limit_of(json, tool, SLICE("max_uses"));
	if (side.model.data || runner == TOOL_ADVISOR)
		walk->visit(walk->context, &side);
	read_author(walk, side.field, json_member(json, tool, SLICE("svg")));
}

void side_calls_of_tools(const struct side_walk *walk)
{
	struct side_walk context = *walk;

	tools_walk(&(struct tool_walk){walk->json, read_tool, &context, NULL});
}
