/*
 * Writes answers and streams for a client of Gemini's API. A call leaves whole, so a stream holds it back until its
 * arguments have ended. It takes the thoughts that led to it along in its signature (thoughts.h).
 *
 * Google's libraries forget a whole turn if one chunk of it has no part. So every candidate has one, if only an empty
 * text.
 */
#include "core/json_write.h"
#include "proto/llm/gemini/client.h"

#include "core/arena_text.h"
#include "proto/llm/gemini/thoughts.h"
#include "proto/llm/repair/judge.h"

enum { HELD_BYTES_LEAST = 1 << 20, CANDIDATE_BYTES = 512, ESCAPE_BYTES = 6 };

/* ---- parts ---- */

/* A part stays open, for its signature. */
static void open_text(struct text *t, struct slice text, bool is_thought)
{
	gemini_separate(t);
	text_string(t, is_thought ? "{\"thought\":true,\"text\":" : "{\"text\":");
	text_json(t, text);
}

static void open_image(struct text *t, struct slice media_type, struct slice data)
{
	gemini_separate(t);
	text_append(t, "{\"inlineData\":{\"mimeType\":", QUOTED(media_type));
	chat_write_text(t, SLICE("data"), data);
	text_char(t, '}');
}

/* An event is one line. In valid JSON, a line can end only between values. */
static void open_call(struct text *t, struct slice id, struct slice name, struct slice arguments)
{
	size_t begin;

	gemini_separate(t);
	text_append(t, "{\"functionCall\":{\"id\":", QUOTED(id));
	chat_write_text(t, SLICE("name"), name);
	begin = t->size;
	chat_write_json(t, SLICE("args"), arguments);
	for (size_t i = begin; i < t->size; i++)
		if (t->data[i] == '\n' || t->data[i] == '\r')
			t->data[i] = ' ';
	text_char(t, '}');
}

/* A signature of Gemini's own makes the thoughts needless. */
static void close_part(struct text *t, struct slice signature, struct slice thoughts)
{
	if (signature.size) {
		chat_write_text(t, SLICE("thoughtSignature"), signature);
	} else if (thoughts.size) {
		text_literal(t, ",\"thoughtSignature\":\"");
		gemini_pack_thoughts(t, thoughts);
		text_char(t, '"');
	}
	text_char(t, '}');
}

/* ---- what stands around them ---- */

static void open_candidate(struct text *t)
{
	gemini_separate(t);
	text_literal(t, "{\"content\":{\"role\":\"model\",\"parts\":[");
}

/*
 * A call whose arguments are no JSON object is left out. The reason is then MAX_TOKENS if the limit cut it off, and
 * otherwise MALFORMED_FUNCTION_CALL.
 */
static void close_candidate(struct text *t, uint32_t choice, enum chat_finish finish, bool lost_call)
{
	static const char *const reasons[] = {[CHAT_FINISH_STOP] = "STOP",
		[CHAT_FINISH_LENGTH] = "MAX_TOKENS",
		[CHAT_FINISH_TOOLS] = "STOP",
		[CHAT_FINISH_FILTER] = "SAFETY"};
	bool malformed = lost_call && (finish == CHAT_FINISH_STOP || finish == CHAT_FINISH_TOOLS);

	text_append(t, "]},\"index\":", choice);
	chat_write_text(
		t, SLICE("finishReason"), slice_of_string(malformed ? "MALFORMED_FUNCTION_CALL" : reasons[finish]));
	text_char(t, '}');
}

/* Google counts thoughts beside the answer. */
static void write_usage(struct text *t, const struct usage *usage)
{
	uint64_t thoughts =
		usage->reasoning_tokens < usage->completion_tokens ? usage->reasoning_tokens : usage->completion_tokens;

	text_literal(t, ",\"usageMetadata\":{");
	json_put_u64(t, "promptTokenCount", usage->prompt_tokens);
	json_put_u64(t, "candidatesTokenCount", usage->completion_tokens - thoughts);
	json_put_u64(t, "totalTokenCount", usage->prompt_tokens + usage->completion_tokens);
	if (usage->cached_tokens)
		json_put_u64(t, "cachedContentTokenCount", usage->cached_tokens);
	if (thoughts)
		json_put_u64(t, "thoughtsTokenCount", thoughts);
	text_char(t, '}');
}

static void close_response(struct text *t, struct slice id, const struct chat_frame *frame, bool is_last)
{
	text_char(t, ']');
	if (is_last)
		write_usage(t, &frame->usage);
	chat_write_json(t, SLICE("modelVersion"), frame->model_json);
	chat_write_text(t, SLICE("responseId"), id);
	if (is_last)
		chat_write_frame_members(frame, t);
	text_char(t, '}');
}

/* ---- whole answers ---- */

static bool is_thought(const struct chat_part *part)
{
	return part->kind == CHAT_THINKING || part->kind == CHAT_REDACTED_THINKING;
}

/* The end of the output serves as scratch for the list of the thoughts from `from` up to `end`. */
static void close_part_after(struct text *t, struct slice signature, const struct chat_part *from, const void *end)
{
	size_t bytes = 0;
	struct text list;

	for (const struct chat_part *part = from; part != end; part = part->next)
		bytes += is_thought(part) ? GEMINI_THOUGHT_HEAD_BYTES + part->text.size + part->signature.size : 0;
	t->full |= t->capacity - t->size < bytes;
	if (t->full)
		return;
	t->capacity -= bytes;
	list = text_over(t->data + t->capacity, bytes);
	for (const struct chat_part *part = from; part != end; part = part->next)
		if (is_thought(part))
			gemini_add_thought(&list, &(struct gemini_thought){part->kind == CHAT_REDACTED_THINKING,
							  part->text, part->signature});
	close_part(t, signature, text_slice(&list));
	t->capacity += bytes;
}

/* Without a call after them, providers want only signed thoughts back. */
static bool has_signed_thought(const struct chat_part *part)
{
	while (part && !(part->kind == CHAT_REDACTED_THINKING || (is_thought(part) && part->signature.size)))
		part = part->next;
	return part != NULL;
}

static void write_candidate(struct text *t, const struct chat_answer *answer, const struct chat_frame *frame)
{
	const struct chat_part *unsent = answer->parts.first; /* no thought from here on is in a signature yet */
	enum chat_finish finish = answer->finish ? answer->finish : CHAT_FINISH_STOP;
	bool lost_call = false;
	size_t begin;

	open_candidate(t);
	begin = t->size;
	for (const struct chat_part *part = answer->parts.first; part; part = part->next) {
		if (part->kind == CHAT_TOOL_CALL && !chat_is_object(part->arguments)) {
			lost_call = true;
		} else if (part->kind == CHAT_TOOL_CALL) {
			open_call(t, part->id, part->name, part->arguments);
			close_part_after(t, part->signature, unsent, part);
			unsent = part->next;
		} else if (part->kind == CHAT_IMAGE) {
			open_image(t, part->media_type, part->data);
			close_part(t, part->signature, SLICE_NONE);
		} else if (part->text.size &&
			   (!is_thought(part) || (part->kind == CHAT_THINKING && frame->include_thoughts))) {
			open_text(t, part->text, is_thought(part));
			text_char(t, '}');
		}
	}
	if (t->size == begin || has_signed_thought(unsent)) {
		open_text(t, SLICE(""), false);
		close_part_after(t, SLICE_NONE, has_signed_thought(unsent) ? unsent : NULL, NULL);
	}
	close_candidate(t, answer->choice, finish, lost_call);
}

int gemini_write_answer(const struct chat_answer *answer, const struct chat_frame *frame, struct text *body)
{
	text_literal(body, "{\"candidates\":[");
	for (const struct chat_answer *choice = answer; choice; choice = choice->next)
		write_candidate(body, choice, frame);
	close_response(body, answer->id, frame, true);
	return 0;
}

/* ---- streams ---- */

/* What a stream holds back of one candidate. */
struct gemini_held {
	struct text thinking, signature; /* of the thought that is under way */
	struct text thoughts;            /* a list of those before it */
	struct text id, name, arguments, call_signature;
	enum chat_finish finish;
	bool begun, in_call, lost_call, is_signed;
};

struct stream {
	struct chat_writer *writer;
	const struct chat_frame *frame;
	struct text *out;
	uint32_t choice;
	struct gemini_held *held;
};

static bool reserve(const struct stream *s, struct text *text, size_t bytes)
{
	struct chat_stream_output *kept = &s->writer->kept;
	bool fits = text->size + bytes <= (kept->bytes_max > HELD_BYTES_LEAST ? kept->bytes_max : HELD_BYTES_LEAST);

	kept->no_memory |= fits && bytes && !arena_text_reserve(kept->arena, text, bytes);
	s->out->full |= !fits || kept->no_memory;
	return !s->out->full;
}

static void hold(const struct stream *s, struct text *text, struct slice bytes)
{
	if (reserve(s, text, bytes.size))
		text_add(text, bytes);
}

static void hold_thought(const struct stream *s, const struct gemini_thought *thought)
{
	if (reserve(s, &s->held->thoughts, GEMINI_THOUGHT_HEAD_BYTES + thought->text.size + thought->signature.size))
		gemini_add_thought(&s->held->thoughts, thought);
	s->held->is_signed |= thought->redacted || thought->signature.size;
}

static void end_thought(const struct stream *s)
{
	struct gemini_held *held = s->held;

	if (held->thinking.size || held->signature.size)
		hold_thought(
			s, &(struct gemini_thought){false, text_slice(&held->thinking), text_slice(&held->signature)});
	held->thinking.size = held->signature.size = 0;
}

static void open_chunk(const struct stream *s)
{
	text_literal(s->out, "data: {\"candidates\":[");
	open_candidate(s->out);
}

static void close_chunk(const struct stream *s)
{
	close_candidate(s->out, s->choice, CHAT_FINISH_NONE, false);
	close_response(s->out, slice_of(s->writer->id, s->writer->id_size), s->frame, false);
	text_literal(s->out, "\n\n");
}

static void send_text(const struct stream *s, struct slice text, bool is_thought)
{
	open_chunk(s);
	open_text(s->out, text, is_thought);
	text_char(s->out, '}');
	close_chunk(s);
}

static void send_call(const struct stream *s)
{
	struct gemini_held *held = s->held;
	struct slice arguments = text_slice(&held->arguments);

	if (!held->in_call)
		return;
	held->in_call = false;
	if (judge_no_arguments(arguments))
		arguments = SLICE("{}");
	if (!chat_is_object(arguments)) {
		held->lost_call = true;
		return;
	}
	end_thought(s);
	open_chunk(s);
	open_call(s->out, text_slice(&held->id), text_slice(&held->name), arguments);
	close_part(s->out, text_slice(&held->call_signature), text_slice(&held->thoughts));
	close_chunk(s);
	held->thoughts.size = 0;
	held->is_signed = false;
}

static void begin_call(const struct stream *s, const struct chat_event *event)
{
	struct gemini_held *held = s->held;

	send_call(s);
	held->id.size = held->name.size = held->arguments.size = held->call_signature.size = 0;
	hold(s, &held->id, event->id);
	hold(s, &held->name, event->name);
	hold(s, &held->call_signature, event->signature);
	held->in_call = true;
}

/* A thought that begins after a call belongs to the next one. A mere signature may come late. */
static void take_thinking(const struct stream *s, struct slice text)
{
	if (s->held->in_call && chat_is_object(text_slice(&s->held->arguments)))
		send_call(s);
	if (s->held->signature.size)
		end_thought(s);
	hold(s, &s->held->thinking, text);
	if (s->frame->include_thoughts)
		send_text(s, text, true);
}

/* The last chunk has the usage and every candidate's reason, and waits for the receipt. */
static void send_end(struct stream *s)
{
	struct gemini_held *all = s->writer->gemini;
	size_t begin;

	all->begun = true;
	for (s->choice = 0, s->held = all; s->choice < CHAT_CHOICES_MAX; s->choice++, s->held++) {
		send_call(s);
		end_thought(s);
	}
	begin = s->out->size;
	text_literal(s->out, "data: {\"candidates\":[");
	for (uint32_t choice = 0; choice < CHAT_CHOICES_MAX; choice++) {
		const struct gemini_held *held = &all[choice];

		if (!held->begun)
			continue;
		open_candidate(s->out);
		open_text(s->out, SLICE(""), false);
		close_part(s->out, SLICE_NONE, held->is_signed ? text_slice(&held->thoughts) : SLICE_NONE);
		close_candidate(s->out, choice, held->finish ? held->finish : CHAT_FINISH_STOP, held->lost_call);
	}
	close_response(s->out, slice_of(s->writer->id, s->writer->id_size), s->frame, true);
	text_literal(s->out, "\n\n");
	s->writer->last_bytes = s->out->size - begin;
}

static void take_id(struct chat_writer *writer, struct slice id)
{
	if (writer->started || !id.size)
		return;
	writer->started = true;
	writer->id_size = (unsigned)(id.size < sizeof(writer->id) ? id.size : sizeof(writer->id));
	memcpy(writer->id, id.data, writer->id_size);
}

static void take_event(struct stream *s, const struct chat_event *event)
{
	switch (event->kind) {
	case CHAT_EVENT_START:
		take_id(s->writer, event->id);
		break;
	case CHAT_EVENT_TEXT:
	case CHAT_EVENT_REFUSAL:
		send_text(s, event->text, false);
		break;
	case CHAT_EVENT_THINKING:
		take_thinking(s, event->text);
		break;
	case CHAT_EVENT_SIGNATURE:
		if (event->first_piece && s->held->signature.size)
			end_thought(s);
		hold(s, &s->held->signature, event->text);
		break;
	case CHAT_EVENT_REDACTED:
		end_thought(s);
		hold_thought(s, &(struct gemini_thought){.redacted = true, .text = event->text});
		break;
	case CHAT_EVENT_TOOL:
		begin_call(s, event);
		break;
	case CHAT_EVENT_ARGUMENTS:
		hold(s, &s->held->arguments, event->text);
		break;
	case CHAT_EVENT_IMAGE:
		open_chunk(s);
		open_image(s->out, event->name, event->text);
		close_part(s->out, event->signature, SLICE_NONE);
		close_chunk(s);
		break;
	case CHAT_EVENT_FINISH:
		s->held->finish = event->finish;
		s->writer->ended |= 1u << event->choice;
		break;
	case CHAT_EVENT_END:
		send_end(s);
		break;
	case CHAT_EVENT_CITATION:
	case CHAT_EVENT_SEARCH:
	case CHAT_EVENT_ERROR:
		break;
	}
}

void gemini_write_event(
	struct chat_writer *writer, const struct chat_event *event, const struct chat_frame *frame, struct text *out)
{
	if (!writer->gemini)
		writer->gemini = arena_zalloc(writer->kept.arena, CHAT_CHOICES_MAX * sizeof(*writer->gemini));
	if (!writer->gemini) {
		out->full = writer->kept.no_memory = true;
		return;
	}
	writer->gemini[event->choice].begun = true;
	take_event(&(struct stream){writer, frame, out, event->choice, &writer->gemini[event->choice]}, event);
}

static size_t held_bytes(const struct gemini_held *held)
{
	size_t thought_bytes =
		held->thoughts.size + GEMINI_THOUGHT_HEAD_BYTES + held->thinking.size + held->signature.size;

	return CANDIDATE_BYTES + gemini_packed_bytes(thought_bytes) + held->arguments.size +
	       ESCAPE_BYTES * (held->id.size + held->name.size + held->call_signature.size);
}

size_t gemini_event_room(
	const struct chat_writer *writer, const struct chat_event *event, const struct chat_frame *frame)
{
	const struct gemini_held *all = writer->gemini;
	size_t bytes = frame->members.size;

	if (!all)
		return bytes;
	if (event->kind != CHAT_EVENT_END) {
		bool may_send_call = event->kind == CHAT_EVENT_TOOL || event->kind == CHAT_EVENT_THINKING;

		return may_send_call && all[event->choice].in_call ? held_bytes(&all[event->choice]) : 0;
	}
	for (uint32_t choice = 0; choice < CHAT_CHOICES_MAX; choice++)
		bytes += held_bytes(&all[choice]);
	return bytes;
}
