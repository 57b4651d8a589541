/*
 * Most events of a stream differ from the one before only in a piece of text. Such a delta is parsed once. Those that
 * follow with its shape (proto/json/shape.h) have the same effect with their own text, and need no view. Any other
 * event ends the run, since it may change what a delta means.
 */
#include "route/serve/attempt/internal.h"

#include "proto/llm/repair/nesting.h"

enum delta_value { VALUE_TEXT, VALUE_SEQUENCE, VALUE_PADDING };

enum {
	DELTA_BYTES_MAX = 4096,
	/* A stream whose deltas all differ stops paying for their shapes, and tries again now and then. */
	UNUSED_SHAPES_MAX = 8,
	UNUSED_SHAPES_PERIOD = 64,
};

/* ---- remembering ---- */

/* False: the event has an edit that is not a removal or the model's name. */
static bool remember_pieces(struct attempt *attempt, const struct event_out *sent)
{
	struct repeated_delta *run = &attempt->stream.run;
	struct slice document = json_document(attempt->payload->json);

	if (sent->count > DELTA_PIECES_MAX || sent->lead.size > sizeof(run->lead))
		return false;
	for (unsigned i = 0; i < sent->count; i++) {
		uintptr_t begin = (uintptr_t)sent->pieces[i].iov_base - (uintptr_t)document.data;

		if (begin < document.size)
			run->pieces[i] =
				(struct delta_piece){(uint16_t)begin, (uint16_t)(begin + sent->pieces[i].iov_len)};
		else if (sent->pieces[i].iov_base == attempt->model_json.data)
			run->pieces[i] = (struct delta_piece){0, 0};
		else
			return false;
	}
	run->piece_count = (uint8_t)sent->count;
	run->lead_size = (uint8_t)sent->lead.size;
	memcpy(run->lead, sent->lead.data, sent->lead.size);
	return true;
}

/* A random string that hides the size of the text: OpenAI's, or Mistral's. */
static json_ref find_padding(const struct json_parser *json)
{
	json_ref padding = json_member(json, 0, SLICE("obfuscation"));

	return padding != JSON_NONE ? padding : json_member(json, 0, SLICE("p"));
}

static bool is_worth_a_shape(struct repeated_delta *run)
{
	run->unused_count++;
	return run->unused_count <= UNUSED_SHAPES_MAX || run->unused_count % UNUSED_SHAPES_PERIOD == 0;
}

void deltas_remember(struct attempt *attempt, const struct event_out *sent, uint64_t output_bytes)
{
	const struct chat_dialect *dialect = attempt->candidate->dialect->chat;
	struct json_parser *json = attempt->payload->json;
	struct repeated_delta *run = &attempt->stream.run;
	struct chat_delta *delta = &run->delta;

	*delta = (struct chat_delta){.text = JSON_NONE, .sequence = JSON_NONE};
	if (!dialect->find_delta || !attempt_is_running(attempt) ||
		!dialect->find_delta(&attempt->stream.reader, json, delta) || !json_string(json, delta->text).size ||
		!is_worth_a_shape(run) || (sent && !remember_pieces(attempt, sent)))
		return;
	run->frame_bytes = output_bytes - (json_raw(json, delta->text).size - 2);
	run->open = json_shape_take(&run->shape, json,
		(const json_ref[]){[VALUE_TEXT] = delta->text,
			[VALUE_SEQUENCE] = delta->sequence,
			[VALUE_PADDING] = find_padding(json)},
		&attempt->request->arena);
}

/* ---- repeating ---- */

static void pass_edited(struct attempt *attempt, struct slice data, const struct json_filling *filling, bool content)
{
	const struct repeated_delta *run = &attempt->stream.run;
	struct iovec pieces[DELTA_PIECES_MAX];
	size_t begin = 0;

	for (unsigned i = 0; i < run->piece_count; i++) {
		const struct delta_piece piece = run->pieces[i];
		size_t end = data.size;

		if (!piece.end) {
			pieces[i] = iovec_of(attempt->model_json);
			continue;
		}
		if (i > 0)
			begin = json_shape_offset(&run->shape, filling, piece.begin);
		if (i + 1 < run->piece_count)
			end = json_shape_offset(&run->shape, filling, piece.end);
		pieces[i] = iovec_of(slice_of(data.data + begin, end - begin));
	}
	sink_event(attempt, &(struct event_out){.lead = slice_of(run->lead, run->lead_size),
				    .pieces = pieces,
				    .count = run->piece_count,
				    .content = content,
				    .repeated_text = &filling->values[VALUE_TEXT]});
}

static struct slice follow_text(const struct chat_delta *delta, const struct json_filling *filling, char *memory)
{
	struct slice text = json_filling_string(filling, VALUE_TEXT, memory);

	for (size_t i = 0; delta->nesting && i < text.size; i++)
		nesting_step(delta->nesting, text.data[i]);
	return text;
}

/* As chunks_forward(), which counts a text as it is written. */
static void repeat_chunk(struct attempt *attempt, struct slice data, const struct json_filling *filling)
{
	const struct repeated_delta *run = &attempt->stream.run;
	char memory[DELTA_BYTES_MAX];

	if (run->delta.nesting)
		follow_text(&run->delta, filling, memory);
	attempt->output_bytes += run->frame_bytes + filling->values[VALUE_TEXT].size;
	pass_edited(attempt, data, filling, true);
}

/* As forward_read() in events.c. */
static void repeat_event(struct attempt *attempt, struct slice data, const struct json_filling *filling)
{
	const struct chat_delta *delta = &attempt->stream.run.delta;
	struct chat_event event = {.kind = delta->kind, .choice = delta->choice, .error = JSON_NONE};
	struct translated read = {.error = JSON_NONE};
	char memory[DELTA_BYTES_MAX];
	int err;

	event.text = follow_text(delta, filling, memory);
	if (delta->sequence != JSON_NONE)
		attempt->stream.reader.sequence = json_filling_number(filling, VALUE_SEQUENCE) + 1;
	err = translate_delta(attempt, &event, &read);
	if (err)
		events_fail(attempt, err);
	else if (attempt->translates)
		events_pass(attempt, &read);
	else
		pass_edited(attempt, data, filling, read.content);
}

bool deltas_repeat(struct attempt *attempt, struct slice data)
{
	struct repeated_delta *run = &attempt->stream.run;
	bool chunks_pass = !attempt->translates && attempt->candidate->dialect->read_chunk;
	struct json_filling filling;

	run->open = run->open && data.size <= DELTA_BYTES_MAX && json_shape_match(&run->shape, data, &filling) &&
		    filling.values[VALUE_TEXT].size;
	if (!run->open)
		return false;
	run->unused_count = 0;
	if (chunks_pass)
		repeat_chunk(attempt, data, &filling);
	else
		repeat_event(attempt, data, &filling);
	return true;
}
