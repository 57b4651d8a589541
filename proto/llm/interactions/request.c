/* Writes a request to the Interactions API as one to the Responses API: all but its input. */
#include "proto/llm/interactions/interactions.h"

#include "proto/llm/gemini/client.h"

#define UNSUPPORTED SLICE("unsupported_feature")
#define CONFIG_NAME SLICE("generation_config")

enum { ALLOWED_TOOLS_MAX = 512 }; /* Google's limit of functions */

/* ---- tools ---- */

static json_ref allowed_member(const struct json_parser *p, struct slice name)
{
	json_ref choice = json_member(p, json_member(p, 0, CONFIG_NAME), SLICE("tool_choice"));

	return json_member(p, json_member(p, choice, SLICE("allowed_tools")), name);
}

static bool has_word(const struct json_parser *p, json_ref list, struct slice word)
{
	json_ref v = chat_first(p, list);

	while (v != JSON_NONE && !slice_equal(json_string(p, v), word))
		v = json_next(p, v);
	return v != JSON_NONE;
}

/* A model is not offered the functions that it may not call. */
static int write_tools(const struct interactions_request *r, json_ref tools)
{
	const struct json_parser *p = r->p;
	json_ref names = allowed_member(p, SLICE("tools"));
	uint32_t name_count = json_is(p, names, JSON_ARRAY) ? json_count(p, names) : 0;

	if (json_type(p, tools) != JSON_ARRAY)
		return chat_refuse(r->problem, CHAT_MISTYPED, SLICE("'tools' has to be an array."), SLICE("tools"));
	if (name_count > ALLOWED_TOOLS_MAX)
		return chat_refuse(r->problem, CHAT_INVALID, SLICE("'allowed_tools' can have 512 names at most."),
			SLICE("tool_choice"));
	text_literal(r->out, ",\"tools\":[");
	for (json_ref tool = json_first(p, tools); tool != JSON_NONE; tool = json_next(p, tool)) {
		if (!chat_is_type(p, tool, "function"))
			return chat_refuse(r->problem, UNSUPPORTED,
				SLICE("Each tool has to be of type function. Google's own tools, such as its search, are "
				      "served through :generateContent."),
				SLICE("tools"));
		if (name_count && !has_word(p, names, chat_member_text(p, tool, SLICE("name"))))
			continue;
		gemini_separate(r->out);
		text_literal(r->out, "{\"type\":\"function\"");
		interactions_copy(p, tool, "name", "name", r->out);
		interactions_copy(p, tool, "description", "description", r->out);
		interactions_copy(p, tool, "parameters", "parameters", r->out);
		text_char(r->out, '}');
	}
	text_char(r->out, ']');
	return 0;
}

static int write_choice(const struct interactions_request *r, json_ref choice)
{
	static const char *const modes[][2] = {
		{"auto", "auto"}, {"validated", "auto"}, {"any", "required"}, {"none", "none"}};
	json_ref mode = json_type(r->p, choice) == JSON_OBJECT ? allowed_member(r->p, SLICE("mode")) : choice;

	if (!chat_given(r->p, mode))
		return 0;
	for (size_t i = 0; i < countof(modes); i++) {
		if (slice_equal(json_string(r->p, mode), slice_of_string(modes[i][0]))) {
			chat_write_text(r->out, SLICE("tool_choice"), slice_of_string(modes[i][1]));
			return 0;
		}
	}
	return chat_refuse(r->problem, CHAT_INVALID,
		SLICE("The mode of 'tool_choice' has to be auto, any, none or validated."), SLICE("tool_choice"));
}

/* ---- thinking and formats ---- */

static int write_level(const struct interactions_request *r, json_ref level)
{
	text_append(r->out, ",\"reasoning\":{\"effort\":", json_raw(r->p, level), "}");
	return 0;
}

/* A list has one format for each medium. The Responses API has words for that of text alone. */
static int write_format(const struct interactions_request *r, json_ref format)
{
	const struct json_parser *p = r->p;

	if (json_type(p, format) == JSON_ARRAY && json_count(p, format) == 1)
		format = json_first(p, format);
	if (!chat_is_type(p, format, "text"))
		return chat_refuse(r->problem, UNSUPPORTED,
			SLICE("Send one format, of type text. For images, send 'response_modalities'."),
			SLICE("response_format"));
	if (chat_member_json(p, format, SLICE("schema")).data) {
		text_literal(r->out, ",\"text\":{\"format\":{\"type\":\"json_schema\"");
		interactions_copy(p, format, "schema", "schema", r->out);
		text_literal(r->out, "}}");
	} else if (slice_equal(chat_member_text(p, format, SLICE("mime_type")), SLICE("application/json"))) {
		text_literal(r->out, ",\"text\":{\"format\":{\"type\":\"json_object\"}}");
	}
	return 0;
}

/* ---- safety ---- */

/* generateContent has the same words as this API, in capitals. Google judges them. */
static void write_capitals(const struct interactions_request *r, const char *beginning, struct slice word)
{
	text_string(r->out, beginning);
	for (size_t i = 0; i < word.size; i++)
		text_char(r->out, word.data[i] >= 'a' && word.data[i] <= 'z' ? (char)(word.data[i] - 'a' + 'A') : '_');
	text_char(r->out, '"');
}

/* In the form of generateContent, since Gemini gets this member as it stands: see `own_fields` in fit/rules.h. */
static int write_safety(const struct interactions_request *r, json_ref settings)
{
	bool valid = json_type(r->p, settings) == JSON_ARRAY;

	text_literal(r->out, ",\"safety_settings\":[");
	for (json_ref v = chat_first(r->p, settings); v != JSON_NONE && valid; v = json_next(r->p, v)) {
		struct slice type = chat_member_text(r->p, v, SLICE("type"));
		struct slice threshold = chat_member_text(r->p, v, SLICE("threshold"));
		struct slice method = chat_member_text(r->p, v, SLICE("method"));

		valid = type.size && threshold.size;
		gemini_separate(r->out);
		write_capitals(r, "{\"category\":\"HARM_CATEGORY_", type);
		write_capitals(r, ",\"threshold\":\"", threshold);
		if (method.size)
			write_capitals(r, ",\"method\":\"", method);
		text_char(r->out, '}');
	}
	text_char(r->out, ']');
	if (valid)
		return 0;
	return chat_refuse(r->problem, CHAT_INVALID,
		SLICE("'safety_settings' has to be an array of objects with a 'type' and a 'threshold'."),
		SLICE("safety_settings"));
}

/* ---- members ---- */

struct member {
	const char *name;
	const char *becomes; /* the name of its copy; NULL: none */
	int (*write)(const struct interactions_request *r, json_ref value);
	const char *refusal; /* why it cannot be served, unless it is false */
	bool is_string;
};

static const struct member request_members[] = {
	{.name = "model", .becomes = "model"},
	{.name = "input", .write = interactions_write_input},
	{.name = "stream", .becomes = "stream"},
	{.name = "store", .becomes = "store"},
	{.name = "system_instruction", .becomes = "instructions", .is_string = true},
	{.name = "previous_interaction_id", .becomes = "previous_response_id", .is_string = true},
	{.name = "tools", .write = write_tools},
	{.name = "generation_config"},
	{.name = "response_format", .write = write_format},
	{.name = "safety_settings", .write = write_safety},
	{.name = "x-routing-hints", .becomes = "x-routing-hints"},
	{.name = "x-fallback-chain", .becomes = "x-fallback-chain"},
	{.name = "agent", .refusal = "The gateway serves models, and none of Google's agents. Send 'model'."},
	{.name = "environment", .refusal = "The gateway has none of Google's environments. Leave it out."},
	{.name = "background", .refusal = "An interaction cannot run in the background here. Stream it."},
	{.name = "webhook_config", .refusal = "The gateway calls no webhook for an interaction. Leave it out."},
	{.name = "cached_content", .refusal = "Cached contents are served through :generateContent alone."},
	{.name = "continuation_token", .refusal = "The gateway continues long responses itself. Leave it out."},
	{0},
};

static const struct member config_members[] = {
	{.name = "temperature", .becomes = "temperature"},
	{.name = "top_p", .becomes = "top_p"},
	{.name = "max_output_tokens", .becomes = "max_output_tokens"},
	{.name = "thinking_level", .write = write_level, .is_string = true},
	{.name = "thinking_summaries"}, /* thoughts are always shown, since Claude wants them back */
	{.name = "tool_choice", .write = write_choice},
	{0},
};

/* The last row, if none has the value's name. */
static const struct member *member_of(const struct json_parser *p, json_ref value, const struct member *row)
{
	while (row->name && !slice_equal(json_key(p, value), slice_of_string(row->name)))
		row++;
	return row;
}

static int write_member(const struct interactions_request *r, json_ref value, const struct member *row)
{
	struct slice name = slice_of_string(row->name);

	if (row->refusal && json_type(r->p, value) != JSON_FALSE)
		return chat_refuse(r->problem, UNSUPPORTED, slice_of_string(row->refusal), name);
	if (row->is_string && json_type(r->p, value) != JSON_STRING)
		return chat_refuse(r->problem, CHAT_MISTYPED, SLICE("This field has to be a string."), name);
	if (row->becomes)
		chat_write_json(r->out, slice_of_string(row->becomes), json_raw(r->p, value));
	return row->write ? row->write(r, value) : 0;
}

static int write_members(const struct interactions_request *r, json_ref object, const struct member *rows)
{
	int err = 0;

	for (json_ref v = chat_first(r->p, object); v != JSON_NONE && !err; v = json_next(r->p, v))
		if (chat_given(r->p, v))
			err = write_member(r, v, member_of(r->p, v, rows));
	return err;
}

/* What has no row is left to options.c, so that no member of the client's is taken for one of the Responses API. */
static void write_options(const struct interactions_request *r, json_ref object, const struct member *rows)
{
	for (json_ref v = chat_first(r->p, object); v != JSON_NONE; v = json_next(r->p, v)) {
		if (!chat_given(r->p, v) || member_of(r->p, v, rows)->name)
			continue;
		gemini_write_key(r->out, json_key(r->p, v));
		text_add(r->out, json_raw(r->p, v));
	}
}

int interactions_write_request(const struct interactions_request *r)
{
	json_ref config = json_member(r->p, 0, CONFIG_NAME);
	int err;

	if (json_type(r->p, 0) != JSON_OBJECT || (chat_given(r->p, config) && json_type(r->p, config) != JSON_OBJECT))
		return chat_refuse(r->problem, CHAT_MISTYPED,
			SLICE("The body and its 'generation_config' have to be objects."), SLICE_NONE);
	text_literal(r->out, "{\"" RESPONSES_INTERACTIONS_MEMBER "\":{");
	write_options(r, 0, request_members);
	write_options(r, config, config_members);
	text_char(r->out, '}');
	err = write_members(r, 0, request_members);
	if (!err)
		err = write_members(r, config, config_members);
	text_char(r->out, '}');
	return err;
}
