/* The Anthropic dialect, what is common to its parts: reading and editing where both sides speak it, and reasons. */
#include "proto/llm/anthropic/anthropic.h"

#include "proto/llm/chat/reading.h"

/* ---- requests ----------------------------------------------------------------------------------------------- */

static int read_limit(const struct json_parser *p, struct api_problem *problem)
{
	json_ref limit = json_member(p, 0, SLICE("max_tokens"));
	int64_t tokens;

	if (!chat_given(p, limit))
		return chat_refuse(problem, SLICE("missing_required_parameter"),
			SLICE("Set 'max_tokens' to limit the response's length."), SLICE("max_tokens"));
	if (!json_integer(p, limit, &tokens) || tokens < 0)
		return chat_refuse(problem, SLICE("invalid_value"),
			SLICE("'max_tokens' has to be an integer that is not negative."), SLICE("max_tokens"));
	return 0;
}

static int read_messages(const struct json_parser *p, struct api_problem *problem)
{
	json_ref messages = json_member(p, 0, SLICE("messages"));

	if (!chat_given(p, messages))
		return chat_refuse(problem, SLICE("missing_required_parameter"),
			SLICE("Send the conversation in 'messages'."), SLICE("messages"));
	if (json_type(p, messages) != JSON_ARRAY || json_first(p, messages) == JSON_NONE)
		return chat_refuse(problem, SLICE("invalid_type"),
			SLICE("'messages' has to be an array of at least one message."), SLICE("messages"));
	for (json_ref m = json_first(p, messages); m != JSON_NONE; m = json_next(p, m))
		if (json_type(p, m) != JSON_OBJECT)
			return chat_refuse(problem, SLICE("invalid_type"),
				SLICE("Each of 'messages' has to be an object with role and content."),
				SLICE("messages"));
	return 0;
}

static int read_common(
	const struct json_parser *p, bool counts, struct api_request *request, struct api_problem *problem)
{
	int err = api_read_begin(p, request, problem);

	if (!err)
		err = api_read_model(p, request, problem);
	if (!err)
		err = api_read_stream(p, request, problem);
	if (!err && !counts)
		err = read_limit(p, problem);
	if (!err)
		err = read_messages(p, problem);
	if (!err)
		err = api_read_extensions(p, request, problem);
	return err;
}

int anthropic_read_common(const struct json_parser *p, struct api_request *request, struct api_problem *problem)
{
	return read_common(p, false, request, problem);
}

int anthropic_read_count(const struct json_parser *p, struct api_request *request, struct api_problem *problem)
{
	int err = read_common(p, true, request, problem);

	if (!err && request->stream)
		err = chat_refuse(problem, SLICE("unsupported_feature"),
			SLICE("Counting does not stream. Leave 'stream' out."), SLICE("stream"));
	return err;
}

void anthropic_edit_request(const struct json_parser *p, const struct api_request *request, struct slice model_json,
	char *added, struct json_edits *edits)
{
	(void)added; /* the model is always there */
	json_replace(edits, p, request->model_value, model_json);
	if (request->hints != JSON_NONE)
		json_remove(edits, p, 0, request->hints);
	if (request->chain != JSON_NONE)
		json_remove(edits, p, 0, request->chain);
}

/* ---- reasons ------------------------------------------------------------------------------------------------ */

static const struct slice stop_reasons[] = {
	[CHAT_FINISH_STOP] = SLICE_INIT("end_turn"),
	[CHAT_FINISH_LENGTH] = SLICE_INIT("max_tokens"),
	[CHAT_FINISH_TOOLS] = SLICE_INIT("tool_use"),
	[CHAT_FINISH_FILTER] = SLICE_INIT("refusal"),
};

enum chat_finish anthropic_finish(struct slice stop_reason)
{
	/* The output is incomplete: it must not be cached, or be said to end for its tool calls. */
	static const char *const cut_short[] = {
		"model_context_window_exceeded", "schema_enforcement_failed", "server_timeout", NULL};

	if (!stop_reason.data)
		return CHAT_FINISH_NONE;
	for (unsigned i = CHAT_FINISH_STOP; i <= CHAT_FINISH_FILTER; i++)
		if (slice_equal(stop_reason, stop_reasons[i]))
			return (enum chat_finish)i;
	return slice_is_among(stop_reason, cut_short) ? CHAT_FINISH_LENGTH : CHAT_FINISH_STOP;
}

struct slice anthropic_stop_reason(enum chat_finish finish)
{
	return stop_reasons[finish == CHAT_FINISH_NONE ? CHAT_FINISH_STOP : finish];
}

/* ---- answers and events that stay as they are ---------------------------------------------------------------- */

int anthropic_read_figures(const struct json_parser *p, struct api_answer *answer)
{
	json_ref content = json_member(p, 0, SLICE("content"));
	uint64_t raw[ANTHROPIC_FIGURES] = {0};

	*answer = (struct api_answer){
		.model = json_member(p, 0, SLICE("model")), .gateway = json_member(p, 0, SLICE("x-llm-gateway"))};
	if (json_type(p, 0) != JSON_OBJECT || content == JSON_NONE || json_type(p, content) != JSON_ARRAY ||
		slice_equal(chat_member_text(p, 0, SLICE("type")), SLICE("error")))
		return -EPROTO;
	answer->usage = anthropic_read_usage(p, json_member(p, 0, SLICE("usage")), raw);
	anthropic_note_container(p, 0, &answer->usage);
	anthropic_note_refusal(p, 0, &answer->usage);
	answer->finish_reason = chat_finish_name(anthropic_finish(chat_member_text(p, 0, SLICE("stop_reason"))));
	if (json_first(p, content) != JSON_NONE)
		answer->output_bytes = json_raw(p, content).size;
	for (json_ref block = json_first(p, content); block != JSON_NONE; block = json_next(p, block))
		answer->calls |= slice_equal(chat_member_text(p, block, SLICE("type")), SLICE("tool_use"));
	return 0;
}

/* Counting costs nothing: its figure is the answer, and no usage. */
int anthropic_read_counted(const struct json_parser *p, struct api_answer *answer)
{
	json_ref tokens = json_member(p, 0, SLICE("input_tokens"));
	int64_t count;

	*answer = (struct api_answer){
		.model = JSON_NONE, .gateway = json_member(p, 0, SLICE("x-llm-gateway")), .usage.present = true};
	return tokens != JSON_NONE && json_integer(p, tokens, &count) && count >= 0 ? 0 : -EPROTO;
}

void anthropic_edit_event(const struct json_parser *p, struct slice model_json, struct json_edits *edits)
{
	json_ref message = json_member(p, 0, SLICE("message"));
	json_ref model = message == JSON_NONE ? JSON_NONE : json_member(p, message, SLICE("model"));

	if (model != JSON_NONE)
		json_replace(edits, p, model, model_json);
}

const struct chat_dialect chat_anthropic = {
	.name = "anthropic",
	.has = CHAT_TOOLS | CHAT_FORCED_TOOLS | CHAT_VISION | CHAT_FILES | CHAT_JSON_SCHEMA | CHAT_PREFILL |
	       CHAT_FILE_URLS | CHAT_WEB_SEARCH | CHAT_SEARCH_OPTIONS,
	.read_request = anthropic_read_request,
	.write_request = anthropic_write_request,
	.read_answer = anthropic_read_answer,
	.write_answer = anthropic_write_answer,
	.read_event = anthropic_read_event,
	.find_delta = anthropic_find_delta,
	.write_event = anthropic_write_event,
};
