/*
 * Embeddings that cannot pass as they are. A provider that takes only so many texts at once gets them in batches, one
 * after the other. A batch that fails makes the attempt fail, and the next candidate begins anew, since its vectors may
 * be another model's.
 */
#include "route/attempt/internal.h"

#include "route/request/parameters.h"

#include <errno.h>

enum { BATCHES_MAX = 256, BATCH_TOKENS_MAX = 999999999 };

struct vectors {
	const struct embeddings_dialect *dialect; /* NULL: OpenAI's */
	struct embeddings batch;
	/* Of the batches before. */
	uint32_t count;
	struct text text; /* as the client's answer lists them */
	uint64_t prompt_tokens;
	bool usage_missing;
};

static struct slice model_of(const struct attempt *attempt)
{
	return slice_of_string(attempt->candidate->deployment->upstream_model);
}

int vectors_open(struct attempt *attempt)
{
	if (!attempt->vectors)
		attempt->vectors = arena_zalloc(&attempt->request->arena, sizeof(*attempt->vectors));
	if (!attempt->vectors)
		return -ENOMEM;
	attempt->vectors->dialect = dialect_embeddings(attempt->candidate->dialect, model_of(attempt));
	attempt->vectors->batch.base64 = embeddings_want_base64(attempt->payload->json);
	return attempt->vectors->dialect != NULL;
}

static int choose_batch(struct vectors *vectors, struct api_problem *problem)
{
	struct embeddings *batch = &vectors->batch;
	uint32_t rest = batch->input_count - vectors->count, most = vectors->dialect->inputs_max;

	batch->first = vectors->count;
	batch->count = most && rest > most ? most : rest;
	if (!most || batch->input_count <= most * BATCHES_MAX)
		return 0;
	return chat_refuse(problem, SLICE("unsupported_feature"),
		most == 1 ? SLICE("This model takes one text a call, and 256 at most of one request. Send fewer in "
				  "'input'.")
			  : SLICE("This model takes so many texts in more than 256 calls. Send fewer in 'input'."),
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
		err = choose_batch(vectors, &payload->problem);
	if (err)
		return err;
	if (vectors->batch.input_type.data && !vectors->dialect->takes_input_type)
		chat_drop(dropped, SLICE("input_type"));
	return vectors->dialect->write_request(
		payload->json, &vectors->batch, model_of(attempt), body, &payload->problem);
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

static int write_batch(struct attempt *attempt, struct text *text)
{
	const struct vectors *vectors = attempt->vectors;

	return embeddings_write_vectors(attempt->payload->json,
		vectors->dialect ? vectors->dialect : &embeddings_numbers, &vectors->batch, text);
}

static int keep_batch(struct attempt *attempt)
{
	enum { ENTRY_BYTES = 64 }; /* around a vector, whose own text does not grow */
	struct vectors *vectors = attempt->vectors;
	size_t most_bytes = attempt->collected.body.size + (size_t)ENTRY_BYTES * vectors->batch.count;
	int err;

	if (!arena_text_reserve(&attempt->request->arena, &vectors->text, most_bytes))
		return -ENOMEM;
	err = write_batch(attempt, &vectors->text);
	if (err)
		return err;
	vectors->count += vectors->batch.count;
	return vectors->text.full ? -ENOMEM : 1;
}

int vectors_read_batch(struct attempt *attempt, struct usage *usage)
{
	struct vectors *vectors = attempt->vectors;

	*usage = usage_of_batch(attempt);
	vectors->usage_missing |= !usage->present;
	vectors->prompt_tokens += usage->prompt_tokens;
	usage->present = !vectors->usage_missing;
	usage->prompt_tokens = vectors->prompt_tokens;
	return vectors->count + vectors->batch.count < vectors->batch.input_count ? keep_batch(attempt) : 0;
}

/* Many servers give numbers whatever was asked: clients that want base64 would take them for something else. */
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

int vectors_write_answer(struct attempt *attempt, const struct chat_frame *frame, struct text *body)
{
	int err;

	embeddings_open_answer(body);
	text_add(body, text_slice(&attempt->vectors->text));
	err = write_batch(attempt, body);
	embeddings_close_answer(frame, body);
	return err;
}
