/* A stream's events, taken apart by the provider's dialect and, where it is another, put together by the client's. */
#include "route/attempt/internal.h"

#include <errno.h>

struct translation {
	struct chat_sink sink;
	struct attempt *attempt;
	struct chat_frame frame;
	struct text out;
	struct translated *result;
};

static void begin(struct translation *translation, struct attempt *attempt, struct slice members)
{
	translation->attempt = attempt;
	translation->out = text_over(attempt->shard->event_written, STREAM_WRITTEN_BYTES);
	attempt_frame(attempt, members, &translation->frame);
}

static void write_event(struct translation *translation, const struct chat_event *event)
{
	struct attempt *attempt = translation->attempt;
	const struct chat_dialect *dialect = attempt->request->dialect->chat;
	struct chat_writer *writer = &attempt->stream.writer;
	size_t repeated_bytes = dialect->event_room ? dialect->event_room(writer, event, &translation->frame) : 0;
	struct text *out = &translation->out;

	/* What an event repeats of earlier ones may not fit the scratch. Without memory the text comes out full. */
	if (repeated_bytes > (out->capacity - out->size) / 2)
		arena_text_reserve(&attempt->request->arena, out, repeated_bytes + STREAM_WRITTEN_BYTES);
	dialect->write_event(writer, event, &translation->frame, out);
}

static void set_id(struct chat_writer *writer, struct slice id)
{
	if (!id.size || id.size > sizeof(writer->id))
		return;
	memcpy(writer->id, id.data, id.size);
	writer->id_size = (unsigned)id.size;
}

static void pass_on(struct translation *translation, struct chat_event event)
{
	struct attempt *attempt = translation->attempt;

	if (attempt->options.recoverable && !continuation_take_event(attempt, &event))
		return;
	if (event.kind == CHAT_EVENT_START && !event.id.size)
		event.id = request_id(attempt->request);
	write_event(translation, &event);
}

/* Of a stream that passes as it is, the writer needs this much for an error event of the gateway's own. */
static void follow(struct chat_writer *writer, const struct chat_event *event)
{
	writer->started = true;
	if (event->kind == CHAT_EVENT_START)
		set_id(writer, event->id);
}

static void on_event(struct chat_sink *sink, const struct chat_event *event)
{
	struct translation *translation = container_of(sink, struct translation, sink);
	struct attempt *attempt = translation->attempt;

	switch (event->kind) {
	case CHAT_EVENT_END:
		translation->result->ended = true;
		return;
	case CHAT_EVENT_ERROR:
		translation->result->error = event->error;
		return;
	case CHAT_EVENT_START:
		break;
	case CHAT_EVENT_FINISH:
		translation->result->content = true;
		if (event->choice == 0)
			attempt_set_finish_reason(attempt, chat_finish_name(event->finish));
		break;
	default:
		translation->result->content = true;
		attempt->output_bytes += event->text.size + event->name.size;
		break;
	}
	if (attempt->translates)
		pass_on(translation, *event);
	else
		follow(&attempt->stream.writer, event);
}

int translate_event(struct attempt *attempt, struct translated *event)
{
	struct attempt_stream *stream = &attempt->stream;
	struct translation translation;
	int err;

	begin(&translation, attempt, SLICE_NONE);
	translation.sink.event = on_event;
	translation.result = event;
	err = attempt->candidate->dialect->chat->read_event(&stream->reader, attempt->payload->json, &translation.sink);
	attempt->usage = stream->reader.usage;
	if (!attempt->translates)
		stream->writer.kept.sequence = stream->reader.sequence;
	event->written = text_slice(&translation.out);
	return translation.out.full ? -E2BIG : err;
}

int translate_end(struct attempt *attempt, struct slice members, struct slice *written, struct slice *last)
{
	const struct chat_event end = {.kind = CHAT_EVENT_END, .error = JSON_NONE};
	struct translation translation;

	begin(&translation, attempt, members);
	write_event(&translation, &end);
	if (translation.out.full)
		return -E2BIG;
	*written = slice_of(translation.out.data, translation.out.size - attempt->stream.writer.last_bytes);
	*last = slice_after(text_slice(&translation.out), written->size);
	return 0;
}

/* The older API, which no chat dialect writes. */
static void write_completion_length(const struct chat_writer *writer, const struct chat_frame *frame, struct text *out)
{
	text_literal(out, "data: {\"id\":");
	text_json(out, slice_of(writer->id, writer->id_size));
	text_literal(out, ",\"object\":\"text_completion\",\"created\":");
	text_u64(out, frame->created_s);
	text_literal(out, ",\"model\":");
	text_add(out, frame->model_json);
	text_literal(
		out, ",\"choices\":[{\"index\":0,\"text\":\"\",\"logprobs\":null,\"finish_reason\":\"length\"}]}\n\n");
}

/* For each choice that is open as far as is known: the ends of those that pass as they are are not followed. */
static void write_choices_length(struct translation *translation)
{
	const struct attempt *attempt = translation->attempt;
	struct chat_event finish = {.kind = CHAT_EVENT_FINISH, .finish = CHAT_FINISH_LENGTH, .error = JSON_NONE};

	do {
		if (!(attempt->stream.writer.ended >> finish.choice & 1))
			write_event(translation, &finish);
	} while (++finish.choice < attempt->options.answer_count && finish.choice < CHAT_CHOICES_MAX);
}

int translate_length(struct attempt *attempt, struct slice *written)
{
	struct chat_writer *writer = &attempt->stream.writer;
	struct translation translation;

	begin(&translation, attempt, SLICE_NONE);
	if (!writer->id_size)
		set_id(writer, request_id(attempt->request));
	if (attempt->payload->api == API_COMPLETIONS)
		write_completion_length(writer, &translation.frame, &translation.out);
	else
		write_choices_length(&translation);
	*written = text_slice(&translation.out);
	return translation.out.full ? -E2BIG : 0;
}
