/*
 * The Responses API, what is common to its parts, and where both sides speak it: reading and editing requests, the
 * figures of answers, and the events of a provider's stream, of which only what the gateway needs to know is looked at.
 */
#include "proto/llm/responses/responses.h"

/* ---- requests ----------------------------------------------------------------------------------------------- */

int responses_read_common(const struct json_parser *p, struct api_request *request, struct api_problem *problem)
{
	return openai_read_request(p, API_RESPONSES, request, problem);
}

/* In place where the request says it; else with the other members that it lacks, by one insertion. */
static void set_member(
	const struct json_parser *p, struct slice key, struct slice value, struct text *added, struct json_edits *edits)
{
	json_ref there = json_member(p, 0, key);

	if (there != JSON_NONE) {
		json_replace(edits, p, there, value);
		return;
	}
	text_append(added, added->size ? ",\"" : "\"", key, "\":", value);
}

void responses_edit_request(const struct json_parser *p, const struct api_request *request, struct slice model_json,
	char *memory, struct json_edits *edits)
{
	enum { DIGITS_MAX = 20 };
	struct text cap = text_over(memory, DIGITS_MAX);
	struct text added = text_over(memory + DIGITS_MAX, OPENAI_ADDED_BYTES - DIGITS_MAX);

	json_replace(edits, p, request->model_value, model_json);
	text_u64(&cap,
		request->output_cap > RESPONSES_OUTPUT_TOKENS_MIN ? request->output_cap : RESPONSES_OUTPUT_TOKENS_MIN);
	if (request->output_cap)
		set_member(p, SLICE("max_output_tokens"), text_slice(&cap), &added, edits);
	if (request->unstored)
		set_member(p, SLICE("store"), SLICE("false"), &added, edits);
	if (added.size)
		json_insert(edits, p, 0, text_slice(&added));
	if (request->hints != JSON_NONE)
		json_remove(edits, p, 0, request->hints);
	if (request->chain != JSON_NONE)
		json_remove(edits, p, 0, request->chain);
}

/* ---- answers ------------------------------------------------------------------------------------------------ */

static bool is_call(struct slice type)
{
	return slice_equal(type, SLICE("function_call")) || slice_equal(type, SLICE("custom_tool_call"));
}

static bool calls_functions(const struct json_parser *p, json_ref output)
{
	for (json_ref v = chat_first(p, output); v != JSON_NONE; v = json_next(p, v))
		if (is_call(chat_member_text(p, v, SLICE("type"))))
			return true;
	return false;
}

static enum chat_finish read_finish(const struct json_parser *p, json_ref response)
{
	json_ref details = json_member(p, response, SLICE("incomplete_details"));

	if (slice_equal(chat_member_text(p, response, SLICE("status")), SLICE("incomplete")))
		return slice_equal(chat_member_text(p, details, SLICE("reason")), SLICE("content_filter"))
			       ? CHAT_FINISH_FILTER
			       : CHAT_FINISH_LENGTH;
	return calls_functions(p, json_member(p, response, SLICE("output"))) ? CHAT_FINISH_TOOLS : CHAT_FINISH_STOP;
}

int responses_read_figures(const struct json_parser *p, struct api_answer *answer)
{
	json_ref output = json_member(p, 0, SLICE("output"));

	*answer = (struct api_answer){
		.model = json_member(p, 0, SLICE("model")), .gateway = json_member(p, 0, SLICE("x-llm-gateway"))};
	responses_read_usage(p, 0, &answer->usage); /* one that failed is billed for it too */
	if (json_type(p, 0) != JSON_OBJECT || output == JSON_NONE || json_type(p, output) != JSON_ARRAY ||
		chat_given(p, json_member(p, 0, SLICE("error"))) ||
		slice_equal(chat_member_text(p, 0, SLICE("status")), SLICE("failed")))
		return -EPROTO;
	answer->finish_reason = chat_finish_name(read_finish(p, 0));
	answer->calls = calls_functions(p, output);
	if (json_first(p, output) != JSON_NONE)
		answer->output_bytes = json_raw(p, output).size;
	return 0;
}

/* ---- events ------------------------------------------------------------------------------------------------- */

void responses_edit_event(const struct json_parser *p, struct slice model_json, struct json_edits *edits)
{
	json_ref response = json_member(p, 0, SLICE("response"));
	json_ref model = response == JSON_NONE ? JSON_NONE : json_member(p, response, SLICE("model"));

	if (model != JSON_NONE)
		json_replace(edits, p, model, model_json);
}

/* What goes no further leaves its number to what follows: the caller puts back what was there before. */
static void read_number(struct chat_reader *reader, const struct json_parser *p)
{
	json_ref value = json_member(p, 0, SLICE("sequence_number"));
	int64_t number;

	if (value != JSON_NONE && json_integer(p, value, &number) && number >= 0)
		reader->sequence = (uint64_t)number + 1;
}

/* Events whose `delta` a reader sees, and as what. */
static const struct {
	const char *type;
	enum chat_event_kind kind;
} deltas[] = {
	{"response.output_text.delta", CHAT_EVENT_TEXT},
	{"response.function_call_arguments.delta", CHAT_EVENT_ARGUMENTS},
	{"response.reasoning_summary_text.delta", CHAT_EVENT_THINKING},
	{"response.reasoning_text.delta", CHAT_EVENT_THINKING},
	{"response.refusal.delta", CHAT_EVENT_REFUSAL},
	{"response.custom_tool_call_input.delta", CHAT_EVENT_ARGUMENTS},
	{"response.code_interpreter_call_code.delta", CHAT_EVENT_TEXT},
	{"response.mcp_call_arguments.delta", CHAT_EVENT_ARGUMENTS},
};

static void read_end(struct chat_reader *reader, const struct json_parser *p, struct chat_sink *sink)
{
	json_ref response = json_member(p, 0, SLICE("response"));

	responses_read_usage(p, response, &reader->usage);
	sink->event(sink, &(struct chat_event){
			   .kind = CHAT_EVENT_FINISH, .finish = read_finish(p, response), .error = JSON_NONE});
	sink->event(sink, &(struct chat_event){.kind = CHAT_EVENT_END, .error = JSON_NONE});
}

/* An `error` event has its members at its root, or in an object of their own. */
static void read_error(const struct json_parser *p, struct chat_sink *sink)
{
	json_ref response = json_member(p, 0, SLICE("response"));
	json_ref error = json_member(p, response == JSON_NONE ? 0 : response, SLICE("error"));

	sink->event(sink, &(struct chat_event){.kind = CHAT_EVENT_ERROR, .error = chat_given(p, error) ? error : 0});
}

/* What a reasoning item holds for its provider to have back. */
static int read_sealed(struct chat_reader *reader, const struct json_parser *p, json_ref item, struct chat_sink *sink)
{
	struct slice sealed = chat_member_text(p, item, SLICE("encrypted_content"));
	struct chat_event event = {.kind = CHAT_EVENT_SIGNATURE, .first_piece = true, .error = JSON_NONE};

	if (slice_starts_with(sealed, RESPONSES_REDACTED_MARK)) {
		event.kind = CHAT_EVENT_REDACTED;
		event.text = slice_after(sealed, RESPONSES_REDACTED_MARK.size);
	} else {
		event.text = responses_signature(p, item, reader->arena);
	}
	if (event.text.size)
		sink->event(sink, &event);
	return event.text.data ? 0 : -ENOMEM;
}

static void read_annotation(const struct json_parser *p, struct chat_sink *sink)
{
	struct chat_citation citation;

	if (chat_openai_read_annotation(p, json_member(p, 0, SLICE("annotation")), &citation))
		sink->event(sink,
			&(struct chat_event){.kind = CHAT_EVENT_CITATION, .citation = &citation, .error = JSON_NONE});
}

/* Some servers send a call's arguments only when it is done. */
static int read_item_done(struct chat_reader *reader, const struct json_parser *p, struct chat_sink *sink)
{
	json_ref item = json_member(p, 0, SLICE("item"));
	const struct chat_telling telling = {p, sink, reader, 0};
	struct chat_part image;

	if (responses_is_search(p, item)) {
		reader->usage.web_searches++; /* it is billed even if the stream breaks after it */
		return reader->passing ? 0 : chat_tell_search(&telling, responses_search_report(p, item));
	}
	if (chat_is_type(p, item, "file_search_call") && reader->usage.searches < UINT16_MAX)
		reader->usage.searches++; /* the same */
	reader->usage.itemized = responses_is_drawing(p, item);
	if (!reader->passing && responses_read_image(p, item, &image))
		chat_tell_image(&telling, &image);
	if (!slice_equal(chat_member_text(p, item, SLICE("type")), SLICE("function_call")))
		return reader->passing ? 0 : read_sealed(reader, p, item, sink);
	if (!reader->arguments_seen)
		chat_tell_arguments(reader, sink, chat_openai_arguments(p, item));
	if (!reader->arguments_seen)
		chat_tell_arguments(reader, sink, SLICE("{}"));
	return 0;
}

/* The parts of a summary are the paragraphs of one thought. */
static void read_summary_part(const struct json_parser *p, struct chat_sink *sink)
{
	uint64_t index = 0;

	if (openai_read_figure(p, 0, SLICE("summary_index"), &index) && index)
		chat_send_text(sink, CHAT_EVENT_THINKING, SLICE("\n\n"));
}

/* Of the items only calls are content as they open. */
static void read_item(struct chat_reader *reader, const struct json_parser *p, struct chat_sink *sink)
{
	json_ref item = json_member(p, 0, SLICE("item"));
	struct chat_event event = {.kind = CHAT_EVENT_TOOL,
		.id = chat_member_text(p, item, SLICE("call_id")),
		.name = chat_member_text(p, item, SLICE("name")),
		.error = JSON_NONE};

	if (!is_call(chat_member_text(p, item, SLICE("type")))) {
		if (!chat_is_type(p, item, "message") && !chat_is_type(p, item, "reasoning"))
			reader->provider_tools = PROVIDER_TOOLS_BEGUN;
		return;
	}
	reader->arguments_seen = false;
	reader->tool_count++;
	sink->event(sink, &event);
}

static void read_created(struct chat_reader *reader, const struct json_parser *p, struct chat_sink *sink)
{
	reader->provider_tools = PROVIDER_TOOLS_IDLE;
	chat_send_start(reader, sink, chat_member_text(p, json_member(p, 0, SLICE("response")), SLICE("id")));
}

int responses_read_event(struct chat_reader *reader, const struct json_parser *p, struct chat_sink *sink)
{
	struct slice type = chat_member_text(p, 0, SLICE("type"));
	uint64_t before = reader->sequence;

	if (json_type(p, 0) != JSON_OBJECT)
		return -EPROTO;
	read_number(reader, p);
	for (size_t i = 0; i < sizeof(deltas) / sizeof(deltas[0]); i++) {
		if (!slice_equal(type, slice_of_string(deltas[i].type)))
			continue;
		if (deltas[i].kind == CHAT_EVENT_ARGUMENTS)
			chat_tell_arguments(reader, sink, chat_member_text(p, 0, SLICE("delta")));
		else
			chat_send_text(sink, deltas[i].kind, chat_member_text(p, 0, SLICE("delta")));
		return 0;
	}
	if (slice_equal(type, SLICE("response.created")))
		read_created(reader, p, sink);
	else if (slice_equal(type, SLICE("response.output_item.added")))
		read_item(reader, p, sink);
	else if (slice_equal(type, SLICE("response.output_item.done")))
		return read_item_done(reader, p, sink);
	else if (slice_equal(type, SLICE("response.reasoning_summary_part.added")))
		read_summary_part(p, sink);
	else if (!reader->passing && slice_equal(type, SLICE("response.output_text.annotation.added")))
		read_annotation(p, sink);
	else if (slice_equal(type, SLICE("response.completed")) || slice_equal(type, SLICE("response.incomplete")))
		read_end(reader, p, sink);
	else if (slice_equal(type, SLICE("response.failed")) || slice_equal(type, SLICE("error")) ||
		 chat_given(p, json_member(p, 0, SLICE("error")))) {
		reader->sequence = before;
		responses_read_usage(p, json_member(p, 0, SLICE("response")), &reader->usage);
		read_error(p, sink);
	}
	return 0;
}

static bool find_delta(struct chat_reader *reader, const struct json_parser *p, struct chat_delta *delta)
{
	struct slice type = chat_member_text(p, 0, SLICE("type"));

	for (size_t i = 0; i < sizeof(deltas) / sizeof(deltas[0]); i++) {
		if (!slice_equal(type, slice_of_string(deltas[i].type)))
			continue;
		delta->kind = deltas[i].kind;
		delta->text = json_member(p, 0, SLICE("delta"));
		delta->sequence = json_member(p, 0, SLICE("sequence_number"));
		return json_is(p, delta->text, JSON_STRING) && !json_is(p, delta->sequence, JSON_STRING) &&
		       (delta->kind != CHAT_EVENT_ARGUMENTS || reader->arguments_seen);
	}
	return false;
}

const struct chat_dialect chat_responses = {
	.name = "responses",
	.has = CHAT_TOOLS | CHAT_FORCED_TOOLS | CHAT_VISION | CHAT_FILES | CHAT_JSON_OBJECT | CHAT_JSON_SCHEMA |
	       CHAT_FILE_URLS | CHAT_WEB_SEARCH | CHAT_SEARCH_OPTIONS,
	.read_request = responses_read_request,
	.write_request = responses_write_request,
	.read_answer = responses_read_answer,
	.write_answer = responses_write_answer,
	.read_event = responses_read_event,
	.find_delta = find_delta,
	.write_event = responses_write_event,
	.event_room = responses_event_room,
};
