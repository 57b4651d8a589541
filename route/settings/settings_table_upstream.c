/* Tables: providers with their credentials, and models with their prices. */
#include "core/kconfig.h"
#include "route/settings/settings_tables.h"

const char *const capability_names[] = {"chat", "responses", "completions", "embeddings", "moderations", "images",
	"transcription", "speech", "streaming", "tools", "parallel_tools", "forced_tools", "vision", "audio_input",
	"files", "json_object", "json_schema", "reasoning", "logprobs", "n", "prefill", "sampling", NULL};

#define ROW_SECRET(n, m, says)                                                                                         \
	{                                                                                                              \
		.name = (n), .type = SCHEMA_STRING, MEMBER(struct credential_settings, m), .min = 1, .max = 8192,      \
		.secret = true, .meaning = (says)                                                                      \
	}

static const struct schema_field credential_limit_fields[] = {
	{.name = "rpm",
		.type = SCHEMA_INTEGER,
		MEMBER(struct credential_settings, limits.rpm),
		.max = INT32_MAX,
		.fallback = "0",
		.meaning = "Requests a minute. 0: no limit."},
	{.name = "tpm",
		.type = SCHEMA_INTEGER,
		MEMBER(struct credential_settings, limits.tpm),
		.max = INT64_C(1000000000000),
		.fallback = "0",
		.meaning = "Tokens a minute. 0: no limit."},
};
static const struct schema credential_limit_schema = SCHEMA(credential_limit_fields);

static const struct schema_field credential_fields[] = {
	{.name = "name",
		.type = SCHEMA_STRING,
		MEMBER(struct credential_settings, name),
		.check = check_name,
		.expected = EXPECTED_NAME,
		.fallback = "default",
		.meaning = "The credential's name, unique within the provider."},
	ROW_SECRET("api_key", api_key, "The provider's API key. It is required unless AWS keys are given."),
	ROW_SECRET("access_key_id", access_key_id, "Bedrock only: the AWS access key id, instead of `api_key`."),
	ROW_SECRET("secret_access_key", secret_access_key,
		"Bedrock only: the AWS secret key, required with `access_key_id`."),
	ROW_SECRET("session_token", session_token, "Bedrock only: the token of temporary AWS credentials."),
	{.name = "region",
		.type = SCHEMA_STRING,
		MEMBER(struct credential_settings, region),
		.in_head = true,
		.check = check_name,
		.expected = EXPECTED_NAME,
		.meaning =
			"Bedrock only: the AWS region. The first credential's sets the default URL. Unset: us-east-1."},
	ROW_INT("weight", struct credential_settings, weight, 0, 1000, "1",
		"The credential's share of calls. 0: it is used only when the others fail."),
	{.name = "limits",
		.type = SCHEMA_OBJECT,
		.object = &credential_limit_schema,
		.restricts = true,
		.meaning = "What the provider grants this credential. Calls beyond that go to the next candidate."},
};
static const struct schema credential_schema = SCHEMA(credential_fields);

static const struct schema_field timeout_fields[] = {
	ROW_MS("connect_ms", struct provider_settings, connect_ns, 1, "2000", "How long connecting may take."),
	{.name = "head_ms",
		.type = SCHEMA_INTEGER,
		MEMBER(struct provider_settings, head_ns),
		.min = 1,
		.max = 86400000,
		.unit = 1000000,
		.meaning = "How long to wait for the head of an answer that is not streamed. Unset: `total_ms`."},
	ROW_MS("first_token_ms", struct provider_settings, first_token_ns, 1, "60000",
		"How long to wait for a stream's first content."),
	ROW_MS("idle_ms", struct provider_settings, idle_ns, 1, "60000",
		"The longest silence after the answer's head."),
	ROW_MS("total_ms", struct provider_settings, total_ns, 1, "600000",
		"How long a call may take in all, earlier attempts included."),
};
static const struct schema timeout_schema = SCHEMA(timeout_fields);

static const struct schema_field provider_tls_fields[] = {
	{.name = "ca",
		.type = SCHEMA_STRING,
		MEMBER(struct provider_settings, tls_ca),
		.restricts = true,
		.min = 1,
		.max = 4096,
		.build = CONFIG(TLS) ? SCHEMA_BUILT : SCHEMA_LACKS,
		.meaning = "PEM file of trusted issuers. Unset: the system's store."},
	{.name = "server_name",
		.type = SCHEMA_STRING,
		MEMBER(struct provider_settings, tls_server_name),
		.in_head = true,
		.min = 1,
		.max = 255,
		.build = CONFIG(TLS) ? SCHEMA_BUILT : SCHEMA_LACKS,
		.meaning = "The name that the certificate must have. Unset: the host of `base_url`."},
	{.name = "insecure",
		.type = SCHEMA_BOOL,
		MEMBER(struct provider_settings, tls_insecure),
		.fallback = "false",
		.build = CONFIG(TLS) ? SCHEMA_BUILT : SCHEMA_LACKS,
		.meaning = "Whether to accept any certificate."},
};
static const struct schema provider_tls_schema = SCHEMA(provider_tls_fields);

static const struct schema_field gpu_fields[] = {
	{.name = "price_per_hour_usd",
		.type = SCHEMA_DECIMAL,
		MEMBER(struct provider_settings, gpu_price_per_hour_nusd),
		.digits = 9,
		.max = INT64_C(1000000000000000),
		.fallback = "0",
		.build = SCHEMA_IGNORES,
		.meaning = "No effect: the server's hourly cost. A value other than 0 gives a warning."},
	ROW_INT("max_concurrency", struct provider_settings, gpu_max_concurrency, 0, 1000000, "0",
		"The most calls at once. The gateway lowers it while the server slows down. 0: no bound."),
};
static const struct schema gpu_schema = SCHEMA(gpu_fields);

static const struct schema_field provider_fields[] = {
	{.name = "name",
		.type = SCHEMA_STRING,
		MEMBER(struct provider_settings, name),
		.required = true,
		.check = check_name,
		.expected = EXPECTED_NAME,
		.meaning = "The provider's unique name."},
	{.name = "kind",
		.type = SCHEMA_ROW,
		MEMBER(struct provider_settings, kind),
		.rows = provider_kinds,
		.item_size = sizeof(struct provider_kind),
		.fallback = "openai",
		.meaning = "The API that the provider speaks. [Providers](providers.md) lists the kinds."},
	{.name = "base_url",
		.type = SCHEMA_STRING,
		MEMBER(struct provider_settings, base_url),
		.in_head = true,
		.check = check_base_url,
		.expected = EXPECTED_BASE_URL,
		.meaning =
			"The API's URL with its version path. Unset: the kind's own; a kind without one requires it."},
	{.name = "region",
		.type = SCHEMA_STRING,
		MEMBER(struct provider_settings, region),
		.check = check_name,
		.expected = EXPECTED_NAME,
		.meaning = "Where the provider processes data, for a workspace's `residency`."},
	{.name = "api_version",
		.type = SCHEMA_STRING,
		MEMBER(struct provider_settings, api_version),
		.in_head = true,
		.min = 1,
		.max = 4096,
		.meaning = "Anthropic's `anthropic-version` (unset: 2023-06-01) or Azure's `api-version` (unset: "
			   "2024-10-21, or "
			   "none if `base_url` ends in `/v1`). Other kinds ignore it."},
	ROW_ITEMS("credentials", SCHEMA_LIST, struct provider_settings, credentials, credential_count,
		credential_schema, "The keys at this provider. All kinds but `openai_compatible` need at least one."),
	ROW_PART("timeouts", timeout_schema, "Timeouts of calls to this provider."),
	{.name = "max_concurrency",
		.type = SCHEMA_INTEGER,
		MEMBER(struct provider_settings, max_concurrency),
		.restricts = true,
		.max = 1000000,
		.fallback = "0",
		.meaning = "The most calls at once, over all shards. 0: no bound."},
	ROW_PART("tls", provider_tls_schema, "How the certificate of an `https` provider is verified."),
	{.name = "gpu",
		.type = SCHEMA_OBJECT,
		.object = &gpu_schema,
		PRESENT(struct provider_settings, has_gpu),
		.meaning = "If set, the provider is your own server: it is filled first, and the rest overflows."},
};
const struct schema provider_schema = SCHEMA(provider_fields);

static const struct schema_field deployment_fields[] = {
	{.name = "provider",
		.type = SCHEMA_STRING,
		MEMBER(struct deployment_settings, provider_name),
		.required = true,
		.check = check_name,
		.expected = EXPECTED_NAME,
		.meaning = "The provider's name."},
	{.name = "credential",
		.type = SCHEMA_STRING,
		MEMBER(struct deployment_settings, credential),
		.check = check_name,
		.expected = EXPECTED_NAME,
		.meaning = "The one credential to use. Unset: all of the provider's."},
	{.name = "upstream_model",
		.type = SCHEMA_STRING,
		MEMBER(struct deployment_settings, upstream_model),
		.in_head = true,
		.min = 1,
		.max = 256,
		.meaning = "The model's name at this provider. Unset: the model's `upstream_model`."},
	ROW_INT("weight", struct deployment_settings, weight, 0, 1000, "1",
		"The deployment's share of calls. 0: it is used only when the others fail."),
};
static const struct schema deployment_schema = SCHEMA(deployment_fields);

/* USD per million tokens is micro-USD a token, 10^6 pico-USD: six decimals are exact. At most a USD a token. */
#define ROW_TOKEN(n, m, says)                                                                                          \
	{                                                                                                              \
		.name = (n), .type = SCHEMA_DECIMAL, MEMBER(struct price_settings, m), .digits = 6,                    \
		.max = INT64_C(1000000000000), .meaning = (says)                                                       \
	}
#define ROW_NUSD(n, m, says)                                                                                           \
	{                                                                                                              \
		.name = (n), .type = SCHEMA_DECIMAL, MEMBER(struct price_settings, m), .digits = 9,                    \
		.max = INT64_C(1000000000000), .meaning = (says)                                                       \
	}

static const struct schema_field above_fields[] = {
	{.name = "tokens",
		.type = SCHEMA_INTEGER,
		MEMBER(struct price_settings, above_tokens),
		.min = 1,
		.max = INT32_MAX,
		.required = true,
		.meaning = "These prices apply when the prompt has more tokens than this."},
	{.name = "input",
		.type = SCHEMA_DECIMAL,
		MEMBER(struct price_settings, above_input_pusd),
		.digits = 6,
		.max = INT64_C(1000000000000),
		.absent = -1,
		.meaning = "USD per million prompt tokens. Unset: the base price."},
	{.name = "cached_input",
		.type = SCHEMA_DECIMAL,
		MEMBER(struct price_settings, above_cached_input_pusd),
		.digits = 6,
		.max = INT64_C(1000000000000),
		.absent = -1,
		.meaning = "USD per million cached tokens. Unset: the base `cached_input` if given, otherwise this "
			   "`input`."},
	{.name = "output",
		.type = SCHEMA_DECIMAL,
		MEMBER(struct price_settings, above_output_pusd),
		.digits = 6,
		.max = INT64_C(1000000000000),
		.absent = -1,
		.meaning = "USD per million answer tokens. Unset: the base price."},
};
static const struct schema above_schema = SCHEMA(above_fields);

#define ROW_TOKEN_MAYBE(n, m, p, says)                                                                                 \
	{                                                                                                              \
		.name = (n), .type = SCHEMA_DECIMAL, MEMBER(struct price_settings, m), .digits = 6,                    \
		.max = INT64_C(1000000000000), PRESENT(struct price_settings, p), .meaning = (says)                    \
	}

static const struct schema_field price_fields[] = {
	ROW_TOKEN("input", input_pusd, "USD per million prompt tokens. Unset: 0."),
	ROW_TOKEN_MAYBE("cached_input", cached_input_pusd, has_cached_input,
		"USD per million tokens read from the provider's cache. Unset: `input`."),
	ROW_TOKEN("output", output_pusd, "USD per million answer tokens. Unset: 0."),
	ROW_TOKEN_MAYBE("cache_write", cache_write_pusd, has_cache_write,
		"USD per million tokens written to the provider's cache. Unset: `input`."),
	ROW_TOKEN_MAYBE(
		"reasoning", reasoning_pusd, has_reasoning, "USD per million reasoning tokens. Unset: `output`."),
	ROW_NUSD("image", image_nusd, "USD per generated image, where the call is not priced by tokens."),
	ROW_NUSD("per_minute", per_minute_nusd,
		"USD per minute of transcribed audio, where the call is not priced by tokens."),
	ROW_NUSD("per_million_chars", per_million_chars_nusd, "USD per million characters of speech."),
	{.name = "above",
		.type = SCHEMA_OBJECT,
		.object = &above_schema,
		PRESENT(struct price_settings, has_above),
		.meaning = "Prices for a request with a long prompt. They apply to the whole request."},
};
static const struct schema price_schema = SCHEMA(price_fields);

static const struct schema_field model_fields[] = {
	{.name = "id",
		.type = SCHEMA_STRING,
		MEMBER(struct model_settings, id),
		.required = true,
		.check = check_model_id,
		.expected = EXPECTED_MODEL_ID,
		.meaning = "The name that clients use. `auto` and names that begin with `pr/` are reserved."},
	{.name = "provider",
		.type = SCHEMA_STRING,
		MEMBER(struct model_settings, provider_name),
		.check = check_name,
		.expected = EXPECTED_NAME,
		.meaning = "The one provider of this model. Either this or `deployments` is required."},
	ROW_ITEMS("deployments", SCHEMA_LIST, struct model_settings, deployments, deployment_count, deployment_schema,
		"Several providers of this model, among which calls are balanced."),
	ROW_NAMES("fallback", struct model_settings, fallback,
		"The models that are tried, in order, when this one fails."),
	{.name = "upstream_model",
		.type = SCHEMA_STRING,
		MEMBER(struct model_settings, upstream_model),
		.in_head = true,
		.min = 1,
		.max = 256,
		.meaning = "The model's name at the provider. Unset: `id` without a leading `PROVIDER/`."},
	{.name = "aliases",
		.type = SCHEMA_STRINGS,
		MEMBER(struct model_settings, aliases),
		.check = check_model_id,
		.expected = EXPECTED_MODEL_ID,
		.meaning = "More names that clients can use."},
	{.name = "slug",
		.type = SCHEMA_STRING,
		MEMBER(struct model_settings, slug),
		.check = check_name,
		.expected = EXPECTED_NAME,
		.meaning = "A hosted model is also called `pr/SLUG`. Unset: what follows the last `/` of `id`."},
	{.name = "price",
		.type = SCHEMA_OBJECT,
		.object = &price_schema,
		.offset = offsetof(struct model_settings, price),
		PRESENT(struct model_settings, price.known),
		.meaning = "What the model costs. Unset: the built-in catalog's price. A model without any counts as "
			   "free, and keys with a budget cannot call it."},
	ROW_INT("context_window", struct model_settings, context_window, 1, INT32_MAX, NULL,
		"The most tokens that the model reads. Unset: the catalog's figure, if any."),
	ROW_INT("max_output_tokens", struct model_settings, max_output_tokens, 1, INT32_MAX, NULL,
		"The most tokens that the model writes. Unset: the catalog's figure, if any."),
	{.name = "quality",
		.type = SCHEMA_DECIMAL,
		MEMBER(struct model_settings, quality_milli),
		.digits = 3,
		.max = 1000,
		.fallback = "0.5",
		PRESENT(struct model_settings, has_quality),
		.meaning = "How good the model is, for `auto`. The catalog's figure, if any, replaces the default."},
	{.name = "capabilities",
		.type = SCHEMA_STRINGS,
		MEMBER(struct model_settings, capabilities),
		.names = capability_names,
		.meaning = "What the model can do. Empty: the catalog's list, or all that the provider's kind can do."},
	{.name = "hosted",
		.type = SCHEMA_BOOL,
		MEMBER(struct model_settings, hosted),
		.restricts = true,
		.fallback = "false",
		.meaning = "Whether calls are paid from the workspace's balance."},
	{.name = "free_tokens_per_month",
		.type = SCHEMA_INTEGER,
		MEMBER(struct model_settings, free_tokens_per_month),
		.max = INT64_C(1000000000000),
		.fallback = "0",
		.meaning = "Hosted models only: each workspace's free tokens in a calendar month (UTC)."},
};
const struct schema model_schema = SCHEMA(model_fields);
