/* Reads a request to the Responses API into the form of a chat: all but its input and its tools. */
#include "proto/llm/responses/responses.h"

static int read_text(struct chat_reading *r, json_ref value)
{
	json_ref format = json_member(r->p, value, SLICE("format"));

	if (json_type(r->p, value) != JSON_OBJECT)
		return chat_read_refuse(r, CHAT_MISTYPED, SLICE("'text' has to be an object."), SLICE("text"));
	r->chat->verbosity = chat_member_text(r->p, value, SLICE("verbosity"));
	r->chat->verbosity_param = SLICE("text.verbosity");
	return chat_given(r->p, format) ? chat_openai_read_format(r, format, format, SLICE("text.format")) : 0;
}

static int read_reasoning(struct chat_reading *r, json_ref value)
{
	if (json_type(r->p, value) != JSON_OBJECT)
		return chat_read_refuse(
			r, CHAT_MISTYPED, SLICE("'reasoning' has to be an object."), SLICE("reasoning"));
	if (!r->chat->effort.data) /* an item of the input may have changed it */
		r->chat->effort = chat_member_text(r->p, value, SLICE("effort"));
	/* A provider's thinking is shown as it comes, whatever summary was asked for. */
	if (chat_given(r->p, json_member(r->p, value, SLICE("summary"))))
		chat_drop(r->chat, SLICE("reasoning.summary"));
	return 0;
}

/* Most of what can be included is told anyway or belongs to tools that are dropped. */
static int read_include(struct chat_reading *r, json_ref value)
{
	for (json_ref v = chat_first(r->p, value); v != JSON_NONE; v = json_next(r->p, v))
		if (json_type(r->p, v) == JSON_STRING &&
			slice_equal(json_string(r->p, v), SLICE("message.output_text.logprobs")))
			chat_need(r->chat, CHAT_LOGPROBS, SLICE("include"));
	return 0;
}

static int read_truncation(struct chat_reading *r, json_ref value)
{
	if (json_type(r->p, value) != JSON_STRING || !slice_equal(json_string(r->p, value), SLICE("disabled")))
		chat_drop(r->chat, SLICE("truncation"));
	return 0;
}

/* The tools are read before these two. */
static int read_choice(struct chat_reading *r, json_ref value)
{
	if (!r->chat->search || !responses_names_web_search(r->p, value))
		return chat_openai_read_choice(r, value);
	r->chat->search->forced = true;
	return 0;
}

static int read_max_tool_calls(struct chat_reading *r, json_ref value)
{
	if (r->chat->search)
		return chat_read_number(r, value, &r->chat->search->max_uses);
	chat_drop(r->chat, r->field);
	return 0;
}

/* What is not in this table is chat_openai_read_option()'s. */
static const struct chat_field fields[] = {
	{.name = "instructions"}, {.name = "tools"}, /* read first */
	{"input", responses_read_input, 0}, {"tool_choice", read_choice, 0}, {"max_tool_calls", read_max_tool_calls, 0},
	{"text", read_text, 0}, {"reasoning", read_reasoning, 0}, {"max_output_tokens", chat_read_limit, 0},
	{"include", read_include, 0}, {"truncation", read_truncation, 0}, {"conversation", NULL, CHAT_OWN_OPTIONS},
	{"prompt", NULL, CHAT_OWN_OPTIONS}, {.name = "store"},  /* the gateway keeps conversations itself */
	{.name = "previous_response_id"}, {.name = "metadata"}, /* the answer repeats it */
	{.name = RESPONSES_INTERACTIONS_MEMBER},
};

/* Before the input, wherever it stands in the document. */
static int read_instructions(struct chat_reading *r)
{
	json_ref instructions = json_member(r->p, 0, SLICE("instructions"));
	struct chat_message *message;

	if (!chat_given(r->p, instructions))
		return 0;
	if (json_type(r->p, instructions) != JSON_STRING)
		return chat_read_refuse(
			r, CHAT_MISTYPED, SLICE("'instructions' has to be a string."), SLICE("instructions"));
	message = chat_add_message(r->chat, CHAT_SYSTEM);
	return message ? chat_read_string(r, &message->parts, CHAT_TEXT, instructions) : r->chat->err;
}

/* What an answer repeats of its request, and what it says where the request did not: OpenAI's defaults. */
static const struct {
	struct slice name, unsaid;
} echoed[] = {
	{SLICE("instructions"), SLICE("null")},
	{SLICE("max_output_tokens"), SLICE("null")},
	{SLICE("metadata"), SLICE("{}")},
	{SLICE("parallel_tool_calls"), SLICE("true")},
	{SLICE("reasoning"), SLICE("{\"effort\":null,\"summary\":null}")},
	{SLICE("temperature"), SLICE("1")},
	{SLICE("text"), SLICE("{\"format\":{\"type\":\"text\"}}")},
	{SLICE("tool_choice"), SLICE("\"auto\"")},
	{SLICE("tools"), SLICE("[]")},
	{SLICE("top_p"), SLICE("1")},
	{SLICE("truncation"), SLICE("\"disabled\"")},
};

enum { ECHOED = sizeof(echoed) / sizeof(echoed[0]) };

static int keep_echo(struct chat_reading *r)
{
	struct slice values[ECHOED];
	size_t size = 0;
	struct text echo;

	for (size_t i = 0; i < ECHOED; i++) {
		values[i] = chat_member_json(r->p, 0, echoed[i].name);
		if (!values[i].data)
			values[i] = echoed[i].unsaid;
		size += echoed[i].name.size + values[i].size + 4;
	}
	echo = text_over(arena_alloc(r->chat->arena, size), size);
	if (!echo.data)
		return -ENOMEM;
	for (size_t i = 0; i < ECHOED; i++)
		chat_write_json(&echo, echoed[i].name, values[i]);
	for (size_t i = 0; i < echo.size; i++)
		if (echo.data[i] == '\n' || echo.data[i] == '\r')
			echo.data[i] = ' '; /* an event of a stream is one line; strings hold none of these */
	r->chat->echo = text_slice(&echo);
	return 0;
}

/* The tools stay, since the history has their calls and the provider has cached them. */
static void ask_for_plain_text(struct chat *chat)
{
	chat->choice = chat->tools ? CHAT_CHOICE_NONE : CHAT_CHOICE_UNSAID;
	chat->format = CHAT_FORMAT_TEXT;
	chat->needs &= ~(uint32_t)(CHAT_FORCED_TOOLS | CHAT_JSON_OBJECT | CHAT_JSON_SCHEMA);
	chat->needs &= ~(uint32_t)(CHAT_WEB_SEARCH | CHAT_SEARCH_OPTIONS);
	if (!(chat->needs & CHAT_SPARE_SEARCH))
		chat->search = nullptr;
	if (chat->only_dropped_tools)
		chat->needs &= ~(uint32_t)CHAT_OWN_TOOLS;
	chat->only_dropped_tools = false;
}

int responses_ask_for_summary(struct chat *chat, struct api_problem *problem)
{
	struct chat_reading r = {.chat = chat, .problem = problem};

	ask_for_plain_text(chat);
	chat->needs &= ~(uint32_t)CHAT_PREFILL;
	return chat_read_end(&r, chat->compacts ? 0 : responses_add_summary_request(&r), SLICE("input"));
}

int responses_read_request(const struct json_parser *p, struct chat *chat, struct api_problem *problem)
{
	struct chat_reading r = {.p = p, .chat = chat, .problem = problem};
	json_ref tools = json_member(p, 0, SLICE("tools"));
	int err = read_instructions(&r);

	if (!err && chat_given(p, tools)) /* those that come with the input follow them */
		err = responses_read_tools(&r, tools);
	if (!err)
		err = chat_read_fields(&r, 0, fields, sizeof(fields) / sizeof(fields[0]), chat_openai_read_option);
	if (!err)
		err = responses_settle_tools(&r);
	if (!err && chat->compacts)
		ask_for_plain_text(chat);
	if (!err)
		err = keep_echo(&r);
	return chat_read_end(&r, err, SLICE("input"));
}
