/* Writes the input of an interaction, which is a text, contents or steps, as the items of the Responses API. */
#include "proto/llm/interactions/interactions.h"

#include "core/base64.h"
#include "proto/llm/chat/signature.h"
#include "proto/llm/gemini/client.h"

typedef int write_value(const struct interactions_request *r, json_ref value);

static int refuse(const struct interactions_request *r, struct slice message)
{
	return chat_refuse(r->problem, CHAT_INVALID, message, SLICE("input"));
}

static void open_element(const struct interactions_request *r, const char *beginning)
{
	gemini_separate(r->out);
	text_string(r->out, beginning);
}

static int write_each(const struct interactions_request *r, json_ref list, write_value *write)
{
	int err = 0;

	if (chat_given(r->p, list) && json_type(r->p, list) != JSON_ARRAY)
		return refuse(r, SLICE("A step's 'content' or 'summary' has to be an array."));
	for (json_ref v = chat_first(r->p, list); v != JSON_NONE && !err; v = json_next(r->p, v))
		err = write(r, v);
	return err;
}

/* ---- contents ---- */

static int write_text(const struct interactions_request *r, json_ref content, const char *beginning)
{
	json_ref text = json_member(r->p, content, SLICE("text"));

	if (!json_is(r->p, text, JSON_STRING))
		return refuse(r, SLICE("A content of type text needs its 'text' as a string."));
	open_element(r, beginning);
	chat_write_json(r->out, SLICE("text"), json_raw(r->p, text));
	text_char(r->out, '}');
	return 0;
}

/* `beginning` ends where the URL is due. */
static int write_media(const struct interactions_request *r, json_ref content, const char *beginning)
{
	struct slice type = chat_member_text(r->p, content, SLICE("mime_type"));
	struct slice data = chat_member_text(r->p, content, SLICE("data"));
	struct slice uri = chat_member_text(r->p, content, SLICE("uri"));

	open_element(r, beginning);
	if (type.size && data.size) {
		text_literal(r->out, "data:");
		text_json_unquoted(r->out, type);
		text_literal(r->out, ";base64,");
		text_json_unquoted(r->out, data);
	} else if (uri.size && chat_is_type(r->p, content, "image")) {
		text_json_unquoted(r->out, uri);
	} else {
		return refuse(r, SLICE("Media need 'data' and 'mime_type'. Only an image may have a 'uri' instead."));
	}
	text_literal(r->out, "\"}");
	return 0;
}

static int write_part(const struct interactions_request *r, json_ref content)
{
	if (chat_is_type(r->p, content, "text"))
		return write_text(r, content, "{\"type\":\"input_text\"");
	if (chat_is_type(r->p, content, "image"))
		return write_media(r, content, "{\"type\":\"input_image\",\"image_url\":\"");
	if (chat_is_type(r->p, content, "document"))
		return write_media(r, content, "{\"type\":\"input_file\",\"file_data\":\"");
	return refuse(r, SLICE("A content has to be of type text, image or document, and a step of type user_input, "
			       "model_output, thought, function_call or function_result."));
}

/* Writes the end of an item that has come as far as the list of its parts. */
static int write_parts(const struct interactions_request *r, json_ref contents)
{
	int err;

	text_char(r->out, '[');
	err = write_each(r, contents, write_part);
	text_literal(r->out, "]}");
	return err;
}

/* ---- steps ---- */

static int write_user_input(const struct interactions_request *r, json_ref step)
{
	open_element(r, "{\"role\":\"user\",\"content\":");
	return write_parts(r, json_member(r->p, step, SLICE("content")));
}

/* Each content is an item of its own, as an image has to be. The model's consecutive items are one turn. */
static int write_said(const struct interactions_request *r, json_ref content)
{
	int err;

	if (chat_is_type(r->p, content, "image")) {
		open_element(r, "{\"type\":\"image_generation_call\"");
		interactions_copy(r->p, content, "data", "result", r->out);
		text_char(r->out, '}');
		return 0;
	}
	open_element(r, "{\"role\":\"assistant\",\"content\":[");
	err = write_text(r, content, "{\"type\":\"output_text\"");
	text_literal(r->out, "]}");
	return err;
}

static int write_model_output(const struct interactions_request *r, json_ref step)
{
	return write_each(r, json_member(r->p, step, SLICE("content")), write_said);
}

/* No provider wants the images of a thought back. */
static int write_summary(const struct interactions_request *r, json_ref content)
{
	return chat_is_type(r->p, content, "text") ? write_text(r, content, "{\"type\":\"summary_text\"") : 0;
}

static void write_signature(const struct interactions_request *r, struct slice signature)
{
	bool is_encoded = slice_starts_with(signature, INTERACTIONS_ENCODED_MARK);
	char *memory = is_encoded ? arena_alloc(r->arena, signature.size) : NULL;

	r->out->full |= is_encoded && !memory;
	text_literal(r->out, ",\"encrypted_content\":");
	signature_write(r->out, is_encoded ? SLICE_NONE : RESPONSES_GEMINI_MARK,
		memory ? base64_decode_lenient(signature, memory) : signature);
}

static int write_thought(const struct interactions_request *r, json_ref step)
{
	struct slice signature = chat_member_text(r->p, step, SLICE("signature"));
	int err;

	open_element(r, "{\"type\":\"reasoning\",\"summary\":[");
	err = write_each(r, json_member(r->p, step, SLICE("summary")), write_summary);
	text_char(r->out, ']');
	if (signature.size)
		write_signature(r, signature);
	text_char(r->out, '}');
	return err;
}

static int write_call(const struct interactions_request *r, json_ref step)
{
	open_element(r, "{\"type\":\"function_call\"");
	interactions_copy(r->p, step, "id", "call_id", r->out);
	interactions_copy(r->p, step, "name", "name", r->out);
	chat_write_text(r->out, SLICE("arguments"), chat_member_json(r->p, step, SLICE("arguments")));
	text_char(r->out, '}');
	return 0;
}

/*
 * A result is contents, or JSON that a model gets as text. The Responses API has no other way to mark a failure. So a
 * result with `is_error` has "Error: " in front.
 */
static int write_result(const struct interactions_request *r, json_ref step)
{
	json_ref result = json_member(r->p, step, SLICE("result"));
	json_ref first = json_is(r->p, result, JSON_ARRAY) ? json_first(r->p, result) : JSON_NONE;
	bool failed = chat_is_true(r->p, json_member(r->p, step, SLICE("is_error")));

	if (result == JSON_NONE)
		return refuse(r, SLICE("A step of type function_result needs a 'result'."));
	open_element(r, "{\"type\":\"function_call_output\"");
	interactions_copy(r->p, step, "call_id", "call_id", r->out);
	text_literal(r->out, ",\"output\":");
	if (!failed && (chat_is_type(r->p, first, "text") || chat_is_type(r->p, first, "image")))
		return write_parts(r, result);
	text_string(r->out, failed ? "\"Error: " : "\"");
	text_json_unquoted(
		r->out, json_is(r->p, result, JSON_STRING) ? json_string(r->p, result) : json_raw(r->p, result));
	text_literal(r->out, "\"}");
	return 0;
}

/* NULL: it is no step, and should be a content. */
static write_value *writer_of(const struct json_parser *p, json_ref step)
{
	static const struct {
		const char *type;
		write_value *write;
	} steps[] = {{"user_input", write_user_input}, {"model_output", write_model_output}, {"thought", write_thought},
		{"function_call", write_call}, {"function_result", write_result}};

	for (size_t i = 0; i < countof(steps); i++)
		if (chat_is_type(p, step, steps[i].type))
			return steps[i].write;
	return NULL;
}

/* Consecutive contents are one message of the user's. */
int interactions_write_input(const struct interactions_request *r, json_ref input)
{
	bool is_list = json_type(r->p, input) == JSON_ARRAY, in_message = false;
	int err = 0;

	if (json_type(r->p, input) == JSON_STRING) {
		chat_write_json(r->out, SLICE("input"), json_raw(r->p, input));
		return 0;
	}
	text_literal(r->out, ",\"input\":[");
	for (json_ref v = is_list ? json_first(r->p, input) : input; v != JSON_NONE && !err;
		v = is_list ? json_next(r->p, v) : JSON_NONE) {
		write_value *write_step = writer_of(r->p, v);

		if (write_step && in_message)
			text_literal(r->out, "]}");
		if (!write_step && !in_message)
			open_element(r, "{\"role\":\"user\",\"content\":[");
		in_message = !write_step;
		err = write_step ? write_step(r, v) : write_part(r, v);
	}
	text_string(r->out, in_message ? "]}]" : "]");
	return err;
}
