/*
 * Fuzzes the layer of Google's Interactions API. A request that is not refused must become JSON within its bound, for
 * the Responses API and then for providers. The same bytes are also reshaped as a response, and as events.
 */

#include "core/arena_text.h"
#include "fuzz/document.h"
#include "proto/json/arena.h"
#include "proto/llm/fit/tests/fitted.h"
#include "proto/llm/interactions/interactions.h"

enum { ARENA_BYTES = 1 << 26, OUT_BYTES = 1 << 20 };

/* Returns whether there was a refusal. */
static bool check_refusal(int err, const struct api_problem *problem)
{
	assert(!err || (err == -EINVAL && problem->code.size && problem->message.size));
	return err != 0;
}

static void fuzz_translation(struct json_parser *json, struct arena *arena, const struct chat_dialect *to)
{
	const struct chat_target target = {
		.model = SLICE("m"), .max_tokens_default = 4096, .sampling = true, .reasoning = true};
	struct text out = arena_text(arena, OUT_BYTES);
	struct api_problem problem = {0};
	struct chat chat;
	int err;

	chat_init(&chat, arena);
	err = chat_interactions.read_request(json, &chat, &problem);
	if (!err)
		err = chat_check(&chat, to->has, &problem);
	if (!err)
		err = write_fitted(json, to, &chat, &target, &out, &problem);
	if (!check_refusal(err, &problem))
		assert(!out.full && chat_is_object(text_slice(&out)));
}

static void fuzz_request(struct json_parser *json, struct arena *arena)
{
	static const struct chat_dialect *const providers[] = {
		&chat_openai, &chat_anthropic, &chat_gemini, &chat_responses, &chat_bedrock};
	struct text out =
		arena_text(arena, INTERACTIONS_GROWTH_MAX * json_document(json).size + INTERACTIONS_FRAME_BYTES);
	struct api_problem problem = {0};
	struct api_request request;
	struct json_error error;

	if (check_refusal(
		    interactions_write_request(&(struct interactions_request){json, arena, &out, &problem}), &problem))
		return;
	assert(!out.full);
	if (json_parse(json, arena_copy_padded(arena, text_slice(&out)), &error) < 0) {
		assert(strstr(error.message, "deep")); /* an option lies deeper than it did */
		return;
	}
	if (check_refusal(responses_read_common(json, &request, &problem), &problem))
		return;
	for (size_t i = 0; i < countof(providers); i++)
		fuzz_translation(json, arena, providers[i]);
}

/* The gateway writes no response whose steps outgrow their room, but this input may. */
static void fuzz_response(const struct json_parser *json, struct arena *arena)
{
	struct slice interaction = interactions_of_response(json, 0, arena);

	assert(!interaction.data || slice_ends_with(interaction, SLICE("]}")));
}

static void fuzz_events(struct json_parser *json, struct slice bytes, struct arena *arena)
{
	struct slice events = interactions_of_events(json, bytes, arena);

	assert(!events.size || slice_ends_with(events, SLICE("\n\n")));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice bytes = slice_of(data, size);
	struct json_parser *json;
	struct arena_pool pool;
	struct arena arena;

	if (size > DOCUMENT_MAX_BYTES)
		return 0;
	json = json_parser_open(OUT_BYTES);
	assert(json);
	arena_pool_init(&pool, 0);
	arena_init(&arena, &pool, ARENA_BYTES);
	fuzz_events(json, bytes, &arena);
	if (json_parse_copy(json, &arena, bytes) == 0) {
		fuzz_response(json, &arena);
		fuzz_request(json, &arena);
	}
	arena_fini(&arena);
	arena_pool_fini(&pool);
	json_parser_close(json);
	return 0;
}
