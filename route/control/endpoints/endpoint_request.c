/* From an endpoint's call to a chat request: see endpoint_request.h. */
#include "route/control/endpoints/endpoint_request.h"

#include "core/arena_text.h"
#include "core/buffer.h"
#include "proto/json/arena.h"
#include "proto/llm/chat/chat.h"

#include <errno.h>

enum { FRAME_BYTES = 256 /* keys, roles, commas and quotes around what is filled in */ };

static int read_stream(const struct endpoint *endpoint, const struct json_parser *json, struct endpoint_call *call,
	struct api_problem *problem)
{
	json_ref stream = json_member(json, 0, SLICE("stream"));

	call->stream = stream != JSON_NONE && json_type(json, stream) == JSON_TRUE;
	if (call->stream && endpoint->output_schema)
		return chat_refuse(problem, SLICE("streaming_disabled"),
			SLICE("This endpoint checks whole responses. Leave 'stream' out."), SLICE("stream"));
	if (call->stream && !endpoint->settings->streaming)
		return chat_refuse(problem, SLICE("streaming_disabled"),
			SLICE("This endpoint does not stream. Leave 'stream' out."), SLICE("stream"));
	return 0;
}

static int read_content(const struct json_parser *json, struct endpoint_call *call, struct api_problem *problem)
{
	bool messages = chat_given(json, call->messages), input = chat_given(json, call->input);

	if (messages && input)
		return chat_refuse(problem, SLICE("invalid_value"),
			SLICE("Send either 'messages' or 'input', not both."), SLICE("input"));
	if (!messages && !input)
		return chat_refuse(problem, SLICE("missing_required_parameter"),
			SLICE("Send 'input', a string or an object, or 'messages', an array."), SLICE("input"));
	if (messages && (json_type(json, call->messages) != JSON_ARRAY || !json_count(json, call->messages)))
		return chat_refuse(problem, SLICE("invalid_type"),
			SLICE("'messages' has to be an array of at least one message."), SLICE("messages"));
	if (input && json_type(json, call->input) != JSON_STRING && json_type(json, call->input) != JSON_OBJECT)
		return chat_refuse(problem, SLICE("invalid_type"), SLICE("'input' has to be a string or an object."),
			SLICE("input"));
	if (messages)
		call->input = JSON_NONE;
	else
		call->messages = JSON_NONE;
	return 0;
}

int endpoint_read_call(const struct endpoint *endpoint, const struct json_parser *json, struct endpoint_call *call,
	struct api_problem *problem)
{
	int err;

	if (json_type(json, 0) != JSON_OBJECT)
		return chat_refuse(
			problem, SLICE("invalid_type"), SLICE("The body has to be a JSON object."), slice_of(NULL, 0));
	if (json_member(json, 0, SLICE("model")) != JSON_NONE)
		return chat_refuse(problem, SLICE("invalid_value"),
			SLICE("This endpoint chooses its model. Leave 'model' out."), SLICE("model"));
	if (endpoint->output_schema && chat_given(json, json_member(json, 0, SLICE("response_format"))))
		return chat_refuse(problem, SLICE("invalid_value"),
			SLICE("This endpoint sets its own response format. Leave 'response_format' out."),
			SLICE("response_format"));
	*call = (struct endpoint_call){
		.messages = json_member(json, 0, SLICE("messages")), .input = json_member(json, 0, SLICE("input"))};
	err = read_content(json, call, problem);
	if (!err && endpoint->input_schema && call->messages != JSON_NONE)
		return chat_refuse(problem, SLICE("invalid_value"),
			SLICE("This endpoint takes 'input', which its schema describes. Send that."),
			SLICE("messages"));
	return err ? err : read_stream(endpoint, json, call, problem);
}

/* ---- the template's own complaint ---- */

static int refuse_missing(struct slice path, struct arena *arena, struct api_problem *problem)
{
	struct slice param =
		arena_format(arena, SLICE_NONE, "input%s%.*s", path.size ? "." : "", SLICE_ARGUMENTS(path));
	struct slice message = arena_format(arena, SLICE_NONE,
		"This endpoint's template needs '%.*s', which is missing. Send it.", SLICE_ARGUMENTS(param));

	if (!param.data || !message.data)
		return -ENOMEM;
	return chat_refuse(problem, SLICE("missing_required_parameter"), message, param);
}

/* ---- the request ---- */

static size_t request_bytes(
	const struct endpoint *endpoint, const struct json_parser *json, const struct endpoint_call *call)
{
	const char *schema = endpoint->settings->output_schema;

	return FRAME_BYTES + (schema ? strlen(schema) : 0) + call->history.size + json_document(json).size +
	       strlen(endpoint->settings->model) + template_bytes(&endpoint->system, json, call->input) +
	       template_bytes(&endpoint->user, json, call->input) +
	       (call->input != JSON_NONE ? 6 * json_raw(json, call->input).size : 0);
}

static bool add_system(const struct endpoint *endpoint, const struct json_parser *json,
	const struct endpoint_call *call, struct text *text, struct slice *missing)
{
	bool filled;

	if (!endpoint->system.part_count)
		return true;
	text_literal(text, "{\"role\":\"system\",\"content\":\"");
	filled = template_fill(&endpoint->system, json, call->input, text, missing);
	text_literal(text, "\"},");
	return filled;
}

static bool add_user(const struct endpoint *endpoint, const struct json_parser *json, const struct endpoint_call *call,
	struct text *text, struct slice *missing)
{
	bool filled = true;

	if (call->messages != JSON_NONE) {
		struct slice raw = json_raw(json, call->messages);

		text_add(text, slice_of(raw.data + 1, raw.size - 2));
		return true;
	}
	text_literal(text, "{\"role\":\"user\",\"content\":\"");
	if (endpoint->user.part_count)
		filled = template_fill(&endpoint->user, json, call->input, text, missing);
	else
		template_add_value(json, call->input, text);
	text_literal(text, "\"}");
	return filled;
}

/* Not strict: providers then want a schema of a certain build. What comes back is checked here. */
static void add_format(const struct endpoint *endpoint, struct text *text)
{
	text_literal(text,
		",\"response_format\":{\"type\":\"json_schema\",\"json_schema\":{\"name\":\"output\",\"schema\":");
	text_append(text, endpoint->settings->output_schema, "}}");
}

/* A stream has its options, so that what is added on the way to a provider finds its place. */
static void add_rest(const struct endpoint *endpoint, const struct json_parser *json, const struct endpoint_call *call,
	struct text *text)
{
	if (call->stream && json_member(json, 0, SLICE("stream_options")) == JSON_NONE)
		text_literal(text, ",\"stream_options\":null");
	for (json_ref m = json_first(json, 0); m != JSON_NONE; m = json_next(json, m)) {
		struct slice key = json_key(json, m);

		if (slice_equal(key, SLICE("messages")) || slice_equal(key, SLICE("input")) ||
			(endpoint->output_schema && slice_equal(key, SLICE("response_format"))))
			continue;
		json_copy_member(text, json, m);
	}
}

int endpoint_write_request(const struct endpoint *endpoint, const struct json_parser *json, struct endpoint_call *call,
	struct arena *arena, size_t bytes_max, struct slice *request, struct api_problem *problem)
{
	size_t said_at, capacity = request_bytes(endpoint, json, call);
	struct slice missing;
	struct text text;

	capacity = capacity < bytes_max ? capacity : bytes_max;
	text = text_over(arena_alloc(arena, capacity + BUFFER_PADDING_BYTES), capacity);
	if (!text.data)
		return -ENOMEM;
	text_append(&text, "{\"model\":", QUOTED(slice_of_string(endpoint->settings->model)), ",\"messages\":[");
	if (!add_system(endpoint, json, call, &text, &missing))
		return refuse_missing(missing, arena, problem);
	text_add(&text, call->history);
	if (call->history.size)
		text_char(&text, ',');
	said_at = text.size;
	if (!add_user(endpoint, json, call, &text, &missing))
		return refuse_missing(missing, arena, problem);
	call->said = slice_of(text.data + said_at, text.size - said_at);
	text_char(&text, ']');
	if (call->format)
		add_format(endpoint, &text);
	add_rest(endpoint, json, call, &text);
	text_char(&text, '}');
	if (text.full)
		return -E2BIG;
	memset(text.data + text.size, 0, BUFFER_PADDING_BYTES);
	*request = text_slice(&text);
	return 0;
}
