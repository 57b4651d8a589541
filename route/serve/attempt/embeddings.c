/*
 * Embeddings that cannot pass as they are. A provider that takes only so many texts at once gets them in batches, one
 * after the other. A batch that fails makes the attempt fail, and the next candidate begins anew, since its vectors may
 * be another model's.
 */
#include "route/serve/attempt/internal.h"

#include "route/serve/request/parameters.h"

#include <errno.h>
#include <sys/param.h>

enum { BATCHES_MAX = 256, BATCH_TOKENS_MAX = 999999999 };
enum { MARK_TOKENS = 2 }; /* that a model may put around a text */

struct vectors {
	const struct embeddings_dialect *dialect; /* NULL: OpenAI's */
	struct embeddings batch;
	/* The results of the earlier batches. */
	uint32_t count;
	uint32_t answered; /* texts whose response was read: `count`, and the last batch's */
	struct text text;  /* the client's answer so far */
	struct text spare; /* the memory of the last batch's response, for the next one */
	uint64_t prompt_tokens;
	bool usage_missing;
};

/* A profile's ARN does not say whose model it is. */
const struct embeddings_dialect *vectors_dialect(const struct attempt *attempt)
{
	const char *plain = attempt->candidate->deployment->bedrock.plain_model;

	return dialect_embeddings(
		attempt->candidate->dialect, plain ? slice_of_string(plain) : attempt_upstream_model(attempt));
}

int vectors_open(struct attempt *attempt)
{
	if (!attempt->vectors)
		attempt->vectors = arena_zalloc(&attempt->request->arena, sizeof(*attempt->vectors));
	if (!attempt->vectors)
		return -ENOMEM;
	attempt->vectors->dialect = vectors_dialect(attempt);
	attempt->vectors->batch.base64 = embeddings_want_base64(attempt->payload->json);
	return attempt->vectors->dialect != NULL;
}

/* How many of the batch's texts surely fit, and at least one. A token may be as short as a byte, as digits are. */
static uint32_t count_fitting(const struct json_parser *json, const struct embeddings *batch, uint64_t tokens_max)
{
	json_ref input = embeddings_input(json, batch->first);
	uint64_t tokens = 0;
	uint32_t count = 0;

	for (; count < batch->count; count++, input = json_next(json, input)) {
		tokens += json_string(json, input).size + MARK_TOKENS;
		if (count && tokens > tokens_max)
			break;
	}
	return count;
}

static int choose_batch(const struct json_parser *json, struct vectors *vectors, struct api_problem *problem)
{
	struct embeddings *batch = &vectors->batch;
	uint32_t rest = batch->input_count - vectors->count, most = vectors->dialect->inputs_max;

	batch->first = vectors->count;
	batch->count = most && rest > most ? most : rest;
	if (vectors->dialect->tokens_max)
		batch->count = count_fitting(json, batch, vectors->dialect->tokens_max);
	if (!most || batch->input_count <= most * BATCHES_MAX)
		return 0;
	return chat_refuse(problem, SLICE("unsupported_feature"),
		most == 1 ? SLICE("This model embeds one text per call, and at most 256 per request. Send fewer in "
				  "'input'.")
			  : SLICE("This model would need more than 256 calls for these texts. Send fewer in 'input'."),
		SLICE("input"));
}

int vectors_write_request(struct attempt *attempt, struct chat *dropped, struct text *body)
{
	struct vectors *vectors = attempt->vectors;
	struct payload *payload = attempt->payload;
	int err;

	chat_init(dropped, &attempt->request->arena);
	err = embeddings_read_request(payload->json, &vectors->batch, dropped, &payload->problem);
	if (!err)
		err = choose_batch(payload->json, vectors, &payload->problem);
	if (err)
		return err;
	embeddings_fit_options(payload->json, vectors->dialect, &vectors->batch, dropped);
	return vectors->dialect->write_request(
		payload->json, &vectors->batch, attempt_upstream_model(attempt), body, &payload->problem);
}

static struct usage usage_of_batch(const struct attempt *attempt)
{
	const struct embeddings_dialect *dialect = attempt->vectors->dialect;
	struct usage usage = {0};
	uint64_t tokens;

	if (dialect->read_usage(attempt->payload->json, &usage) || !dialect->tokens_header.data)
		return usage;
	if (parameter_u64(http_header(&attempt->head, dialect->tokens_header), &tokens) && tokens &&
		tokens <= BATCH_TOKENS_MAX)
		return (struct usage){.present = true, .prompt_tokens = tokens};
	return usage;
}

/* Once some vectors are written, their size tells how much all of them need, so that the text moves only once. */
static bool reserve(struct arena *arena, struct vectors *vectors, size_t more_bytes)
{
	const struct text old = vectors->text;
	const size_t all_bytes = vectors->count ? old.size / vectors->count * vectors->batch.input_count : 0;
	struct text larger;

	if (more_bytes <= old.capacity - old.size)
		return true;
	larger = arena_text(arena, all_bytes + all_bytes / 32 + old.size + more_bytes);
	if (larger.full)
		return false;
	text_add(&larger, text_slice(&old));
	vectors->text = larger;
	return true;
}

/* With a frame, the batch is the last. Only base64 of very short numbers is longer than the provider's text. */
static int write_batch(struct attempt *attempt, const struct chat_frame *frame)
{
	enum { ENTRY_BYTES = 64, FRAME_BYTES = 256 };
	struct vectors *vectors = attempt->vectors;
	struct text *text = &vectors->text;
	size_t room = attempt->collected.body.size + (size_t)ENTRY_BYTES * vectors->batch.count + FRAME_BYTES +
		      (frame ? frame->model_json.size + frame->members.size : 0);

	for (const size_t before = text->size; reserve(&attempt->request->arena, vectors, room); room *= 3) {
		int err;

		if (!before)
			embeddings_open_answer(text);
		err = embeddings_write_vectors(attempt->payload->json,
			vectors->dialect ? vectors->dialect : &embeddings_numbers, &vectors->batch, text);
		if (frame)
			embeddings_close_answer(frame, text);
		if (!err && !text->full)
			return 0;
		text->size = before;
		text->full = false;
		if (err)
			return err;
	}
	return -ENOMEM;
}

static int keep_batch(struct attempt *attempt)
{
	struct vectors *vectors = attempt->vectors;
	int err = write_batch(attempt, NULL);

	if (err)
		return err;
	vectors->count += vectors->batch.count;
	vectors->spare = text_over((char *)(uintptr_t)attempt->collected.body.data, attempt->collected.capacity);
	return 1;
}

char *vectors_take_spare(struct attempt *attempt, size_t *capacity)
{
	struct text *spare = attempt->vectors ? &attempt->vectors->spare : NULL;

	if (!spare || !spare->capacity || spare->capacity < *capacity)
		return NULL;
	*capacity = spare->capacity;
	spare->capacity = 0;
	return spare->data;
}

int vectors_read_batch(struct attempt *attempt, struct usage *usage)
{
	struct vectors *vectors = attempt->vectors;

	*usage = usage_of_batch(attempt);
	vectors->answered = vectors->count + vectors->batch.count;
	vectors->usage_missing |= !usage->present;
	vectors->prompt_tokens += usage->prompt_tokens;
	usage->present = !vectors->usage_missing;
	usage->prompt_tokens = vectors->prompt_tokens;
	return vectors->count + vectors->batch.count < vectors->batch.input_count ? keep_batch(attempt) : 0;
}

uint32_t vectors_kept_count(const struct attempt *attempt)
{
	return attempt->vectors ? attempt->vectors->count : 0;
}

void vectors_estimate_usage(struct attempt *attempt)
{
	const struct vectors *vectors = attempt->vectors;
	const struct embeddings *batch = &vectors->batch;
	uint64_t sent = attempt_may_be_billed(attempt) ? batch->first + batch->count : vectors->answered;
	uint64_t untold = vectors->usage_missing ? sent : sent - vectors->answered, tokens;

	if (!untold) {
		attempt->usage.estimated |= attempt_was_hung_up_on(attempt); /* that batch may have been billed */
		return;
	}
	attempt_estimate_prompt(attempt);
	tokens = howmany(attempt->notes.prompt_estimate * untold, batch->input_count);
	attempt->usage = (struct usage){.present = true,
		.estimated = true,
		.prompt_tokens = tokens + (vectors->usage_missing ? 0 : vectors->prompt_tokens)};
}

/* Many servers send numbers even if base64 was requested, which the client would then misread. */
bool vectors_need_encoding(struct attempt *attempt)
{
	struct embeddings *batch = &attempt->vectors->batch;

	if (!batch->base64)
		return false;
	batch->count = embeddings_count_numbers(attempt->payload->json);
	return batch->count > 0;
}

size_t vectors_kept_bytes(const struct attempt *attempt)
{
	return attempt->vectors ? attempt->vectors->text.size : 0;
}

int vectors_write_answer(struct attempt *attempt, const struct chat_frame *frame, struct slice *body)
{
	int err = write_batch(attempt, frame);

	*body = text_slice(&attempt->vectors->text);
	return err;
}
