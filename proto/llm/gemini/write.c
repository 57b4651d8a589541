/* Writes a chat as a request in Gemini's dialect: tools and options; the conversation is contents.c's. */
#include "proto/llm/gemini/gemini.h"

#include <sys/param.h>

/*
 * Google Search has no options: the model decides whether to search, and how often. So `max_uses`, `user_location` and
 * a forced search, which OpenAI gets, are dropped.
 */
static void write_search_tool(struct chat *chat, struct text *t)
{
	if (chat->choice == CHAT_CHOICE_NONE)
		return;
	text_literal(t, ",\"tools\":[{\"googleSearch\":{}}]");
	if (chat->search->max_uses.data)
		chat_drop(chat, SLICE("max_uses"));
	if (chat->search->user_location.data)
		chat_drop(chat, SLICE("user_location"));
	if (chat->search->forced)
		chat_drop(chat, SLICE("tool_choice"));
}

static void write_tools(struct chat *chat, struct text *t)
{
	bool first = true;

	if (!chat->tools)
		return;
	text_literal(t, ",\"tools\":[{\"functionDeclarations\":[");
	for (const struct chat_tool *tool = chat->tools; tool; tool = tool->next) {
		if (tool->strict.data && tool->strict.data[0] == 't')
			chat_drop(chat, SLICE("strict"));
		text_string(t, first ? "{\"name\":" : ",{\"name\":");
		first = false;
		text_json(t, tool->name);
		chat_write_description(t, tool->description, tool->escaped);
		chat_write_json(t, SLICE("parametersJsonSchema"), tool->parameters);
		text_char(t, '}');
	}
	text_literal(t, "]}]");
}

static void write_choice(struct chat *chat, struct text *t)
{
	static const char *const modes[] = {[CHAT_CHOICE_AUTO] = "AUTO",
		[CHAT_CHOICE_NONE] = "NONE",
		[CHAT_CHOICE_REQUIRED] = "ANY",
		[CHAT_CHOICE_TOOL] = "ANY"};

	if (chat->parallel_tools == 0)
		chat_drop(chat, SLICE("parallel_tool_calls"));
	if (chat->choice == CHAT_CHOICE_UNSAID || !chat->tools)
		return;
	text_append(t, ",\"toolConfig\":{\"functionCallingConfig\":{\"mode\":\"", modes[chat->choice], "\"");
	if (chat->choice == CHAT_CHOICE_TOOL)
		text_append(t, ",\"allowedFunctionNames\":[", QUOTED(chat->choice_name), "]");
	text_literal(t, "}}");
}

static void write_sampling(const struct chat *chat, struct chat_members *m)
{
	static const char *const knobs[CHAT_KNOBS] = {[CHAT_SEED] = "seed",
		[CHAT_TOP_K] = "topK",
		[CHAT_FREQUENCY_PENALTY] = "frequencyPenalty",
		[CHAT_PRESENCE_PENALTY] = "presencePenalty"};

	if (chat->temperature.data)
		text_add(chat_put_member(m, "temperature"), chat->temperature);
	if (chat->top_p.data)
		text_add(chat_put_member(m, "topP"), chat->top_p);
	for (unsigned i = 0; i < CHAT_KNOBS; i++)
		if (chat->knobs[i].data)
			text_add(chat_put_member(m, knobs[i]), chat->knobs[i]);
}

static void write_format(struct chat *chat, struct chat_members *m)
{
	if (chat->format == CHAT_FORMAT_TEXT)
		return;
	text_literal(chat_put_member(m, "responseMimeType"), "\"application/json\"");
	if (chat->format != CHAT_FORMAT_JSON_SCHEMA)
		return;
	text_add(chat_put_member(m, "responseJsonSchema"), chat->schema);
}

static const struct {
	const char *effort, *level;
} efforts[] = {
	{"none", "MINIMAL"},
	{"minimal", "MINIMAL"},
	{"low", "LOW"},
	{"medium", "MEDIUM"},
	{"high", "HIGH"},
	{"xhigh", "XHIGH"},
	{"max", "XHIGH"},
};

/* Few models have the highest level, so only one that is known to have it gets it. */
static struct slice known_level(struct chat *chat, const struct model_traits *traits, struct slice level)
{
	if (!slice_equal(level, SLICE("XHIGH")) || traits->efforts & EFFORT_XHIGH)
		return level;
	chat_drop(chat, SLICE("reasoning_effort"));
	return SLICE("HIGH");
}

/* A budget of 0 turns thinking off, where a model allows that. */
static unsigned budget_tokens(struct chat *chat, const struct model_traits *traits)
{
	unsigned tokens = chat_effort_budget(chat->effort);

	if (chat->thinking.implies_effort && !chat->from_messages && traits->max_budget_tokens)
		tokens = (unsigned)MAX(MIN(chat->thinking.budget_tokens, traits->max_budget_tokens), traits->min_budget_tokens);
	if (tokens || !traits->always_thinks)
		return tokens;
	chat_drop(chat, SLICE("reasoning_effort"));
	return traits->min_budget_tokens;
}

static void write_thinking(struct chat *chat, const struct chat_target *target, struct chat_members *m)
{
	bool none = slice_equal(chat->effort, SLICE("none"));
	size_t i = 0;
	struct text *t;

	while (i < sizeof(efforts) / sizeof(efforts[0]) &&
		!slice_equal(chat->effort, slice_of_string(efforts[i].effort)))
		i++;
	if (i == sizeof(efforts) / sizeof(efforts[0])) {
		if (chat->effort.data)
			chat_drop(chat, SLICE("reasoning_effort"));
		return;
	}
	t = chat_put_member(m, "thinkingConfig");
	if (target->traits.thinking == THINKING_BY_EFFORT)
		text_append(t, "{\"thinkingLevel\":",
			QUOTED(known_level(chat, &target->traits, slice_of_string(efforts[i].level))));
	else
		text_append(t, "{\"thinkingBudget\":", budget_tokens(chat, &target->traits));
	text_string(t, none ? "}" : ",\"includeThoughts\":true}");
}

static void write_options(struct chat *chat, const struct chat_target *target, struct text *t)
{
	struct chat_members m = {.t = t, .name = "generationConfig"};

	if (chat->max_tokens)
		text_i64(chat_put_member(&m, "maxOutputTokens"), chat->max_tokens);
	if (chat->n > 1)
		text_u64(chat_put_member(&m, "candidateCount"), chat->n);
	if (chat->needs & CHAT_IMAGE_OUTPUT)
		text_literal(chat_put_member(&m, "responseModalities"), "[\"TEXT\",\"IMAGE\"]");
	write_sampling(chat, &m);
	if (chat->stop_count)
		chat_write_stops(chat, chat_put_member(&m, "stopSequences"));
	write_format(chat, &m);
	write_thinking(chat, target, &m);
	chat_close_members(&m);
}

int gemini_write_request(
	struct chat *chat, const struct chat_target *target, struct text *body, struct api_problem *problem)
{
	enum { STOPS_MAX = 5 };
	int err;

	if (chat->stop_count > STOPS_MAX)
		return chat_refuse(problem, SLICE("unsupported_feature"),
			SLICE("This model accepts at most 5 stop sequences. Send fewer."), SLICE("stop"));
	if (chat_check_choices(chat, problem) < 0)
		return -EINVAL;
	text_char(body, '{');
	err = gemini_write_contents(chat, target, body, problem);
	if (err)
		return err;
	if (chat->search && chat->tools) /* a tool stands in for the response format */
		return chat_check(chat, ~(uint32_t)(CHAT_JSON_OBJECT | CHAT_JSON_SCHEMA), problem);
	if (chat->search)
		write_search_tool(chat, body);
	write_tools(chat, body);
	write_choice(chat, body);
	write_options(chat, target, body);
	text_add(body, chat->own_members);
	if (chat->user.data)
		chat_drop(chat, SLICE("user"));
	chat_drop_verbosity(chat);
	text_char(body, '}');
	return 0;
}
