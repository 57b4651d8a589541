/* Streams in OpenAI's dialect (chat completions), event by event: chunks taken apart, and put together. */
#include "proto/llm/openai/chat.h"
#include "proto/llm/openai/custom.h"
#include "core/arena_text.h"

#include "proto/llm/openai/call_pieces.h"

#include <assert.h>

/* ---- reading ------------------------------------------------------------------------------------------------ */

/* The members of a delta; JSON_NONE where one is absent or null. */
struct delta {
	json_ref content, calls, reasoning_content, reasoning, refusal, details, annotations, images;
};

static struct delta find_members(const struct json_parser *p, json_ref object)
{
	struct delta d = {JSON_NONE, JSON_NONE, JSON_NONE, JSON_NONE, JSON_NONE, JSON_NONE, JSON_NONE, JSON_NONE};

	if (object == JSON_NONE || json_type(p, object) != JSON_OBJECT)
		return d;
	for (json_ref m = json_first(p, object); m != JSON_NONE; m = json_next(p, m)) {
		struct slice key = json_type(p, m) == JSON_NULL ? SLICE_NONE : json_key(p, m);

		if (slice_equal(key, SLICE("content")))
			d.content = m;
		else if (slice_equal(key, SLICE("tool_calls")))
			d.calls = json_first(p, m);
		else if (slice_equal(key, SLICE("reasoning_content")))
			d.reasoning_content = m;
		else if (slice_equal(key, SLICE("reasoning")))
			d.reasoning = m;
		else if (slice_equal(key, SLICE("refusal")))
			d.refusal = m;
		else if (slice_equal(key, SLICE("reasoning_details")))
			d.details = m;
		else if (slice_equal(key, SLICE("annotations")))
			d.annotations = m;
		else if (slice_equal(key, SLICE("images")))
			d.images = m;
	}
	return d;
}

static void tell_string(const struct chat_telling *t, enum chat_event_kind kind, json_ref value)
{
	if (value != JSON_NONE)
		chat_tell_text(t, kind, json_string(t->p, value));
}

static bool has_calls(const struct chat_telling *t)
{
	return t->reader->choices[t->choice].tool_count > 0;
}

/* Reasoning details go before the first text. A list of sources is there from the first chunk on. */
static int begin_text(const struct chat_telling *t)
{
	struct chat_reader *reader = t->reader;

	reader->text_told = true;
	if (json_member(t->p, 0, SLICE("citations")) != JSON_NONE) {
		reader->marks = chat_openai_open_marks(reader->arena);
		if (!reader->marks)
			return -ENOMEM;
	}
	return has_calls(t) ? 0 : chat_openai_tell_details(t);
}

static int tell_piece(void *context, enum chat_part_kind kind, struct slice text)
{
	const struct chat_telling *t = context;
	int err = 0;

	if (kind == CHAT_TEXT && text.size && !t->reader->text_told)
		err = begin_text(t);
	if (kind == CHAT_TEXT && t->reader->marks && !t->choice)
		chat_openai_find_marks(t->reader->marks, text);
	chat_tell_text(t, kind == CHAT_THINKING ? CHAT_EVENT_THINKING : CHAT_EVENT_TEXT, text);
	return err;
}

static int tell_citation(void *context, const struct chat_citation *citation)
{
	const struct chat_telling *t = context;

	t->reader->annotated = true;
	chat_tell(t, (struct chat_event){.kind = CHAT_EVENT_CITATION, .citation = citation, .error = JSON_NONE});
	return 0;
}

static void tell_images(const struct chat_telling *t, json_ref list)
{
	struct chat_part image;

	for (json_ref v = json_first(t->p, list); v != JSON_NONE; v = json_next(t->p, v)) {
		if (!chat_openai_read_image(t->p, v, &image))
			continue;
		t->reader->image_told = true;
		chat_tell_image(t, &image);
	}
}

/* Nothing may come between the pieces of a call, so details that come once calls have begun wait for the finish. */
static int read_delta(struct chat_telling *t, json_ref object)
{
	const struct delta delta = find_members(t->p, object);
	int err = delta.details == JSON_NONE ? 0 : chat_openai_hold_details(t, delta.details);

	tell_string(t, CHAT_EVENT_THINKING,
		delta.reasoning_content != JSON_NONE ? delta.reasoning_content : delta.reasoning);
	if (!err)
		err = chat_openai_each_text(t->p, delta.content, tell_piece, t);
	tell_string(t, CHAT_EVENT_REFUSAL, delta.refusal);
	if (!err && delta.annotations != JSON_NONE)
		err = chat_openai_each_annotation(t->p, delta.annotations, tell_citation, t);
	if (delta.images != JSON_NONE)
		tell_images(t, delta.images);
	if (err || delta.calls == JSON_NONE)
		return err;
	if (!has_calls(t))
		err = chat_openai_tell_details(t);
	return err ? err : call_pieces_take(t, object);
}

/*
 * Details that come behind a text are told only if the answer has calls or images, for which the provider needs them.
 * Claude Code would take a last block of thinking for an empty answer.
 */
static int read_finish(struct chat_telling *t, enum chat_finish finish)
{
	const struct chat_reader *reader = t->reader;
	int err = call_pieces_complete(t);

	if (!err && reader->text_told && !reader->annotated && !(reader->ended >> t->choice & 1))
		err = chat_openai_each_source(t->p, reader->marks, tell_citation, t);
	if (!err && (has_calls(t) || reader->image_told || !reader->text_told))
		err = chat_openai_tell_details(t);
	if (!err)
		chat_tell_finish(t, finish);
	return err;
}

static int read_choice(struct chat_telling *t, json_ref choice)
{
	struct slice reason = chat_openai_finish_reason(t->p, choice);
	enum chat_finish finish = chat_finish_of(reason);
	int err;

	if (finish == CHAT_FINISH_STOP)
		t->reader->interrupted |= chat_finish_interrupts(reason);
	chat_tell_start(t, SLICE("id"));
	err = read_delta(t, json_member(t->p, choice, SLICE("delta")));
	if (err || finish == CHAT_FINISH_NONE)
		return err;
	if (t->reader->interrupted && chat_finish_fails(reason)) {
		chat_tell(t, (struct chat_event){.kind = CHAT_EVENT_ERROR, .error = choice});
		return 0;
	}
	t->reader->finish_word = reason;
	err = read_finish(t, finish);
	t->reader->finish_word = SLICE_NONE;
	return err;
}

/* In reader->raw, for counts of single choices. */
enum {
	FINISHED_INDEX, /* of the choice that finished last, plus 1 */
	FINISHED_TOKENS,
	EARLIER_TOKENS, /* of those that finished before it */
};

static void note_finished(uint64_t *raw, const struct json_parser *p, json_ref choices)
{
	uint64_t index = 0;

	(void)openai_read_figure(p, json_first(p, choices), SLICE("index"), &index);
	if (raw[FINISHED_INDEX] == index + 1)
		return;
	raw[FINISHED_INDEX] = index + 1;
	raw[EARLIER_TOKENS] += raw[FINISHED_TOKENS];
	raw[FINISHED_TOKENS] = 0;
}

/* llama.cpp counts each choice by itself, on its finish or right behind it. Everybody else counts them all so far. */
void chat_openai_take_usage(struct chat_reader *reader, const struct json_parser *p, const struct api_chunk *chunk)
{
	uint64_t *raw = reader->raw;

	if (chunk->finish_reason.size)
		note_finished(raw, p, chunk->choices);
	if (!chunk->usage.present)
		return;
	reader->usage = chunk->usage;
	if (!chunk->per_choice)
		return;
	if (!chunk->finish_reason.size && !chunk->usage_only)
		reader->usage.completion_tokens += raw[FINISHED_TOKENS];
	else if (raw[FINISHED_INDEX])
		raw[FINISHED_TOKENS] = chunk->usage.completion_tokens;
	reader->usage.completion_tokens += raw[EARLIER_TOKENS];
}

int chat_openai_read_event(struct chat_reader *reader, const struct json_parser *p, struct chat_sink *sink)
{
	struct chat_choices choices;
	struct chat_event event = {.kind = CHAT_EVENT_ERROR};
	struct api_chunk chunk;
	int err = 0;

	if (openai_read_chunk(p, &chunk) < 0)
		return -EPROTO;
	chat_openai_take_usage(reader, p, &chunk);
	if (chunk.error != JSON_NONE) {
		event.error = chunk.error;
		sink->event(sink, &event);
		return 0;
	}
	reader->text_seen |= chunk.has_text;
	choices = chat_choices_of(p, chunk.choices, reader->asked > 1);
	for (json_ref c = chat_next_choice(p, &choices); c != JSON_NONE && !err; c = chat_next_choice(p, &choices)) {
		struct chat_telling t = {p, sink, reader, choices.number};

		err = read_choice(&t, c);
	}
	return err;
}

/* ---- plain deltas ------------------------------------------------------------------------------------------- */

static bool says_nothing(const struct json_parser *p, json_ref value)
{
	return value == JSON_NONE || slice_equal(json_raw(p, value), SLICE("\"\""));
}

/* The one text of a delta, if all others are absent or empty. */
static bool find_text(const struct json_parser *p, const struct delta *members, struct chat_delta *delta)
{
	const struct {
		json_ref value;
		enum chat_event_kind kind;
	} texts[] = {{members->content, CHAT_EVENT_TEXT}, {members->refusal, CHAT_EVENT_REFUSAL},
		{members->reasoning_content != JSON_NONE ? members->reasoning_content : members->reasoning,
			CHAT_EVENT_THINKING}};

	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		if (says_nothing(p, texts[i].value))
			continue;
		if (delta->text != JSON_NONE)
			return false;
		delta->text = texts[i].value;
		delta->kind = texts[i].kind;
	}
	return true;
}

static bool find_in_choice(const struct chat_telling *t, json_ref choice, bool calls, struct chat_delta *delta)
{
	json_ref object = json_member(t->p, choice, SLICE("delta"));
	const struct delta members = find_members(t->p, object);

	if (members.details != JSON_NONE || members.annotations != JSON_NONE || members.images != JSON_NONE ||
		t->reader->marks || !find_text(t->p, &members, delta))
		return false;
	if (calls || members.calls != JSON_NONE)
		return delta->text == JSON_NONE && members.calls != JSON_NONE &&
		       call_pieces_find_delta(t, members.calls, delta);
	if (object == JSON_NONE && t->reader->passing) { /* the Completions API */
		delta->text = json_member(t->p, choice, SLICE("text"));
		delta->kind = CHAT_EVENT_TEXT;
	}
	return json_is(t->p, delta->text, JSON_STRING);
}

bool chat_openai_find_delta(struct chat_reader *reader, const struct json_parser *p, struct chat_delta *delta)
{
	struct chat_choices choices;
	struct api_chunk chunk;
	json_ref choice;

	if (openai_read_chunk(p, &chunk) < 0 || chunk.usage.present || chunk.finish_reason.size)
		return false;
	choices = chat_choices_of(p, chunk.choices, reader->passing || reader->asked > 1);
	choice = chat_next_choice(p, &choices);
	if (choice == JSON_NONE || json_count(p, chunk.choices) != 1)
		return false;
	delta->choice = choices.number;
	return find_in_choice(&(struct chat_telling){p, NULL, reader, choices.number}, choice, chunk.calls, delta);
}

/* ---- writing ------------------------------------------------------------------------------------------------ */

static void open_chunk(const struct chat_writer *w, const struct chat_frame *frame, struct text *out)
{
	text_append(out, "data: {\"id\":", QUOTED(slice_of(w->id, w->id_size)));
	text_append(out, ",\"object\":\"chat.completion.chunk\",\"created\":", frame->created_s);
	text_append(out, ",\"model\":", frame->model_json, ",\"choices\":[");
}

static void open_delta(
	const struct chat_writer *w, const struct chat_frame *frame, const struct chat_event *event, struct text *out)
{
	open_chunk(w, frame, out);
	text_append(out, "{\"index\":", event->choice, ",\"delta\":{");
}

static void close_delta(const struct chat_frame *frame, enum chat_finish finish, struct text *out)
{
	text_literal(out, "},\"logprobs\":null,\"finish_reason\":");
	text_json_or_null(out, chat_finish_name(finish));
	text_string(out, frame->include_usage ? "}],\"usage\":null}\n\n" : "}]}\n\n");
}

static void write_text(const struct chat_writer *w, const struct chat_frame *frame, struct slice key,
	const struct chat_event *event, struct text *out)
{
	open_delta(w, frame, event, out);
	text_append(out, "\"", key, "\":", QUOTED(event->text));
	close_delta(frame, CHAT_FINISH_NONE, out);
}

/* The signature closes the thinking that came as reasoning_content; see chat_answer.c. */
static void write_thinking_block(
	struct chat_writer *w, const struct chat_frame *frame, const struct chat_event *event, struct text *out)
{
	open_delta(w, frame, event, out);
	if (event->kind == CHAT_EVENT_REDACTED)
		text_literal(out, "\"thinking_blocks\":[{\"type\":\"redacted_thinking\",\"data\":");
	else
		text_literal(out, "\"thinking_blocks\":[{\"type\":\"thinking\",\"thinking\":\"\",\"signature\":");
	text_json(out, event->text);
	chat_openai_write_place(
		out, w->tool_counts[event->choice], event->kind == CHAT_EVENT_SIGNATURE ? w->signed_bytes : 0);
	w->signed_bytes = w->thinking_bytes;
	text_literal(out, "}]");
	close_delta(frame, CHAT_FINISH_NONE, out);
}

/* A delta with a list of one element: a detail of reasoning, a citation or an image. */
static void write_element(
	const struct chat_writer *w, const struct chat_frame *frame, const struct chat_event *event, struct text *out)
{
	open_delta(w, frame, event, out);
	if (event->kind == CHAT_EVENT_CITATION) {
		text_literal(out, "\"annotations\":[");
		chat_openai_write_annotation(out, event->citation);
	} else if (event->kind == CHAT_EVENT_IMAGE) {
		text_literal(out, "\"images\":[");
		chat_openai_write_image(out,
			&(struct chat_part){.media_type = event->name, .data = event->text, .signature = event->signature});
	} else {
		text_literal(out, "\"reasoning_details\":[");
		chat_openai_write_detail(out, event->text);
	}
	text_char(out, ']');
	close_delta(frame, CHAT_FINISH_NONE, out);
}

static void write_call(
	struct chat_writer *w, const struct chat_frame *frame, const struct chat_event *event, struct text *out)
{
	uint32_t *count = &w->tool_counts[event->choice];

	open_delta(w, frame, event, out);
	text_literal(out, "\"tool_calls\":[{\"index\":");
	if (event->kind == CHAT_EVENT_TOOL) {
		bool custom = chat_is_custom(event->origin);

		w->kept.form = custom ? CHAT_FORM_CUSTOM : CHAT_FORM_FUNCTION;
		text_u64(out, (*count)++);
		text_append(out, ",\"id\":", QUOTED(event->id));
		text_string(out, custom ? ",\"type\":\"custom\",\"custom\":{\"name\":"
					: ",\"type\":\"function\",\"function\":{\"name\":");
		text_json(out, event->name);
		text_string(out, custom ? ",\"input\":\"\"" : ",\"arguments\":\"\"");
		chat_close_inner(w, out);
		chat_openai_write_signature(out, event->signature);
		text_literal(out, "}]");
	} else {
		text_u64(out, *count ? *count - 1 : 0);
		text_append(out, ",\"function\":{\"arguments\":", QUOTED(event->text));
		chat_close_inner(w, out);
		text_literal(out, "}]");
	}
	close_delta(frame, CHAT_FINISH_NONE, out);
}

static void reserve(struct chat_writer *w, struct text *text, size_t bytes, struct text *out)
{
	if (!arena_text_reserve(w->kept.arena, text, bytes))
		out->full = w->kept.no_memory = true;
}

/* A custom call's input is known only once its arguments are whole. Returns true if the event was a piece of those. */
static bool hold_input(
	struct chat_writer *w, const struct chat_frame *frame, const struct chat_event *event, struct text *out)
{
	enum { ESCAPE_BYTES = 6, FRAME_BYTES = 1024 };
	struct text *held = &w->kept.output;

	if (event->kind == CHAT_EVENT_ARGUMENTS) {
		out->full |= held->size + event->text.size > w->kept.bytes_max;
		reserve(w, held, event->text.size, out);
		text_add(held, event->text);
		return true;
	}
	if (event->kind != CHAT_EVENT_TOOL && event->kind != CHAT_EVENT_FINISH && event->kind != CHAT_EVENT_END)
		return false;
	/* The room that the caller made is for the event itself. */
	reserve(w, out, out->capacity - out->size + ESCAPE_BYTES * held->size + FRAME_BYTES, out);
	open_delta(w, frame, event, out);
	text_append(out, "\"tool_calls\":[{\"index\":", w->tool_counts[event->choice] - 1, ",\"custom\":{\"input\":");
	chat_write_custom_input(out, text_slice(held));
	text_literal(out, "}}]");
	close_delta(frame, CHAT_FINISH_NONE, out);
	held->size = 0;
	w->kept.form = CHAT_FORM_FUNCTION;
	return false;
}

static void write_end(const struct chat_writer *w, const struct chat_frame *frame, struct text *out)
{
	if (!frame->include_usage)
		return;
	open_chunk(w, frame, out);
	text_literal(out, "],");
	chat_openai_write_usage(&frame->usage, out);
	chat_write_frame_members(frame, out);
	text_literal(out, "}\n\n");
}

void chat_openai_take_id(struct chat_writer *w, struct slice id)
{
	w->id_size = id.size < sizeof(w->id) ? (unsigned)id.size : sizeof(w->id);
	if (w->id_size)
		memcpy(w->id, id.data, w->id_size);
}

void chat_openai_write_event(
	struct chat_writer *w, const struct chat_event *event, const struct chat_frame *frame, struct text *out)
{
	assert(event->choice < CHAT_CHOICES_MAX);
	if (w->kept.form == CHAT_FORM_CUSTOM && hold_input(w, frame, event, out))
		return;
	switch (event->kind) {
	case CHAT_EVENT_START:
		chat_openai_take_id(w, event->id);
		open_delta(w, frame, event, out);
		text_literal(out, "\"role\":\"assistant\",\"content\":\"\",\"refusal\":null");
		close_delta(frame, CHAT_FINISH_NONE, out);
		break;
	case CHAT_EVENT_TEXT:
		write_text(w, frame, SLICE("content"), event, out);
		break;
	case CHAT_EVENT_REFUSAL:
		write_text(w, frame, SLICE("refusal"), event, out);
		break;
	case CHAT_EVENT_THINKING:
		w->thinking_bytes += event->text.size;
		write_text(w, frame, SLICE("reasoning_content"), event, out);
		break;
	case CHAT_EVENT_SIGNATURE:
	case CHAT_EVENT_REDACTED:
		if (chat_openai_is_detail(event->text))
			write_element(w, frame, event, out);
		else
			write_thinking_block(w, frame, event, out);
		break;
	case CHAT_EVENT_CITATION:
		if (event->citation->source == CHAT_SOURCE_WEB) /* this dialect has no other */
			write_element(w, frame, event, out);
		break;
	case CHAT_EVENT_IMAGE:
		write_element(w, frame, event, out);
		break;
	case CHAT_EVENT_TOOL:
	case CHAT_EVENT_ARGUMENTS:
		write_call(w, frame, event, out);
		break;
	case CHAT_EVENT_FINISH:
		w->ended |= 1u << event->choice;
		open_delta(w, frame, event, out);
		close_delta(frame, event->finish, out);
		break;
	case CHAT_EVENT_END:
		write_end(w, frame, out);
		break;
	case CHAT_EVENT_SEARCH: /* this dialect has only its citations */
	case CHAT_EVENT_ERROR:
		break; /* the caller's to tell */
	}
}

const struct chat_dialect chat_openai = {
	.name = "openai",
	.has = ((1 << CHAT_NEEDS) - 1) & ~(CHAT_PREFILL | CHAT_FILE_URLS | CHAT_OWN_TOOLS | CHAT_OWN_PARTS | CHAT_OWN_OPTIONS |
						 CHAT_AUDIO_OUTPUT | CHAT_IMAGE_OUTPUT | CHAT_AUDIO_INPUT |
						 CHAT_WEB_SEARCH | CHAT_SEARCH_OPTIONS),
	.read_request = chat_openai_read_request,
	.write_request = chat_openai_write_request,
	.read_answer = chat_openai_read_answer,
	.write_answer = chat_openai_write_answer,
	.read_event = chat_openai_read_event,
	.find_delta = chat_openai_find_delta,
	.write_event = chat_openai_write_event,
};
