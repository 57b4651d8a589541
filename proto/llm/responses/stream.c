/*
 * Streams of the Responses API, put together from a chat's events. Every item is opened, told in pieces and closed by
 * events that repeat it as a whole, and the last event repeats them all: so what was told is kept, as the JSON of the
 * output's items, in the request's arena, up to a bound. All that an event repeats is a slice of it:
 *
 *   {"type":"message",...,"content":[{"type":"output_text","text":"...","annotations":[],"logprobs":[]}],"status":"..."}
 *   ^ item_at                        ^ part_at                    ^ text_at
 *
 * The order of events is that of OpenAI's own streams, their `sequence_number` rises by one from 0.
 */
#include "proto/llm/responses/responses.h"

#include "proto/llm/openai/custom.h"
#include "core/arena_text.h"

enum { KEPT_FIRST_BYTES = 2048, EVENT_BYTES = 512 };

/* ---- what is kept ------------------------------------------------------------------------------------------- */

static bool make_room(struct chat_stream_output *kept, size_t more)
{
	size_t wanted = kept->output.size + more, capacity = kept->output.capacity, bytes_max;
	char *memory;

	if (wanted <= capacity)
		return true;
	bytes_max = kept->bytes_max > RESPONSES_KEPT_BYTES ? kept->bytes_max : RESPONSES_KEPT_BYTES;
	if (wanted > bytes_max)
		return false;
	capacity = capacity ? 2 * capacity : KEPT_FIRST_BYTES;
	if (capacity < wanted) /* by one large piece, such as an image, which little follows */
		capacity = wanted + wanted / 16;
	if (capacity > bytes_max)
		capacity = bytes_max;
	memory = arena_alloc(kept->arena, capacity);
	kept->no_memory = !memory;
	if (!memory)
		return false;
	if (kept->output.size)
		memcpy(memory, kept->output.data, kept->output.size);
	kept->output.data = memory;
	kept->output.capacity = capacity;
	return true;
}

/* What does not fit spoils the stream, for good: the caller looks at out->full. */
static void keep(struct chat_writer *w, struct slice bytes, struct text *out)
{
	if (!w->finished && make_room(&w->kept, bytes.size)) {
		text_add(&w->kept.output, bytes);
		return;
	}
	w->finished = true;
	out->full = true;
}

static struct slice kept_from(const struct chat_writer *w, size_t begin)
{
	if (w->finished)
		return slice_of(NULL, 0);
	return slice_of(w->kept.output.data + begin, w->kept.output.size - begin);
}

/* Writes a part of what is kept once more, or lends it. */
static void write_again(struct chat_writer *w, struct slice bytes, struct text *out)
{
	struct chat_loans *loans = w->kept.loans;

	if (loans && bytes.size >= CHAT_LOAN_BYTES_MIN && loans->count < CHAT_LOANS_MAX)
		loans->of[loans->count++] = (struct chat_loan){out->size, bytes};
	else
		text_add(out, bytes);
}

/* ---- events ------------------------------------------------------------------------------------------------- */

static void open_event(struct chat_writer *w, const char *type, struct text *out)
{
	chat_open_event(out, type);
	text_literal(out, ",\"sequence_number\":");
	text_u64(out, w->kept.sequence++);
}

static const char *item_prefix(const struct chat_writer *w)
{
	if (w->open == CHAT_TOOL_CALL)
		return responses_call_prefix(w->kept.form);
	if (w->open == CHAT_IMAGE)
		return "ig_";
	if (w->open == CHAT_TOOL_RESULT)
		return "ws_";
	return w->open == CHAT_THINKING ? "rs_" : "msg_";
}

/* An event about the open item. */
static void open_item_event(struct chat_writer *w, const char *type, const struct chat_frame *frame, struct text *out)
{
	open_event(w, type, out);
	text_literal(out, ",\"item_id\":");
	responses_write_item_id(out, item_prefix(w), frame, w->block_count - 1);
	text_append(out, ",\"output_index\":", w->block_count - 1);
}

/* An event about the open part of it. */
static void open_part_event(struct chat_writer *w, const char *type, const struct chat_frame *frame, struct text *out)
{
	open_item_event(w, type, frame, out);
	text_string(out, w->open == CHAT_THINKING ? ",\"summary_index\":" : ",\"content_index\":");
	text_u64(out, w->kept.part_count - 1);
}

static void write_item_event(
	struct chat_writer *w, const char *type, struct slice item, const char *rest, struct text *out)
{
	open_event(w, type, out);
	text_append(out, ",\"output_index\":", w->block_count - 1, ",\"item\":");
	write_again(w, item, out); /* The beginning of an item is too short to be lent. */
	text_string(out, rest);
	chat_close_event(out);
}

/* ---- the kinds of parts ------------------------------------------------------------------------------------- */

struct part_kind {
	const char *added, *delta, *done, *part_done; /* types of events */
	const char *key;                              /* of the text in `done` */
	struct slice open, close;                     /* the part's JSON around its text's content */
	bool logprobs;
};

static const struct part_kind kinds[] = {
	[CHAT_TEXT] = {"response.content_part.added", "response.output_text.delta", "response.output_text.done",
		"response.content_part.done", "text", SLICE("{\"type\":\"output_text\",\"text\":\""),
		SLICE("\",\"annotations\":[],\"logprobs\":[]}"), true},
	[CHAT_REFUSAL] = {"response.content_part.added", "response.refusal.delta", "response.refusal.done",
		"response.content_part.done", "refusal", SLICE("{\"type\":\"refusal\",\"refusal\":\""), SLICE("\"}"),
		false},
	[CHAT_THINKING] = {"response.reasoning_summary_part.added", "response.reasoning_summary_text.delta",
		"response.reasoning_summary_text.done", "response.reasoning_summary_part.done", "text",
		SLICE("{\"type\":\"summary_text\",\"text\":\""), SLICE("\"}"), false},
};

static bool is_said(int kind)
{
	return kind == CHAT_TEXT || kind == CHAT_REFUSAL;
}

/* ---- closing ------------------------------------------------------------------------------------------------ */

static void keep_annotations(struct chat_writer *w, struct text *out)
{
	keep(w, SLICE("\",\"annotations\":["), out);
	keep(w, text_slice(&w->kept.annotations), out);
	keep(w, SLICE("],\"logprobs\":[]}"), out);
	w->kept.annotations.size = 0;
	w->kept.annotation_count = 0;
}

static void close_part(struct chat_writer *w, const struct chat_frame *frame, struct text *out)
{
	const struct part_kind *kind = &kinds[w->open];
	struct slice text = kept_from(w, w->kept.text_at);

	open_part_event(w, kind->done, frame, out);
	text_append(out, ",\"", kind->key, "\":\"");
	write_again(w, text, out);
	text_string(out, kind->logprobs ? "\",\"logprobs\":[]" : "\"");
	chat_close_event(out);
	if (w->kept.annotation_count)
		keep_annotations(w, out);
	else
		keep(w, kind->close, out);
	open_part_event(w, kind->part_done, frame, out);
	text_literal(out, ",\"part\":");
	write_again(w, kept_from(w, w->kept.part_at), out);
	chat_close_event(out);
}

static void close_arguments(struct chat_writer *w, const struct chat_frame *frame, struct text *out)
{
	struct slice arguments;

	keep(w, SLICE("\""), out);
	if (out->full)
		return;
	arguments = kept_from(w, w->kept.text_at - 1); /* with its quotes */
	open_item_event(w, "response.function_call_arguments.done", frame, out);
	text_literal(out, ",\"name\":");
	text_add(out, slice_of(kept_from(w, w->kept.name_at).data, w->kept.name_bytes));
	text_literal(out, ",\"arguments\":");
	write_again(w, arguments, out);
	chat_close_event(out);
}

/* A custom tool's arguments were kept as they came. Its input takes their place, and is told in one piece. */
static void close_input(struct chat_writer *w, const struct chat_frame *frame, struct text *out)
{
	size_t begin;

	open_item_event(w, "response.custom_tool_call_input.delta", frame, out);
	text_literal(out, ",\"delta\":");
	begin = out->size;
	chat_write_custom_input(out, kept_from(w, w->kept.text_at));
	w->kept.output.size = w->kept.text_at - 1;
	keep(w, slice_after(text_slice(out), begin), out);
	chat_close_event(out);
	open_item_event(w, "response.custom_tool_call_input.done", frame, out);
	text_literal(out, ",\"input\":");
	write_again(w, kept_from(w, w->kept.text_at - 1), out);
	chat_close_event(out);
}

/* A search's arguments were kept as they came, too. No event tells them but the item's end. */
static void close_search(struct chat_writer *w, struct text *out)
{
	size_t begin = out->size;

	responses_write_search_arguments(out, kept_from(w, w->kept.text_at));
	w->kept.output.size = w->kept.text_at - 1;
	keep(w, slice_after(text_slice(out), begin), out);
	out->size = begin;
}

/* The open item's end, as it stands there. `phase` counts for a message, and may be empty. */
static void close_item(
	struct chat_writer *w, const char *status, struct slice phase, const struct chat_frame *frame, struct text *out)
{
	if (w->open < 0)
		return;
	if (w->open == CHAT_TOOL_CALL && w->kept.form == CHAT_FORM_CUSTOM) {
		close_input(w, frame, out);
	} else if (w->open == CHAT_TOOL_CALL && w->kept.form == CHAT_FORM_SEARCH) {
		close_search(w, out);
	} else if (w->open == CHAT_TOOL_CALL) {
		close_arguments(w, frame, out);
	} else if (w->kept.in_signature) {
		keep(w, SLICE("\""), out);
	} else {
		close_part(w, frame, out);
		keep(w, SLICE("]"), out);
	}
	if (is_said(w->open))
		keep(w, phase, out);
	if (w->open != CHAT_THINKING) {
		keep(w, SLICE(",\"status\":\""), out);
		keep(w, slice_of_string(status), out);
		keep(w, SLICE("\""), out);
	}
	keep(w, SLICE("}"), out);
	write_item_event(w, "response.output_item.done", kept_from(w, w->kept.item_at), "", out);
	w->open = -1;
	w->kept.in_signature = false;
}

/* ---- opening ------------------------------------------------------------------------------------------------ */

/* A new item behind those that are there: `begin` is its JSON into what it will hold. */
static void keep_item(struct chat_writer *w, struct slice begin, struct text *out)
{
	if (w->block_count)
		keep(w, SLICE(","), out);
	w->kept.item_at = w->kept.output.size;
	w->kept.part_count = 0;
	w->block_count++;
	keep(w, begin, out);
}

static void open_part(struct chat_writer *w, int kind, const struct chat_frame *frame, struct text *out)
{
	w->open = kind;
	if (w->kept.part_count++)
		keep(w, SLICE(","), out);
	w->kept.part_at = w->kept.output.size;
	keep(w, kinds[kind].open, out);
	w->kept.text_at = w->kept.output.size;
	open_part_event(w, kinds[kind].added, frame, out);
	text_append(out, ",\"part\":", kinds[kind].open, kinds[kind].close);
	chat_close_event(out);
}

/* So that a piece of that kind can follow. */
static void open_said(struct chat_writer *w, int kind, const struct chat_frame *frame, struct text *out)
{
	LOCAL_TEXT(item, EVENT_BYTES);

	if (w->open == kind && !w->kept.in_signature)
		return;
	if (is_said(w->open) && is_said(kind)) {
		close_part(w, frame, out);
		open_part(w, kind, frame, out);
		return;
	}
	close_item(w, "completed", SLICE_NONE, frame, out);
	if (kind == CHAT_THINKING)
		responses_open_reasoning(&item, frame, w->block_count);
	else
		responses_open_message(&item, frame, w->block_count);
	keep_item(w, text_slice(&item), out);
	write_item_event(w, "response.output_item.added", text_slice(&item),
		kind == CHAT_THINKING ? "]}" : "],\"status\":\"in_progress\"}", out);
	open_part(w, kind, frame, out);
}

static void write_piece(
	struct chat_writer *w, int kind, struct slice piece, const struct chat_frame *frame, struct text *out)
{
	size_t begin;

	open_said(w, kind, frame, out);
	open_part_event(w, kinds[kind].delta, frame, out);
	text_literal(out, ",\"delta\":");
	begin = out->size;
	text_json(out, piece);
	if (!out->full)
		keep(w, slice_of(out->data + begin + 1, out->size - begin - 2), out);
	if (kinds[kind].logprobs)
		text_literal(out, ",\"logprobs\":[]");
	chat_close_event(out);
}

static void write_citation(
	struct chat_writer *w, const struct chat_citation *citation, const struct chat_frame *frame, struct text *out)
{
	struct chat_stream_output *kept = &w->kept;
	size_t begin;

	open_said(w, CHAT_TEXT, frame, out);
	open_part_event(w, "response.output_text.annotation.added", frame, out);
	text_append(out, ",\"annotation_index\":", kept->annotation_count, ",\"annotation\":");
	begin = out->size;
	responses_write_annotation(out, citation);
	if (!arena_text_reserve(kept->arena, &kept->annotations, 1 + out->size - begin)) {
		kept->no_memory = out->full = true;
		return;
	}
	text_string(&kept->annotations, kept->annotation_count++ ? "," : "");
	text_add(&kept->annotations, slice_after(text_slice(out), begin));
	chat_close_event(out);
}

/* ---- reasoning that goes back to its provider ----------------------------------------------------------------- */

/* From here on the item's encrypted_content grows. */
static void seal(struct chat_writer *w, struct slice mark, const struct chat_frame *frame, struct text *out)
{
	LOCAL_TEXT(item, EVENT_BYTES);

	if (w->open == CHAT_THINKING && !w->kept.in_signature) {
		close_part(w, frame, out);
	} else {
		close_item(w, "completed", SLICE_NONE, frame, out);
		responses_open_reasoning(&item, frame, w->block_count);
		keep_item(w, text_slice(&item), out);
		write_item_event(w, "response.output_item.added", text_slice(&item), "]}", out);
		w->open = CHAT_THINKING;
	}
	keep(w, SLICE("],\"encrypted_content\":\""), out);
	keep(w, mark, out);
	w->kept.in_signature = true;
}

/* The bytes as the inside of a JSON string, by way of `out`, which keeps nothing of them. */
static void keep_escaped(struct chat_writer *w, struct slice bytes, struct text *out)
{
	size_t begin = out->size;

	text_json(out, bytes);
	if (out->full)
		return;
	keep(w, slice_of(out->data + begin + 1, out->size - begin - 2), out);
	out->size = begin;
}

/* The signature of a call or an image goes with the reasoning before it. `phase` is that of a message before it. */
static void seal_output(struct chat_writer *w, struct slice signature, struct slice phase,
	const struct chat_frame *frame, struct text *out)
{
	if (is_said(w->open))
		close_item(w, "completed", phase, frame, out);
	if (signature.size) {
		seal(w, RESPONSES_GEMINI_MARK, frame, out);
		keep_escaped(w, signature, out);
	}
	close_item(w, "completed", SLICE_NONE, frame, out);
}

/* ---- images ------------------------------------------------------------------------------------------------- */

static void write_image(
	struct chat_writer *w, const struct chat_event *event, const struct chat_frame *frame, struct text *out)
{
	char memory[2][EVENT_BYTES];
	struct text begun = text_over(memory[0], EVENT_BYTES), done = text_over(memory[1], EVENT_BYTES);

	seal_output(w, event->signature, SLICE_NONE, frame, out);
	responses_open_image(&begun, frame, w->block_count, event->name, "in_progress");
	responses_open_image(&done, frame, w->block_count, event->name, "completed");
	keep_item(w, text_slice(&done), out);
	write_item_event(w, "response.output_item.added", text_slice(&begun), ",\"result\":null}", out);
	keep(w, SLICE(",\"result\":\""), out);
	keep_escaped(w, event->text, out);
	keep(w, SLICE("\"}"), out);
	w->open = CHAT_IMAGE;
	open_item_event(w, "response.image_generation_call.completed", frame, out);
	chat_close_event(out);
	write_item_event(w, "response.output_item.done", kept_from(w, w->kept.item_at), "", out);
	w->open = -1;
}

/* ---- web searches ------------------------------------------------------------------------------------------- */

/* The search is over when it is told. Google tells it after the text, which may thus be the answer or lead to one. */
static void write_web_search(struct chat_writer *w, struct slice members, const struct chat_frame *frame, struct text *out)
{
	static const char *const steps[] = {"response.web_search_call.in_progress", "response.web_search_call.searching",
		"response.web_search_call.completed"};
	LOCAL_TEXT(item, EVENT_BYTES);

	close_item(w, "completed", SLICE_NONE, frame, out);
	responses_open_web_search(&item, frame, w->block_count);
	keep_item(w, text_slice(&item), out);
	write_item_event(w, "response.output_item.added", text_slice(&item),
		"\"status\":\"in_progress\",\"action\":{\"type\":\"search\",\"query\":\"\"}}", out);
	keep(w, members, out);
	keep(w, SLICE("}"), out);
	w->open = CHAT_TOOL_RESULT;
	for (size_t i = 0; i < countof(steps); i++) {
		open_item_event(w, steps[i], frame, out);
		chat_close_event(out);
	}
	write_item_event(w, "response.output_item.done", kept_from(w, w->kept.item_at), "", out);
	w->open = -1;
}

/* ---- calls -------------------------------------------------------------------------------------------------- */

static void write_tool(
	struct chat_writer *w, const struct chat_event *event, const struct chat_frame *frame, struct text *out)
{
	const struct chat_part call = {.id = event->id, .name = event->name, .origin = event->origin};
	size_t item, name;

	seal_output(w, event->signature, RESPONSES_COMMENTARY, frame, out);
	w->kept.form = call.origin ? call.origin->form : CHAT_FORM_FUNCTION;
	open_event(w, "response.output_item.added", out);
	text_append(out, ",\"output_index\":", w->block_count, ",\"item\":");
	item = out->size;
	responses_open_call(out, frame, w->block_count, &call);
	if (out->full)
		return;
	keep_item(w, slice_of(out->data + item, out->size - item), out);
	keep(w, SLICE("\""), out);
	w->kept.text_at = w->kept.output.size;
	/* The quoted name lies between the call's id and its arguments: its place from the end. */
	name = out->size;
	text_json(out, event->name);
	if (out->full || w->finished)
		return;
	w->kept.name_bytes = out->size - name;
	w->kept.name_at = w->kept.text_at - (sizeof(",\"arguments\":\"") - 1) - w->kept.name_bytes;
	out->size = name;
	text_string(out, w->kept.form == CHAT_FORM_SEARCH ? "{}" : "\"\"");
	text_literal(out, ",\"status\":\"in_progress\"}");
	chat_close_event(out);
	w->open = CHAT_TOOL_CALL;
}

static void write_arguments(struct chat_writer *w, struct slice piece, const struct chat_frame *frame, struct text *out)
{
	size_t begin;

	if (w->open != CHAT_TOOL_CALL)
		return; /* of no call */
	if (w->kept.form != CHAT_FORM_FUNCTION) {
		keep(w, piece, out);
		return;
	}
	open_item_event(w, "response.function_call_arguments.delta", frame, out);
	text_literal(out, ",\"delta\":");
	begin = out->size;
	text_json(out, piece);
	if (!out->full)
		keep(w, slice_of(out->data + begin + 1, out->size - begin - 2), out);
	chat_close_event(out);
}

/* ---- compaction --------------------------------------------------------------------------------------------- */

/* The summary is the answer's only item. Its pieces are not told, but each shows that the model still writes. */
static void write_summary(struct chat_writer *w, struct slice piece, const struct chat_frame *frame, struct text *out)
{
	LOCAL_TEXT(item, EVENT_BYTES);

	if (!w->block_count && chat_is_blank(piece))
		return;
	if (!w->block_count) {
		responses_open_compaction(&item, frame);
		keep_item(w, text_slice(&item), out);
		write_item_event(w, "response.output_item.added", text_slice(&item), "\"}", out);
	}
	keep_escaped(w, piece, out);
	open_event(w, "response.compaction.compacting", out);
	text_literal(out, ",\"item_id\":");
	responses_write_item_id(out, "cmp_", frame, 0);
	text_literal(out, ",\"output_index\":0");
	chat_close_event(out);
}

static void close_summary(struct chat_writer *w, struct text *out)
{
	keep(w, SLICE("\"}"), out);
	write_item_event(w, "response.output_item.done", kept_from(w, 0), "", out);
}

/* ---- begin and end ------------------------------------------------------------------------------------------ */

/* The gateway's summary is a comment of the stream's, no member of the object. */
static void write_object_event(struct chat_writer *w, const char *type, const struct chat_frame *frame,
	const struct responses_object *object, bool output, struct text *out)
{
	struct chat_frame bare = *frame;

	bare.members = slice_of(NULL, 0);
	open_event(w, type, out);
	text_literal(out, ",\"response\":");
	responses_open_object(out, &bare, object);
	if (output)
		text_add(out, text_slice(&w->kept.output));
	responses_close_object(out, &bare, object);
	chat_close_event(out);
}

static void write_start(struct chat_writer *w, const struct chat_frame *frame, struct text *out)
{
	struct responses_object object = {.status = "in_progress"};

	if (w->started)
		return;
	w->started = true;
	if (w->id_size)
		object.id = slice_of(w->id, w->id_size);
	write_object_event(w, "response.created", frame, &object, false, out);
	write_object_event(w, "response.in_progress", frame, &object, false, out);
}

static void write_end(struct chat_writer *w, const struct chat_frame *frame, struct text *out)
{
	const char *status = responses_status(w->finish);
	struct responses_object object = {.status = status, .finish = w->finish, .usage = &frame->usage};
	size_t begin;

	close_item(w, status, w->finish == CHAT_FINISH_STOP ? RESPONSES_FINAL_ANSWER : SLICE_NONE, frame, out);
	begin = out->size;
	write_object_event(w, strcmp(status, "completed") == 0 ? "response.completed" : "response.incomplete", frame,
		&object, true, out);
	w->last_bytes = out->size - begin;
}

void responses_write_failure(
	struct chat_writer *w, const struct chat_frame *frame, struct slice error, struct text *out)
{
	struct responses_object object = {.status = "failed", .error = error};

	write_start(w, frame, out);
	if (w->id_size)
		object.id = slice_of(w->id, w->id_size);
	write_object_event(w, "response.failed", frame, &object, false, out);
}

/* Thoughts and calls are no part of a summary. A client would take an empty one for its whole history. */
/* Without any text there is no end: the caller fails the stream. */
static void write_compaction_event(
	struct chat_writer *w, const struct chat_event *event, const struct chat_frame *frame, struct text *out)
{
	if (event->kind == CHAT_EVENT_TEXT) {
		write_summary(w, event->text, frame, out);
	} else if (event->kind == CHAT_EVENT_FINISH) {
		w->finish = event->finish;
	} else if (event->kind == CHAT_EVENT_END && w->block_count) {
		close_summary(w, out);
		write_end(w, frame, out);
	}
}

/* What closing the open item writes. Even with loans, arguments that were kept as they came are written once. */
static size_t closing_bytes(const struct chat_writer *w)
{
	const struct chat_stream_output *kept = &w->kept;
	size_t open_bytes = w->open < 0 ? 0 : kept->output.size - kept->item_at + kept->annotations.size;

	if (!kept->loans || open_bytes < CHAT_LOAN_BYTES_MIN)
		return 3 * open_bytes;
	return 3 * CHAT_LOAN_BYTES_MIN +
	       (w->open == CHAT_TOOL_CALL && kept->form != CHAT_FORM_FUNCTION ? open_bytes : 0);
}

size_t responses_event_room(const struct chat_writer *w, const struct chat_event *event, const struct chat_frame *frame)
{
	const struct chat_stream_output *kept = &w->kept;
	size_t object_bytes = frame->echo.size + frame->previous_id.size + frame->model_json.size;

	if (!w->started)
		return 2 * object_bytes;
	switch (event->kind) {
	case CHAT_EVENT_END:
		return closing_bytes(w) + (frame->compacts && !kept->loans ? 2 : 1) * kept->output.size + object_bytes;
	case CHAT_EVENT_TEXT:
	case CHAT_EVENT_CITATION:
		return w->open == CHAT_TEXT ? 0 : closing_bytes(w);
	case CHAT_EVENT_THINKING:
	case CHAT_EVENT_SIGNATURE:
		return w->open == CHAT_THINKING && !kept->in_signature && event->kind == CHAT_EVENT_THINKING
			       ? 0
			       : closing_bytes(w);
	case CHAT_EVENT_ARGUMENTS:
	case CHAT_EVENT_FINISH:
		return 0;
	default:
		return closing_bytes(w);
	}
}

void responses_write_event(
	struct chat_writer *w, const struct chat_event *event, const struct chat_frame *frame, struct text *out)
{
	if (event->choice) /* this dialect has one, whatever a provider sends */
		return;
	out->full |= w->finished;
	if (out->full)
		return;
	write_start(w, frame, out);
	if (frame->compacts) {
		write_compaction_event(w, event, frame, out);
		return;
	}
	switch (event->kind) {
	case CHAT_EVENT_START:
	case CHAT_EVENT_ERROR: /* the caller's to tell */
		break;
	case CHAT_EVENT_TEXT:
		write_piece(w, CHAT_TEXT, event->text, frame, out);
		break;
	case CHAT_EVENT_REFUSAL:
		write_piece(w, CHAT_REFUSAL, event->text, frame, out);
		break;
	case CHAT_EVENT_THINKING:
		write_piece(w, CHAT_THINKING, event->text, frame, out);
		break;
	case CHAT_EVENT_SIGNATURE:
		if (w->open != CHAT_THINKING || !w->kept.in_signature || event->first_piece)
			seal(w, RESPONSES_SIGNATURE_MARK, frame, out);
		keep_escaped(w, event->text, out);
		break;
	case CHAT_EVENT_REDACTED:
		close_item(w, "completed", SLICE_NONE, frame, out);
		seal(w, RESPONSES_REDACTED_MARK, frame, out);
		keep_escaped(w, event->text, out);
		close_item(w, "completed", SLICE_NONE, frame, out);
		break;
	case CHAT_EVENT_CITATION:
		if (responses_can_cite(event->citation))
			write_citation(w, event->citation, frame, out);
		break;
	case CHAT_EVENT_SEARCH:
		write_web_search(w, event->text, frame, out);
		break;
	case CHAT_EVENT_IMAGE:
		write_image(w, event, frame, out);
		break;
	case CHAT_EVENT_TOOL:
		write_tool(w, event, frame, out);
		break;
	case CHAT_EVENT_ARGUMENTS:
		write_arguments(w, event->text, frame, out);
		break;
	case CHAT_EVENT_FINISH:
		w->finish = event->finish;
		break;
	case CHAT_EVENT_END:
		write_end(w, frame, out);
		break;
	}
}
