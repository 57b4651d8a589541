/*
 * A provider's stream, event by event. An event takes the cheapest of three ways: the usual chunk is scanned without a
 * view, other chunks are parsed and edited, and events of named or foreign dialects are taken apart (translate.c).
 */
#include "route/attempt/internal.h"

#include "proto/openai/chat_openai.h"
#include "route/kept/conversation.h"

#include <errno.h>

enum { LEAD_BYTES = 128 };

void events_begin(struct attempt *attempt)
{
	struct attempt_stream *stream = &attempt->stream;
	struct arena *arena = &attempt->request->arena;

	sse_init_growing(&stream->sse, arena, attempt->shard->event_joined, STREAM_EVENT_BYTES);
	event_stream_init(&stream->messages, arena, STREAM_EVENT_BYTES / 2);
	stream->reader = (struct chat_reader){.asked = attempt->translates ? attempt->payload->chat->n : 1};
	stream->writer = events_writer_behind(attempt->options.continues, arena);
	stream->held = text_over(NULL, 0);
	stream->usage_sent = false;
}

static void fail(struct attempt *attempt, struct slice message)
{
	attempt_fail(attempt, FAILURE_BROKEN_STREAM, message);
}

/* ---- chunks of OpenAI's dialect ---- */

static void forward_scanned(struct attempt *attempt, struct slice data, const struct openai_scan *scan)
{
	struct iovec pieces[OPENAI_SCAN_PIECES];
	struct event_out event = {.lead = SLICE("data: "), .pieces = pieces, .content = scan->output_bytes > 0};
	size_t size;

	attempt->output_bytes += scan->output_bytes;
	event.count =
		openai_scan_edit(scan, data, attempt->model_json, attempt->payload->asked.include_usage, pieces, &size);
	sink_event(attempt, &event);
}

/* A metered stream may be ended by a chunk of the gateway's own, which has to have the others' id. */
static bool needs_id(const struct attempt *attempt)
{
	return attempt->options.meter_from_bytes && !attempt->stream.writer.id_size;
}

static void take_figures(struct attempt *attempt, const struct api_chunk *chunk)
{
	const struct json_parser *json = attempt->payload->json;
	struct attempt_stream *stream = &attempt->stream;

	attempt->output_bytes += chunk->output_bytes;
	if (chunk->usage.present)
		attempt->usage = chunk->usage;
	attempt_set_finish_reason(attempt, dialect_finish(attempt->candidate->dialect, chunk->finish_reason));
	if (needs_id(attempt) || (attempt->payload->asked.include_usage && !stream->writer.id_size))
		chat_openai_take_id(&stream->writer, chat_member_text(json, 0, SLICE("id")));
	if (chunk->usage_value != JSON_NONE && json_type(json, chunk->usage_value) == JSON_OBJECT)
		stream->usage_sent = true;
}

static void forward_chunk(struct attempt *attempt, struct slice data, const struct api_chunk *chunk)
{
	const struct payload *payload = attempt->payload;
	struct slice summary = chunk->usage_only ? sink_summary(attempt) : SLICE_NONE;
	struct event_out event = {.lead = SLICE("data: "),
		.pieces = attempt->pieces,
		.content = chunk->content || chunk->finish_reason.size};
	struct json_edits edits;
	size_t size;

	if (!attempt_is_running(attempt))
		return;
	json_edits_init(&edits);
	openai_edit_chunk(payload->json, chunk, attempt->model_json, payload->asked.include_usage, summary, &edits);
	dialect_edit_finish(attempt->candidate->dialect, payload->json, &edits);
	event.count = json_edited(&edits, data, attempt->pieces, &size);
	sink_event(attempt, &event);
}

static void forward_parsed(struct attempt *attempt, struct slice data)
{
	const struct payload *payload = attempt->payload;
	struct json_error error;
	struct api_chunk chunk;

	if (json_parse(payload->json, data, &error) ||
		attempt->candidate->dialect->read_chunk(payload->json, &chunk) < 0) {
		fail(attempt, SLICE_NONE);
		return;
	}
	if (chunk.error != JSON_NONE) {
		provider_error_in_stream(attempt, chunk.error);
		return;
	}
	take_figures(attempt, &chunk);
	if (!chunk.empty && (!chunk.usage_only || payload->asked.include_usage))
		forward_chunk(attempt, data, &chunk);
}

/* ---- events that are taken apart ---- */

static unsigned edit_named(struct attempt *attempt, struct slice data)
{
	const struct payload *payload = attempt->payload;
	struct json_edits edits;
	size_t size;

	json_edits_init(&edits);
	attempt->candidate->dialect->edit_event(payload->json, attempt->model_json, &edits);
	if (payload->conversation)
		conversation_edit_answer(
			payload->conversation, json_member(payload->json, 0, SLICE("response")), &edits);
	return json_edited(&edits, data, attempt->pieces, &size);
}

/* Clients of these dialects go by an event's name, and skip one that has none. */
static void forward_named(struct attempt *attempt, struct slice data, const struct translated *read)
{
	struct slice name = attempt->candidate->dialect->event_name(attempt->payload->json);
	char memory[LEAD_BYTES];
	struct text lead = text_over(memory, sizeof(memory));
	struct event_out event;

	text_literal(&lead, "event: ");
	text_add(&lead, name);
	text_literal(&lead, "\ndata: ");
	if (!name.size || lead.full)
		return;
	event = (struct event_out){text_slice(&lead), attempt->pieces, edit_named(attempt, data), read->content};
	if (read->ended)
		events_end_with(attempt, sink_copy_event(attempt, &event));
	else
		sink_event(attempt, &event);
}

static void forward_translated(struct attempt *attempt, const struct translated *read)
{
	const struct iovec piece = iovec_of(read->written);

	if (read->written.size)
		sink_event(attempt, &(struct event_out){.pieces = &piece, .count = 1, .content = read->content});
	if (read->ended && attempt_is_running(attempt))
		events_end(attempt);
}

static void forward_read(struct attempt *attempt, struct slice data)
{
	struct translated read = {.error = JSON_NONE};
	struct json_error error;
	int err = json_parse(attempt->payload->json, data, &error);

	if (!err)
		err = translate_event(attempt, &read);
	if (err == -E2BIG)
		fail(attempt,
			SLICE("The provider's stream says more than its end can repeat, or than one event can hold."));
	else if (err)
		fail(attempt, SLICE("The provider's stream holds an event that is not its own."));
	else if (read.error != JSON_NONE)
		provider_error_in_stream(attempt, read.error);
	else if (attempt->translates)
		forward_translated(attempt, &read);
	else if (read.ended && attempt->request->dialect->end_event.data)
		events_end(attempt);
	else
		forward_named(attempt, data, &read);
}

/* ---- framing ---- */

static void forward(struct attempt *attempt, struct slice data)
{
	const struct dialect *dialect = attempt->candidate->dialect;
	struct openai_scan scan;

	while (data.size && data.data[data.size - 1] == ' ')
		data.size--;
	if (attempt->payload->form)
		transcript_event(attempt, data);
	else if (dialect->end_marker.data && slice_equal(data, dialect->end_marker))
		events_end(attempt);
	else if (attempt->translates || !dialect->read_chunk)
		forward_read(attempt, data);
	else if (!needs_id(attempt) && dialect->scan_chunk(data, &scan))
		forward_scanned(attempt, data, &scan);
	else
		forward_parsed(attempt, data);
}

static void meter(struct attempt *attempt)
{
	uint64_t from_bytes = attempt->options.meter_from_bytes;

	if (!from_bytes || attempt->output_bytes < from_bytes || attempt->state != ATTEMPT_STREAMING)
		return;
	if (!attempt->options.sink->may_go_on(attempt))
		events_cut(attempt);
}

/* A message as JSON, in the memory that events are joined in. */
static enum sse_result next_message(struct attempt *attempt, struct slice *data, struct sse_event *event)
{
	static const enum sse_result results[] = {[EVENT_STREAM_MORE] = SSE_MORE,
		[EVENT_STREAM_MESSAGE] = SSE_EVENT,
		[EVENT_STREAM_BROKEN] = SSE_BROKEN,
		[EVENT_STREAM_TOO_LARGE] = SSE_TOO_LARGE,
		[EVENT_STREAM_NO_MEMORY] = SSE_NO_MEMORY};
	struct text json = text_over(attempt->shard->event_joined, STREAM_EVENT_BYTES);
	struct event_stream_message message;
	enum event_stream_result result = event_stream_next(&attempt->stream.messages, data, &message);

	if (result == EVENT_STREAM_MESSAGE) {
		event_stream_print(&message, &json);
		*event = (struct sse_event){.data = text_slice(&json)};
	}
	return json.full ? SSE_TOO_LARGE : results[result];
}

static void fail_framing(struct attempt *attempt, enum sse_result result)
{
	if (result == SSE_NO_MEMORY)
		attempt_fail_memory(attempt);
	else if (result == SSE_BROKEN)
		fail(attempt, SLICE("The provider's stream holds a message whose checksum is wrong."));
	else
		fail(attempt, SLICE("The provider sent an event that is too large."));
}

void events_data(struct attempt *attempt, struct slice data)
{
	bool messages = attempt->candidate->dialect->event_stream;
	struct sse_event event;

	while (attempt->state == ATTEMPT_STREAMING) {
		enum sse_result result =
			messages ? next_message(attempt, &data, &event) : sse_next(&attempt->stream.sse, &data, &event);

		if (result == SSE_MORE)
			return;
		if (result != SSE_EVENT)
			fail_framing(attempt, result);
		else if (!event.comment && event.data.size)
			forward(attempt, event.data);
		meter(attempt);
	}
}

/* A provider without an end marker may give fewer choices than were asked for: then its end is the end. */
void events_body_ended(struct attempt *attempt)
{
	if (!attempt->candidate->dialect->end_marker.data && chat_all_ended(&attempt->stream.reader, 1))
		events_end(attempt);
	else
		fail(attempt, SLICE("The provider's stream ended before its end marker."));
}
