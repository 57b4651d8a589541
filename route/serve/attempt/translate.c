/* A stream's events, taken apart by the provider's dialect and, where it is another, put together by the client's. */
#include "route/serve/attempt/internal.h"

#include "proto/json/escape.h"
#include "proto/llm/anthropic/anthropic.h"
#include "proto/llm/fit/restore.h"
#include "proto/llm/fit/stops.h"
#include "proto/llm/openai/call_pieces.h"
#include "proto/llm/repair/judge.h"
#include "route/serve/attempt/defaults.h"

#include <assert.h>
#include <errno.h>

enum { ESCAPE_BYTES = 6, FRAME_BYTES = 64 * 1024 /* for ids, names and the JSON around them */ };

struct translation {
	struct chat_sink sink;
	struct attempt *attempt;
	struct chat_frame frame;
	struct text out;
	struct translated *result;
	char call_id[CALL_ID_BYTES];
};

static void begin(struct translation *translation, struct attempt *attempt, struct slice members)
{
	translation->attempt = attempt;
	translation->out = attempt->stream.written;
	attempt_frame(attempt, members, &translation->frame);
}

/* An upper bound on the size of the text as a JSON string. */
static size_t escaped_bytes(struct slice text)
{
	return text.size + json_escape_growth(text);
}

static inline size_t count_repeated_bytes(const struct translation *translation, const struct chat_event *event)
{
	const struct chat_dialect *dialect = translation->attempt->request->dialect->chat;
	const struct chat_writer *writer = &translation->attempt->stream.writer;
	size_t bytes = dialect->event_room ? dialect->event_room(writer, event, &translation->frame) : 0;

	return writer->others ? bytes + writer->others->outer.size + writer->others->inner.size : bytes;
}

/* Grows the output, and keeps the memory for the next large event. If out of memory, the text ends up `full`. */
static void make_room(struct translation *translation, const struct chat_event *event)
{
	struct attempt *attempt = translation->attempt;
	size_t repeated_bytes = count_repeated_bytes(translation, event);
	size_t own_bytes = escaped_bytes(event->text) + escaped_bytes(event->signature);
	const struct chat_citation *citation = event->citation;
	struct text *out = &translation->out;

	if (citation)
		own_bytes += escaped_bytes(citation->address) + escaped_bytes(citation->title) +
			     escaped_bytes(citation->quote);
	/* A writer may write anything but an image twice, and escape what it repeats, unless that is JSON already. */
	own_bytes *= event->kind == CHAT_EVENT_IMAGE ? 1 : 2;
	if (!attempt_repeats_output(attempt) || attempt->stream.writer.open == CHAT_TOOL_CALL)
		repeated_bytes += repeated_bytes / 2;
	if (!arena_text_reserve(&attempt->request->arena, out, FRAME_BYTES + own_bytes + repeated_bytes))
		attempt->stream.writer.kept.no_memory = true;
	else if (out->capacity > attempt->stream.written.capacity)
		attempt->stream.written = text_over(out->data, out->capacity);
}

/* Sends whole events, of which the last has the lent bytes between `before` and `after`. False: out of memory. */
static bool send_loan(struct attempt *attempt, struct slice before, struct slice lent, struct slice after)
{
	const struct iovec pieces[] = {iovec_of(before), iovec_of(lent), iovec_of(after)};
	struct arena *own = &attempt->request->arena, scratch;
	struct slice joined;

	if (attempt_may_lend(attempt)) {
		sink_bytes(attempt, before);
		sink_flush(attempt);
		attempt->options.sink->lend(attempt, lent);
		sink_bytes(attempt, after);
		return true;
	}
	arena_init(&scratch, own->pool, own->max_bytes);
	scratch.holding = own->holding;
	joined = arena_join_padded(&scratch, pieces, countof(pieces));
	if (joined.data)
		sink_bytes(attempt, joined);
	arena_fini(&scratch);
	return joined.data != NULL;
}

/* Sends what is written up to the last event with a loan, and leaves the rest in the output. */
static void send_loans(struct translation *translation, const struct chat_loans *loans)
{
	struct attempt *attempt = translation->attempt;
	struct text *out = &translation->out;
	size_t sent_bytes = 0;

	for (const struct chat_loan *loan = loans->of; loan < loans->of + loans->count && !out->full; loan++) {
		const struct slice before = slice_of(out->data + sent_bytes, loan->at - sent_bytes);
		const char *end = memmem(out->data + loan->at, out->size - loan->at, "\n\n", 2);

		assert(end);
		sent_bytes = (size_t)(end + 2 - out->data);
		if (!send_loan(attempt, before, loan->bytes, slice_of(out->data + loan->at, sent_bytes - loan->at)))
			attempt->stream.writer.kept.no_memory = out->full = true;
	}
	*out = (struct text){out->data + sent_bytes, out->size - sent_bytes, out->capacity - sent_bytes, out->full};
}

/* Loans leave at once, so they are only for events that the client is sure to get. */
static __attribute__((noinline)) void write_large_event(struct translation *translation, const struct chat_event *event)
{
	struct attempt *attempt = translation->attempt;
	struct chat_writer *writer = &attempt->stream.writer;
	struct chat_loans loans = {};

	if (attempt->committed && !attempt_fails_at_cap(attempt))
		writer->kept.loans = &loans;
	make_room(translation, event);
	attempt->request->dialect->chat->write_event(writer, event, &translation->frame, &translation->out);
	writer->kept.loans = nullptr;
	send_loans(translation, &loans);
}

static void write_event(struct translation *translation, const struct chat_event *event)
{
	struct attempt *attempt = translation->attempt;
	size_t repeated_bytes = count_repeated_bytes(translation, event);
	struct text *out = &translation->out;

	if (FRAME_BYTES + repeated_bytes + ESCAPE_BYTES * (event->text.size + chat_event_extra_bytes(event)) >
		(out->capacity - out->size) / 2)
		write_large_event(translation, event);
	else
		attempt->request->dialect->chat->write_event(&attempt->stream.writer, event, &translation->frame, out);
}

static void set_id(struct chat_writer *writer, struct slice id)
{
	if (!id.size || id.size > sizeof(writer->id))
		return;
	memcpy(writer->id, id.data, id.size);
	writer->id_size = (unsigned)id.size;
}

static void pass_on(struct translation *translation, struct chat_event *event)
{
	struct attempt *attempt = translation->attempt;

	if (attempt->options.recoverable && !continuation_take_event(attempt, event))
		return;
	if (event->kind == CHAT_EVENT_START && !event->id.size)
		event->id = request_id(attempt->request);
	if (attempt->changes)
		fit_note_streamed(&attempt->changes->unenforced, &attempt->request->arena, event);
	write_event(translation, event);
}

/* Tracks what the writer needs to end a passthrough stream with an error event of the gateway's own. */
static void follow(struct chat_writer *writer, const struct chat_event *event)
{
	writer->started = true;
	if (event->kind == CHAT_EVENT_START)
		set_id(writer, event->id);
}

/* A finish is no content: an answer that turns out empty can still go to another provider. */
static void take_finish(struct translation *translation, struct chat_event *event)
{
	struct attempt *attempt = translation->attempt;
	enum chat_finish said = event->finish;

	attempt->stream.finished |= 1u << event->choice;
	if (attempt->output_bytes)
		event->finish = judge_finish(said, attempt->stream.called >> event->choice & 1);
	translation->result->stops_for_tools |= event->finish == CHAT_FINISH_TOOLS && said != CHAT_FINISH_TOOLS;
}

static void take_call(struct translation *translation, struct chat_event *event)
{
	struct attempt_stream *stream = &translation->attempt->stream;
	struct text id = text_over(translation->call_id, sizeof(translation->call_id));

	stream->called |= 1u << event->choice;
	if (!judge_needs_call_id(stream->reader.ids, event->id))
		return;
	translation->result->lacks_call_id = true;
	judge_make_call_id(stream->reader.ids.seed, stream->reader.tool_count, &id);
	event->id = text_slice(&id);
}

/* The text after its space was counted as thinking. */
static void take_signature(struct attempt *attempt, struct slice text)
{
	size_t bytes = slice_cut(&text, ' ').size;

	attempt->output_bytes += bytes;
	attempt->notes.signature_bytes += (uint32_t)bytes;
	attempt->notes.last_content = CHAT_EVENT_SIGNATURE;
	attempt->notes.thought = true;
}

static void note_finish(struct attempt *attempt, const struct chat_event *event)
{
	if (event->kind == CHAT_EVENT_FINISH && event->choice == 0)
		attempt_set_finish_reason(
			attempt, attempt_finish_word(attempt, event->finish, attempt->stream.reader.finish_word));
}

static void release_doubtful(struct translation *translation, uint32_t choice)
{
	struct fit_stops *stops = translation->attempt->changes->stops;
	struct chat_event held = {.kind = CHAT_EVENT_TEXT, .choice = choice, .error = JSON_NONE};

	held.text = stops ? fit_stops_release(stops, choice) : SLICE_NONE;
	if (held.text.size)
		pass_on(translation, &held);
}

/* False: the event lies behind a stop sequence, or all of its text may begin one. */
static bool precedes_stop(struct translation *translation, struct chat_event *event)
{
	struct attempt *attempt = translation->attempt;
	int taken;

	if (!attempt->changes->stops)
		return true;
	if (event->kind != CHAT_EVENT_TEXT)
		release_doubtful(translation, event->choice);
	taken = fit_stops_take_event(attempt->changes->stops, &attempt->request->arena, event);
	if (taken < 0)
		attempt->stream.writer.kept.no_memory = translation->out.full = true;
	return taken > 0;
}

static void release_text(struct translation *translation, uint32_t choice)
{
	struct chat_event held = {.kind = CHAT_EVENT_TEXT, .choice = choice, .error = JSON_NONE};

	held.text = fit_release_text(translation->attempt->changes, choice);
	if (held.text.size && precedes_stop(translation, &held))
		pass_on(translation, &held);
}

static void release_texts(struct translation *translation)
{
	for (uint32_t choice = 0; translation->attempt->changes && choice < CHAT_CHOICES_MAX; choice++) {
		release_text(translation, choice);
		release_doubtful(translation, choice);
	}
}

/* False: the client does not get this event, or not yet. */
static bool restore_event(struct translation *translation, struct chat_event *event)
{
	struct attempt *attempt = translation->attempt;
	int restored;

	if (event->kind == CHAT_EVENT_TEXT && fit_hold_text(attempt->changes, &attempt->request->arena, event))
		return false;
	restored = fit_restore_event(attempt->changes, &attempt->request->arena, event);
	translation->result->no_memory |= restored < 0;
	if (restored <= 0)
		return false;
	if (event->kind == CHAT_EVENT_TEXT || event->kind == CHAT_EVENT_TOOL || event->kind == CHAT_EVENT_FINISH)
		release_text(translation, event->choice);
	return precedes_stop(translation, event);
}

/* Whether a further request can continue the answer, so that its client gets no finish yet. */
static bool goes_on(struct translation *translation)
{
	struct attempt *attempt = translation->attempt;
	int result = 0;

	if (!attempt->long_answer || long_answer_is(attempt, LONG_ANSWER_GOES_ON))
		result = long_answer_take_finish(attempt, &attempt->stream.reader.usage);
	translation->result->no_memory |= result < 0;
	return result > 0;
}

static void on_event(struct chat_sink *sink, const struct chat_event *told)
{
	struct translation *translation = container_of(sink, struct translation, sink);
	struct attempt *attempt = translation->attempt;
	struct chat_event event = *told;

	switch (event.kind) {
	case CHAT_EVENT_END:
		translation->result->ended = true;
		return;
	case CHAT_EVENT_ERROR:
		translation->result->error = event.error;
		return;
	case CHAT_EVENT_START:
		break;
	case CHAT_EVENT_FINISH:
		if (goes_on(translation))
			return;
		take_finish(translation, &event);
		break;
	case CHAT_EVENT_SIGNATURE:
		translation->result->content = true;
		take_signature(attempt, event.text);
		break;
	case CHAT_EVENT_IMAGE:
		translation->result->content = true;
		attempt->output_bytes += CHAT_IMAGE_OUTPUT_BYTES;
		break;
	default:
		if (event.kind == CHAT_EVENT_TOOL)
			take_call(translation, &event);
		translation->result->content = true;
		if (event.kind != attempt->notes.last_content)
			attempt_note_content(attempt, event.kind);
		attempt->output_bytes += event.text.size + event.name.size;
		break;
	}
	if (attempt->changes && !restore_event(translation, &event))
		return;
	note_finish(attempt, &event);
	if (attempt->translates)
		pass_on(translation, &event);
	else
		follow(&attempt->stream.writer, &event);
}

/* The chunk's bytes are counted already, and the finish of a choice without calls passes as it is. */
static void on_passing_call(struct chat_sink *sink, const struct chat_event *told)
{
	struct translation *translation = container_of(sink, struct translation, sink);
	struct attempt_stream *stream = &translation->attempt->stream;
	struct chat_event event = *told;

	if (event.kind == CHAT_EVENT_TOOL)
		take_call(translation, &event);
	if (event.kind == CHAT_EVENT_FINISH)
		take_finish(translation, &event);
	if (!(stream->called >> event.choice & 1))
		return;
	stream->reader.calls_repaired |= translation->result->stops_for_tools;
	translation->result->content = true;
	note_finish(translation->attempt, &event);
	stream->writer.others = stream->reader.others;
	write_event(translation, &event);
}

static void begin_reading(struct translation *translation, struct attempt *attempt, struct translated *result)
{
	bool chunks_pass = !attempt->translates && attempt->candidate->dialect->read_chunk;

	begin(translation, attempt, SLICE_NONE);
	translation->sink.event = chunks_pass ? on_passing_call : on_event;
	translation->result = result;
}

static int end_reading(const struct translation *translation, int err)
{
	if (translation->out.full)
		return translation->attempt->stream.writer.kept.no_memory ? -ENOMEM : -E2BIG;
	translation->result->written = text_slice(&translation->out);
	return err;
}

/* The first event with a usage names the model. */
static int take_usage(struct attempt *attempt, const struct translated *event)
{
	struct usage *read = &attempt->stream.reader.usage;
	bool tells_more = read->itemized || read->present > attempt->usage.present;

	attempt->usage = *read;
	attempt->notes.provider_tools = attempt->stream.reader.provider_tools;
	if (!tells_more)
		return 0;
	read->itemized = false;
	attempt->notes.with_error = event->error != JSON_NONE;
	return attempt_read_billing(attempt);
}

int translate_event(struct attempt *attempt, struct translated *event)
{
	struct attempt_stream *stream = &attempt->stream;
	struct translation translation;
	int err;

	begin_reading(&translation, attempt, event);
	err = attempt->candidate->dialect->chat->read_event(&stream->reader, attempt->payload->json, &translation.sink);
	if (take_usage(attempt, event) < 0 || event->no_memory)
		err = -ENOMEM;
	if (!err && !event->content && attempt_rewrites_message(attempt))
		err = anthropic_keep_end(attempt->payload->json, &stream->writer);
	if (!attempt->translates)
		stream->writer.kept.sequence = stream->reader.sequence;
	return end_reading(&translation, err);
}

int translate_delta(struct attempt *attempt, const struct chat_event *delta, struct translated *event)
{
	struct attempt_stream *stream = &attempt->stream;
	struct translation translation;

	begin_reading(&translation, attempt, event);
	on_event(&translation.sink, delta);
	if (!attempt->translates)
		stream->writer.kept.sequence = stream->reader.sequence;
	return end_reading(&translation, event->no_memory ? -ENOMEM : 0);
}

int translate_calls(struct attempt *attempt, json_ref choices, struct translated *event)
{
	const struct json_parser *json = attempt->payload->json;
	struct chat_choices walk = chat_choices_of(json, choices, true);
	struct translation translation;
	int err = 0;

	begin_reading(&translation, attempt, event);
	for (json_ref c = chat_next_choice(json, &walk); c != JSON_NONE && !err; c = chat_next_choice(json, &walk)) {
		const struct chat_telling telling = {json, &translation.sink, &attempt->stream.reader, walk.number};
		enum chat_finish finish = chat_finish_of(chat_member_text(json, c, SLICE("finish_reason")));

		err = call_pieces_take(&telling, json_member(json, c, SLICE("delta")));
		if (!err && finish != CHAT_FINISH_NONE)
			err = call_pieces_finish(&telling, finish);
	}
	return end_reading(&translation, err);
}

int translate_rest(struct attempt *attempt, struct translated *event)
{
	struct attempt_stream *stream = &attempt->stream;
	struct translation translation;
	int err = 0;

	begin_reading(&translation, attempt, event);
	for (uint32_t choice = 0; choice < CHAT_CHOICES_MAX && !err; choice++) {
		const struct chat_telling telling = {NULL, &translation.sink, &stream->reader, choice};

		if (stream->reader.choices[choice].last_call || (stream->called & ~stream->finished) >> choice & 1)
			err = call_pieces_finish(&telling, CHAT_FINISH_TOOLS);
	}
	return end_reading(&translation, err);
}

int translate_cut(struct attempt *attempt, struct translated *event)
{
	const struct chat_event finish = {.kind = CHAT_EVENT_FINISH, .finish = CHAT_FINISH_LENGTH, .error = JSON_NONE};

	return translate_delta(attempt, &finish, event);
}

int translate_end(struct attempt *attempt, struct slice members, struct slice *written, struct slice *last)
{
	const struct chat_event end = {.kind = CHAT_EVENT_END, .error = JSON_NONE};
	struct translation translation;

	begin(&translation, attempt, members);
	release_texts(&translation);
	write_event(&translation, &end);
	if (translation.out.full)
		return -E2BIG;
	*written = slice_of(translation.out.data, translation.out.size - attempt->stream.writer.last_bytes);
	*last = slice_after(text_slice(&translation.out), written->size);
	return 0;
}
