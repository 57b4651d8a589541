/* The catalog: every name of a model, which one wins, suggestions, what clients see. */
#include "route/routing/deployments/model_listing.h"

#include "route/routing/deployments/allowed.h"
#include "route/settings/model_list.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static char alias_mini[] = "mini", alias_taken[] = "b/two", capability[] = "chat";
static char *aliases[] = {alias_mini, alias_taken}, *capabilities[] = {capability};
static struct provider_settings providers[] = {{.name = (char[]){"openai"}}, {.name = (char[]){"local"}}};
static struct deployment_settings deployments_one[] = {{.provider = 0, .upstream_model = (char[]){"gpt-4o-mini-2024"}},
	{.provider = 1, .upstream_model = (char[]){"mini"}}};
static struct deployment_settings deployments_two[] = {{.provider = 1, .upstream_model = (char[]){"mini"}}};

static struct model_settings models[] = {
	{.id = (char[]){"a/gpt-4o-mini"},
		.deployment_count = 2,
		.deployments = deployments_one,
		.aliases = {.count = 2, .list = aliases},
		.context_window = 128000,
		.max_output_tokens = 16384,
		.capabilities = {.count = 1, .list = capabilities}},
	{.id = (char[]){"b/two"}, .deployment_count = 1, .deployments = deployments_two, .hosted = true},
	{.id = (char[]){"three"}, .slug = (char[]){"third"}, .hosted = true},
};

static const struct settings settings = {
	.provider_count = 2, .providers = providers, .model_count = 3, .models = models};

static void test_names(void **state)
{
	static const struct {
		const char *name;
		int model; /* -1: none */
	} rows[] = {
		{"a/gpt-4o-mini", 0},
		{"mini", 0},
		{"openai/gpt-4o-mini-2024", 0},
		{"local/mini", 0},
		{"b/two", 1},
		{"pr/two", 1},
		{"three", 2},
		{"pr/third", 2},
		{"pr/three", -1},
		{"pr/mini", -1},
		{"", -1},
		{"A/gpt-4o-mini", -1},
		{"two", 1},
		{"gpt-4o-mini", 0},
		{"openai/mini", -1},
	};
	struct model_index *index = model_index_make(&settings);

	(void)state;
	assert_non_null(index);
	for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		const struct model_settings *expected = rows[i].model < 0 ? NULL : &models[rows[i].model];

		if (model_index_find(index, slice_of_string(rows[i].name)) != expected)
			fail_msg("%s", rows[i].name);
	}
	model_index_free(index);
}

static void test_suggest(void **state)
{
	static const struct {
		const char *name, *near;
	} rows[] = {
		{"gpt-4o-mni", "\"a/gpt-4o-mini\""},
		{"a/gpt4o-mini", "\"a/gpt-4o-mini\""},
		{"thre", "\"three\""},
		{"claude-3-haiku", ""},
		{"", ""},
	};
	struct model_index *index = model_index_make(&settings);

	(void)state;
	assert_non_null(index);
	for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		char memory[256];
		struct text text = text_over(memory, sizeof(memory) - 1);

		assert_int_equal(
			model_index_suggest(index, (struct model_index_viewer){0}, slice_of_string(rows[i].name), &text), *rows[i].near != '\0');
		memory[text.size] = '\0';
		assert_string_equal(memory, rows[i].near);
	}
	model_index_free(index);
}

static void test_print(void **state)
{
	char *allowed[] = {(char[]){"*t*o"}, (char[]){"a/*"}}, memory[1024];
	struct key_settings key = {.models = {.count = 2, .list = allowed}};
	struct model_index *index = model_index_make(&settings);
	struct text text = text_over(memory, sizeof(memory));

	(void)state;
	assert_non_null(index);
	model_index_print_list(index, (struct model_index_viewer){.key = &key}, 17, 0, &text);
	text_char(&text, '\0');
	assert_string_equal(memory,
		"{\"object\":\"list\",\"data\":[{\"id\":\"a/gpt-4o-mini\",\"object\":\"model\",\"created\":17,"
		"\"owned_by\":\"openai\",\"context_window\":128000,\"max_output_tokens\":16384,"
		"\"capabilities\":[\"chat\"]},{\"id\":\"b/two\",\"object\":\"model\",\"created\":17,"
		"\"owned_by\":\"local\",\"hosted_name\":\"pr/two\",\"free_tokens_per_month\":0}]}");
	text = text_over(memory, sizeof(memory));
	key.models.count = 0;
	model_index_print_list(index, (struct model_index_viewer){.key = &key}, 17, 0, &text);
	text_char(&text, '\0');
	assert_string_equal(memory, "{\"object\":\"list\",\"data\":[]}");
	text = text_over(memory, 20);
	model_index_print_model(index, &models[0], 17, 0, &text);
	assert_true(text.full);
	model_index_free(index);
}

#define A                                                                                                              \
	"{\"type\":\"model\",\"id\":\"a/gpt-4o-mini\",\"display_name\":\"a/gpt-4o-mini\",\"created_at\":"              \
	"\"1970-01-01T00:00:17.000000Z\",\"max_input_tokens\":128000,\"max_tokens\":16384}"
#define B                                                                                                              \
	"{\"type\":\"model\",\"id\":\"b/two\",\"display_name\":\"b/"                                                   \
	"two\",\"created_at\":\"1970-01-01T00:00:17.000000Z\","                                                        \
	"\"max_input_tokens\":null,\"max_tokens\":null}"
#define C                                                                                                              \
	"{\"type\":\"model\",\"id\":\"three\",\"display_name\":\"three\",\"created_at\":\"1970-01-01T00:00:17."        \
	"000000Z\","                                                                                                   \
	"\"max_input_tokens\":null,\"max_tokens\":null}"
#define PAGE(data, more, first, last)                                                                                  \
	"{\"data\":[" data "],\"has_more\":" more ",\"first_id\":" first ",\"last_id\":" last "}"

static void test_pages(void **state)
{
	static const struct {
		struct model_index_page page;
		bool narrow; /* a key of the first and the last */
		const char *expected;
	} rows[] = {
		{{NULL, NULL, 20, NULL}, false, PAGE(A "," B "," C, "false", "\"a/gpt-4o-mini\"", "\"three\"")},
		{{NULL, NULL, 3, NULL}, false, PAGE(A "," B "," C, "false", "\"a/gpt-4o-mini\"", "\"three\"")},
		{{NULL, NULL, 2, NULL}, false, PAGE(A "," B, "true", "\"a/gpt-4o-mini\"", "\"b/two\"")},
		{{&models[0], NULL, 1, NULL}, false, PAGE(B, "true", "\"b/two\"", "\"b/two\"")},
		{{&models[1], NULL, 1, NULL}, false, PAGE(C, "false", "\"three\"", "\"three\"")},
		{{&models[2], NULL, 1, NULL}, false, PAGE("", "false", "null", "null")},
		{{NULL, &models[2], 1, NULL}, false, PAGE(B, "true", "\"b/two\"", "\"b/two\"")},
		{{NULL, &models[2], 2, NULL}, false, PAGE(A "," B, "false", "\"a/gpt-4o-mini\"", "\"b/two\"")},
		{{&models[0], &models[2], 5, NULL}, false, PAGE(B, "false", "\"b/two\"", "\"b/two\"")},
		{{&models[2], &models[0], 5, NULL}, false, PAGE("", "false", "null", "null")},
		{{NULL, NULL, 1, NULL}, true, PAGE(A, "true", "\"a/gpt-4o-mini\"", "\"a/gpt-4o-mini\"")},
		{{&models[0], NULL, 1, NULL}, true, PAGE(C, "false", "\"three\"", "\"three\"")},
	};
	char *allowed[] = {(char[]){"a/*"}, (char[]){"three"}}, memory[1024];
	struct key_settings key = {.models = {.count = 2, .list = allowed}};
	struct model_index *index = model_index_make(&settings);
	struct text text;

	(void)state;
	assert_non_null(index);
	for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		text = text_over(memory, sizeof(memory));
		model_index_print_messages_list(index, (struct model_index_viewer){.key = rows[i].narrow ? &key : NULL},
			17, &rows[i].page, &text);
		text_char(&text, '\0');
		assert_string_equal(memory, rows[i].expected);
	}
	model_index_free(index);
}

static void test_empty(void **state)
{
	struct settings none = {.model_count = 0};
	struct model_index *index = model_index_make(&none);
	char memory[8];
	struct text text = text_over(memory, sizeof(memory));

	(void)state;
	assert_non_null(index);
	assert_null(model_index_find(index, SLICE("x")));
	assert_false(model_index_suggest(index, (struct model_index_viewer){0}, SLICE("x"), &text));
	model_index_free(index);
}

/* The two indexes have their models in different places, and take turns with one compiled list. */
static void expect_the_same_when_compiled(struct model_index *const indexes[static 2], struct strings entries, bool blocks)
{
	struct routing_features plain = {0}, compiled = {0};
	struct config_memory memory;

	config_memory_init(&memory, SIZE_MAX);
	*(blocks ? &plain.blocked_models : &plain.allowed_models) = entries;
	entries.compiled = model_list_compile(&entries, &memory);
	assert_non_null(entries.compiled);
	*(blocks ? &compiled.blocked_models : &compiled.allowed_models) = entries;
	for (unsigned turn = 0; turn < 3; turn++) {
		const struct model_index *index = indexes[turn % 2];
		const struct settings *own = model_index_settings(index);

		for (const struct model_settings *model = own->models; model < own->models + own->model_count; model++)
			if (lists_allow_model(index, &plain, NULL, NULL, model) !=
				lists_allow_model(index, &compiled, NULL, NULL, model))
				fail_msg("%s and %s, for %s", entries.list[0], entries.list[1], model->id);
	}
	config_memory_fini(&memory);
}

static void test_a_long_list_means_what_a_short_one_does(void **state)
{
	static const struct settings fewer = {
		.provider_count = 2, .providers = providers, .model_count = 2, .models = models + 1};
	char names[][16] = {"none", "*", "a/*", "b/two", "b/*", "b/tw?", "mini", "m*", "t*", "tw*", "two", "pr/third",
		"pr/*", "local/mini", "three[1m]", "gpt-*", "*o"};
	struct model_index *const indexes[] = {model_index_make(&settings), model_index_make(&fewer)};
	enum { NAMES = sizeof(names) / sizeof(names[0]), ENTRIES = 40 };
	char *entries[ENTRIES];

	(void)state;
	for (unsigned i = 0; i < ENTRIES; i++)
		entries[i] = names[0];
	for (unsigned i = 0; i < 2 * NAMES * NAMES; i++) {
		entries[0] = names[i / 2 % NAMES];
		entries[1] = names[i / 2 / NAMES];
		expect_the_same_when_compiled(indexes, (struct strings){.count = ENTRIES, .list = entries}, i % 2);
	}
	model_index_free(indexes[0]);
	model_index_free(indexes[1]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_long_list_means_what_a_short_one_does),
		cmocka_unit_test(test_names),
		cmocka_unit_test(test_suggest),
		cmocka_unit_test(test_print),
		cmocka_unit_test(test_pages),
		cmocka_unit_test(test_empty),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
