/* The catalog fills in what a configuration omits, explicit settings win, and wildcards become models. */
#include "route/settings/catalog.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <cmocka.h>

static bool has(const struct model_settings *model, const char *capability)
{
	for (unsigned i = 0; i < model->capabilities.count; i++)
		if (strcmp(model->capabilities.list[i], capability) == 0)
			return true;
	return false;
}

static void quiet(void *, unsigned line, unsigned column, const char *message)
{
	fail_msg("%u:%u: %s", line, column, message);
}

static const char yaml[] =
	"admin: { master_key: 0123456789abcdef }\n"
	"providers:\n"
	"  - { name: openai, base_url: 'http://h/v1', credentials: [{ api_key: k }] }\n"
	"  - { name: claude, kind: anthropic, base_url: 'http://h/v1', credentials: [{ api_key: k }] }\n"
	"  - { name: google, kind: gemini, base_url: 'http://h/v1beta', credentials: [{ api_key: k }] }\n"
	"  - { name: own, kind: openai_compatible, base_url: 'http://h/v1' }\n"
	"models:\n"
	"  - { id: openai/gpt-4o-mini, provider: openai }\n"
	"  - { id: mine, provider: openai, upstream_model: gpt-4o-mini, price: { input: 1, output: 2 }, quality: 0.5,\n"
	"      context_window: 9, max_output_tokens: 8, capabilities: [chat] }\n"
	"  - { id: own/gpt-4o-mini, provider: own, price: { input: 1, output: 0 } }\n"
	"  - { id: claude/claude-opus-5-5, provider: claude }\n"
	"  - { id: google/gemini-3.1-pro-preview, provider: google }\n"
	"  - { id: openai/text-embedding-3-small, provider: openai }\n"
	"  - { id: openai/gpt-5, deployments: [{ provider: openai }, { provider: own }] }\n";

static void what_configurations_leave_open(void **)
{
	struct settings *settings = settings_parse(slice_of_string(yaml), quiet, quiet, NULL);
	const struct model_settings *m;

	assert_non_null(settings);
	m = settings->models;
	assert_true(m[0].price.known && m[0].price.has_cached_input);
	assert_int_equal(m[0].price.cached_input_pusd, 75000);
	assert_int_equal(m[0].price.input_pusd, 150000);
	assert_int_equal(m[0].price.output_pusd, 600000);
	assert_int_equal(m[0].context_window, 128000);
	assert_int_equal(m[0].max_output_tokens, 16384);
	assert_int_equal(m[0].quality_milli, 720);
	assert_true(has(&m[0], "chat") && has(&m[0], "tools") && has(&m[0], "vision") && has(&m[0], "sampling"));
	assert_false(has(&m[0], "embeddings") || has(&m[0], "reasoning") || has(&m[0], "audio_input"));

	assert_int_equal(m[1].price.input_pusd, 1000000);
	assert_int_equal(m[1].context_window, 9);
	assert_int_equal(m[1].max_output_tokens, 8);
	assert_int_equal(m[1].quality_milli, 500);
	assert_int_equal(m[1].capabilities.count, 1);

	/* Another kind of provider under the same name is another thing. */
	assert_int_equal(m[2].context_window, 0);
	assert_int_equal(m[2].capabilities.count, 0);

	assert_true(has(&m[3], "tools") && has(&m[3], "reasoning"));
	assert_false(has(&m[3], "forced_tools") || has(&m[3], "prefill") || has(&m[3], "sampling") || has(&m[3], "n"));

	assert_int_equal(m[4].price.above_tokens, 200000);
	assert_int_equal(m[4].price.above_input_pusd, 4000000);
	assert_int_equal(m[4].price.above_output_pusd, 18000000);
	assert_int_equal(m[4].price.above_cached_input_pusd, 400000);

	assert_true(has(&m[5], "embeddings"));
	assert_false(has(&m[5], "chat"));

	assert_false(has(&m[6], "sampling")); /* the first deployment says what the model is */
	settings_free(settings);
}

/* The built-in catalog is indexed by its files' layout, which must give what the YAML parser finds. */
static void assert_same_section(
	const struct catalog_section *indexed, const struct catalog_section *parsed, struct config_memory *memory)
{
	const struct catalog_row *row = indexed->rows;

	assert_string_equal(indexed->providers, parsed->providers);
	for (const struct catalog_row *wanted = parsed->rows; wanted->names; wanted++, row++) {
		const struct config_node *tree = catalog_row_tree(row, memory);

		assert_string_equal(row->names, wanted->names);
		assert_non_null(tree);
		assert_int_equal(tree->weight, wanted->node->weight);
	}
	assert_null(row->names);
}

static void the_built_in_files_are_valid(void **)
{
	static const char *const paths[] = {"route/providers/catalog/data/by_hand.yaml",
		"route/providers/catalog/data/prices.yaml", "route/providers/catalog/data/gaps.yaml",
		"route/providers/catalog/data/facts.yaml"};
	struct config_memory memory;

	config_memory_init(&memory, 1 << 30);
	for (size_t i = 0; i < countof(paths); i++) {
		const struct catalog_source *file = settings_catalog_load(paths[i], &memory, quiet, NULL);
		const struct catalog_section *indexed = catalog_built_in[i].sections;

		assert_string_equal(catalog_built_in[i].name, file->name);
		for (const struct catalog_section *parsed = file->sections; parsed->providers; parsed++, indexed++)
			assert_same_section(indexed, parsed, &memory);
		assert_null(indexed->providers);
	}
	assert_null(catalog_built_in[countof(paths)].name);
	config_memory_fini(&memory);
}

static void remember(void *context, unsigned line, unsigned, const char *message)
{
	snprintf(context, CONFIG_COMPLAINT_BYTES, "%u: %s", line, message);
}

/* The models begin on line 3. Without `error`, there must be none. */
static struct settings *load(const char *provider, const char *models, char *error)
{
	char text[1024];

	snprintf(text, sizeof(text),
		"admin: { master_key: 0123456789abcdef }\n"
		"providers: [{ name: p, credentials: [{ api_key: k%s }], %s }]\n"
		"models: [%s]\n",
		strstr(provider, "bedrock") ? ", region: us-east-1" : "", provider, models);
	return settings_parse(slice_of_string(text), error ? remember : quiet, NULL, error);
}

static struct settings *load_one(const char *provider, const char *upstream)
{
	char model[512];

	snprintf(model, sizeof(model), "{ id: m, provider: p, upstream_model: %s }", upstream);
	return load(provider, model, NULL);
}

#define AZURE "kind: azure, base_url: 'http://h'"
#define PROFILE "'arn:aws:bedrock:us-east-1:1:application-inference-profile/a1b2'"

static void every_spelling_finds_its_row(void **)
{
	static const struct {
		const char *provider, *upstream;
		int64_t input_pusd;
		enum model_vendor vendor;
		enum model_thinking thinking;
	} rows[] = {
		{"", "gpt-4o-mini-2031-01-01", 150000, VENDOR_OPENAI, THINKING_NEVER},
		{"", "gpt-4o-2024-05-13", 5000000, VENDOR_OPENAI, THINKING_NEVER},
		{"", "gpt-4o-mini-and-more", 0, VENDOR_OPENAI, THINKING_UNKNOWN},
		{AZURE, "prod, catalog_model: gpt-5", 1250000, VENDOR_OPENAI, THINKING_BY_EFFORT},
		{"kind: anthropic", "claude-opus-5-5-latest", 4000000, VENDOR_ANTHROPIC, THINKING_ADAPTIVE},
		{"kind: anthropic", "claude-haiku-4-5@20251001", 1000000, VENDOR_ANTHROPIC, THINKING_BY_BUDGET},
		{"kind: bedrock", "us.anthropic.claude-sonnet-4-6", 3300000, VENDOR_ANTHROPIC, THINKING_ADAPTIVE},
		{"kind: bedrock", "global.anthropic.claude-sonnet-4-6", 3000000, VENDOR_ANTHROPIC, THINKING_ADAPTIVE},
		{"kind: bedrock", "'arn:aws:bedrock:eu-west-1:1:inference-profile/eu.amazon.nova-lite-v1:0'", 78000,
			VENDOR_AMAZON, THINKING_NEVER},
		{"kind: bedrock", PROFILE, 0, VENDOR_UNKNOWN, THINKING_UNKNOWN},
		{"kind: bedrock", PROFILE ", vendor: anthropic", 0, VENDOR_ANTHROPIC, THINKING_UNKNOWN},
		/* It has the price of its newest relative. */
		{"kind: gemini", "gemini-9-pro", 2000000, VENDOR_GOOGLE, THINKING_BY_EFFORT},
		{"base_url: 'https://api.deepseek.com'", "deepseek-v4-pro", 660000, VENDOR_DEEPSEEK,
			THINKING_BY_EFFORT},
	};

	for (size_t i = 0; i < countof(rows); i++) {
		struct settings *settings = load_one(rows[i].provider, rows[i].upstream);
		const struct model_traits *traits = &settings->models[0].deployments[0].traits;

		if (settings->models[0].price.input_pusd != rows[i].input_pusd || traits->vendor != rows[i].vendor ||
			traits->thinking != rows[i].thinking)
			fail_msg("%s", rows[i].upstream);
		settings_free(settings);
	}
}

static struct model_traits traits_of(const char *provider, const char *upstream)
{
	struct settings *settings = load_one(provider, upstream);
	struct model_traits traits = settings->models[0].deployments[0].traits;

	settings_free(settings);
	return traits;
}

static void neighbours_differ_in_their_traits(void **)
{
	assert_int_equal(traits_of("kind: anthropic", "claude-sonnet-4-5").efforts, 0);
	assert_false(traits_of("kind: anthropic", "claude-opus-5").always_thinks);
	assert_true(traits_of("kind: anthropic", "claude-opus-5-5").always_thinks);
	assert_true(traits_of("kind: anthropic", "claude-sonnet-5-5").takes_between_tools);
	assert_false(traits_of("kind: anthropic", "claude-sonnet-5-6").takes_between_tools);
	assert_false(traits_of("kind: anthropic", "claude-opus-4-7").system_in_place);
	assert_true(traits_of("kind: anthropic", "claude-opus-4-8").system_in_place);
	assert_int_equal(traits_of("kind: gemini", "gemini-2.5-pro").min_budget_tokens, 128);
	assert_false(traits_of("kind: gemini", "gemini-2.5-flash").always_thinks);
	assert_int_equal(
		traits_of("kind: gemini", "gemini-3.8-flash").efforts, EFFORT_LOW | EFFORT_MEDIUM | EFFORT_HIGH);
	assert_int_equal(traits_of("", "gpt-5").sampling, SAMPLING_NEVER);
	assert_int_equal(traits_of("", "gpt-5, capabilities: [chat, sampling]").sampling, SAMPLING_ALWAYS);
	assert_int_equal(traits_of("", "gpt-5.1").sampling, SAMPLING_WITHOUT_REASONING);
	assert_int_equal(traits_of("", "gpt-5.1").responses_api, RESPONSES_API_NEVER);
	assert_int_equal(traits_of("", "gpt-5.1-codex").responses_api, RESPONSES_API_ALWAYS);
	assert_int_equal(traits_of(AZURE, "gpt-5.4").responses_api, RESPONSES_API_FOR_TOOLS_WITH_EFFORT);
	assert_int_equal(traits_of("", "gpt-4o, max_output_tokens: 20000").max_output_tokens, 20000);
}

/* Claude needs a limit in each request. Without its own, a translated answer would be cut at 4,096 tokens. */
static void claude_since_4_has_an_output_limit_at_every_provider(void **)
{
	static const char *const providers[] = {"kind: anthropic", "kind: bedrock", "kind: vertex, project: p"};
	unsigned lacking = 0;

	for (size_t i = 0; i < countof(providers); i++) {
		struct settings *settings = load(providers[i], "{ id: 'p/*', provider: p }", NULL);

		assert_true(settings->model_count > 10);
		for (unsigned m = 0; m < settings->model_count; m++) {
			const struct model_traits *traits = &settings->models[m].deployments[0].traits;

			if (traits->vendor == VENDOR_ANTHROPIC && traits->thinking > THINKING_NEVER &&
				!strstr(settings->models[m].id, "claude-3-") && traits->max_output_tokens < 32000) {
				print_error("%s: %s\n", providers[i], settings->models[m].id);
				lacking++;
			}
		}
		settings_free(settings);
	}
	assert_int_equal(lacking, 0);
}

static void an_alias_does_not_get_the_window_of_a_retired_model(void **)
{
	struct settings *settings = load_one("kind: gemini", "gemini-pro-latest");

	assert_int_equal(settings->models[0].context_window, 1048576);
	settings_free(settings);
}

static const struct model_settings *find(const struct settings *settings, const char *id)
{
	for (unsigned i = 0; i < settings->model_count; i++)
		if (strcmp(settings->models[i].id, id) == 0)
			return &settings->models[i];
	return NULL;
}

static void a_wildcard_yields_to_declared_models(void **)
{
	struct settings *settings = load("",
		"{ id: 'ai/gpt-4*', provider: p, fallback: [gpt-4o-mini] },"
		"{ id: ai/gpt-4o, provider: p, aliases: [ai/gpt-4.1], price: { input: 7, output: 7 } },"
		"{ id: 'vectors-*', provider: p, upstream_model: 'text-embedding-3-*' }",
		NULL);

	assert_int_equal(find(settings, "ai/gpt-4o")->price.input_pusd, 7000000);
	assert_int_equal(find(settings, "ai/gpt-4o-mini")->price.input_pusd, 150000);
	assert_int_equal(find(settings, "ai/gpt-4o-mini")->fallback.count, 0);
	assert_int_equal(find(settings, "ai/gpt-4-32k")->fallback.count, 1);
	assert_false(find(settings, "ai/gpt-4o-mini")->by_name_only);
	assert_true(find(settings, "ai/gpt-4-32k")->by_name_only);
	assert_string_equal(find(settings, "vectors-small")->deployments[0].upstream_model, "text-embedding-3-small");
	assert_null(find(settings, "ai/gpt-4.1"));
	assert_null(find(settings, "ai/gpt-5"));
	assert_null(find(settings, "ai/gpt-4*"));
	settings_free(settings);
}

static void mistakes_are_named_on_their_line(void **)
{
	static const char *const rows[][2] = {
		{"{ id: 'p/*', provider: q }", "3: there is no provider"},
		{"{ id: 'p/*' }", "3: this model has neither"},
		{"{ id: 'p/*/x', provider: p }", "3: id"},
		{"{ id: 'p/*', provider: p, upstream_model: o3 }", "3: upstream_model names one model"},
		{"{ id: 'p/*', provider: p, aliases: [a] }", "3: a wildcard has aliases"},
		{"{ id: 'p/o3*', provider: p },\n { id: m, provider: q }", "4: there is no provider"},
		{"{ id: m, provider: p, catalog_provider: nobody }", "3: the catalog has no provider"},
		{"{ id: m, provider: p, price_variants: [{ price: { input: 1 } }] }", "3: price_variants has no base"},
	};

	for (size_t i = 0; i < countof(rows); i++) {
		char error[CONFIG_COMPLAINT_BYTES] = "";

		assert_null(load("", rows[i][0], error));
		if (!strstr(error, rows[i][1]))
			fail_msg("%s: %s", rows[i][0], error);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_built_in_files_are_valid),
		cmocka_unit_test(what_configurations_leave_open),
		cmocka_unit_test(every_spelling_finds_its_row),
		cmocka_unit_test(neighbours_differ_in_their_traits),
		cmocka_unit_test(claude_since_4_has_an_output_limit_at_every_provider),
		cmocka_unit_test(an_alias_does_not_get_the_window_of_a_retired_model),
		cmocka_unit_test(a_wildcard_yields_to_declared_models),
		cmocka_unit_test(mistakes_are_named_on_their_line),
	};

	return cmocka_run_group_tests_name("settings_catalog", tests, NULL, NULL);
}
