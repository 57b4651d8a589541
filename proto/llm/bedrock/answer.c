/* Answers in Bedrock's dialect, whole and event by event, read into the form of a chat; and the dialect's row. */
#include "proto/llm/bedrock/bedrock.h"

#include "proto/llm/anthropic/anthropic.h"
#include "proto/llm/openai/openai.h"

static uint32_t read_written_for_an_hour(const struct json_parser *p, json_ref usage, uint64_t written)
{
	uint64_t tokens = 0;

	for (json_ref d = chat_first(p, json_member(p, usage, SLICE("cacheDetails"))); d != JSON_NONE;
		d = json_next(p, d))
		if (slice_equal(chat_member_text(p, d, SLICE("ttl")), SLICE("1h")))
			(void)openai_read_figure(p, d, SLICE("inputTokens"), &tokens);
	return tokens <= written ? (uint32_t)tokens : 0;
}

/* A price has no rate for any other time. */
static bool writes_for_longer(const struct json_parser *p, json_ref usage)
{
	for (json_ref d = chat_first(p, json_member(p, usage, SLICE("cacheDetails"))); d != JSON_NONE;
		d = json_next(p, d)) {
		struct slice ttl = chat_member_text(p, d, SLICE("ttl"));

		if (!slice_equal(ttl, SLICE("5m")) && !slice_equal(ttl, SLICE("1h")))
			return true;
	}
	return false;
}

/* What a cache gave or took is told beside the input; OpenAI's clients count it within the prompt. */
static struct usage read_tokens(const struct json_parser *p, json_ref usage)
{
	uint64_t input = 0, output = 0, cached = 0, written = 0;

	if (usage == JSON_NONE || json_type(p, usage) != JSON_OBJECT)
		return (struct usage){0};
	if (!openai_read_figure(p, usage, SLICE("inputTokens"), &input) ||
		!openai_read_figure(p, usage, SLICE("outputTokens"), &output) ||
		!openai_read_figure(p, usage, SLICE("cacheReadInputTokens"), &cached) ||
		!openai_read_figure(p, usage, SLICE("cacheWriteInputTokens"), &written) ||
		input + cached + written == 0)
		return (struct usage){0};
	return (struct usage){.present = true,
		.prompt_tokens = input + cached + written,
		.completion_tokens = output,
		.cached_tokens = cached,
		.cache_write_tokens = written,
		.cache_write_1h_tokens = read_written_for_an_hour(p, usage, written),
		.unpriced = written && writes_for_longer(p, usage)};
}

/* Of an answer, or of a stream's metadata. */
static struct usage read_usage(const struct json_parser *p, json_ref body)
{
	struct usage usage = read_tokens(p, json_member(p, body, SLICE("usage")));
	json_ref performance = json_member(p, body, SLICE("performanceConfig"));

	usage.unpriced |= slice_equal(chat_member_text(p, performance, SLICE("latency")), SLICE("optimized"));
	usage.way.tier = way_tier_of(chat_member_text(p, json_member(p, body, SLICE("serviceTier")), SLICE("type")));
	return usage;
}

/* Converse has no reason of its own for Claude's refusal. */
static bool is_refusal(struct slice reason)
{
	return slice_equal(reason, SLICE("content_filtered")) || slice_equal(reason, SLICE("refusal"));
}

/* Of an answer or a messageStop, which has those of Claude's own members that the request has asked for. */
static bool ends_in_free_refusal(const struct json_parser *p, json_ref body)
{
	json_ref own = json_member(p, body, SLICE("additionalModelResponseFields"));
	json_ref delta = json_member(p, own, SLICE("delta"));

	return is_refusal(chat_member_text(p, body, SLICE("stopReason"))) &&
	       anthropic_is_free_refusal(p, json_member(p, delta == JSON_NONE ? own : delta, SLICE("stop_details")));
}

/* False for what is no end of an answer but a failure. */
static bool read_finish(struct slice reason, enum chat_finish *finish)
{
	if (slice_equal(reason, SLICE("max_tokens")) || slice_equal(reason, SLICE("model_context_window_exceeded")))
		*finish = CHAT_FINISH_LENGTH;
	else if (is_refusal(reason) || slice_equal(reason, SLICE("guardrail_intervened")))
		*finish = CHAT_FINISH_FILTER;
	else
		*finish = slice_equal(reason, SLICE("tool_use")) ? CHAT_FINISH_TOOLS : CHAT_FINISH_STOP;
	return !slice_starts_with(reason, SLICE("malformed_"));
}

/* ---- citations ---------------------------------------------------------------------------------------------- */

/* 1; 0: its kind of location is unknown; -ENOMEM. A document has no title: the provider knows only its number. */
static int read_citation(const struct json_parser *p, json_ref value, struct arena *arena, struct chat_citation *c)
{
	static const struct {
		struct slice name, number;
		enum chat_source source;
	} locations[] = {
		{SLICE_INIT("documentChar"), SLICE_INIT("documentIndex"), CHAT_SOURCE_CHARACTERS},
		{SLICE_INIT("documentPage"), SLICE_INIT("documentIndex"), CHAT_SOURCE_PAGES},
		{SLICE_INIT("documentChunk"), SLICE_INIT("documentIndex"), CHAT_SOURCE_BLOCKS},
		{SLICE_INIT("searchResultLocation"), SLICE_INIT("searchResultIndex"), CHAT_SOURCE_SEARCH_RESULT},
	};

	for (size_t i = 0; i < sizeof(locations) / sizeof(locations[0]); i++) {
		json_ref at = json_member(p, json_member(p, value, SLICE("location")), locations[i].name);

		if (!chat_given(p, at))
			continue;
		*c = (struct chat_citation){.source = locations[i].source,
			.address = chat_member_text(p, value, SLICE("source")),
			.quote = chat_join_texts(p, json_member(p, value, SLICE("sourceContent")), "", arena)};
		if (c->source == CHAT_SOURCE_SEARCH_RESULT)
			c->title = chat_member_text(p, value, SLICE("title"));
		(void)openai_read_figure(p, at, locations[i].number, &c->number);
		(void)openai_read_figure(p, at, SLICE("start"), &c->from);
		(void)openai_read_figure(p, at, SLICE("end"), &c->to);
		return c->quote.data ? 1 : -ENOMEM;
	}
	return 0;
}

/* ---- whole answers ------------------------------------------------------------------------------------------ */

static int add_call(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref call)
{
	json_ref input = json_member(p, call, SLICE("input"));
	const struct chat_part part = {.kind = CHAT_TOOL_CALL,
		.id = chat_member_text(p, call, SLICE("toolUseId")),
		.name = chat_member_text(p, call, SLICE("name")),
		.arguments = json_is(p, input, JSON_OBJECT) ? json_raw(p, input) : SLICE_NONE};

	return chat_add_output(chat, answer, &part);
}

static int add_reasoning(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref reasoning)
{
	json_ref said = json_member(p, reasoning, SLICE("reasoningText"));
	struct slice text = chat_member_text(p, said, SLICE("text"));
	struct slice redacted = chat_member_text(p, reasoning, SLICE("redactedContent"));
	const struct chat_part thought = {.kind = CHAT_THINKING,
		.text = text.data ? text : SLICE(""),
		.signature = chat_member_text(p, said, SLICE("signature"))};
	int err = text.size || thought.signature.size ? chat_add_output(chat, answer, &thought) : 0;

	return err ? err : chat_add_text(chat, answer, CHAT_REDACTED_THINKING, redacted);
}

static int add_cited(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref cited)
{
	struct slice text = chat_join_texts(p, json_member(p, cited, SLICE("content")), "", chat->arena);
	json_ref list = json_member(p, cited, SLICE("citations"));
	int err = text.data ? chat_add_text(chat, answer, CHAT_TEXT, text) : -ENOMEM;

	for (json_ref v = chat_first(p, list); v != JSON_NONE && !err; v = json_next(p, v)) {
		struct chat_citation citation;

		err = read_citation(p, v, chat->arena, &citation);
		if (err > 0)
			err = chat_add_citation(chat, answer, &citation);
	}
	return err;
}

static int add_block(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref block)
{
	json_ref call = json_member(p, block, SLICE("toolUse"));
	json_ref reasoning = json_member(p, block, SLICE("reasoningContent"));
	json_ref cited = json_member(p, block, SLICE("citationsContent"));

	if (chat_given(p, cited))
		return add_cited(p, chat, answer, cited);
	if (chat_given(p, call))
		return add_call(p, chat, answer, call);
	if (chat_given(p, reasoning))
		return add_reasoning(p, chat, answer, reasoning);
	return chat_add_text(chat, answer, CHAT_TEXT, chat_member_text(p, block, SLICE("text")));
}

static int read_answer(const struct json_parser *p, struct chat *chat, struct chat_answer *answer)
{
	json_ref message = json_member(p, json_member(p, 0, SLICE("output")), SLICE("message"));
	json_ref content = json_member(p, message, SLICE("content"));
	int err = 0;

	*answer = (struct chat_answer){.usage = read_usage(p, 0)};
	answer->usage.waived = answer->usage.present && !answer->usage.completion_tokens && ends_in_free_refusal(p, 0);
	if (content == JSON_NONE || json_type(p, content) != JSON_ARRAY ||
		!read_finish(chat_member_text(p, 0, SLICE("stopReason")), &answer->finish))
		return -EPROTO;
	for (json_ref b = json_first(p, content); b != JSON_NONE && !err; b = json_next(p, b))
		err = add_block(p, chat, answer, b);
	return err;
}

/* ---- streams ------------------------------------------------------------------------------------------------ */

/* Blocks of text do not begin. */
static int read_block_start(
	struct chat_reader *reader, const struct json_parser *p, json_ref body, struct chat_sink *sink)
{
	json_ref call = json_member(p, json_member(p, body, SLICE("start")), SLICE("toolUse"));
	struct chat_event event = {.kind = CHAT_EVENT_TOOL,
		.id = chat_member_text(p, call, SLICE("toolUseId")),
		.name = chat_member_text(p, call, SLICE("name")),
		.error = JSON_NONE};

	reader->in_tool = chat_given(p, call);
	reader->arguments_seen = false;
	if (!reader->in_tool)
		return 0;
	if (!event.name.size || chat_read_index(p, body, SLICE("contentBlockIndex"), &reader->tool_index) < 0)
		return -EPROTO;
	reader->tool_count++;
	sink->event(sink, &event);
	return 0;
}

static int read_arguments(
	struct chat_reader *reader, const struct json_parser *p, json_ref body, json_ref call, struct chat_sink *sink)
{
	struct slice piece = chat_member_text(p, call, SLICE("input"));
	uint32_t index;

	if (!reader->in_tool || chat_read_index(p, body, SLICE("contentBlockIndex"), &index) < 0 ||
		index != reader->tool_index)
		return -EPROTO;
	chat_tell_arguments(reader, sink, piece);
	return 0;
}

/* A citation belongs to its block's text alone, so the client has to learn where a block begins. */
static void tell_in_text(struct chat_reader *reader, struct chat_sink *sink, struct chat_event event)
{
	event.first_piece = reader->text_ended;
	event.error = JSON_NONE;
	reader->text_ended = false;
	sink->event(sink, &event);
}

static int tell_citation(struct chat_reader *reader, const struct json_parser *p, json_ref value, struct chat_sink *sink)
{
	struct chat_citation citation;
	int found = value == JSON_NONE ? 0 : read_citation(p, value, reader->arena, &citation);

	if (found > 0)
		tell_in_text(reader, sink, (struct chat_event){.kind = CHAT_EVENT_CITATION, .citation = &citation});
	return found < 0 ? found : 0;
}

static int read_block_delta(
	struct chat_reader *reader, const struct json_parser *p, json_ref body, struct chat_sink *sink)
{
	json_ref delta = json_member(p, body, SLICE("delta")), call = json_member(p, delta, SLICE("toolUse"));
	json_ref reasoning = json_member(p, delta, SLICE("reasoningContent"));
	struct slice text = chat_member_text(p, delta, SLICE("text"));

	if (chat_given(p, call))
		return read_arguments(reader, p, body, call, sink);
	if (text.size)
		tell_in_text(reader, sink, (struct chat_event){.kind = CHAT_EVENT_TEXT, .text = text});
	chat_send_text(sink, CHAT_EVENT_THINKING, chat_member_text(p, reasoning, SLICE("text")));
	chat_tell_signature(reader, sink, chat_member_text(p, reasoning, SLICE("signature")));
	chat_send_text(sink, CHAT_EVENT_REDACTED, chat_member_text(p, reasoning, SLICE("redactedContent")));
	return text.size ? 0 : tell_citation(reader, p, json_member(p, delta, SLICE("citation")), sink);
}

static int read_message_stop(
	struct chat_reader *reader, const struct json_parser *p, json_ref body, struct chat_sink *sink)
{
	struct chat_event event = {.kind = CHAT_EVENT_FINISH, .error = JSON_NONE};

	if (!read_finish(chat_member_text(p, body, SLICE("stopReason")), &event.finish))
		return -EPROTO;
	reader->free_refusal = ends_in_free_refusal(p, body);
	sink->event(sink, &event);
	return 0;
}

/* Of a document as event_stream_print() makes it. */
static int read_event(struct chat_reader *reader, const struct json_parser *p, struct chat_sink *sink)
{
	static const char *const known[] = {"contentBlockDelta", "contentBlockStart", "contentBlockStop",
		"messageStart", "messageStop", "metadata", "error", NULL};
	json_ref body = json_first(p, 0);
	struct slice name;

	if (json_type(p, 0) != JSON_OBJECT)
		return -EPROTO;
	name = body == JSON_NONE ? SLICE_NONE : json_key(p, body);
	if (!json_is(p, body, JSON_OBJECT))
		return slice_is_among(name, known) ? -EPROTO : 0;
	if (slice_equal(name, SLICE("contentBlockDelta")))
		return read_block_delta(reader, p, body, sink);
	if (slice_equal(name, SLICE("contentBlockStart")))
		return read_block_start(reader, p, body, sink);
	if (slice_equal(name, SLICE("messageStop")))
		return read_message_stop(reader, p, body, sink);
	if (slice_equal(name, SLICE("contentBlockStop"))) {
		chat_end_call(reader, sink);
		reader->signature_seen = false;
		reader->text_ended = true;
	} else if (slice_equal(name, SLICE("messageStart"))) {
		chat_send_start(reader, sink, SLICE_NONE);
	} else if (slice_equal(name, SLICE("metadata"))) {
		/* The figures come behind the reason, and are the last event. */
		reader->usage = read_usage(p, body);
		reader->usage.waived =
			reader->usage.present && !reader->usage.completion_tokens && reader->free_refusal;
		sink->event(sink, &(struct chat_event){.kind = CHAT_EVENT_END, .error = JSON_NONE});
	} else if (slice_equal(name, SLICE("error"))) {
		sink->event(sink, &(struct chat_event){.kind = CHAT_EVENT_ERROR, .error = body});
	}
	return 0;
}

const struct chat_dialect chat_bedrock = {
	.name = "bedrock",
	.has = CHAT_TOOLS | CHAT_FORCED_TOOLS | CHAT_VISION | CHAT_FILES | CHAT_JSON_SCHEMA | CHAT_PREFILL,
	.write_request = bedrock_write_request,
	.read_answer = read_answer,
	.read_event = read_event,
};
