/* Answers in Cohere's dialect, whole and event by event, read into the form of a chat. */
#include "proto/llm/cohere/cohere.h"

/* False for what is no end of an answer but a failure: ERROR, TIMEOUT. */
static bool cohere_finish(struct slice finish_reason, enum chat_finish *finish)
{
	if (slice_equal(finish_reason, SLICE("MAX_TOKENS")))
		*finish = CHAT_FINISH_LENGTH;
	else if (slice_equal(finish_reason, SLICE("TOOL_CALL")))
		*finish = CHAT_FINISH_TOOLS;
	else
		*finish = finish_reason.data ? CHAT_FINISH_STOP : CHAT_FINISH_NONE;
	return !slice_equal(finish_reason, SLICE("ERROR")) && !slice_equal(finish_reason, SLICE("TIMEOUT"));
}

/* What is billed is less than what was read, since the provider's own preamble is free; where it is not said, all is.
 */
static struct usage cohere_usage(const struct json_parser *p, json_ref usage)
{
	static const struct slice kinds[] = {{"billed_units", 12}, {"tokens", 6}};

	for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
		json_ref figures = json_member(p, usage, kinds[i]);
		struct usage found = {.present = true};

		if (openai_read_figure(p, figures, SLICE("input_tokens"), &found.prompt_tokens) &&
			openai_read_figure(p, figures, SLICE("output_tokens"), &found.completion_tokens) &&
			found.prompt_tokens > 0 && chat_given(p, json_member(p, figures, SLICE("output_tokens"))))
			return found;
	}
	return (struct usage){0};
}

/* ---- whole answers ------------------------------------------------------------------------------------------ */

static int add_call(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref value)
{
	json_ref function = json_member(p, value, SLICE("function"));
	const struct chat_part call = {.kind = CHAT_TOOL_CALL,
		.id = chat_member_text(p, value, SLICE("id")),
		.name = chat_member_text(p, function, SLICE("name")),
		.arguments = chat_openai_arguments(p, function)};

	return chat_add_output(chat, answer, &call);
}

/* The plan for its calls is the model's thinking, not its answer. */
static int cohere_read_answer(const struct json_parser *p, struct chat *chat, struct chat_answer *answer)
{
	json_ref message = json_member(p, 0, SLICE("message")), calls;
	struct chat_adding adding = {chat, answer};
	int err;

	*answer = (struct chat_answer){
		.id = chat_member_text(p, 0, SLICE("id")), .usage = cohere_usage(p, json_member(p, 0, SLICE("usage")))};
	if (message == JSON_NONE || json_type(p, message) != JSON_OBJECT ||
		!cohere_finish(chat_member_text(p, 0, SLICE("finish_reason")), &answer->finish))
		return -EPROTO;
	err = chat_add_text(chat, answer, CHAT_THINKING, chat_member_text(p, message, SLICE("tool_plan")));
	if (!err)
		err = chat_openai_each_text(
			p, json_member(p, message, SLICE("content")), chat_openai_add_text, &adding);
	calls = json_member(p, message, SLICE("tool_calls"));
	for (json_ref c = chat_first(p, calls); c != JSON_NONE && !err; c = json_next(p, c))
		err = add_call(p, chat, answer, c);
	return err;
}

/* ---- streams ------------------------------------------------------------------------------------------------ */

static void read_content(const struct json_parser *p, json_ref content, struct chat_sink *sink)
{
	chat_send_text(sink, CHAT_EVENT_THINKING, chat_member_text(p, content, SLICE("thinking")));
	chat_send_text(sink, CHAT_EVENT_TEXT, chat_member_text(p, content, SLICE("text")));
}

static void read_arguments(
	struct chat_reader *reader, const struct json_parser *p, json_ref call, struct chat_sink *sink)
{
	struct slice piece = chat_openai_arguments(p, json_member(p, call, SLICE("function")));

	chat_tell_arguments(reader, sink, piece);
}

/* One call is an object here, and no list. */
static int read_call(struct chat_reader *reader, const struct json_parser *p, json_ref message, struct chat_sink *sink)
{
	json_ref call = json_member(p, message, SLICE("tool_calls"));
	struct chat_event event = {.kind = CHAT_EVENT_TOOL,
		.id = chat_member_text(p, call, SLICE("id")),
		.name = chat_member_text(p, json_member(p, call, SLICE("function")), SLICE("name")),
		.error = JSON_NONE};

	if (!event.name.size)
		return -EPROTO;
	reader->in_tool = true;
	reader->arguments_seen = false;
	reader->tool_count++;
	sink->event(sink, &event);
	read_arguments(reader, p, call, sink);
	return 0;
}

static int read_end(struct chat_reader *reader, const struct json_parser *p, struct chat_sink *sink)
{
	json_ref delta = json_member(p, 0, SLICE("delta")), usage = json_member(p, delta, SLICE("usage"));
	struct chat_event event = {.kind = CHAT_EVENT_FINISH, .error = JSON_NONE};

	if (usage != JSON_NONE)
		reader->usage = cohere_usage(p, usage);
	if (!cohere_finish(chat_member_text(p, delta, SLICE("finish_reason")), &event.finish) ||
		chat_given(p, json_member(p, delta, SLICE("error")))) {
		event = (struct chat_event){.kind = CHAT_EVENT_ERROR, .error = delta};
		sink->event(sink, &event);
		return 0;
	}
	sink->event(sink, &event);
	event = (struct chat_event){.kind = CHAT_EVENT_END, .error = JSON_NONE};
	sink->event(sink, &event);
	return 0;
}

static int cohere_read_event(struct chat_reader *reader, const struct json_parser *p, struct chat_sink *sink)
{
	struct slice type = chat_member_text(p, 0, SLICE("type"));
	json_ref message = json_member(p, json_member(p, 0, SLICE("delta")), SLICE("message"));

	if (json_type(p, 0) != JSON_OBJECT)
		return -EPROTO;
	if (slice_equal(type, SLICE("content-delta")) || slice_equal(type, SLICE("content-start")))
		read_content(p, json_member(p, message, SLICE("content")), sink);
	else if (slice_equal(type, SLICE("message-start")))
		chat_send_start(reader, sink, chat_member_text(p, 0, SLICE("id")));
	else if (slice_equal(type, SLICE("message-end")))
		return read_end(reader, p, sink);
	else if (slice_equal(type, SLICE("tool-plan-delta")))
		chat_send_text(sink, CHAT_EVENT_THINKING, chat_member_text(p, message, SLICE("tool_plan")));
	else if (slice_equal(type, SLICE("tool-call-start")))
		return read_call(reader, p, message, sink);
	else if (slice_equal(type, SLICE("tool-call-delta")) && !reader->in_tool)
		return -EPROTO;
	else if (slice_equal(type, SLICE("tool-call-delta")))
		read_arguments(reader, p, json_member(p, message, SLICE("tool_calls")), sink);
	else if (slice_equal(type, SLICE("tool-call-end")))
		chat_end_call(reader, sink);
	else if (!type.data && chat_given(p, json_member(p, 0, SLICE("message")))) /* an error's body, mid-stream */
		sink->event(sink, &(struct chat_event){.kind = CHAT_EVENT_ERROR, .error = 0});
	return 0;
}

const struct chat_dialect chat_cohere = {
	.name = "cohere",
	.has = CHAT_TOOLS | CHAT_FORCED_TOOLS | CHAT_VISION | CHAT_JSON_OBJECT | CHAT_JSON_SCHEMA,
	.read_request = chat_openai_read_request, /* no client speaks it */
	.write_request = cohere_write_request,
	.read_answer = cohere_read_answer,
	.write_answer = chat_openai_write_answer,
	.read_event = cohere_read_event,
	.write_event = chat_openai_write_event,
};
