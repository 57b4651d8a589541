/*
 * Fuzzes the requests of Gemini's clients: their normal form, and what is made of it for Google and for other
 * providers. What is written must be JSON, what is refused must say why, and thoughts must come out of a signature as
 * they went in. chat_fuzz.c has the answers and streams that these clients get.
 *
 * An input: a byte that chooses the method, a byte of choices, then the document.
 */

#include "core/arena_text.h"
#include "fuzz/document.h"
#include "proto/llm/chat/embeddings.h"
#include "proto/llm/fit/tests/fitted.h"
#include "proto/llm/gemini/client.h"
#include "proto/llm/gemini/thoughts.h"

enum { ARENA_BYTES = 1 << 24, OUT_BYTES = 1 << 19 };
enum { CHOICE_GEMINI_3 = 1, CHOICE_NO_IDS = 2, CHOICE_NO_SIGNATURES = 4, CHOICE_PURPOSE = 8 };

struct room {
	struct json_parser *json, *again;
	struct arena_pool pool;
	struct arena arena;
};

static struct text open_out(struct room *room)
{
	struct text out = arena_text(&room->arena, OUT_BYTES);

	assert(!out.full);
	return out;
}

static struct chat *open_chat(struct room *room)
{
	struct chat *chat = arena_alloc(&room->arena, sizeof(*chat));

	assert(chat);
	chat_init(chat, &room->arena);
	return chat;
}

static void expect_object(const struct text *out)
{
	assert(!out->full && chat_is_object(text_slice(out)));
}

/* Returns whether there was a refusal. */
static bool check_refusal(int err, const struct api_problem *problem)
{
	assert(!err || (err == -EINVAL && problem->code.size && problem->message.size));
	return err != 0;
}

static void fuzz_packing(struct room *room, struct slice bytes)
{
	const struct gemini_thought packed = {false, bytes, slice_after(bytes, bytes.size / 2)};
	struct text list = open_out(room), signature = open_out(room), memory = open_out(room);
	struct gemini_thought unpacked;
	struct slice rest;

	gemini_add_thought(&list, &packed);
	gemini_pack_thoughts(&signature, text_slice(&list));
	assert(signature.size <= gemini_packed_bytes(list.size));
	rest = gemini_unpack_thoughts(text_slice(&signature), memory.data);
	assert(gemini_next_thought(&rest, &unpacked) && !rest.size);
	assert(slice_equal(unpacked.text, packed.text) && slice_equal(unpacked.signature, packed.signature));
}

static void fuzz_translation(struct room *room, const struct chat_dialect *to, const struct chat_target *target)
{
	struct chat *chat = open_chat(room);
	struct api_problem problem = {0};
	struct text out = open_out(room);
	int err = gemini_read_request(room->again, chat, &problem);

	if (!err)
		err = chat_check(chat, to->has, &problem);
	if (!err)
		err = write_fitted(room->again, to, chat, target, &out, &problem);
	if (!check_refusal(err, &problem))
		expect_object(&out);
}

static void fuzz_chat(struct room *room, unsigned choices)
{
	static const struct chat_dialect *const others[] = {
		&chat_openai, &chat_anthropic, &chat_responses, &chat_bedrock, &chat_cohere};
	const struct chat_target target = {.model = SLICE("m"),
		.max_tokens_default = 4096,
		.sampling = true,
		.reasoning = true,
		.without_call_ids = choices & CHOICE_NO_IDS,
		.traits = {.thinking = choices & CHOICE_GEMINI_3 ? THINKING_BY_EFFORT : THINKING_BY_BUDGET,
			.max_output_tokens = 8192}};
	const struct gemini_passing passing = {.target = &target,
		.purpose = (enum gemini_purpose)(choices / CHOICE_PURPOSE % 3),
		.default_tokens = 100,
		.without_signatures = choices & CHOICE_NO_SIGNATURES,
		.notes = open_chat(room)};
	struct api_problem problem = {0};
	struct text out = open_out(room);
	struct api_request request;

	if (check_refusal(gemini_read_common(room->again, &request, &problem), &problem))
		return;
	assert(slice_equal(request.model, SLICE("m")));
	gemini_write_passing(room->again, &passing, &out);
	expect_object(&out);
	for (size_t i = 0; i < countof(others); i++)
		fuzz_translation(room, others[i], &target);
}

static void fuzz_inputs(struct room *room)
{
	static const struct embeddings_dialect *const dialects[] = {
		&embeddings_gemini, &embeddings_vertex_content, &embeddings_vertex_predict, &embeddings_cohere};

	for (size_t i = 0; i < countof(dialects); i++) {
		struct chat *dropped = open_chat(room);
		struct api_problem problem = {0};
		struct text out = open_out(room);
		struct embeddings request;

		if (check_refusal(embeddings_read_request(room->again, &request, dropped, &problem), &problem))
			return;
		request.count = 1;
		embeddings_fit_options(room->again, dialects[i], &request, dropped);
		assert(dialects[i]->write_request(room->again, &request, SLICE("m"), &out, &problem) == 0);
		expect_object(&out);
	}
}

static void fuzz_request(struct room *room, enum gemini_method method, unsigned choices)
{
	struct api_problem problem = {0};
	struct text out = open_out(room);
	struct json_error error;
	char *normal;
	int err = gemini_write_normal(
		room->json, &(struct gemini_call){SLICE("m"), method, NULL}, &room->arena, &out, &problem);

	if (check_refusal(err, &problem))
		return;
	assert(!out.full);
	normal = padded_copy(text_slice(&out));
	if (json_parse(room->again, slice_of(normal, out.size), &error) < 0)
		assert(strstr(error.message, "deep")); /* a lone value has become a list */
	else if (method == GEMINI_EMBED || method == GEMINI_EMBED_BATCH)
		fuzz_inputs(room);
	else
		fuzz_chat(room, choices);
	free(normal);
}

static void fuzz_vectors(struct room *room, enum gemini_method method)
{
	struct text out = open_out(room);

	if (gemini_write_vectors(room->json, method, &room->arena, &out) == 0)
		expect_object(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct input input = {data, data + size};
	enum gemini_method method = (enum gemini_method)(input_byte(&input) % GEMINI_METHODS);
	unsigned choices = input_byte(&input);
	struct slice rest = input_rest(&input);
	struct json_error error;
	struct room room;
	char *document;

	if (rest.size > DOCUMENT_MAX_BYTES)
		return 0;
	room.json = json_parser_open(OUT_BYTES);
	room.again = json_parser_open(OUT_BYTES);
	assert(room.json && room.again);
	arena_pool_init(&room.pool, 0);
	arena_init(&room.arena, &room.pool, ARENA_BYTES);
	document = padded_copy(rest);
	fuzz_packing(&room, slice_of(document, rest.size));
	if (json_parse(room.json, slice_of(document, rest.size), &error) == 0) {
		fuzz_request(&room, method, choices);
		fuzz_vectors(&room, method);
	}
	free(document);
	arena_fini(&room.arena);
	arena_pool_fini(&room.pool);
	json_parser_close(room.again);
	json_parser_close(room.json);
	return 0;
}
