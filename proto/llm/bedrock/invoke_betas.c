/* The betas that Bedrock takes. They are those that Claude Code 2.1.358 and LiteLLM 1.115.1 send to it. */
#include "proto/llm/bedrock/invoke.h"

#include "core/arena_text.h"

#define BETA_SAFEGUARDS "dangerous-tool-use-2026-09-03"
#define BETA_TOOL_SEARCH "tool-search-tool-2025-10-19"

enum generation { ANY_CLAUDE, SINCE_3_7, SINCE_4_7, SINCE_4_8 };

static const struct {
	struct slice name;
	enum generation models;
} known_betas[] = {
	{SLICE_INIT(BETA_SAFEGUARDS), ANY_CLAUDE},
	{SLICE_INIT(BETA_STREAMED_ARGUMENTS), SINCE_3_7},
	{SLICE_INIT(BETA_TOOL_SEARCH), SINCE_3_7},
	{SLICE_INIT("afk-mode-2026-01-31"), SINCE_3_7},
	{SLICE_INIT("compact-2026-01-12"), SINCE_3_7},
	{SLICE_INIT("compact-2026-09-04"), SINCE_3_7},
	{SLICE_INIT("computer-use-2025-01-24"), SINCE_3_7},
	{SLICE_INIT("computer-use-2025-11-24"), SINCE_3_7},
	{SLICE_INIT("context-1m-2025-08-07"), SINCE_3_7},
	{SLICE_INIT("context-management-2025-06-27"), SINCE_3_7},
	{SLICE_INIT("effort-2025-11-24"), SINCE_3_7},
	{SLICE_INIT("inline-tools-2026-09-15"), SINCE_4_8},
	{SLICE_INIT("interleaved-thinking-2025-05-14"), SINCE_3_7},
	{SLICE_INIT("mid-conversation-output-config-2026-07-01"), SINCE_4_8},
	{SLICE_INIT("mid-conversation-tool-changes-2026-07-01"), SINCE_3_7},
	{SLICE_INIT("per-turn-control-2026-07-01"), SINCE_4_8},
	{SLICE_INIT("thinking-binding-controls-2026-08-01"), SINCE_3_7},
	{SLICE_INIT("thinking-display-updates-2026-08-18"), SINCE_3_7},
	{SLICE_INIT("thinking-token-count-2026-05-13"), SINCE_4_7},
};

static enum generation generation_of(const struct model_traits *traits)
{
	if (traits->system_in_place)
		return SINCE_4_8;
	if (traits->hides_thinking)
		return SINCE_4_7;
	return traits->thinking == THINKING_NEVER ? ANY_CLAUDE : SINCE_3_7;
}

static bool has_safeguards(const struct invoke_request *request)
{
	return chat_member_json(request->json, 0, SLICE("safeguards")).data != NULL;
}

/* NULL data: the beta is not sent. */
static struct slice name_at_bedrock(const struct invoke_request *request, struct slice beta)
{
	if (invoke_is_extra(request->extra_betas, beta))
		return beta;
	if (slice_equal(beta, SLICE(BETA_SAFEGUARDS)) && !has_safeguards(request)) /* older models refuse it alone */
		return SLICE_NONE;
	if (slice_starts_with(beta, SLICE("advanced-tool-use-")))
		beta = SLICE(BETA_TOOL_SEARCH);
	for (size_t i = 0; i < countof(known_betas); i++)
		if (slice_equal(beta, known_betas[i].name) && generation_of(request->traits) >= known_betas[i].models)
			return beta;
	return SLICE_NONE;
}

static void add_beta(const struct invoke_request *request, struct slice asked, struct text *list)
{
	struct slice sent = name_at_bedrock(request, asked);

	if (!sent.data && asked.size)
		invoke_note_dropped(request, asked);
	if (!sent.data || slice_lists(text_slice(list), '"', sent))
		return;
	list->full |= !arena_text_reserve(request->notes->arena, list, sent.size + strlen(",\"\""));
	text_append(list, list->size ? ",\"" : "\"", sent, "\"");
}

/* Clients that were written for Bedrock list their betas in the body. */
static json_ref first_beta_in_body(const struct json_parser *json)
{
	return chat_first(json, json_member(json, 0, SLICE("anthropic_beta")));
}

struct slice invoke_list_betas(const struct invoke_request *request)
{
	enum { USUAL_BYTES = 512 };
	const struct json_parser *json = request->json;
	struct text list = arena_text(request->notes->arena, USUAL_BYTES);

	for (struct slice rest = request->asked_betas; rest.size;)
		add_beta(request, slice_trim(slice_cut(&rest, ',')), &list);
	for (json_ref beta = first_beta_in_body(json); beta != JSON_NONE; beta = json_next(json, beta))
		add_beta(request, json_string(json, beta), &list);
	if (has_safeguards(request))
		add_beta(request, SLICE(BETA_SAFEGUARDS), &list);
	if (request->streams_arguments)
		add_beta(request, SLICE(BETA_STREAMED_ARGUMENTS), &list);
	return text_or(&list, SLICE_NONE);
}

/*
 * Claude sends a tool's argument in one piece, unless a tool has `eager_input_streaming` or the client sends the beta
 * for fine-grained streaming. In either case the gateway sends that beta, which applies to all tools, also through
 * Converse. A model that refuses the beta is called without it.
 */
static bool is_eager(const struct json_parser *json, json_ref tool)
{
	return json_is(json, json_member(json, tool, SLICE("eager_input_streaming")), JSON_TRUE);
}

bool bedrock_asks_for_streamed_arguments(const struct json_parser *json, struct slice betas)
{
	json_ref tools = json_member(json, 0, SLICE("tools"));

	for (json_ref tool = chat_first(json, tools); tool != JSON_NONE; tool = json_next(json, tool))
		if (is_eager(json, tool) || is_eager(json, json_member(json, tool, SLICE("function"))) ||
			is_eager(json, json_member(json, tool, SLICE("custom"))))
			return true;
	return slice_contains(betas, SLICE(BETA_STREAMED_ARGUMENTS)) ||
	       slice_contains(chat_member_json(json, 0, SLICE("anthropic_beta")), SLICE(BETA_STREAMED_ARGUMENTS));
}
