/*
 * Fuzzes the repairs of whole answers that pass. Repairing surrogates leaves JSON as it is; repairing calls gives JSON
 * that needs no more repair. An input is the document. chat_fuzz.c has the calls of streams.
 */

#include "fuzz/document.h"
#include "proto/llm/repair/passthrough.h"
#include "proto/llm/repair/surrogates.h"

enum { ARENA_BYTES = 1 << 22 };

static void fuzz_calls(struct json_parser *parser)
{
	static const enum api apis[] = {API_CHAT_COMPLETIONS, API_MESSAGES, API_RESPONSES};
	struct arena_pool pool;
	struct arena arena;

	arena_pool_init(&pool, 0);
	arena_init(&arena, &pool, ARENA_BYTES);
	for (size_t i = 0; i < countof(apis); i++) {
		int result = repair_passthrough_calls(parser, apis[i], &arena, (struct call_ids){.seed = 1});

		if (result == -ENOMEM)
			break;
		assert(result >= 0 &&
			repair_passthrough_calls(parser, apis[i], &arena, (struct call_ids){.seed = 1}) == 0);
	}
	arena_fini(&arena);
	arena_pool_fini(&pool);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct json_parser *parser;
	struct json_error error;
	char *document;
	bool was_json;

	if (size > DOCUMENT_MAX_BYTES)
		return 0;
	parser = json_parser_open(ARENA_BYTES);
	assert(parser);
	document = padded_copy(slice_of(data, size));
	was_json = json_parse(parser, slice_of(document, size), &error) == 0;
	repair_surrogates(document, size);
	assert(!was_json || memcmp(document, data, size) == 0);
	if (json_parse(parser, slice_of(document, size), &error) == 0)
		fuzz_calls(parser);
	free(document);
	json_parser_close(parser);
	return 0;
}
