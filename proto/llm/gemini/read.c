/* Reads a request in normal form (client.h) into the form of a chat: its tools and options. */
#include "proto/llm/gemini/client.h"

#include "proto/llm/chat/reading.h"

/* Reads the members of the object that r->field names. What has no row is dropped. */
static int read_group(struct chat_reading *r, json_ref object, const struct chat_field *fields, size_t count)
{
	if (json_type(r->p, object) != JSON_OBJECT)
		return chat_read_refuse(r, CHAT_MISTYPED, SLICE("This field has to be an object."), r->field);
	return chat_read_fields(r, object, fields, count, NULL);
}

static bool is_listed(const struct json_parser *p, json_ref list, struct slice word)
{
	if (!json_is(p, list, JSON_ARRAY))
		return list != JSON_NONE && slice_equal_nocase(json_string(p, list), word);
	for (json_ref v = json_first(p, list); v != JSON_NONE; v = json_next(p, v))
		if (slice_equal_nocase(json_string(p, v), word))
			return true;
	return false;
}

/* ---- tools ---- */

static json_ref calling_member(const struct json_parser *p, struct slice name)
{
	return json_member(
		p, json_member(p, json_member(p, 0, SLICE("toolConfig")), SLICE("functionCallingConfig")), name);
}

static int read_function(struct chat_reading *r, json_ref function)
{
	const struct slice full = SLICE("parametersJsonSchema");

	return chat_read_tool(r, function, json_member(r->p, function, full) != JSON_NONE ? full : SLICE("parameters"));
}

/* A tool is a group of functions, or something that Google runs. */
static int read_tool(struct chat_reading *r, json_ref tool)
{
	json_ref functions = json_member(r->p, tool, SLICE("functionDeclarations"));

	if (json_count(r->p, tool) > (functions != JSON_NONE))
		chat_need(r->chat, CHAT_OWN_TOOLS, SLICE("tools"));
	return functions == JSON_NONE ? 0 : chat_read_tools(r, functions, read_function);
}

static int read_tools(struct chat_reading *r, json_ref tools)
{
	return chat_read_tools(r, tools, read_tool);
}

/*
 * Other providers can be held to one function only. So they are not offered those that may not be called. With the mode
 * ANY and a single name, all are offered and that one is forced.
 */
static int keep_allowed_tools(struct chat_reading *r, json_ref names)
{
	enum { NAMES_MAX = 512 }; /* Google's limit of functions */
	struct chat *chat = r->chat;

	if (json_count(r->p, names) > NAMES_MAX)
		return chat_read_refuse(r, CHAT_INVALID, SLICE("'allowedFunctionNames' can have 512 names at most."),
			SLICE("toolConfig"));
	chat->last_tool = NULL;
	for (struct chat_tool **link = &chat->tools; *link;) {
		if (is_listed(r->p, names, (*link)->name)) {
			chat->last_tool = *link;
			link = &(*link)->next;
		} else {
			*link = (*link)->next;
		}
	}
	return 0;
}

/* After the tools. */
static int read_choice(struct chat_reading *r)
{
	json_ref mode = calling_member(r->p, SLICE("mode")),
		 names = calling_member(r->p, SLICE("allowedFunctionNames"));
	uint32_t name_count = json_is(r->p, names, JSON_ARRAY) ? json_count(r->p, names) : 0;
	struct chat *chat = r->chat;

	if (is_listed(r->p, mode, SLICE("ANY")))
		chat->choice = name_count == 1 ? CHAT_CHOICE_TOOL : CHAT_CHOICE_REQUIRED;
	else if (is_listed(r->p, mode, SLICE("NONE")))
		chat->choice = CHAT_CHOICE_NONE;
	else if (is_listed(r->p, mode, SLICE("AUTO")) || is_listed(r->p, mode, SLICE("VALIDATED")))
		chat->choice = CHAT_CHOICE_AUTO;
	else if (mode != JSON_NONE && !is_listed(r->p, mode, SLICE("MODE_UNSPECIFIED")))
		return chat_read_refuse(r, CHAT_INVALID,
			SLICE("The 'mode' of 'functionCallingConfig' has to be AUTO, ANY, NONE or VALIDATED."),
			SLICE("toolConfig"));
	if (chat_forces_tool(chat))
		chat_need(chat, CHAT_FORCED_TOOLS, SLICE("toolConfig"));
	if (chat->choice != CHAT_CHOICE_TOOL)
		return name_count ? keep_allowed_tools(r, names) : 0;
	chat->choice_name = json_string(r->p, json_first(r->p, names));
	if (!chat->choice_name.size)
		return chat_read_refuse(
			r, CHAT_INVALID, SLICE("'allowedFunctionNames' has to list names."), SLICE("toolConfig"));
	return 0;
}

static int read_tool_config(struct chat_reading *r, json_ref value)
{
	static const struct chat_field fields[] = {{.name = "functionCallingConfig"}};

	return read_group(r, value, fields, countof(fields));
}

/* ---- thinking ---- */

/* 0 turns thinking off, and -1 leaves the amount to the model. */
static int read_budget(struct chat_reading *r, json_ref value)
{
	int64_t tokens;

	if (!json_integer(r->p, value, &tokens))
		return chat_read_refuse(r, CHAT_MISTYPED, SLICE("This field has to be a whole number."), r->field);
	r->chat->effort = tokens > 0 ? chat_budget_effort(tokens) : tokens ? SLICE("medium") : SLICE("none");
	return 0;
}

static int read_level(struct chat_reading *r, json_ref value)
{
	static const struct slice efforts[] = {SLICE_INIT("minimal"), SLICE_INIT("low"), SLICE_INIT("medium"),
		SLICE_INIT("high"), SLICE_INIT("xhigh")};

	for (size_t i = 0; i < countof(efforts); i++) {
		if (is_listed(r->p, value, efforts[i])) {
			r->chat->effort = efforts[i];
			return 0;
		}
	}
	chat_drop(r->chat, json_key(r->p, value));
	return 0;
}

static int read_thinking(struct chat_reading *r, json_ref value)
{
	static const struct chat_field fields[] = {
		{"thinkingBudget", read_budget, 0}, {"thinkingLevel", read_level, 0}, {.name = "includeThoughts"}};

	return read_group(r, value, fields, countof(fields));
}

/* ---- generationConfig ---- */

static int read_knob(struct chat_reading *r, json_ref value)
{
	static const struct slice names[CHAT_KNOBS] = {[CHAT_SEED] = SLICE_INIT("seed"),
		[CHAT_TOP_K] = SLICE_INIT("topK"),
		[CHAT_FREQUENCY_PENALTY] = SLICE_INIT("frequencyPenalty"),
		[CHAT_PRESENCE_PENALTY] = SLICE_INIT("presencePenalty")};
	enum chat_knob knob = 0;
	int err;

	while (knob < CHAT_KNOBS - 1 && !slice_equal(r->field, names[knob]))
		knob++;
	err = chat_read_number(r, value, &r->chat->knobs[knob]);
	if (!err && slice_ends_with(r->chat->knobs[knob], SLICE(".0"))) /* Python writes topK as a float */
		r->chat->knobs[knob].size -= strlen(".0");
	return err;
}

static int read_candidate_count(struct chat_reading *r, json_ref value)
{
	int64_t count;

	if (!json_integer(r->p, value, &count) || count < 1 || count > INT32_MAX)
		return chat_read_refuse(r, CHAT_INVALID, SLICE("This field has to be a positive integer."), r->field);
	r->chat->n = (unsigned)count;
	if (count > 1)
		chat_need(r->chat, CHAT_N, r->field);
	return 0;
}

static int read_media_type(struct chat_reading *r, json_ref value)
{
	if (!is_listed(r->p, value, SLICE("application/json")) && !is_listed(r->p, value, SLICE("text/plain")))
		chat_need(r->chat, CHAT_OWN_OPTIONS, r->field);
	else if (is_listed(r->p, value, SLICE("application/json")) && r->chat->format == CHAT_FORMAT_TEXT)
		r->chat->format = CHAT_FORMAT_JSON_OBJECT;
	return 0;
}

static int read_schema(struct chat_reading *r, json_ref value)
{
	if (json_type(r->p, value) != JSON_OBJECT)
		return chat_read_refuse(r, CHAT_MISTYPED, SLICE("This field has to be a schema: an object."), r->field);
	r->chat->format = CHAT_FORMAT_JSON_SCHEMA;
	r->chat->schema = json_raw(r->p, value);
	r->chat->schema_value = value;
	return 0;
}

static int read_modalities(struct chat_reading *r, json_ref value)
{
	if (is_listed(r->p, value, SLICE("IMAGE")))
		chat_need(r->chat, CHAT_IMAGE_OUTPUT, r->field);
	if (is_listed(r->p, value, SLICE("AUDIO")))
		chat_need(r->chat, CHAT_AUDIO_OUTPUT, r->field);
	return 0;
}

static int read_logprobs(struct chat_reading *r, json_ref value)
{
	if (chat_is_true(r->p, value))
		chat_need(r->chat, CHAT_OWN_OPTIONS, r->field);
	return 0;
}

static int read_options(struct chat_reading *r, json_ref value)
{
	static const struct chat_field fields[] = {
		{"temperature", chat_read_temperature, 0},
		{"topP", chat_read_top_p, 0},
		{"topK", read_knob, 0},
		{"thinkingConfig", read_thinking, 0},
		{"maxOutputTokens", chat_read_limit, 0},
		{"stopSequences", chat_read_stop, 0},
		{"candidateCount", read_candidate_count, 0},
		{"seed", read_knob, 0},
		{"frequencyPenalty", read_knob, 0},
		{"presencePenalty", read_knob, 0},
		{"responseMimeType", read_media_type, 0},
		{"responseSchema", read_schema, CHAT_JSON_SCHEMA},
		{"responseJsonSchema", read_schema, CHAT_JSON_SCHEMA},
		{"responseFormat", NULL, CHAT_OWN_OPTIONS},
		{"responseModalities", read_modalities, 0},
		{"responseLogprobs", read_logprobs, 0},
	};
	int err = read_group(r, value, fields, countof(fields));

	if (r->chat->format == CHAT_FORMAT_JSON_OBJECT)
		chat_need(r->chat, CHAT_JSON_OBJECT, SLICE("responseMimeType"));
	return err;
}

/* ---- the request ---- */

int gemini_read_request(const struct json_parser *p, struct chat *chat, struct api_problem *problem)
{
	static const struct chat_field fields[] = {
		{.name = "model"},
		{.name = "contents"},
		{.name = "systemInstruction"},
		{"stream", chat_read_stream, 0},
		{"tools", read_tools, 0},
		{"toolConfig", read_tool_config, 0},
		{"generationConfig", read_options, 0},
		{"cachedContent", NULL, CHAT_OWN_OPTIONS},
		{"continuationToken", NULL, CHAT_OWN_OPTIONS},
		{.name = "x-routing-hints"},
		{.name = "x-fallback-chain"},
	};
	struct chat_reading r = {.p = p, .chat = chat, .problem = problem};
	int err = gemini_read_contents(p, chat, problem);

	if (!err)
		err = chat_read_fields(&r, 0, fields, countof(fields), NULL);
	if (!err)
		err = read_choice(&r);
	return chat_read_end(&r, err, SLICE("contents"));
}

/* Guardrails and budgets would take such an entry for one function, and overlook its other members. */
static bool has_foreign_tool(const struct json_parser *p)
{
	for (json_ref t = chat_first(p, json_member(p, 0, SLICE("tools"))); t != JSON_NONE; t = json_next(p, t))
		if (json_member(p, t, SLICE("type")) != JSON_NONE || json_member(p, t, SLICE("name")) != JSON_NONE)
			return true;
	return false;
}

int gemini_read_common(const struct json_parser *p, struct api_request *request, struct api_problem *problem)
{
	json_ref contents = json_member(p, 0, SLICE("contents")),
		 options = json_member(p, 0, SLICE("generationConfig"));
	int err = api_read_begin(p, request, problem);

	if (!err)
		err = api_read_model(p, request, problem);
	if (!err)
		err = api_read_stream(p, request, problem);
	if (!err)
		err = api_read_extensions(p, request, problem);
	if (err)
		return err;
	if (!json_is(p, contents, JSON_ARRAY) || json_first(p, contents) == JSON_NONE)
		return chat_refuse(problem, SLICE("missing_required_parameter"),
			SLICE("Send the conversation in 'contents', with at least one content."), SLICE("contents"));
	if (options != JSON_NONE && json_type(p, options) != JSON_OBJECT)
		return chat_refuse(problem, CHAT_MISTYPED, SLICE("'generationConfig' has to be an object."),
			SLICE("generationConfig"));
	if (has_foreign_tool(p))
		return chat_refuse(problem, CHAT_INVALID,
			SLICE("An entry of 'tools' has no 'type' or 'name'. List functions in its 'functionDeclarations'."),
			SLICE("tools"));
	request->include_thoughts = chat_is_true(
		p, json_member(p, json_member(p, options, SLICE("thinkingConfig")), SLICE("includeThoughts")));
	return 0;
}
