/* Writes a chat as a request in Bedrock's dialect: tools and options; the conversation is messages.c's. */
#include "core/json_write.h"
#include "proto/llm/bedrock/bedrock.h"
#include "proto/llm/bedrock/invoke.h"

/* Members that only models of one vendor have go apart from the others; those of Anthropic's are known here. */
static bool is_claude(const struct chat_target *target)
{
	return target->traits.vendor == VENDOR_ANTHROPIC;
}

/* ---- tools -------------------------------------------------------------------------------------------------- */

static void write_tool(struct text *t, const struct chat_tool *tool)
{
	text_literal(json_put(t, NULL), "{\"toolSpec\":{\"name\":");
	text_json(t, tool->name);
	if (!chat_says_nothing(tool->description, tool->escaped))
		chat_write_description(t, tool->description, tool->escaped);
	text_literal(t, ",\"inputSchema\":{\"json\":");
	chat_write_object_schema(tool, t);
	text_char(t, '}');
	if (slice_equal(tool->strict, SLICE("true"))) /* a model without strict tools also refuses `false` */
		text_literal(t, ",\"strict\":true");
	text_literal(t, "}}");
	bedrock_write_cache_point(tool->cache_control, t);
}

/* The distinct names of the calls in the conversation, as far as there is room. */
static unsigned names_of_calls(const struct chat *chat, struct slice *names, unsigned max)
{
	unsigned count = 0;

	for (const struct chat_message *message = chat->messages; message; message = message->next)
		for (const struct chat_part *part = message->parts.first; part && count < max; part = part->next)
			if (part->kind == CHAT_TOOL_CALL && !slices_contain(names, count, part->name))
				names[count++] = part->name;
	return count;
}

static void write_choice(const struct chat *chat, struct text *t)
{
	static const char *const choices[] = {
		[CHAT_CHOICE_AUTO] = "{\"auto\":{}}", [CHAT_CHOICE_REQUIRED] = "{\"any\":{}}"};

	if (chat->choice == CHAT_CHOICE_AUTO || chat->choice == CHAT_CHOICE_REQUIRED)
		chat_write_json(t, SLICE("toolChoice"), slice_of_string(choices[chat->choice]));
	if (chat->choice != CHAT_CHOICE_TOOL)
		return;
	text_append(t, ",\"toolChoice\":{\"tool\":{\"name\":", QUOTED(chat->choice_name), "}}");
}

/*
 * A conversation with calls wants tools, also where the client sends none any more: then they are named as the calls
 * are. "none" is not among the choices: without calls so far it is to have no tools.
 */
static void write_tools(struct chat *chat, struct text *t)
{
	enum { NAMES_MAX = 64 };
	struct slice names[NAMES_MAX];
	unsigned count = names_of_calls(chat, names, NAMES_MAX);
	bool none = chat->choice == CHAT_CHOICE_NONE;

	if (chat->parallel_tools == 0)
		chat_drop(chat, SLICE("parallel_tool_calls"));
	if (none && count && chat->tools)
		chat_drop(chat, SLICE("tool_choice"));
	if (count == 0 && (none || !chat->tools))
		return;
	text_literal(t, ",\"toolConfig\":{\"tools\":[");
	for (const struct chat_tool *tool = chat->tools; tool; tool = tool->next)
		write_tool(t, tool);
	for (unsigned i = 0; i < count && !chat->tools; i++)
		write_tool(t, &(struct chat_tool){.name = names[i]});
	text_char(t, ']');
	if (chat->tools)
		write_choice(chat, t);
	text_char(t, '}');
}

/* ---- options ------------------------------------------------------------------------------------------------ */

/* From 0 to 1 here; of two samplings at once Claude's newer versions take neither. */
static void write_sampling(struct chat *chat, const struct chat_target *target, struct chat_members *m)
{
	bool both = chat->temperature.data && is_claude(target);

	if (chat->temperature.data)
		text_add(chat_put_member(m, "temperature"),
			chat->temperature_number <= 1 ? chat->temperature : SLICE("1"));
	if (chat->temperature.data && chat->temperature_number > 1)
		chat_drop(chat, SLICE("temperature"));
	if (chat->top_p.data && !both)
		text_add(chat_put_member(m, "topP"), chat->top_p);
	else if (chat->top_p.data)
		chat_drop(chat, SLICE("top_p"));
}

/* An older Claude refuses a limit that does not fit beside the prompt. 0: no more fits than Converse's default. */
static int64_t fitting_tokens(const struct chat_target *target, size_t prompt_bytes)
{
	enum { CONVERSE_DEFAULT_TOKENS = 4096, BYTES_PER_TOKEN_MIN = 2 };
	int64_t room = (int64_t)target->traits.max_total_tokens - (int64_t)(prompt_bytes / BYTES_PER_TOKEN_MIN);

	if (!target->traits.max_total_tokens || room >= target->max_tokens_default)
		return target->max_tokens_default;
	return room > CONVERSE_DEFAULT_TOKENS ? room : 0;
}

/*
 * Without a limit, Converse stops Claude after 4,096 tokens, although AWS documents the model's maximum. A budget of
 * thinking was fitted to that maximum. A stored prompt has a limit of its own, and refuses another. 0: none is sent.
 */
static int64_t limit_tokens(const struct chat *chat, const struct chat_target *target, size_t prompt_bytes)
{
	if (chat->max_tokens || !is_claude(target))
		return chat->max_tokens;
	if (chat->thinking.mode == CHAT_THINKS_BY_BUDGET)
		return target->max_tokens_default;
	if (target->keeps_no_limit || slice_contains(target->model, SLICE(":prompt/")))
		return 0;
	return fitting_tokens(target, prompt_bytes);
}

static void write_inference(struct chat *chat, const struct chat_target *target, struct text *t)
{
	struct chat_members m = {.t = t, .name = "inferenceConfig"};
	int64_t limit = limit_tokens(chat, target, t->size);

	if (limit)
		text_i64(chat_put_member(&m, "maxTokens"), limit);
	write_sampling(chat, target, &m);
	chat_drop_blank_stops(chat);
	if (chat->stop_count)
		chat_write_stops(chat, chat_put_member(&m, "stopSequences"));
	chat_close_members(&m);
}

/* Converse's own efforts begin at "low", and a GPT reasons if it gets no effort. */
static bool stops_gpt_reasoning(const struct chat *chat, const struct model_traits *traits)
{
	return traits->vendor == VENDOR_OPENAI && traits->efforts & EFFORT_NONE &&
	       slice_equal(chat->effort, SLICE("none"));
}

/* What a model is told in its maker's own words. */
static void write_additional(struct chat *chat, const struct chat_target *target, struct text *t)
{
	struct chat_members m = {.t = t, .name = "additionalModelRequestFields"};
	const struct slice top_k = chat->knobs[CHAT_TOP_K];

	if (top_k.data && is_claude(target)) {
		text_add(chat_put_member(&m, "top_k"), top_k);
		chat->knobs[CHAT_TOP_K] = slice_of(NULL, 0);
	}
	if (chat->thinking.json.data)
		text_add(chat_put_member(&m, "thinking"), chat->thinking.json);
	if (stops_gpt_reasoning(chat, &target->traits))
		text_literal(chat_put_member(&m, "reasoning"), "{\"effort\":\"none\"}");
	if (target->streams_arguments)
		text_literal(chat_put_member(&m, "anthropic_beta"), "[\"" BETA_STREAMED_ARGUMENTS "\"]");
	chat_close_members(&m);
	chat_write_knobs(chat, NULL, t);
	chat->knobs[CHAT_TOP_K] = top_k; /* a request that outgrows its buffer is written again */
}

/* The schema goes as a text. */
static void write_format(const struct chat *chat, struct chat_members *m)
{
	if (chat->format != CHAT_FORMAT_JSON_SCHEMA)
		return;
	text_add(chat_put_member(m, "textFormat"),
		SLICE("{\"type\":\"json_schema\",\"structure\":{\"jsonSchema\":{\"schema\":"));
	text_json(m->t, chat->schema);
	if (chat->schema_name.size)
		chat_write_text(m->t, SLICE("name"), chat->schema_name);
	text_literal(m->t, "}}}");
}

static void write_output(const struct chat *chat, struct text *t)
{
	struct chat_members m = {.t = t, .name = "outputConfig"};
	LOCAL_TEXT(effort, 24);

	write_format(chat, &m);
	if (chat->effort.data && !slice_equal(chat->effort, SLICE("none"))) {
		text_json(&effort, slice_equal(chat->effort, SLICE("minimal")) ? SLICE("low") : chat->effort);
		if (!effort.full)
			text_add(chat_put_member(&m, "effort"), text_slice(&effort));
	}
	chat_close_members(&m);
}

int bedrock_write_request(
	struct chat *chat, const struct chat_target *target, struct text *body, struct api_problem *problem)
{
	int err;

	text_char(body, '{');
	err = bedrock_write_messages(chat, body, problem);
	if (err)
		return err;
	write_tools(chat, body);
	write_inference(chat, target, body);
	write_additional(chat, target, body);
	write_output(chat, body);
	/* A refusal's category says whether it is billed. Converse ignores a path that the response lacks. */
	if (is_claude(target) && target->traits.thinking == THINKING_ADAPTIVE)
		text_literal(
			body, ",\"additionalModelResponseFieldPaths\":[\"/stop_details\",\"/delta/stop_details\"]");
	if (chat->user.data)
		chat_drop(chat, SLICE("user"));
	chat_drop_verbosity(chat);
	text_char(body, '}');
	return 0;
}
