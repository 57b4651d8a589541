/* Which Messages stay with Converse. It either serves them, or lacks the capability and leaves them to a fallback. */
#include "proto/llm/bedrock/invoke.h"

#include "proto/llm/known/tools.h"

bool bedrock_is_converse_field(struct slice name)
{
	static const char *const names[] = {"additionalModelRequestFields", "additionalModelResponseFieldPaths",
		"guardrailConfig", "inferenceConfig", "outputConfig", "performanceConfig", "promptVariables",
		"requestMetadata", "serviceTier", "toolConfig", NULL};

	return slice_is_among(name, names);
}

/* Leaving one of these out would change the answer or the bill. Translation moves a cache mark to the last block. */
static bool is_indispensable(const struct json_parser *json, json_ref member)
{
	static const char *const names[] = {"cache_control", "container", "mcp_servers", "thread", NULL};
	struct slice name = json_key(json, member);

	if (!chat_given(json, member) || (json_is(json, member, JSON_ARRAY) && !json_count(json, member)))
		return false;
	return slice_is_among(name, names) || bedrock_is_converse_field(name);
}

/* Converse also reads documents other than PDFs. */
static bool takes_sources(const struct chat_parts *parts)
{
	for (const struct chat_part *part = parts->first; part; part = part->next) {
		if (part->url.size || !takes_sources(&part->content))
			return false;
		if (part->kind == CHAT_FILE && part->data.size &&
			!slice_equal_nocase(part->media_type, SLICE("application/pdf")))
			return false;
	}
	return true;
}

/* The search for tools is the only tool that Bedrock runs itself. */
static bool takes_tools(const struct json_parser *json)
{
	json_ref tools = json_member(json, 0, SLICE("tools"));

	for (json_ref tool = chat_first(json, tools); tool != JSON_NONE; tool = json_next(json, tool))
		if (tool_runner_of(json, tool) == TOOL_PROVIDER &&
			!slice_starts_with(chat_member_text(json, tool, SLICE("type")), SLICE("tool_search_")))
			return false;
	return true;
}

bool invoke_takes_request(const struct json_parser *json, const struct chat *chat, const struct strings *extra_fields)
{
	if (chat->needs & CHAT_WEB_SEARCH || (chat->needs & CHAT_OWN_TOOLS && !takes_tools(json)))
		return false;
	for (json_ref member = json_first(json, 0); member != JSON_NONE; member = json_next(json, member))
		if (is_indispensable(json, member) && !invoke_is_extra(extra_fields, json_key(json, member)))
			return false;
	if (!(chat->needs & (CHAT_VISION | CHAT_FILES)))
		return true;
	for (const struct chat_message *message = chat->messages; message; message = message->next)
		if (!takes_sources(&message->parts))
			return false;
	return true;
}
