/* Spellings of a model's name, and patterns. */
#include "route/providers/catalog/model_names.h"

#include "route/providers/kinds/provider_kind.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static void the_last_spelling_is_the_plain_name(void **)
{
	static const char *const rows[][2] = {
		{"gpt-4o-2031-01-02", "gpt-4o"},
		{"claude-opus-5-20310102", "claude-opus-5"},
		{"claude-opus-5@20310102", "claude-opus-5"},
		{"claude-opus-5-latest", "claude-opus-5"},
		{"models/gemini-2.5-pro", "gemini-2.5-pro"},
		{"us-gov.anthropic.claude-sonnet-4-5-20250929-v1:0", "claude-sonnet-4-5"},
		{"arn:aws:bedrock:eu-west-1:1:inference-profile/eu.amazon.nova-lite-v1:0", "amazon.nova-lite"},
		{"deepseek-v3", "deepseek-v3"},
		{"mistral-large-2411", "mistral-large-2411"},
		{"@cf/meta/llama", "@cf/meta/llama"},
		{"-latest", "-latest"},
		{"arn:/", ""},
	};
	struct model_spellings spellings;

	for (size_t i = 0; i < countof(rows); i++) {
		model_spellings_of(rows[i][0], &spellings);
		assert_string_equal(spellings.list[spellings.count - 1], rows[i][1]);
	}
}

static void long_names_and_patterns_match_nothing(void **)
{
	char name[MODEL_NAME_BYTES_MAX + 2] = {0};
	struct model_spellings spellings;

	memset(name, '*', sizeof(name) - 1);
	model_spellings_of(name, &spellings);
	assert_int_equal(spellings.count, 0);
	assert_false(model_patterns_match(name, "a"));
	assert_true(model_patterns_match(name + 1, "a"));
}

static void the_first_pattern_that_matches_decides(void **)
{
	assert_true(model_patterns_match("a  gpt-[45]*", "GPT-5.1"));
	assert_false(model_patterns_match("gpt-4 gpt-4o-mini", "gpt-4o"));
	assert_false(model_patterns_match("!*-tts pro*", "pro-tts"));
	assert_true(model_patterns_match("pro-tts !*-tts", "pro-tts"));
	assert_true(model_patterns_match("*llama*", "@cf/meta/llama-3"));
}

static void a_well_known_host_names_the_provider(void **)
{
	static const struct {
		const char *kind, *host, *name;
	} rows[] = {
		{"openai", "api.cerebras.ai", "cerebras"},
		{"openai", "api.cloudflare.com", "cloudflare"},
		{"anthropic", "api.deepseek.com", "deepseek"},
		{"openai", "api.fireworks.ai", "fireworks"},
		{"openai", "api.moonshot.ai", "moonshot"},
		{"openai", "openrouter.ai", "openrouter"},
		{"openai", "eu.openrouter.ai", "openrouter"},
		{"openai", "api.perplexity.ai", "perplexity"},
		{"bedrock_mantle", "api.x.ai", "xai"},
		{"dashscope", "dashscope.aliyuncs.com", "dashscope-cn"},
		{"openai", "dashscope.aliyuncs.com", "openai"},
		{"bedrock_mantle", "proxy.example", "bedrock"},
		{"anthropic_aws", "proxy.example", "anthropic"},
		{"xai", "proxy.example", "xai"},
		{"xai", NULL, "xai"},
	};

	for (size_t i = 0; i < countof(rows); i++) {
		const struct provider_settings provider = {
			.kind = provider_kind_find(rows[i].kind), .host = (char *)(uintptr_t)rows[i].host};

		assert_string_equal(catalog_provider_of(&provider), rows[i].name);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_last_spelling_is_the_plain_name),
		cmocka_unit_test(long_names_and_patterns_match_nothing),
		cmocka_unit_test(the_first_pattern_that_matches_decides),
		cmocka_unit_test(a_well_known_host_names_the_provider),
	};

	return cmocka_run_group_tests_name("model_names", tests, NULL, NULL);
}
