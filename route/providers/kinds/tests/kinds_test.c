/* The table of kinds: every row is complete, and says what its provider documents. */
#include "route/providers/dialects/upstream.h"
#include "route/providers/kinds/provider_kind.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <cmocka.h>

/* One line for each kind, in the table's order. */
static const struct {
	const char *name, *url, *cap_name, *edited_fields;
} expected[] = {
	{"openai", "https://api.openai.com/v1", "max_completion_tokens", ""},
	{"anthropic", "https://api.anthropic.com/v1", "max_tokens", ""},
	{"gemini", "https://generativelanguage.googleapis.com/v1beta", "max_tokens", ""},
	{"mistral", "https://api.mistral.ai/v1", "max_tokens", "dimensions user"},
	{"cohere", "https://api.cohere.com/v2", "max_tokens", ""},
	{"groq", "https://api.groq.com/openai/v1", "max_tokens", ""},
	{"together", "https://api.together.ai/v1", "max_tokens", "stop logprobs top_logprobs"},
	{"bedrock", "https://bedrock-runtime.us-east-1.amazonaws.com", "max_tokens", ""},
	{"bedrock_mantle", "https://bedrock-mantle.us-east-1.api.aws", "max_tokens", ""},
	{"anthropic_aws", "https://aws-external-anthropic.us-east-1.api.aws/v1", "max_tokens", ""},
	{"azure", "", "max_tokens", ""},
	{"vertex", "https://aiplatform.googleapis.com", "max_tokens", ""},
	{"openrouter", "https://openrouter.ai/api/v1", "max_tokens", ""},
	{"deepseek", "https://api.deepseek.com/v1", "max_tokens", ""},
	{"xai", "https://api.x.ai/v1", "max_tokens", ""},
	{"perplexity", "https://api.perplexity.ai", "max_tokens", ""},
	{"fireworks", "https://api.fireworks.ai/inference/v1", "max_tokens", ""},
	{"cerebras", "https://api.cerebras.ai/v1", "max_tokens", ""},
	{"moonshot", "https://api.moonshot.ai/v1", "max_tokens", ""},
	{"zai", "https://api.z.ai/api/paas/v4", "max_tokens", ""},
	{"dashscope", "https://dashscope-intl.aliyuncs.com/compatible-mode/v1", "max_tokens", ""},
	{"ollama", "http://127.0.0.1:11434/v1", "max_tokens", ""},
	{"vllm", "http://127.0.0.1:8000/v1", "max_tokens", ""},
	{"llamacpp", "http://127.0.0.1:8080/v1", "max_tokens", ""},
	{"openai_compatible", "", "max_tokens", ""},
};

static void expect(struct slice found, const char *wanted)
{
	if (!slice_equal(found, slice_of_string(wanted)))
		fail_msg("\"%.*s\", expected \"%s\"", (int)found.size, found.data, wanted);
}

static void expect_url(const struct provider_settings *provider, const char *wanted)
{
	char memory[256];
	struct text url = text_over(memory, sizeof(memory));

	provider_default_url(provider, &url);
	expect(text_slice(&url), wanted);
}

static void expect_fields(const struct dialect_field *field, const char *wanted)
{
	char memory[256];
	struct text names = text_over(memory, sizeof(memory));

	for (; field && field->name.size; field++) {
		text_string(&names, names.size ? " " : "");
		text_add(&names, field->name);
	}
	expect(text_slice(&names), wanted);
}

static void each_kind(void **)
{
	for (size_t i = 0; i < countof(expected); i++) {
		const struct provider_settings provider = {.kind = provider_kind_find(expected[i].name)};
		const struct chat_target target =
			dialect_target(&(struct model_settings){0}, &(struct deployment_settings){0}, &provider);

		assert_ptr_equal(provider.kind, &provider_kinds[i]);
		expect_url(&provider, expected[i].url);
		expect(dialect_output_cap_name(&target, API_CHAT_COMPLETIONS), expected[i].cap_name);
		expect(dialect_output_cap_name(&target, API_COMPLETIONS), "max_tokens");
		if (provider.kind->dialect)
			expect_fields(provider.kind->dialect->fields, expected[i].edited_fields);
	}
	assert_null(provider_kinds[countof(expected)].name);
	assert_null(provider_kind_find("open"));
}

static void rows_are_complete(void **)
{
	for (const struct provider_kind *kind = provider_kinds; kind->name; kind++) {
		assert_true(kind->image_tokens > 0);
		assert_true(!kind->list_path != !kind->test_body);
		assert_int_equal(kind->url && strchr(kind->url, '{'), kind->default_region != NULL);
		assert_non_null(kind->dialect);
		assert_true(kind->dialect->chat && kind->dialect->authorize && kind->dialect->read_error);
		assert_non_null(dialect_path(kind->dialect, API_CHAT_COMPLETIONS));
	}
}

static void url_has_the_first_credentials_region(void **)
{
	struct credential_settings credentials[] = {{.region = "eu-west-3"}, {.region = "us-west-2"}};
	const struct provider_settings provider = {
		.kind = provider_kind_find("bedrock"), .credential_count = 2, .credentials = credentials};

	expect_url(&provider, "https://bedrock-runtime.eu-west-3.amazonaws.com");
	credentials[0].region = "cn-northwest-1";
	expect_url(&provider, "https://bedrock-runtime.cn-northwest-1.amazonaws.com.cn");
	credentials[0].region = "eusc-de-east-1";
	expect_url(&provider, "https://bedrock-runtime.eusc-de-east-1.amazonaws.eu");
}

static void vertex_has_a_host_for_each_location(void **)
{
	static const struct {
		char *location, *url, *base_path, *path;
	} table[] = {
		{NULL, "https://aiplatform.googleapis.com", "", "/v1/projects/p/locations/global"},
		{"global", "https://aiplatform.googleapis.com", "/v1", "/v1/projects/p/locations/global"},
		{"us", "https://aiplatform.us.rep.googleapis.com", "/proxy", "/proxy/v1/projects/p/locations/us"},
		{"eu", "https://aiplatform.eu.rep.googleapis.com", "/v1beta1", "/v1beta1/projects/p/locations/eu"},
		{"us-east5", "https://us-east5-aiplatform.googleapis.com", "", "/v1/projects/p/locations/us-east5"},
	};

	for (size_t i = 0; i < countof(table); i++) {
		const struct provider_settings provider = {
			.kind = provider_kind_find("vertex"), .project = "p", .location = table[i].location};
		char memory[256];
		struct text path = text_over(memory, sizeof(memory));

		expect_url(&provider, table[i].url);
		text_string(&path, table[i].base_path);
		provider.kind->extend_path(&provider, &path);
		expect(text_slice(&path), table[i].path);
	}
}

static void list_paths(void **)
{
	static const struct {
		char *kind, *prefix, *version, *own_version, *path;
	} table[] = {
		{"openai", "/v1", NULL, NULL, "/v1/models"},
		{"anthropic", "/v1", "2023-06-01", NULL, "/v1/models"},
		{"cohere", "/proxy/v2", NULL, NULL, "/proxy/v1/models"},
		{"cohere", "/proxy", NULL, NULL, "/proxy/models"},
		{"azure", "", "2024-10-21", NULL, "/openai/models?api-version=2024-10-21"},
		{"azure", "/openai", "2024-10-21", "a b", "/openai/models?api-version=a%20b"},
		{"azure", "/openai/v1", NULL, NULL, "/openai/v1/models"},
	};

	for (size_t i = 0; i < countof(table); i++) {
		const struct provider_settings provider = {.kind = provider_kind_find(table[i].kind),
			.path_prefix = table[i].prefix,
			.api_version = table[i].version};
		const struct credential_settings credential = {.api_version = table[i].own_version};
		char memory[256];
		struct text path = text_over(memory, sizeof(memory));

		provider_list_path(&provider, &credential, &path);
		expect(text_slice(&path), table[i].path);
	}
}

static void perplexity_has_embeddings_under_v1(void **)
{
	static const struct {
		char *prefix;
		enum api api;
		const char *line;
	} table[] = {
		{"", API_CHAT_COMPLETIONS, "POST /chat/completions HTTP/1.1"},
		{"", API_EMBEDDINGS, "POST /v1/embeddings HTTP/1.1"},
		{"/proxy/v1", API_EMBEDDINGS, "POST /proxy/v1/embeddings HTTP/1.1"},
	};

	for (size_t i = 0; i < countof(table); i++) {
		const struct provider_settings provider = {
			.kind = provider_kind_find("perplexity"), .host = "h", .path_prefix = table[i].prefix};
		const struct upstream_request request = {
			.provider = &provider, .dialect = provider.kind->dialect, .api = table[i].api};
		char memory[UPSTREAM_HEAD_BYTES];
		struct text head = text_over(memory, sizeof(memory));
		struct slice written;

		upstream_head(&request, &head);
		written = text_slice(&head);
		expect(slice_cut(&written, '\r'), table[i].line);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(each_kind), cmocka_unit_test(rows_are_complete),
		cmocka_unit_test(url_has_the_first_credentials_region),
		cmocka_unit_test(vertex_has_a_host_for_each_location), cmocka_unit_test(list_paths),
		cmocka_unit_test(perplexity_has_embeddings_under_v1)};

	return cmocka_run_group_tests_name("kinds", tests, NULL, NULL);
}
