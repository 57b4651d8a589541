/*
 * Streamed transcriptions: events pass as they come, but for the model's name; the last one has the whole text and the
 * usage. Servers that send transcripts in chunks, as they do chats, end them with "[DONE]".
 */
#include "route/serve/attempt/internal.h"

#include "route/serve/attempt/media.h"

/* If an event reports no seconds or tokens, those of an earlier event remain. */
static void take_usage(struct attempt *attempt)
{
	struct usage usage = {0};

	media_read_answer(attempt->payload, &attempt->media, &usage);
	if (usage.present)
		attempt->usage = usage;
}

static void pass_on(struct attempt *attempt, struct slice data)
{
	const struct json_parser *json = attempt->payload->json;
	struct slice type = chat_member_text(json, 0, SLICE("type"));
	json_ref model = json_member(json, 0, SLICE("model"));
	struct event_out event = {.lead = SLICE("data: "), .pieces = attempt->shard->event_pieces};
	struct json_edits edits;
	size_t size;

	json_edits_init(&edits);
	if (model != JSON_NONE)
		json_replace(&edits, json, model, attempt->model_json);
	event.count = json_edited(&edits, data, attempt->shard->event_pieces, &size);
	event.content = slice_starts_with(type, SLICE("transcript.text.")) ||
			json_member(json, 0, SLICE("choices")) != JSON_NONE;
	if (slice_equal(type, SLICE("transcript.text.done")))
		events_end_with(attempt, sink_copy_event(attempt, &event));
	else
		sink_event(attempt, &event);
}

void transcript_event(struct attempt *attempt, struct slice data)
{
	struct json_parser *json = attempt->payload->json;
	json_ref error;

	if (slice_equal(data, SLICE("[DONE]"))) {
		events_end(attempt);
		return;
	}
	if (events_parse(attempt, &data) || json_type(json, 0) != JSON_OBJECT) {
		attempt_fail(attempt, FAILURE_BROKEN_STREAM, SLICE_NONE);
		return;
	}
	error = json_member(json, 0, SLICE("error"));
	if (error != JSON_NONE && json_type(json, error) != JSON_NULL) {
		provider_error_in_stream(attempt, error);
		return;
	}
	take_usage(attempt);
	pass_on(attempt, data);
}
