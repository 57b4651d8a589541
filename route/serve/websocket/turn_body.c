/* From a client's message to the body of its request. The request's own steps check all that a socket does not add. */
#include "route/serve/websocket/turn.h"

#include "core/json_write.h"
#include "proto/json/arena.h"
#include "proto/llm/responses/responses.h"

#include <errno.h>

enum { REPEATED_BYTES_MAX = 4096 }; /* far above any model's name and any id */

static bool refuse(struct turn *turn, const char *code, const char *message, const char *param)
{
	turn->error = api_error_of(400, slice_of_string(code), slice_of_string(message), slice_of_string(param));
	return false;
}

struct api_error turn_error_too_large(struct turn *turn)
{
	return api_error_of(413, SLICE("body_too_large"),
		arena_format(&turn->arena, SLICE("The conversation is larger than http.max_body_bytes."),
			"The conversation is larger than the %zu bytes of http.max_body_bytes. Begin a new one.",
			(size_t)turn->owner->client.reader.message_bytes_max),
		SLICE_NONE);
}

static bool parse(struct turn *turn, struct json_parser *json, struct slice document)
{
	int err = json_try_parse(json, document);

	if (err == -ENOMEM)
		turn->error = api_error_no_memory();
	else if (err == -E2BIG)
		turn->error = turn_error_too_large(turn);
	else if (err || json_type(json, 0) != JSON_OBJECT)
		refuse(turn, "invalid_json", "A message has to be one JSON object.", NULL);
	return !turn->error.status;
}

/* ---- reading ---- */

static bool is_lane_name(struct slice name)
{
	return slice_is_alnum_or(name, "_.-") && name.size && name.size <= LANE_NAME_BYTES_MAX;
}

static bool read_lane(struct turn *turn, const struct json_parser *json)
{
	struct text member = text_over(turn->message.lane_memory, sizeof(turn->message.lane_memory));
	struct slice name = chat_member_text(json, 0, SLICE("stream_id"));

	if (!chat_given(json, json_member(json, 0, SLICE("stream_id"))))
		return true;
	if (!is_lane_name(name))
		return refuse(turn, "invalid_stream_id",
			"'stream_id' has to be 1 to 256 letters, digits, underscores, dots or hyphens.", "stream_id");
	text_append(&member, ",\"stream_id\":", QUOTED(name));
	turn->message.lane_member = text_slice(&member);
	return true;
}

static bool check_members(struct turn *turn, const struct json_parser *json)
{
	json_ref generate = json_member(json, 0, SLICE("generate")), input = json_member(json, 0, SLICE("input"));

	if (!slice_equal(chat_member_text(json, 0, SLICE("type")), SLICE("response.create")))
		return refuse(turn, "unsupported_event",
			"This gateway serves only 'response.create', and not 'response.steer' or other events.",
			"type");
	if (chat_given(json, generate) && !json_is(json, generate, JSON_TRUE) && !json_is(json, generate, JSON_FALSE))
		return refuse(turn, "invalid_type", "'generate' has to be true or false.", "generate");
	if (chat_is_true(json, json_member(json, 0, SLICE("background"))))
		return refuse(turn, "unsupported_feature", "A WebSocket has no background mode.", "background");
	if (chat_given(json, input) && !json_is(json, input, JSON_STRING) && !json_is(json, input, JSON_ARRAY))
		return refuse(turn, "invalid_type", "'input' has to be a string or an array.", "input");
	turn->message.generates = !json_is(json, generate, JSON_FALSE);
	return true;
}

void turn_read_message(struct turn *turn, struct json_parser *json)
{
	struct turn_message *message = &turn->message;
	struct responses_conversation asked;
	struct api_problem problem;
	json_ref model;

	if (!parse(turn, json, message->text) || !read_lane(turn, json) || !check_members(turn, json))
		return;
	if (responses_read_conversation(json, &asked, &problem)) {
		turn->error = api_error_invalid(&problem);
		return;
	}
	model = json_member(json, 0, SLICE("model"));
	message->model_json = json_is(json, model, JSON_STRING) ? json_raw(json, model) : SLICE("null");
	message->previous_json = asked.previous_id.data ? json_raw(json, asked.previous) : SLICE_NONE;
	message->input = asked.input;
	message->stores = asked.store;
	/* No request checks these then, and the shard repeats them in each event. */
	if (!message->generates && message->model_json.size + message->previous_json.size > REPEATED_BYTES_MAX)
		refuse(turn, "invalid_value", "'model' and 'previous_response_id' may have 4,096 bytes together.",
			NULL);
}

/* ---- writing ---- */

static bool is_left_out(const struct turn *turn, struct slice key)
{
	if (turn->earlier.data && slice_equal(key, SLICE("input")))
		return true;
	return slice_equal(key, SLICE("type")) || slice_equal(key, SLICE("stream_id")) ||
	       slice_equal(key, SLICE("generate")) || slice_equal(key, SLICE("stream")) ||
	       slice_equal(key, SLICE("previous_response_id"));
}

static void add_new_input(struct turn *turn, const struct json_parser *json)
{
	json_ref input = json_member(json, 0, SLICE("input"));
	struct text *items = &turn->items;

	if (json_is(json, input, JSON_STRING)) {
		text_literal(json_put(items, NULL), "{\"role\":\"user\",\"content\":");
		text_append(items, json_raw(json, input), "}");
		return;
	}
	for (json_ref item = chat_first(json, input); item != JSON_NONE; item = json_next(json, item))
		text_add(json_put(items, NULL), json_raw(json, item));
}

static void write_whole_input(struct turn *turn, const struct json_parser *json)
{
	struct text *body = &turn->body;
	size_t begin;

	add_new_input(turn, json);
	text_literal(body, ",\"input\":");
	begin = body->size;
	text_append(body, "[", text_slice(&turn->items), "]");
	turn->message.input = slice_after(text_slice(body), begin);
}

void turn_write_body(struct turn *turn, struct json_parser *json)
{
	struct text *body = &turn->body;

	if (turn->earlier.data && parse(turn, json, turn->earlier) && responses_read_kept(json, &turn->items) < 0)
		refuse(turn, "previous_response_not_found",
			"The previous response has no output. Send the whole conversation in 'input'.",
			"previous_response_id");
	if (turn->error.status || !parse(turn, json, turn->message.text))
		return;
	text_literal(body, "{\"stream\":true");
	for (json_ref member = json_first(json, 0); member != JSON_NONE; member = json_next(json, member)) {
		if (is_left_out(turn, json_key(json, member)))
			continue;
		json_copy_member(body, json, member);
	}
	if (turn->stored_id.size)
		text_append(body, ",\"previous_response_id\":", turn->stored_id);
	if (turn->earlier.data)
		write_whole_input(turn, json);
	text_char(body, '}');
	if (body->full || turn->items.full)
		turn->error = api_error_no_memory();
	else if (turn->kept.data)
		responses_begin_kept(turn->message.input, &turn->kept);
}
