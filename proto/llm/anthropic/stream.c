/* Streams in Anthropic's dialect (Messages), event by event: taken apart, and put together. */
#include "proto/llm/anthropic/anthropic.h"
#include "proto/llm/anthropic/search.h"
#include "proto/llm/chat/signature.h"

#include <assert.h>

static_assert(sizeof((struct chat_reader){0}.raw) == ANTHROPIC_FIGURES * sizeof(uint64_t), "a reader holds them all");

/* ---- reading ------------------------------------------------------------------------------------------------ */

/*
 * What is known when the stream opens counts the prompt alone: the figure of output there is a beginning, not a count,
 * so a stream that breaks is estimated by what came.
 */
static void read_start(struct chat_reader *reader, const struct json_parser *p, struct chat_sink *sink)
{
	json_ref message = json_member(p, 0, SLICE("message"));

	reader->usage = anthropic_read_usage(p, json_member(p, message, SLICE("usage")), reader->raw);
	reader->raw[ANTHROPIC_OUTPUT] = reader->raw[ANTHROPIC_THINKING] = 0;
	reader->usage.completion_tokens = reader->usage.reasoning_tokens = 0;
	reader->usage.cost = USAGE_COST_UNTOLD;
	reader->provider_tools = PROVIDER_TOOLS_IDLE;
	chat_send_start(reader, sink, chat_member_text(p, message, SLICE("id")));
}

static int read_block_start(struct chat_reader *reader, const struct json_parser *p, struct chat_sink *sink)
{
	json_ref block = json_member(p, 0, SLICE("content_block"));
	struct slice type = chat_member_text(p, block, SLICE("type"));
	json_ref input = json_member(p, block, SLICE("input"));
	struct chat_event event = {.kind = CHAT_EVENT_TOOL,
		.id = chat_member_text(p, block, SLICE("id")),
		.name = chat_member_text(p, block, SLICE("name")),
		.error = JSON_NONE};

	reader->in_tool = slice_equal(type, SLICE("tool_use"));
	reader->usage.itemized = slice_equal(type, SLICE("fallback"));
	if (!reader->in_tool && !slice_equal(type, SLICE("text")) && !slice_ends_with(type, SLICE("thinking")))
		reader->provider_tools = PROVIDER_TOOLS_BEGUN;
	reader->arguments_seen = reader->signature_seen = false;
	chat_send_text(sink, CHAT_EVENT_THINKING, chat_member_text(p, block, SLICE("thinking")));
	chat_tell_signature(reader, sink, chat_member_text(p, block, SLICE("signature")));
	if (slice_equal(type, SLICE("text")))
		chat_send_text(sink, CHAT_EVENT_TEXT, chat_member_text(p, block, SLICE("text")));
	if (slice_equal(type, SLICE("redacted_thinking")))
		chat_send_text(sink, CHAT_EVENT_REDACTED, chat_member_text(p, block, SLICE("data")));
	if (!reader->in_tool)
		return 0;
	if (!event.name.size || chat_read_index(p, 0, SLICE("index"), &reader->tool_index) < 0)
		return -EPROTO;
	reader->tool_count++;
	sink->event(sink, &event);
	/* An empty input stands for one that will come in pieces; few servers send it whole. */
	if (chat_first(p, input) != JSON_NONE) {
		reader->arguments_seen = true;
		chat_send_text(sink, CHAT_EVENT_ARGUMENTS, json_raw(p, input));
	}
	return 0;
}

static int read_block_delta(struct chat_reader *reader, const struct json_parser *p, struct chat_sink *sink)
{
	json_ref delta = json_member(p, 0, SLICE("delta"));
	struct slice type = chat_member_text(p, delta, SLICE("type"));
	uint32_t index;

	if (slice_equal(type, SLICE("text_delta")))
		chat_send_text(sink, CHAT_EVENT_TEXT, chat_member_text(p, delta, SLICE("text")));
	else if (slice_equal(type, SLICE("thinking_delta")))
		chat_send_text(sink, CHAT_EVENT_THINKING, chat_member_text(p, delta, SLICE("thinking")));
	else if (slice_equal(type, SLICE("signature_delta")))
		chat_tell_signature(reader, sink, chat_member_text(p, delta, SLICE("signature")));
	if (!slice_equal(type, SLICE("input_json_delta")) || !reader->in_tool)
		return 0;
	if (chat_read_index(p, 0, SLICE("index"), &index) < 0 || index != reader->tool_index)
		return -EPROTO;
	chat_tell_arguments(reader, sink, chat_member_text(p, delta, SLICE("partial_json")));
	return 0;
}

static void read_message_delta(struct chat_reader *reader, const struct json_parser *p, struct chat_sink *sink)
{
	json_ref delta = json_member(p, 0, SLICE("delta"));
	struct chat_event event = {.kind = CHAT_EVENT_FINISH,
		.finish = anthropic_finish(chat_member_text(p, delta, SLICE("stop_reason"))),
		.error = JSON_NONE};

	reader->usage = anthropic_read_usage(p, json_member(p, 0, SLICE("usage")), reader->raw);
	anthropic_note_container(p, delta, &reader->usage);
	anthropic_note_refusal(p, delta, &reader->usage);
	if (reader->may_search && anthropic_has_paused(p, delta))
		event.finish = CHAT_FINISH_LENGTH;
	if (event.finish != CHAT_FINISH_NONE)
		sink->event(sink, &event);
}

/* Bedrock may count the prompt cache's tokens only in the last event. */
static void read_stop(struct chat_reader *reader, const struct json_parser *p)
{
	json_ref usage = json_member(p, 0, SLICE("usage"));
	const bool waived = reader->usage.waived;

	if (usage != JSON_NONE && json_member(p, 0, SLICE("amazon-bedrock-invocationMetrics")) != JSON_NONE)
		reader->usage = anthropic_read_usage(p, usage, reader->raw);
	reader->usage.waived = waived;
}

int anthropic_read_event(struct chat_reader *reader, const struct json_parser *p, struct chat_sink *sink)
{
	struct slice type = chat_member_text(p, 0, SLICE("type"));
	struct chat_event event = {.kind = CHAT_EVENT_END, .error = JSON_NONE};

	if (json_type(p, 0) != JSON_OBJECT)
		return -EPROTO;
	if (reader->may_search && anthropic_read_search_event(&(struct chat_telling){p, sink, reader, 0}, type) < 0)
		return -ENOMEM;
	if (slice_equal(type, SLICE("content_block_delta")))
		return read_block_delta(reader, p, sink);
	if (slice_equal(type, SLICE("content_block_start")))
		return read_block_start(reader, p, sink);
	if (slice_equal(type, SLICE("content_block_stop"))) {
		chat_end_call(reader, sink);
	} else if (slice_equal(type, SLICE("message_start"))) {
		read_start(reader, p, sink);
	} else if (slice_equal(type, SLICE("message_delta"))) {
		read_message_delta(reader, p, sink);
	} else if (slice_equal(type, SLICE("message_stop"))) {
		read_stop(reader, p);
		sink->event(sink, &event);
	} else if (slice_equal(type, SLICE("error")) || chat_given(p, json_member(p, 0, SLICE("error")))) {
		event.kind = CHAT_EVENT_ERROR;
		event.error = json_member(p, 0, SLICE("error"));
		if (event.error == JSON_NONE)
			event.error = 0;
		sink->event(sink, &event);
	}
	return 0;
}

bool anthropic_find_delta(struct chat_reader *reader, const struct json_parser *p, struct chat_delta *delta)
{
	json_ref object = json_member(p, 0, SLICE("delta"));
	struct slice type = chat_member_text(p, object, SLICE("type")), key;

	if (reader->may_search || !slice_equal(chat_member_text(p, 0, SLICE("type")), SLICE("content_block_delta")))
		return false;
	if (slice_equal(type, SLICE("text_delta"))) {
		delta->kind = CHAT_EVENT_TEXT;
		key = SLICE("text");
	} else if (slice_equal(type, SLICE("thinking_delta"))) {
		delta->kind = CHAT_EVENT_THINKING;
		key = SLICE("thinking");
	} else if (slice_equal(type, SLICE("input_json_delta")) && reader->in_tool && reader->arguments_seen) {
		delta->kind = CHAT_EVENT_ARGUMENTS;
		key = SLICE("partial_json");
	} else {
		return false;
	}
	delta->text = json_member(p, object, key);
	return json_is(p, delta->text, JSON_STRING);
}

/* ---- writing ------------------------------------------------------------------------------------------------ */

static void write_index(const struct chat_writer *w, struct text *out)
{
	text_literal(out, ",\"index\":");
	text_u64(out, w->block_count - 1);
}

static void close_block(struct chat_writer *w, struct text *out)
{
	if (w->open < 0)
		return;
	chat_open_event(out, "content_block_stop");
	write_index(w, out);
	chat_close_event(out);
	w->open = -1;
}

static void open_block(struct chat_writer *w, int kind, struct text *out)
{
	close_block(w, out);
	w->open = kind;
	w->block_count++;
	chat_open_event(out, "content_block_start");
	write_index(w, out);
	text_literal(out, ",\"content_block\":{\"type\":");
}

#define DELTA(type, key) SLICE(",\"delta\":{\"type\":\"" type "\",\"" key "\":")

/* `lead` is the delta's type and the name of its text, as DELTA() joins them. */
static void write_delta(struct chat_writer *w, struct slice lead, struct slice text, struct text *out)
{
	text_literal(out, "event: content_block_delta\ndata: {\"type\":\"content_block_delta\"");
	write_index(w, out);
	text_add(out, lead);
	text_json(out, text);
	text_char(out, '}');
	chat_close_event(out);
}

static inline void open_text(struct chat_writer *w, const struct chat_event *event, struct text *out)
{
	if (w->open == CHAT_TEXT && !event->first_piece)
		return;
	open_block(w, CHAT_TEXT, out);
	text_literal(out, "\"text\",\"text\":\"\"}");
	chat_close_event(out);
}

static void write_text(struct chat_writer *w, const struct chat_event *event, struct text *out)
{
	open_text(w, event, out);
	write_delta(w, DELTA("text_delta", "text"), event->text, out);
}

static void write_citation(struct chat_writer *w, const struct chat_event *event, struct text *out)
{
	open_text(w, event, out);
	chat_open_event(out, "content_block_delta");
	write_index(w, out);
	text_literal(out, ",\"delta\":{\"type\":\"citations_delta\",\"citation\":");
	anthropic_write_citation(out, event->citation);
	text_char(out, '}');
	chat_close_event(out);
}

/* A signature ends its block: only the rest of that signature goes on in it. */
static void open_thinking(struct chat_writer *w, const struct chat_event *event, struct text *out)
{
	bool signs = event->kind == CHAT_EVENT_SIGNATURE;
	bool goes_on = w->open == CHAT_THINKING && (!w->kept.in_signature || (signs && !event->first_piece));

	w->kept.in_signature = signs;
	if (goes_on)
		return;
	open_block(w, CHAT_THINKING, out);
	text_literal(out, "\"thinking\",\"thinking\":\"\",\"signature\":\"\"}");
	chat_close_event(out);
}

static void write_call_seal(struct chat_writer *w, struct slice signature, struct text *out)
{
	open_thinking(w, &(struct chat_event){.kind = CHAT_EVENT_SIGNATURE, .first_piece = true}, out);
	chat_open_event(out, "content_block_delta");
	write_index(w, out);
	text_literal(out, ",\"delta\":{\"type\":\"signature_delta\",\"signature\":");
	signature_write(out, SIGNATURE_GEMINI_MARK, signature);
	text_char(out, '}');
	chat_close_event(out);
}

static void write_tool(struct chat_writer *w, const struct chat_event *event, struct text *out)
{
	if (event->signature.size)
		write_call_seal(w, event->signature, out);
	open_block(w, CHAT_TOOL_CALL, out);
	text_literal(out, "\"tool_use\",\"id\":");
	text_json(out, event->id);
	text_literal(out, ",\"name\":");
	text_json(out, event->name);
	text_literal(out, ",\"input\":{}}");
	chat_close_event(out);
}

/* Clients expect the call's input in a delta, and the result whole. */
static void write_search(struct chat_writer *w, const struct chat_event *event, struct text *out)
{
	open_block(w, CHAT_TOOL_CALL, out);
	anthropic_write_search_call(out, event->id, SLICE("{}"));
	text_char(out, '}');
	chat_close_event(out);
	write_delta(w, DELTA("input_json_delta", "partial_json"), event->name, out);
	open_block(w, CHAT_TOOL_RESULT, out);
	anthropic_write_search_result(out, event->id, event->text);
	text_char(out, '}');
	chat_close_event(out);
	close_block(w, out);
}

static void write_start(
	struct chat_writer *w, const struct chat_event *event, const struct chat_frame *frame, struct text *out)
{
	struct usage usage = {.prompt_tokens = frame->prompt_tokens_estimate};

	w->open = -1;
	w->started = true;
	chat_open_event(out, "message_start");
	text_literal(out, ",\"message\":{\"id\":");
	text_json(out, event->id);
	text_literal(out, ",\"type\":\"message\",\"role\":\"assistant\",\"model\":");
	text_add(out, frame->model_json);
	text_literal(out, ",\"content\":[],\"stop_reason\":null,\"stop_sequence\":null,");
	anthropic_write_usage(&usage, out);
	text_char(out, '}');
	chat_close_event(out);
}

int anthropic_keep_end(const struct json_parser *p, struct chat_writer *w)
{
	static const char *const of_event[] = {"type", "delta", "usage", NULL};
	static const char *const of_delta[] = {"stop_reason", "stop_sequence", NULL};
	struct arena *arena = w->kept.arena;

	if (!chat_is_type(p, 0, "message_delta"))
		return 0;
	if (!w->others && !(w->others = arena_zalloc(arena, sizeof(*w->others))))
		return -ENOMEM;
	if (!w->others->outer.size && !chat_add_other_members(p, 0, of_event, arena, &w->others->outer))
		return -ENOMEM;
	if (w->others->inner.size) /* a further event may repeat their names */
		return 0;
	return chat_add_other_members(p, json_member(p, 0, SLICE("delta")), of_delta, arena, &w->others->inner)
		       ? 0
		       : -ENOMEM;
}

static void write_end(struct chat_writer *w, const struct chat_frame *frame, struct text *out)
{
	close_block(w, out);
	chat_open_event(out, "message_delta");
	text_literal(out, ",\"delta\":{\"stop_reason\":");
	text_json(out, anthropic_stop_reason(w->finish));
	text_literal(out, ",\"stop_sequence\":null");
	chat_close_inner(w, out);
	text_char(out, ',');
	anthropic_write_usage(&frame->usage, out);
	chat_close_event(out);
}

void anthropic_write_event(
	struct chat_writer *w, const struct chat_event *event, const struct chat_frame *frame, struct text *out)
{
	const struct chat_event start = {.kind = CHAT_EVENT_START};

	if (event->choice) /* this dialect has one, whatever a provider sends */
		return;
	if (!w->started && event->kind != CHAT_EVENT_START)
		write_start(w, &start, frame, out);
	switch (event->kind) {
	case CHAT_EVENT_START:
		write_start(w, event, frame, out);
		break;
	case CHAT_EVENT_REFUSAL:
		w->finish = CHAT_FINISH_FILTER;
		write_text(w, event, out);
		break;
	case CHAT_EVENT_TEXT:
		write_text(w, event, out);
		break;
	case CHAT_EVENT_CITATION:
		write_citation(w, event, out);
		break;
	case CHAT_EVENT_SEARCH:
		write_search(w, event, out);
		break;
	case CHAT_EVENT_IMAGE:
		break; /* a model that is known to make images is refused before the call */
	case CHAT_EVENT_THINKING:
		open_thinking(w, event, out);
		write_delta(w, DELTA("thinking_delta", "thinking"), event->text, out);
		break;
	case CHAT_EVENT_SIGNATURE:
		open_thinking(w, event, out);
		write_delta(w, DELTA("signature_delta", "signature"), event->text, out);
		break;
	case CHAT_EVENT_REDACTED:
		open_block(w, CHAT_REDACTED_THINKING, out);
		text_literal(out, "\"redacted_thinking\",\"data\":");
		text_json(out, event->text);
		text_char(out, '}');
		chat_close_event(out);
		break;
	case CHAT_EVENT_TOOL:
		write_tool(w, event, out);
		break;
	case CHAT_EVENT_ARGUMENTS:
		write_delta(w, DELTA("input_json_delta", "partial_json"), event->text, out);
		break;
	case CHAT_EVENT_FINISH:
		if (w->finish != CHAT_FINISH_FILTER)
			w->finish = event->finish;
		break;
	case CHAT_EVENT_END:
		write_end(w, frame, out);
		break;
	case CHAT_EVENT_ERROR:
		break; /* the caller's to tell */
	}
}
