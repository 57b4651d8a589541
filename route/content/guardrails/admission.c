/* The guardrails that only allow or block: size, language, deny patterns and tools. Every level has to agree. */
#include "route/content/guardrails/guard.h"

#include "core/glob_list.h"
#include "core/kconfig.h"
#include "core/utf8.h"
#include "proto/llm/chat/chat.h"
#include "proto/llm/known/tools.h"
#include "proto/language/language.h"
#include "route/routing/deployments/allowed.h"

enum { SAMPLE_BYTES = 2048 };
enum { TOOL_BYTES = 16 }; /* what checking a tool counts as, besides its name */
enum { GLOB_STEPS_PER_SEARCHED_BYTE = 64 };

static bool is_allowed(const struct strings *globs, struct slice name)
{
	return globs->count == 0 || glob_match_any(globs, name);
}

void guard_check_size(struct guard *guard, size_t body_bytes)
{
	for (unsigned i = 0; i < guard->policy.level_count && !guard_refuses(guard); i++) {
		uint32_t most = guard->policy.levels[i]->max_input_bytes;
		LOCAL_TEXT(number, sizeof("4294967295"));

		if (!most || body_bytes <= most)
			continue;
		text_u64(&number, most);
		guard_block(guard, "size", "The body may have ", text_slice(&number), " bytes at most. Send less.");
		guard_name_rule(guard, i, "max_input_bytes", -1);
	}
}

/* ---- language ---- */

/* Skips strings without a space or a non-ASCII character: they are names, URLs or base64. */
static void add_words(struct text *sample, struct slice string)
{
	size_t size = utf8_cut(string, sample->capacity - sample->size).size;
	bool has_words = false;

	for (size_t i = 0; i < size && !has_words; i++)
		has_words = string.data[i] == ' ' || string.data[i] & 0x80;
	if (!has_words)
		return;
	text_append(sample, slice_of(string.data, size), " ");
}

static void add_strings(struct text *sample, const struct json_parser *json, json_ref value)
{
	if (slice_equal(chat_member_text(json, value, SLICE("type")), SLICE("tool_result")) ||
		slice_equal(json_key(json, value), SLICE("functionResponse")))
		return;
	if (json_type(json, value) == JSON_STRING)
		add_words(sample, json_string(json, value));
	for (json_ref inner = json_first(json, value); inner != JSON_NONE && !sample->full;
		inner = json_next(json, inner))
		add_strings(sample, json, inner);
}

/* Returns the last user message, or the whole value if it has none. */
static json_ref latest_words(const struct json_parser *json, json_ref value)
{
	json_ref latest = value;

	for (json_ref message = json_first(json, value); message != JSON_NONE; message = json_next(json, message))
		if (slice_equal(chat_member_text(json, message, SLICE("role")), SLICE("user")))
			latest = message;
	return latest;
}

void guard_check_language(struct guard *guard, const struct json_parser *body)
{
	static const struct slice members[] = {SLICE_INIT("messages"), SLICE_INIT("input"), SLICE_INIT("contents"),
		SLICE_INIT("prompt"), SLICE_INIT("query"), SLICE_INIT("items")};
	char memory[SAMPLE_BYTES + 8] = ""; /* CLD2 reads the character after the end */
	struct text sample = text_over(memory, SAMPLE_BYTES);
	struct slice code;

	for (size_t i = 0; i < countof(members); i++) {
		json_ref value = json_member(body, 0, members[i]);

		if (value != JSON_NONE)
			add_strings(&sample, body, latest_words(body, value));
	}
	code = slice_of_string(CONFIG(HYPERSCAN) ? language_of(memory, sample.size) : NULL);
	for (unsigned i = 0; code.data && i < guard->policy.level_count && !guard_refuses(guard); i++) {
		if (is_allowed(&guard->policy.levels[i]->languages, code))
			continue;
		guard_block(guard, "language", "The language '", code, "' is not accepted here. Write in another.");
		guard_name_rule(guard, i, "languages", -1);
	}
}

/* ---- deny patterns and tools ---- */

void guard_check_denied(struct guard *guard, struct slice text)
{
	for (unsigned i = 0; i < guard->policy.level_count && !guard_refuses(guard); i++) {
		const struct patterns *denied = guard->policy.levels[i]->deny_patterns.compiled;
		int result = denied ? pii_contains(&guard->tools->scanner, denied, text) : 0;

		if (result < 0)
			guard_refuse(guard, api_error_no_memory());
		if (result <= 0)
			continue;
		guard_block(guard, "deny_pattern", "The request has text that is not allowed here.", SLICE_NONE, "");
		guard_name_rule(guard, i, "deny_patterns", result - 1);
	}
}

void guard_check_tool(struct guard *guard, struct slice name)
{
	for (unsigned i = 0; i < guard->policy.level_count && !guard_refuses(guard); i++) {
		const struct strings *allowed = &guard->policy.levels[i]->allowed_tools;

		if (!guard_may_search(guard, glob_list_steps(allowed, name.size) / GLOB_STEPS_PER_SEARCHED_BYTE))
			return;
		if (is_allowed(allowed, name))
			continue;
		guard_block(guard, "tool", "The tool '", name, "' is not allowed here.");
		guard_name_rule(guard, i, "allowed_tools", -1);
	}
}

static void check_offered_name(struct guard *guard, struct slice name)
{
	if (guard_may_search(guard, TOOL_BYTES + name.size))
		guard_check_tool(guard, name);
}

/* Providers differ in which name they read, so check them all. A provider's own tool may have only a type. */
static void check_offered(void *context, const struct json_parser *json, json_ref tool)
{
	struct guard *guard = context;
	const json_ref holders[] = {
		tool, json_member(json, tool, SLICE("function")), json_member(json, tool, SLICE("custom"))};
	bool named = false;

	for (size_t i = 0; i < countof(holders); i++) {
		struct slice name = chat_member_text(json, holders[i], SLICE("name"));

		if (name.data)
			check_offered_name(guard, name);
		named |= name.data != NULL;
	}
	if (!named || tool_is_member(json, tool))
		check_offered_name(guard, tool_type_of(json, tool));
}

void guard_check_offered_tools(struct guard *guard, const struct json_parser *request)
{
	static const struct slice lists[] = {SLICE_INIT("functions"), SLICE_INIT("mcp_servers")};

	if (chat_given(request, json_member(request, 0, SLICE("web_search_options"))))
		guard_check_tool(guard, SLICE("web_search"));
	tools_walk(&(struct tool_walk){request, check_offered, guard, NULL});
	for (size_t i = 0; i < countof(lists); i++) {
		json_ref list = json_member(request, 0, lists[i]);

		for (json_ref tool = chat_first(request, list); tool != JSON_NONE; tool = json_next(request, tool))
			check_offered(guard, request, tool);
	}
}
