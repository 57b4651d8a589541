/* Reads a request in OpenAI's dialect (chat completions) into the form of a chat. */
#include "proto/llm/openai/chat.h"
#include "proto/llm/chat/search.h"
#include "proto/llm/openai/custom.h"

#include "core/arena_text.h"

#include <limits.h>

/* ---- tools -------------------------------------------------------------------------------------------------- */

/* Mistral's clients leave the type out, of a tool and of a choice. */
static bool is_function(const struct json_parser *p, json_ref value)
{
	struct slice type = chat_member_text(p, value, SLICE("type"));

	return type.data ? slice_equal(type, SLICE("function")) : json_member(p, value, SLICE("function")) != JSON_NONE;
}

/* What chat completions nest under `key`, the other APIs have in the holder itself. */
static json_ref nested_or_flat(const struct json_parser *p, json_ref holder, struct slice key)
{
	json_ref nested = json_member(p, holder, key);

	return nested == JSON_NONE ? holder : nested;
}

/* A client's tool as Messages or the Responses API has it. */
static bool is_flat_tool(const struct json_parser *p, json_ref tool)
{
	return json_member(p, tool, SLICE("function")) == JSON_NONE && json_member(p, tool, SLICE("name")) != JSON_NONE &&
	       (chat_is_type(p, tool, "function") || chat_is_type(p, tool, "custom") ||
		       json_member(p, tool, SLICE("input_schema")) != JSON_NONE);
}

bool chat_openai_is_mixed(const struct json_parser *p, json_ref tools)
{
	for (json_ref tool = json_first(p, tools); tool != JSON_NONE; tool = json_next(p, tool))
		if (is_flat_tool(p, tool))
			return true;
	/* The first result of a tool shows the form of the history. A chat's has a third member. */
	for (json_ref m = chat_first(p, json_member(p, 0, SLICE("messages"))); m != JSON_NONE && json_count(p, m) <= 2;
		m = json_next(p, m))
		if (chat_is_type(p, chat_first(p, json_member(p, m, SLICE("content"))), "tool_result"))
			return true;
	return false;
}

/* A stream holds one custom call at a time, so only a provider of this dialect can give several answers with them. */
static int read_custom(struct chat_reading *r, json_ref custom)
{
	json_ref grammar = nested_or_flat(r->p, json_member(r->p, custom, SLICE("format")), SLICE("grammar"));
	struct slice n = chat_member_json(r->p, 0, SLICE("n"));
	int err = chat_read_tool(r, custom, SLICE("parameters"));

	if (n.data && !slice_equal(n, SLICE("1")))
		chat_need(r->chat, CHAT_OWN_TOOLS, SLICE("tools"));
	if (!err)
		err = chat_make_custom(r, r->chat->last_tool, grammar);
	return err ? err : chat_read_origin(r, CHAT_FORM_CUSTOM, SLICE_NONE, &r->chat->last_tool->origin);
}

static int read_tool(struct chat_reading *r, json_ref value)
{
	bool is_anthropics = json_member(r->p, value, SLICE("input_schema")) != JSON_NONE;
	int err;

	if (!is_anthropics && chat_is_type(r->p, value, "custom"))
		return read_custom(r, nested_or_flat(r->p, value, SLICE("custom")));
	if (!is_anthropics && !is_function(r->p, value)) {
		chat_need(r->chat, CHAT_OWN_TOOLS, SLICE("tools"));
		return 0;
	}
	err = chat_read_tool(r, nested_or_flat(r->p, value, SLICE("function")),
		is_anthropics ? SLICE("input_schema") : SLICE("parameters"));
	if (!err)
		r->chat->last_tool->cache_control = chat_member_json(r->p, value, SLICE("cache_control"));
	return err;
}

static int read_tools(struct chat_reading *r, json_ref value)
{
	return chat_read_tools(r, value, read_tool);
}

/* False: it is no choice of the type allowed_tools, or a malformed one. Fitting leaves out the other tools. */
static bool read_allowed_tools(struct chat_reading *r, json_ref choice)
{
	json_ref allowed = nested_or_flat(r->p, choice, SLICE("allowed_tools"));
	json_ref tools = json_member(r->p, allowed, SLICE("tools"));
	bool required = slice_equal(chat_member_text(r->p, allowed, SLICE("mode")), SLICE("required"));

	if (!chat_is_type(r->p, choice, "allowed_tools") || !json_is(r->p, tools, JSON_ARRAY))
		return false;
	r->chat->allowed_tools = tools;
	r->chat->choice = required ? CHAT_CHOICE_REQUIRED : CHAT_CHOICE_AUTO;
	return true;
}

/* Copilot CLI's `validated` becomes `auto`. */
int chat_openai_read_choice(struct chat_reading *r, json_ref value)
{
	struct slice word = json_type(r->p, value) == JSON_STRING ? json_string(r->p, value)
								  : chat_member_text(r->p, value, SLICE("type"));
	bool custom = chat_is_type(r->p, value, "custom");
	struct chat *chat = r->chat;

	if (slice_equal(word, SLICE("auto")) || slice_equal(word, SLICE("validated"))) { /* Gemini's */
		chat->choice = CHAT_CHOICE_AUTO;
	} else if (slice_equal(word, SLICE("none"))) {
		chat->choice = CHAT_CHOICE_NONE;
	} else if (slice_equal(word, SLICE("required")) || slice_equal(word, SLICE("any"))) { /* Mistral's, Anthropic's */
		chat->choice = CHAT_CHOICE_REQUIRED;
	} else if (is_function(r->p, value) || custom || chat_is_type(r->p, value, "tool")) {
		json_ref tool = nested_or_flat(r->p, value, custom ? SLICE("custom") : SLICE("function"));

		chat->choice = CHAT_CHOICE_TOOL;
		chat->choice_name = chat_member_text(r->p, tool, SLICE("name"));
		if (!chat->choice_name.size)
			return chat_read_refuse(
				r, CHAT_INVALID, SLICE("'tool_choice' names no function."), SLICE("tool_choice"));
	} else if (json_type(r->p, value) == JSON_OBJECT) {
		if (!read_allowed_tools(r, value))
			chat_need(chat, CHAT_OWN_TOOLS, SLICE("tool_choice"));
	} else {
		return chat_read_refuse(r, CHAT_INVALID,
			SLICE("'tool_choice' has to be auto, none, required, or an object that names a function."),
			SLICE("tool_choice"));
	}
	if (chat_forces_tool(chat) &&
		!chat->allowed_tools) /* untranslated, that list has never needed the capability */
		chat_need(chat, CHAT_FORCED_TOOLS, SLICE("tool_choice"));
	if (chat_is_true(r->p, json_member(r->p, value, SLICE("disable_parallel_tool_use"))))
		chat->parallel_tools = 0;
	return 0;
}

/* ---- options ------------------------------------------------------------------------------------------------ */

static int read_parallel(struct chat_reading *r, json_ref value)
{
	r->chat->parallel_tools = json_type(r->p, value) == JSON_TRUE;
	return 0;
}

static int read_schema(struct chat_reading *r, json_ref schema, struct slice param)
{
	struct chat *chat = r->chat;

	chat->format = CHAT_FORMAT_JSON_SCHEMA;
	chat->schema_name = chat_member_text(r->p, schema, SLICE("name"));
	chat->schema_description = chat_member_text(r->p, schema, SLICE("description"));
	chat->schema = chat_member_json(r->p, schema, SLICE("schema"));
	chat->schema_value = json_member(r->p, schema, SLICE("schema"));
	chat->schema_strict = chat_member_json(r->p, schema, SLICE("strict"));
	chat_need(chat, CHAT_JSON_SCHEMA, param);
	if (!chat->schema.data || chat->schema.data[0] != '{')
		return chat_read_refuse(
			r, CHAT_INVALID, SLICE("A format of type json_schema needs a schema: an object."), param);
	return 0;
}

int chat_openai_read_format(struct chat_reading *r, json_ref format, json_ref schema, struct slice param)
{
	struct slice type = chat_member_text(r->p, format, SLICE("type"));

	if (slice_equal(type, SLICE("text")))
		return 0;
	if (slice_equal(type, SLICE("json_object"))) {
		r->chat->format = CHAT_FORMAT_JSON_OBJECT;
		chat_need(r->chat, CHAT_JSON_OBJECT, param);
		return 0;
	}
	if (slice_equal(type, SLICE("json_schema")))
		return read_schema(r, schema, param);
	return chat_read_refuse(
		r, CHAT_INVALID, SLICE("The type of this format has to be text, json_object or json_schema."), param);
}

static int read_format(struct chat_reading *r, json_ref value)
{
	json_ref schema = json_member(r->p, value, SLICE("json_schema"));

	return chat_openai_read_format(r, value, schema, SLICE("response_format"));
}

static int read_effort(struct chat_reading *r, json_ref value)
{
	if (json_type(r->p, value) != JSON_STRING)
		return chat_read_refuse(r, CHAT_MISTYPED, SLICE("The effort has to be a string."), r->field);
	r->chat->effort = json_string(r->p, value);
	r->chat->thinking.implies_effort = false;
	return 0;
}

/* Thinking that is only switched on or off, unless the request says how much. */
static int read_switch(struct chat_reading *r, json_ref value)
{
	bool is_off = json_type(r->p, value) == JSON_FALSE || chat_is_type(r->p, value, "disabled");
	bool is_on = json_type(r->p, value) == JSON_TRUE || chat_is_type(r->p, value, "enabled");

	if (is_off && slice_equal(r->field, SLICE("include_thoughts")))
		r->chat->hides_thoughts = true;
	else if (!is_off && !is_on)
		chat_drop(r->chat, r->field);
	else if (!r->chat->effort.data)
		r->chat->effort = is_off ? SLICE("none") : SLICE("medium");
	return 0;
}

static int read_exclude(struct chat_reading *r, json_ref value)
{
	r->chat->hides_thoughts |= json_type(r->p, value) == JSON_TRUE;
	return 0;
}

/* Google's 0 is no thinking, and its -1 leaves the amount to the model. */
static int read_budget(struct chat_reading *r, json_ref value)
{
	struct slice json;
	int64_t tokens;

	if (!json_integer(r->p, value, &tokens))
		return chat_read_refuse(r, CHAT_MISTYPED, SLICE("The budget of thinking has to be an integer."), r->field);
	r->chat->effort = tokens > 0 ? chat_budget_effort(tokens) : tokens ? SLICE("medium") : SLICE("none");
	if (tokens <= 0)
		return 0;
	json = arena_format(r->chat->arena, SLICE_NONE, "{\"type\":\"enabled\",\"budget_tokens\":%lld}", (long long)tokens);
	r->chat->thinking = (struct chat_thinking){json, CHAT_THINKS_BY_BUDGET, tokens, .implies_effort = true};
	return json.data ? 0 : -ENOMEM;
}

/* Anthropic's. Other makers have its `type` without a budget, and LiteLLM has Google's 0 and -1. */
static int read_thinking(struct chat_reading *r, json_ref value)
{
	chat_read_thinking(r->chat, r->p, value);
	if (r->chat->thinking.mode == CHAT_THINKS_BY_BUDGET && r->chat->thinking.budget_tokens <= 0) {
		r->chat->thinking = (struct chat_thinking){0};
		return read_budget(r, json_member(r->p, value, SLICE("budget_tokens")));
	}
	if (r->chat->thinking.mode != CHAT_THINKS_UNSAID)
		return 0;
	r->chat->thinking.json = SLICE_NONE;
	return read_switch(r, value);
}

/* OpenRouter's `reasoning` and Google's `extra_body.google.thinking_config`. */
static int read_reasoning(struct chat_reading *r, json_ref value)
{
	static const struct chat_field members[] = {{"google", read_reasoning, 0}, {"effort", read_effort, 0},
		{"max_tokens", read_budget, 0}, {"enabled", read_switch, 0}, {"thinking_config", read_reasoning, 0},
		{"thinking_level", read_effort, 0}, {"thinking_budget", read_budget, 0},
		{"include_thoughts", read_switch, 0}, {"exclude", read_exclude, 0}};
	size_t count = slice_equal(r->field, SLICE("extra_body")) ? 1 : sizeof(members) / sizeof(members[0]);

	if (json_type(r->p, value) == JSON_OBJECT)
		return chat_read_fields(r, value, members, count, NULL);
	chat_drop(r->chat, r->field);
	return 0;
}

static int read_verbosity(struct chat_reading *r, json_ref value)
{
	if (json_type(r->p, value) != JSON_STRING)
		return chat_read_refuse(r, CHAT_MISTYPED, SLICE("'verbosity' has to be a string."), SLICE("verbosity"));
	r->chat->verbosity = json_string(r->p, value);
	r->chat->verbosity_param = SLICE("verbosity");
	return 0;
}

static int read_user(struct chat_reading *r, json_ref value)
{
	if (json_type(r->p, value) == JSON_STRING)
		r->chat->user = json_string(r->p, value);
	return 0;
}

static int read_n(struct chat_reading *r, json_ref value)
{
	int64_t n;

	if (!json_integer(r->p, value, &n) || n < 1)
		return chat_read_refuse(r, CHAT_INVALID, SLICE("'n' has to be a positive integer."), SLICE("n"));
	r->chat->n = n < UINT_MAX ? (unsigned)n : UINT_MAX;
	if (n > 1)
		chat_need(r->chat, CHAT_N, SLICE("n"));
	return 0;
}

static int read_random_seed(struct chat_reading *r, json_ref value)
{
	r->field = SLICE("seed"); /* that Mistral's name stands for */
	return chat_read_knob(r, value);
}

static int read_logprobs(struct chat_reading *r, json_ref value)
{
	if (json_type(r->p, value) != JSON_TRUE)
		return 0;
	chat_need(r->chat, CHAT_LOGPROBS, SLICE("logprobs"));
	chat_drop(r->chat, SLICE("logprobs")); /* no translation has them */
	return 0;
}

static int read_modalities(struct chat_reading *r, json_ref value)
{
	for (json_ref v = json_first(r->p, value); v != JSON_NONE; v = json_next(r->p, v)) {
		struct slice modality = json_string(r->p, v);

		if (slice_equal(modality, SLICE("image")))
			chat_need(r->chat, CHAT_IMAGE_OUTPUT, SLICE("modalities"));
		else if (!slice_equal(modality, SLICE("text")))
			chat_need(r->chat, CHAT_AUDIO_OUTPUT, SLICE("modalities"));
	}
	return 0;
}

/* Chat completions nest the place in `approximate`. Claude refuses a place without a member. */
static struct slice read_location(struct chat_reading *r, json_ref location)
{
	static const char *const names[] = {"city", "region", "country", "timezone"};
	const json_ref place = nested_or_flat(r->p, location, SLICE("approximate"));
	const struct slice type = SLICE("{\"type\":\"approximate\"");
	struct text t = arena_text(r->chat->arena, 2 * type.size + json_raw(r->p, location).size);

	text_add(&t, type);
	for (size_t i = 0; i < countof(names); i++)
		chat_write_json(&t, slice_of_string(names[i]), chat_member_json(r->p, place, slice_of_string(names[i])));
	text_char(&t, '}');
	if (t.full)
		r->chat->err = -ENOMEM;
	return t.size > type.size + 1 ? text_slice(&t) : SLICE_NONE;
}

int chat_openai_read_search(struct chat_reading *r, json_ref options)
{
	const json_ref filters = json_member(r->p, options, SLICE("filters"));
	const json_ref location = json_member(r->p, options, SLICE("user_location"));
	const struct slice size = chat_member_text(r->p, options, SLICE("search_context_size"));
	struct chat *chat = r->chat;

	if (!json_is(r->p, options, JSON_OBJECT))
		return chat_read_refuse(r, CHAT_MISTYPED, SLICE("'web_search_options' has to be an object."), r->field);
	chat->search = arena_alloc(chat->arena, sizeof(*chat->search));
	if (!chat->search)
		return -ENOMEM;
	*chat->search = (struct chat_search_tool){
		.allowed_domains = chat_search_domains(r->p, filters, SLICE("allowed_domains")),
		.blocked_domains = chat_search_domains(r->p, filters, SLICE("blocked_domains")),
		.user_location = json_is(r->p, location, JSON_OBJECT) ? read_location(r, location) : SLICE_NONE};
	if (size.data && !slice_equal(size, SLICE("medium")))
		chat_drop(chat, SLICE("search_context_size"));
	return chat->err;
}

/* Those of both APIs. What is in no table is a knob: its name is dropped, and said. */
static const struct chat_field options[] = {
	{.name = "model"},
	{"stream", chat_read_stream, 0},
	{.name = "stream_options"},
	{"temperature", chat_read_temperature, 0},
	{"top_p", chat_read_top_p, 0},
	{"parallel_tool_calls", read_parallel, 0},
	{"user", read_user, 0},
	{"safety_identifier", read_user, 0},
	{"cache_control", chat_read_cache_control, 0},
	{"moderation", NULL, CHAT_OWN_OPTIONS},
	{.name = "x-routing-hints"},
	{.name = "x-fallback-chain"},
};

static const struct chat_field fields[] = {
	{"messages", chat_openai_read_messages, 0},
	{"max_tokens", chat_read_limit, 0},
	{"max_completion_tokens", chat_read_limit, 0},
	{"stop", chat_read_stop, 0},
	{"seed", chat_read_knob, 0},
	{"random_seed", read_random_seed, 0},
	{"frequency_penalty", chat_read_knob, 0},
	{"presence_penalty", chat_read_knob, 0},
	{"tools", read_tools, 0},
	{"tool_choice", chat_openai_read_choice, 0},
	{"response_format", read_format, 0},
	{"reasoning_effort", read_effort, 0},
	{"thinking", read_thinking, 0},
	{"reasoning", read_reasoning, 0},
	{"extra_body", read_reasoning, 0},
	{"verbosity", read_verbosity, 0},
	{"n", read_n, 0},
	{"logprobs", read_logprobs, 0},
	{"modalities", read_modalities, 0},
	{.name = "audio"}, /* nothing without the modality */
	{"functions", NULL, CHAT_OWN_TOOLS},
	{"function_call", NULL, CHAT_OWN_TOOLS},
	{"web_search_options", chat_openai_read_search, 0},
};

int chat_openai_read_option(struct chat_reading *r, json_ref value)
{
	struct slice key = json_key(r->p, value);
	const struct chat_field *field = chat_find_field(options, sizeof(options) / sizeof(options[0]), key);

	if (field)
		return chat_read_field(r, field, value);
	/* False is what all of them do unasked. A mixed chat's `system` was read first. */
	if (json_type(r->p, value) != JSON_FALSE && !(r->read_block && slice_equal(key, SLICE("system"))))
		chat_drop(r->chat, key);
	return 0;
}

int chat_openai_read_fields(struct chat_reading *r)
{
	int err = chat_read_fields(r, 0, fields, sizeof(fields) / sizeof(fields[0]), chat_openai_read_option);

	if (!err && r->chat->search)
		chat_need_search(r->chat, SLICE("web_search_options"));
	return err;
}

int chat_openai_read_request(const struct json_parser *p, struct chat *chat, struct api_problem *problem)
{
	struct chat_reading r = {.p = p, .chat = chat, .problem = problem};

	return chat_read_end(&r, chat_openai_read_fields(&r), SLICE("messages"));
}
