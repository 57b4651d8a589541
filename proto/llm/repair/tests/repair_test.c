/* Repairs cost no more than the bytes that they read. */
#include "proto/llm/openai/call_pieces.h"
#include "proto/llm/repair/passthrough.h"

#include "proto/json/arena.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <cmocka.h>

enum { COUNT = 5000, ARENA_BYTES = 8 << 20 };

static struct arena_pool pool;
static struct arena arena;

static int open_arena(void **)
{
	arena_pool_init(&pool, 0);
	arena_init(&arena, &pool, ARENA_BYTES);
	return 0;
}

static int close_arena(void **)
{
	arena_fini(&arena);
	arena_pool_fini(&pool);
	return 0;
}

static struct slice repeated(const char *before, const char *element, const char *after)
{
	struct text text = arena_text(&arena, strlen(before) + COUNT * (strlen(element) + 1) + strlen(after));

	for (unsigned i = 0; i < COUNT; i++) {
		text_string(&text, i ? "," : before);
		text_string(&text, element);
	}
	text_string(&text, after);
	return text_slice(&text);
}

static void expect_one_pass(enum api api, struct slice answer)
{
	struct json_parser *json = json_parser_open(ARENA_BYTES);

	assert_int_equal(json_parse_copy(json, &arena, answer), 0);
	assert_int_equal(repair_passthrough_calls(json, api, &arena, (struct call_ids){.seed = 1}), 1);
	assert_int_equal(json_generation(json), 2);
	assert_int_equal(repair_passthrough_calls(json, api, &arena, (struct call_ids){.seed = 1}), 0);
	json_parser_close(json);
}

static void thousands_of_calls_are_repaired_in_one_pass(void **)
{
	expect_one_pass(API_CHAT_COMPLETIONS,
		repeated("{\"choices\":[{\"message\":{\"tool_calls\":[", "{\"function\":{}}", "]}}]}"));
	expect_one_pass(API_MESSAGES, repeated("{\"content\":[", "{\"type\":\"tool_use\",\"id\":null}", "]}"));
	expect_one_pass(
		API_RESPONSES, repeated("{\"output\":[", "{\"type\":\"function_call\",\"arguments\":{}}", "]}"));
}

static void names_are_listed_whole_or_not_at_all(void **)
{
	struct slice tools =
		SLICE("[{\"name\":\"get\",\"p\":{\"name\":{},\"r\":[\"name\",\"x\"]}},{\"name\" :\n\"get_all\"}]");

	assert_string_equal(call_pieces_list_names(tools, &arena).data, "get\"get_all\"");
	assert_string_equal(call_pieces_list_names(repeated("[", "{\"name\":\"get_all\"}", "]"), &arena).data, "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(thousands_of_calls_are_repaired_in_one_pass),
		cmocka_unit_test(names_are_listed_whole_or_not_at_all)};

	return cmocka_run_group_tests(tests, open_arena, close_arena);
}
