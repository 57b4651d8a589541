/*
 * The table of kinds. A new kind that speaks OpenAI needs a row here and a line in tests/kinds_test.c. If it refuses
 * fields or lacks APIs, it states them above the table, as Together does. A new wire format goes to
 * route/providers/dialects/.
 */
#include "proto/llm/fit/rules.h"
#include "route/providers/dialects/bedrock.h"
#include "route/providers/dialects/errors.h"
#include "route/providers/dialects/upstream.h"
#include "route/providers/dialects/vertex.h"
#include "route/providers/kinds/provider_kind.h"

#define CHAT (1u << API_CHAT_COMPLETIONS)

/*
 * An image at its largest. OpenAI's dearest count is gpt-4o-mini's, 2,833 and 5,667 for each of at most 8 tiles (2048 x
 * 768 in squares of 512); Anthropic's is width x height / 750 of at most 2,576 x 2,576 in 28-pixel patches: 4,784.
 * Servers of one's own count as many tokens as OpenAI, or fewer.
 */
enum { IMAGE_TOKENS_OPENAI = 2833 + 8 * 5667, IMAGE_TOKENS_ANTHROPIC = 4784 };

/* 498: the tier's capacity is used up for now. */
static const struct dialect_error groq_errors[] = {
	{498, NULL, NULL, 503, 0},
	{429, "insufficient_quota", NULL, 402, 0},
	{400, "invalid_api_key", NULL, 401, 0},
	{0},
};

static const struct dialect groq = {
	.name = "groq",
	DIALECT_SPEAKS_OPENAI,
	.paths = {DIALECT_CHAT_PATHS, DIALECT_AUDIO_PATHS},
	.lacks = CHAT_N | CHAT_LOGPROBS,
	.authorize = dialect_authorize_bearer,
	.errors = groq_errors,
};

/* Together takes a number for log probabilities, and answers in a shape that OpenAI's clients cannot read. */
static const struct dialect_field together_fields[] = {
	{SLICE_INIT("stop"), DIALECT_FIELD_LISTED, {0}, CHAT | 1u << API_COMPLETIONS},
	{SLICE_INIT("logprobs"), DIALECT_FIELD_DROPPED, {0}, CHAT},
	{SLICE_INIT("top_logprobs"), DIALECT_FIELD_DROPPED, {0}, CHAT},
	{.name = {0}},
};

static const struct dialect_finish together_finishes[] = {
	{SLICE_INIT("eos"), SLICE_INIT("stop")},
	{{0}, {0}},
};

static const struct dialect together = {
	.name = "together",
	DIALECT_SPEAKS_OPENAI,
	.paths = {DIALECT_COMMON_PATHS},
	.lacks = CHAT_LOGPROBS,
	.fields = together_fields,
	.finishes = together_finishes,
	.authorize = dialect_authorize_bearer,
	.errors = dialect_errors_openai,
};

/* Perplexity serves chats without a version path, and embeddings under /v1. */
static void write_perplexity_path(const struct upstream_request *request, struct text *head)
{
	if (request->api == API_EMBEDDINGS &&
		!slice_ends_with(slice_of_string(request->provider->path_prefix), SLICE("/v1")))
		text_literal(head, "/v1");
	text_string(head, dialect_path(request->dialect, request->api));
}

static const struct dialect perplexity = {
	.name = "perplexity",
	DIALECT_SPEAKS_OPENAI,
	.paths = {DIALECT_COMMON_PATHS, [API_MODERATIONS] = "/moderations"},
	.write_path = write_perplexity_path,
	.always_searches = true,
	.authorize = dialect_authorize_bearer,
	.errors = dialect_errors_openai,
};

/* Alibaba has OpenAI's code of an empty account for its limit on tokens a minute, so it has none of those rows. */
static const struct dialect dashscope = {
	.name = "dashscope",
	DIALECT_SPEAKS_OPENAI,
	.paths = {DIALECT_COMMON_PATHS, [API_MODERATIONS] = "/moderations", [API_IMAGE_EDITS] = "/images/edits",
		[API_REALTIME] = "/realtime"},
	.authorize = dialect_authorize_bearer,
};

/* Z.ai's finish reason `sensitive` means a content filter. */
static const struct dialect_finish zai_finishes[] = {
	{SLICE_INIT("sensitive"), SLICE_INIT("content_filter")},
	{SLICE_INIT("model_context_window_exceeded"), SLICE_INIT("length")},
	{{0}, {0}},
};

static const struct dialect zai = {
	.name = "zai",
	DIALECT_SPEAKS_OPENAI,
	.paths = {DIALECT_COMMON_PATHS},
	.finishes = zai_finishes,
	.authorize = dialect_authorize_bearer,
	.errors = dialect_errors_openai,
};

/* Cohere serves chats under /v2 and lists models under /v1. */
static void write_cohere_list_prefix(const struct provider_settings *provider, struct text *path)
{
	struct slice prefix = slice_of_string(provider->path_prefix), v2 = SLICE("/v2");

	if (slice_ends_with(prefix, v2))
		text_append(path, slice_of(prefix.data, prefix.size - v2.size), "/v1");
	else
		text_add(path, prefix);
}

/* Azure's base_url may name the bare resource. */
static void write_azure_list_prefix(const struct provider_settings *provider, struct text *path)
{
	struct slice prefix = slice_of_string(provider->path_prefix);

	text_add(path, prefix);
	if (!slice_ends_with(prefix, SLICE("/v1")) && !slice_ends_with(prefix, SLICE("/openai")))
		text_literal(path, "/openai");
}

/* The members of all kinds that speak Anthropic's API, and of all at AWS. */
#define CLAUDE .rules = &fit_anthropic, .sampling_before_version = "2026-10-21", .image_tokens = IMAGE_TOKENS_ANTHROPIC
#define AT_AWS .default_region = "us-east-1", .credential_fields = CREDENTIAL_AWS
#define ONE_TOKEN_OF_CHAT "\"max_tokens\":1,\"messages\":[{\"role\":\"user\",\"content\":\"Hi\"}]}"

static const struct provider_kind vertex_claude = {
	.name = "vertex",
	CLAUDE,
	.dialect = &dialect_vertex_claude,
	.count_dialect = &dialect_vertex_claude_count,
	.body_version = vertex_claude_version,
	.refuses_urls = true,
	.test_body = "{\"anthropic_version\":\"" VERTEX_CLAUDE_VERSION "\"," ONE_TOKEN_OF_CHAT,
};

static const struct provider_kind mantle_claude = {
	.name = "bedrock_mantle",
	CLAUDE,
	.dialect = &dialect_mantle_claude,
	.count_dialect = &dialect_mantle_claude_count,
	.refuses_urls = true,
	.test_body = "{\"model\":{model}," ONE_TOKEN_OF_CHAT,
};

/* At Mantle, OpenAI's closed models, Grok and Gemma 4 are below /openai/v1. All others have chat completions at /v1. */
static bool mantle_takes_chats(const char *model)
{
	return model && (strstr(model, "gpt-oss") ||
				!(strstr(model, "openai.") || strstr(model, "xai.") || strstr(model, "gemma-4")));
}

static const struct provider_kind mantle_chats = {
	.name = "bedrock_mantle",
	.rules = &fit_compatible,
	.dialect = &dialect_mantle_chats,
	.image_tokens = IMAGE_TOKENS_OPENAI,
	.test_body = "{\"model\":{model}," ONE_TOKEN_OF_CHAT,
};

/* It counts images as OpenAI does at most, and lists its models. */
#define USUAL .image_tokens = IMAGE_TOKENS_OPENAI, .list_path = "/models"
/* The members of a kind with OpenAI's API, which has a row of this name in proto/llm/fit/rules.c. */
#define RULES(name) .rules = &fit_##name, USUAL
#define OWN_SERVER(name) RULES(name), .dialect = &dialect_openai, .credentials_optional = true

/*
 * The gateway forwards more routes to some kinds than their providers have. These name the routes besides chats that a
 * provider has at OpenAI's path, as its SDK, its documentation or its server's source showed in December 2026.
 */
#define HAS(api) (1u << API_##api)
#define OFFERS(apis) .offered_apis = (CHAT | (apis))

const struct provider_kind provider_kinds[] = {
	{
		.name = "openai",
		.key_prefixes = "sk- sk-proj- sk-svcacct- sk-admin- " PREFIX_OF_CHATGPT,
		.rules = &fit_openai,
		.url = "https://api.openai.com/v1",
		.dialect = &dialect_openai,
		.responses_dialect = &dialect_responses,
		.input_count_dialect = &dialect_responses_count,
		.batch_dialect = &dialect_openai,
		.output_cap_name = CAP_MAX_COMPLETION_TOKENS,
		USUAL,
		.genai_prices = {1, .id = "openai", .write_12h_percent = 250},
	},
	{
		.name = "anthropic",
		.key_prefixes = "sk-ant-",
		CLAUDE,
		.url = "https://api.anthropic.com/v1",
		.version_path = "/v1",
		.dialect = &dialect_anthropic,
		.count_dialect = &dialect_anthropic_count,
		.batch_dialect = &dialect_anthropic,
		.list_path = "/models",
		.genai_prices = {2, .id = "anthropic", .us_percent = 110},
	},
	{
		.name = "gemini",
		.streams.hold_tool_calls = true,
		.streams.ignore_hang_up = true,
		.telemetry_name = "gcp.gemini",
		.key_prefixes = "AIza AQ. ya29.",
		.rules = &fit_gemini,
		.image_may_be_recording = true,
		.url = "https://generativelanguage.googleapis.com/v1beta",
		.version_path = "/v1beta",
		.dialect = &dialect_gemini,
		USUAL,
		/* The data mixes in what only Vertex serves. */
		.genai_prices = {3, "google", .models = "!claude* !*-maas !*grok-* !*stral-* !muse-* *"},
	},
	{
		.name = "mistral",
		.streams.hold_tool_calls = true,
		.streams.ignore_hang_up = true,
		.telemetry_name = "mistral_ai",
		.rules = &fit_mistral,
		.url = "https://api.mistral.ai/v1",
		.dialect = &dialect_mistral,
		.streams.show_reasoning = true,
		USUAL,
		.genai_prices = {4, .id = "mistral"},
	},
	{
		.name = "cohere",
		.rules = &fit_cohere,
		.url = "https://api.cohere.com/v2",
		.version_path = "/v2",
		.dialect = &dialect_cohere,
		.rerank_dialect = &dialect_cohere_rerank,
		USUAL,
		.write_list_prefix = write_cohere_list_prefix,
		.genai_prices = {5, .id = "cohere"},
	},
	{
		.name = "groq",
		.streams.ignore_hang_up = true,
		.key_prefixes = "gsk_",
		.rules = &fit_groq,
		.url = "https://api.groq.com/openai/v1",
		.dialect = &groq,
		.output_tokens_per_s = 2000,
		USUAL,
		.genai_prices = {6, "groq", .min_audio_s = 10},
	},
	{
		.name = "together",
		.rules = &fit_together,
		.url = "https://api.together.ai/v1",
		.dialect = &together,
		USUAL,
		.genai_prices = {7, .id = "together"},
	},
	{
		.name = "bedrock",
		.streams.hold_tool_calls = true,
		.streams.ignore_hang_up = true,
		.telemetry_name = "aws.bedrock",
		.key_prefixes = "ABSK bedrock-api-key-",
		.rules = &fit_bedrock,
		.url = "https://bedrock-runtime.{region}",
		.dialect = &dialect_bedrock,
		AT_AWS,
		.image_tokens = IMAGE_TOKENS_OPENAI,
		/* Another host lists its models, so a test asks for one token. */
		.test_body = "{\"messages\":[{\"role\":\"user\",\"content\":[{\"text\":\"Hi\"}]}],"
			     "\"inferenceConfig\":{\"maxTokens\":1}}",
		.genai_prices = {8, .id = "aws"},
	},
	{
		.name = "bedrock_mantle",
		.streams.ignore_hang_up = true,
		.telemetry_name = "aws.bedrock",
		.key_prefixes = "ABSK bedrock-api-key-",
		.rules = &fit_openai,
		.url = "https://bedrock-mantle.{region}.api.aws",
		AT_AWS,
		.variants.for_claude = &mantle_claude,
		.variants.for_chats = &mantle_chats,
		.variants.takes_chats = mantle_takes_chats,
		.dialect = &dialect_mantle_responses,
		.responses_dialect = &dialect_mantle_responses,
		.image_tokens = IMAGE_TOKENS_OPENAI,
		.test_body = "{\"model\":{model},\"input\":\"Hi\",\"max_output_tokens\":16,\"store\":false}",
		.catalog_name = "bedrock",
	},
	/* It has batches, but their bodies are streamed, and a signature needs the whole body first. */
	{
		.name = "anthropic_aws",
		.telemetry_name = "anthropic",
		CLAUDE,
		.url = "https://aws-external-anthropic.{region}.api.aws/v1",
		.version_path = "/v1",
		AT_AWS,
		.dialect = &dialect_aws_claude,
		.count_dialect = &dialect_aws_claude_count,
		.test_body = "{\"model\":{model}," ONE_TOKEN_OF_CHAT,
		.catalog_name = "anthropic",
	},
	{
		.name = "azure",
		.telemetry_name = "azure.ai.openai",
		.rules = &fit_openai,
		.dialect = &dialect_azure,
		.responses_dialect = &dialect_azure_responses,
		.batch_dialect = &dialect_openai,
		.credential_fields = CREDENTIAL_API_VERSION,
		.output_cap_name = CAP_BY_MODEL, /* its older versions know only max_tokens */
		.default_version = "2024-10-21",
		.effort_since_version = "2024-12-01",
		.responses_since_version = "2025-03-01",
		.unversioned_suffix = "/v1",
		USUAL,
		.write_list_prefix = write_azure_list_prefix,
		.genai_prices = {9, .id = "azure"},
	},
	{
		.name = "vertex",
		.streams.hold_tool_calls = true,
		.streams.ignore_hang_up = true,
		.telemetry_name = "gcp.vertex_ai",
		.key_prefixes = "AIza AQ. ya29.",
		.rules = &fit_gemini,
		.url = "https://aiplatform.googleapis.com",
		.write_url = vertex_write_url,
		.extend_path = vertex_extend_path,
		.variants.for_claude = &vertex_claude,
		.dialect = &dialect_vertex_gemini,
		.image_tokens = IMAGE_TOKENS_OPENAI,
		.image_may_be_recording = true,
		.needs_media_types = true,
		.call_ids_by_model = true,
		/* Its list of models does not say which of them a project may call. */
		.test_body = "{\"contents\":[{\"role\":\"user\",\"parts\":[{\"text\":\"Hi\"}]}],"
			     "\"generationConfig\":{\"maxOutputTokens\":1}}",
		.genai_prices = {19, "google", .models = "claude* gemini*"},
	},
	{"openrouter", "https://openrouter.ai/api/v1", RULES(openrouter), .key_prefixes = "sk-or-",
		.dialect = &dialect_openai, .rerank_dialect = &dialect_rerank,
		.catalog_hosts = "openrouter.ai *.openrouter.ai", .genai_prices = {15, .id = "openrouter"},
		.output_tokens_per_s = 5000 /* Cerebras may serve */, .streams.ignore_hang_up = true,
		OFFERS(HAS(EMBEDDINGS) | HAS(SPEECH) | HAS(TRANSCRIPTIONS) | HAS(RERANK))},
	{"deepseek", "https://api.deepseek.com/v1", RULES(deepseek), .streams.show_reasoning = true,
		.dialect = &dialect_openai, .catalog_hosts = "api.deepseek.com", .genai_prices = {12, .id = "deepseek"},
		OFFERS(0)},
	{"xai", "https://api.x.ai/v1", RULES(xai), .key_prefixes = "xai-", .dialect = &dialect_openai,
		.catalog_hosts = "api.x.ai", .genai_prices = {17, .id = "x-ai"}, .telemetry_name = "x_ai",
		.streams.hold_tool_calls = true, OFFERS(HAS(IMAGES) | HAS(IMAGE_EDITS))},
	{"perplexity", "https://api.perplexity.ai", RULES(perplexity), .key_prefixes = "pplx-", .dialect = &perplexity,
		.catalog_hosts = "api.perplexity.ai", .genai_prices = {16, .id = "perplexity"},
		.streams.ignore_hang_up = true, OFFERS(HAS(EMBEDDINGS))},
	{"fireworks", "https://api.fireworks.ai/inference/v1", RULES(fireworks), .dialect = &dialect_openai,
		.catalog_hosts = "api.fireworks.ai", .genai_prices = {13, .id = "fireworks"},
		OFFERS(HAS(EMBEDDINGS) | HAS(COMPLETIONS))},
	{"cerebras", "https://api.cerebras.ai/v1", RULES(cerebras), .key_prefixes = "csk-", .dialect = &dialect_openai,
		.output_tokens_per_s = 5000, .catalog_hosts = "api.cerebras.ai", .genai_prices = {10, .id = "cerebras"},
		OFFERS(HAS(COMPLETIONS))},
	{"moonshot", "https://api.moonshot.ai/v1", RULES(moonshot), .streams.show_reasoning = true,
		.dialect = &dialect_openai, .catalog_hosts = "api.moonshot.ai",
		.genai_prices = {14, .id = "moonshotai"}, OFFERS(0)},
	{"zai", "https://api.z.ai/api/paas/v4", RULES(zai), .streams.show_reasoning = true, .dialect = &zai,
		.yields_names = true, .genai_prices = {18, .id = "zai"},
		OFFERS(HAS(EMBEDDINGS) | HAS(IMAGES) | HAS(SPEECH) | HAS(TRANSCRIPTIONS))},
	{"dashscope", "https://dashscope-intl.aliyuncs.com/compatible-mode/v1", RULES(dashscope),
		.streams.show_reasoning = true, .dialect = &dashscope, .yields_names = true,
		.streams.ignore_hang_up = true, OFFERS(HAS(EMBEDDINGS))},
	{"ollama", "http://127.0.0.1:11434/v1", OWN_SERVER(ollama), .streams.hold_tool_calls = true,
		OFFERS(HAS(EMBEDDINGS) | HAS(COMPLETIONS) | HAS(SPEECH) | HAS(TRANSCRIPTIONS))},
	{"vllm", "http://127.0.0.1:8000/v1", OWN_SERVER(vllm), .rerank_dialect = &dialect_rerank,
		OFFERS(HAS(EMBEDDINGS) | HAS(COMPLETIONS) | HAS(TRANSCRIPTIONS) | HAS(TRANSLATIONS) | HAS(RERANK))},
	{"llamacpp", "http://127.0.0.1:8080/v1", OWN_SERVER(llamacpp), .rerank_dialect = &dialect_rerank,
		OFFERS(HAS(EMBEDDINGS) | HAS(COMPLETIONS) | HAS(TRANSCRIPTIONS) | HAS(RERANK))},
	{"openai_compatible", OWN_SERVER(compatible), .rerank_dialect = &dialect_rerank},
	{.name = NULL},
};
