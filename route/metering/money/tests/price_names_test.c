/* Prices by a name that only a call brings. */
#include "route/providers/catalog/model_catalog.h"
#include "route/metering/money/price.h"
#include "route/metering/money/price_names.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static void refuse(void *, unsigned line, unsigned column, const char *message)
{
	fail_msg("%u:%u: %s", line, column, message);
}

static struct settings *load(const char *models)
{
	char yaml[1024];

	snprintf(yaml, sizeof(yaml),
		"admin: { master_key: 0123456789abcdef }\n"
		"providers:\n"
		"- { name: p, kind: openai_compatible, base_url: 'http://h/v1' }\n"
		"- { name: q, kind: openai_compatible, base_url: 'http://h/v1' }\n"
		"models: [%s]\n",
		models);
	return settings_parse(slice_of_string(yaml), refuse, NULL, NULL);
}

static const struct price_settings *find(const struct settings *settings, struct slice name)
{
	return price_of_name(settings, &settings->models[0].deployments[0], name);
}

static void a_configured_model_of_the_provider_comes_first(void **)
{
	struct settings *settings = load(
		"{ id: m, provider: p, catalog_provider: anthropic },"
		"{ id: elsewhere, provider: q, upstream_model: claude-haiku-4-5, price: { input: 77, output: 1 } },"
		"{ id: own, provider: p, upstream_model: claude-opus-4-6, price: { input: 99, output: 1 } }");
	char too_long[400];

	assert_ptr_equal(find(settings, SLICE("claude-opus-4-6")), &settings->models[2].price);
	assert_ptr_equal(find(settings, SLICE("claude-opus-4-6-20260205")), &settings->models[2].price);
	assert_true(find(settings, SLICE("claude-haiku-4-5"))->from_catalog);
	assert_null(find(settings, SLICE("m")));
	assert_null(find(settings, SLICE("")));
	assert_null(find(settings, SLICE("claude-opus-4-6\0x")));
	memset(too_long, 'x', sizeof(too_long));
	assert_null(find(settings, slice_of(too_long, sizeof(too_long))));
	settings_free(settings);
}

static void compare_with_configured(void *listing, struct slice name)
{
	const struct price_settings *found = find(listing, name), *expected;
	struct settings *settings;
	char model[512];

	snprintf(model, sizeof(model), "{ id: m, provider: p, catalog_provider: %s, upstream_model: '%.*s' }",
		((struct settings *)listing)->models[0].catalog.provider, (int)name.size, name.data);
	settings = load(model);
	expected = &settings->models[0].price;
	if (expected->known != (found != NULL) ||
		(found && (found->input_pusd != expected->input_pusd || found->output_pusd != expected->output_pusd ||
				  found->above_output_pusd != expected->above_output_pusd ||
				  (expected->flex_as_batch && !found->flex_as_batch) ||
				  found->variant_count != expected->variant_count)))
		fail_msg("%s has another price by name", model);
	settings_free(settings);
}

static void the_catalog_gives_what_a_configured_model_would_get(void **)
{
	static const char *const providers[] = {"anthropic", "mistral", "bedrock"};

	for (size_t i = 0; i < countof(providers); i++) {
		struct settings *settings;
		char model[128];

		snprintf(model, sizeof(model), "{ id: m, provider: p, catalog_provider: %s }", providers[i]);
		settings = load(model);
		catalog_each_name(catalog_built_in, providers[i], compare_with_configured, settings);
		settings_free(settings);
	}
}

static void an_azure_deployment_that_answers_as_its_model_has_the_discount_of_flex(void **)
{
	struct settings *azure = load("{ id: m, provider: p, catalog_provider: azure, upstream_model: production }");
	struct settings *groq = load("{ id: m, provider: p, catalog_provider: groq }");
	const struct usage usage = {.prompt_tokens = 100000, .way.tier = WAY_TIER_FLEX};
	const struct cost cost = price_charge(find(azure, SLICE("gpt-5.4-2026-03-05")), &usage, 0, 0);

	assert_int_equal(cost.total_nusd, 125000000);
	assert_false(cost.incomplete);
	assert_false(find(groq, SLICE("openai/gpt-oss-120b"))->flex_as_batch);
	settings_free(azure);
	settings_free(groq);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_configured_model_of_the_provider_comes_first),
		cmocka_unit_test(the_catalog_gives_what_a_configured_model_would_get),
		cmocka_unit_test(an_azure_deployment_that_answers_as_its_model_has_the_discount_of_flex),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
