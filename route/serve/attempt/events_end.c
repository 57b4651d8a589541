/* How a stream ends: in order, or with an error. Its last event is left to the sink, which stores first. */
#include "route/serve/attempt/internal.h"

#include "proto/llm/repair/judge.h"
#include "route/serve/attempt/defaults.h"

/* A caller can ask for an answer beyond the gateway's bounds, so that must not open a breaker. */
void events_fail(struct attempt *attempt, int err)
{
	if (err == -ENOMEM)
		attempt_fail_memory(attempt);
	else if (err == -E2BIG)
		attempt_fail_limit(attempt, FAILURE_BROKEN_STREAM,
			"The output that one event of this stream has to hold",
			attempt->request->settings->http.max_body_bytes);
	else
		attempt_fail(attempt, FAILURE_BROKEN_STREAM,
			SLICE("The provider's stream has an event that is malformed or out of place."));
}

void events_pass(struct attempt *attempt, const struct translated *event)
{
	const struct iovec piece = iovec_of(event->written);

	if (event->written.size && attempt_is_running(attempt))
		sink_event(attempt, &(struct event_out){.pieces = &piece, .count = 1, .content = event->content});
}

/* Whether the stream is empty. The Completions API and a continuation extend a text that may be complete already. */
static bool is_empty(const struct attempt *attempt)
{
	enum chat_finish finish = chat_finish_of(slice_of(attempt->finish_reason, attempt->finish_reason_size));
	bool in_chunks = attempt->candidate->dialect->chat->read_event == chat_openai.read_event;

	if (attempt->output_bytes || attempt->committed || attempt_passes_silence(attempt, finish, &attempt->usage))
		return false;
	if (attempt->payload->api == API_COMPLETIONS || attempt->options.continues)
		return finish == CHAT_FINISH_NONE;
	return judge_silence_fails(finish, &attempt->usage, in_chunks && !attempt->stream.reader.text_seen);
}

bool events_check_content(struct attempt *attempt)
{
	struct translated rest = {.error = JSON_NONE};
	int err = attempt->stream.calls_verbatim ? 0 : translate_rest(attempt, &rest);

	if (err)
		events_fail(attempt, err);
	else if (is_empty(attempt))
		attempt_fail(attempt, FAILURE_BAD_ANSWER, SLICE("The provider's response is empty."));
	else
		events_pass(attempt, &rest);
	return attempt_is_running(attempt);
}

void events_end_with(struct attempt *attempt, struct slice last)
{
	if (!attempt_is_running(attempt) || !sink_commit_stream(attempt))
		return;
	attempt->answer.last = last;
	attempt_serve(attempt);
}

/* Whether a compaction that the gateway writes is empty. The client would replace its whole history with it. */
static bool lacks_summary(const struct attempt *attempt)
{
	const struct chat *chat = attempt->payload->chat;

	return attempt->translates && chat && chat->compacts && !attempt->stream.writer.block_count;
}

/* Writes the last events of the client's dialect: the usage, and in some dialects the whole output again. */
static void write_end(struct attempt *attempt)
{
	struct slice summary = SLICE_NONE, written, last;

	attempt_count_usage(attempt);
	if (sink_commit_stream(attempt) && attempt->payload->asked.include_usage)
		summary = sink_summary(attempt);
	if (!attempt_is_running(attempt))
		return;
	if (translate_end(attempt, summary, &written, &last) < 0) {
		attempt_fail_memory(attempt);
		return;
	}
	if (!attempt_fails_at_cap(attempt))
		sink_bytes(attempt, written);
	if (!lacks_summary(attempt)) {
		events_end_with(attempt, last.size ? last : attempt->request->dialect->end_event);
	} else if (attempt_is_running(attempt)) {
		attempt_fail(attempt, FAILURE_BAD_ANSWER, SLICE("The model wrote no summary. Try again."));
		attempt->failure.only_this_call = true;
	}
}

/* The provider reported usage in another place than where OpenAI's clients look. */
static bool owes_usage(const struct attempt *attempt)
{
	return attempt->payload->api == API_CHAT_COMPLETIONS && attempt->payload->asked.include_usage &&
	       attempt->usage.present && !attempt->stream.usage_sent;
}

void events_end(struct attempt *attempt)
{
	if (long_answer_is(attempt, LONG_ANSWER_HAS_TOKEN)) {
		if (sink_commit_stream(attempt))
			attempt_leave_unfinished(attempt);
		return;
	}
	if (!payload_is_media(attempt->payload) && !events_check_content(attempt))
		return;
	if (attempt->translates || owes_usage(attempt) || attempt->payload->api == API_GEMINI) /* it has no end event */
		write_end(attempt);
	else
		events_end_with(attempt, attempt->request->dialect->end_event);
}

void events_cut(struct attempt *attempt)
{
	struct translated finish = {.error = JSON_NONE};
	int err = translate_cut(attempt, &finish);

	if (err) {
		events_fail(attempt, err);
		return;
	}
	events_pass(attempt, &finish);
	events_end(attempt);
}

struct chat_writer events_writer_behind(const struct attempt *attempt, struct arena *arena)
{
	while (attempt && !attempt->committed)
		attempt = attempt->options.continues;
	return attempt ? attempt->stream.writer : (struct chat_writer){.open = -1, .kept.arena = arena};
}

struct slice events_error(const struct payload *payload, const struct attempt *attempt, struct api_error error)
{
	struct request *request = payload->request;
	struct chat_writer writer = events_writer_behind(attempt, &request->arena);
	struct chat_frame frame;
	struct text event;

	if (attempt)
		attempt_frame(attempt, SLICE_NONE, &frame);
	else
		payload_frame(payload, &frame);
	if (!frame.model_json.data)
		frame.model_json = SLICE("null");
	if (!error.type.data)
		error.type = api_error_type(error.status);
	if (attempt && attempt->state == ATTEMPT_SERVED && writer.kept.sequence)
		writer.kept.sequence--; /* the error takes the last event's place */
	event = arena_text(&request->arena,
		4096 + 6 * error.message.size + error.upstream.size + error.members.size + 3 * frame.echo.size);
	if (event.full)
		return SLICE_NONE;
	if (request->dialect->print_stream_error) {
		request->dialect->print_stream_error(&error, request_id(request), &frame, &writer, &event);
	} else {
		text_add(&event, request->dialect->error_event);
		request->dialect->print_error(&error, request_id(request), &event);
		text_literal(&event, "\n\n");
	}
	return text_or(&event, SLICE_NONE);
}
