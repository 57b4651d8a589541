/* What follows from a provider's settings and the row of its kind. */
#include "route/providers/kinds/provider_kind.h"

#include "proto/llm/bedrock/invoke.h"
#include "proto/llm/fit/rules.h"
#include "route/providers/dialects/aws_region.h"
#include "route/providers/dialects/upstream.h"
#include "route/providers/dialects/vertex.h"

#include <assert.h>

const struct provider_kind *provider_kind_find(const char *name)
{
	for (const struct provider_kind *kind = provider_kinds; kind->name; kind++)
		if (strcmp(kind->name, name) == 0)
			return kind;
	return NULL;
}

const char *provider_aws_region(const struct provider_settings *provider)
{
	const char *usual = provider->kind->default_region;

	for (unsigned i = 0; usual && i < provider->credential_count; i++) {
		const struct credential_settings *credential = &provider->credentials[i];

		if (!provider->base_url ||
			(!credential->disabled && (credential->region || credential_signs(credential))))
			return credential->region ? credential->region : usual;
	}
	return provider->base_url ? NULL : usual;
}

void provider_default_url(const struct provider_settings *provider, struct text *url)
{
	const struct provider_kind *kind = provider->kind;
	const char *region = provider_aws_region(provider), *domain = region ? strchr(kind->url, '}') + 1 : NULL;

	if (region)
		text_format(url, "%.*s%s.%s", (int)strcspn(kind->url, "{"), kind->url, region,
			*domain ? domain + 1 : aws_region_domain(region));
	else if (kind->write_url)
		kind->write_url(provider, url);
	else if (kind->url)
		text_string(url, kind->url);
}

bool provider_is_unversioned(const struct provider_settings *provider)
{
	const char *suffix = provider->kind->unversioned_suffix;

	return suffix && slice_ends_with(slice_of_string(provider->path_prefix), slice_of_string(suffix));
}

void provider_resource_path(const struct provider_settings *provider, const struct credential_settings *credential,
	struct slice resource, struct text *path)
{
	const struct provider_kind *kind = provider->kind;
	const char *version = credential && credential->api_version ? credential->api_version : provider->api_version;

	if (kind->write_list_prefix)
		kind->write_list_prefix(provider, path);
	else
		text_add(path, slice_of_string(provider->path_prefix));
	text_add(path, resource);
	if (version && (kind->credential_fields & CREDENTIAL_API_VERSION)) {
		text_string(path, slice_contains(resource, SLICE("?")) ? "&api-version=" : "?api-version=");
		upstream_add_segment(path, slice_of_string(version));
	}
}

void provider_list_path(
	const struct provider_settings *provider, const struct credential_settings *credential, struct text *path)
{
	assert(provider->kind->list_path);
	provider_resource_path(provider, credential, slice_of_string(provider->kind->list_path), path);
}

static bool serves_responses(const struct provider_settings *provider, const struct provider_kind *kind)
{
	const char *since = kind->responses_since_version;

	if (!since || provider_is_unversioned(provider))
		return kind->responses_dialect != NULL;
	return provider->api_version && strcmp(provider->api_version, since) >= 0;
}

const struct dialect *dialect_of_call(const struct provider_settings *provider, const struct model_settings *model,
	const struct deployment_settings *deployment, enum api api)
{
	const struct provider_kind *kind = provider_kind_of(provider, deployment);

	if (api == API_CHAT_COMPLETIONS)
		return kind->dialect;
	if ((api == API_RESPONSES || api == API_COMPACT) && serves_responses(provider, kind) &&
		dialect_model_lists(model, "responses"))
		return kind->responses_dialect;
	if (api == API_INPUT_TOKENS && kind->input_count_dialect && dialect_model_lists(model, "responses"))
		return kind->input_count_dialect;
	if (api == API_RERANK && kind->rerank_dialect)
		return kind->rerank_dialect;
	if (api == API_COUNT_TOKENS && kind->count_dialect)
		return kind->count_dialect;
	return kind->dialect;
}

static bool wants_responses(const struct model_traits *traits, const struct chat *chat)
{
	/* The models that have this effort refuse it in Chat Completions, also without tools. */
	if (traits->responses_api && traits->efforts & EFFORT_MAX && slice_equal(chat->effort, SLICE("max")))
		return true;
	if (traits->responses_api == RESPONSES_API_FOR_TOOLS_WITH_EFFORT)
		return chat->tools && chat->effort.data && !slice_equal(chat->effort, SLICE("none"));
	if (traits->responses_api == RESPONSES_API_FOR_TOOLS)
		return chat->tools;
	return traits->responses_api == RESPONSES_API_ALWAYS;
}

const struct dialect *dialect_of_chat(
	const struct provider_settings *provider, const struct deployment_settings *deployment, const struct chat *chat)
{
	const struct provider_kind *kind = provider_kind_of(provider, deployment);

	if (serves_responses(provider, kind) && wants_responses(&deployment->traits, chat))
		return kind->responses_dialect;
	return kind->dialect;
}

/* A stored prompt and a prompt router are no single model with a body of its own. So they use Converse. */
enum claude_api provider_claude_api(const struct provider_settings *provider, const struct model_settings *model,
	const struct deployment_settings *deployment)
{
	const struct claude_api_setting *own = &deployment->bedrock.claude_api;

	if (deployment->traits.vendor != VENDOR_ANTHROPIC || model->defaults.needs_converse ||
		strstr(deployment->upstream_model, ":prompt/") || strstr(deployment->upstream_model, "prompt-router/"))
		return CLAUDE_API_CONVERSE;
	return own->given ? own->value : provider->aws.claude_api.value;
}

bool provider_filters_field(const struct provider_settings *provider, const struct dialect *dialect, struct slice name)
{
	return dialect == &dialect_bedrock_invoke && !invoke_is_extra(&provider->aws.extra_fields, name);
}

static bool version_samples(const struct provider_kind *kind, const char *version)
{
	const char *before = kind->sampling_before_version;

	return !before || !version || strcmp(version, before) < 0 || strcmp(version, VERTEX_CLAUDE_VERSION) == 0;
}

/* A budget reserves by the model's limits, which are those of its first deployment. 0: none is known. */
static uint32_t longest_output_tokens(const struct model_settings *model, const struct model_traits *traits)
{
	uint32_t reserved = model->max_output_tokens ? model->max_output_tokens : model->context_window;

	if (!traits->max_output_tokens)
		return model->max_output_tokens;
	return reserved && reserved < traits->max_output_tokens ? reserved : traits->max_output_tokens;
}

struct chat_target dialect_target(const struct model_settings *model, const struct deployment_settings *deployment,
	const struct provider_settings *provider)
{
	enum { OUTPUT_TOKENS_DEFAULT = 4096 };
	const struct provider_kind *kind = provider_kind_of(provider, deployment);
	enum output_cap_name cap = kind->output_cap_name;
	const struct model_traits *traits = &deployment->traits;
	bool sampling = dialect_samples(model) && version_samples(kind, provider->api_version) &&
			traits->sampling != SAMPLING_NEVER;
	bool reasons = traits->vendor == VENDOR_OPENAI &&
		       (traits->thinking == THINKING_BY_EFFORT || traits->reasons_for_minutes);
	uint32_t longest_tokens = longest_output_tokens(model, traits);
	struct chat_target target = {
		.model = slice_of_string(deployment->upstream_model),
		.max_tokens_default = longest_tokens ? longest_tokens : OUTPUT_TOKENS_DEFAULT,
		.keeps_no_limit = !longest_tokens || model->defaults.sets_limit,
		.keeps_no_effort = model->defaults.sets_reasoning,
		.sampling = sampling,
		.reasoning = dialect_model_lists(model, "reasoning"),
		.max_completion_tokens =
			cap == CAP_MAX_COMPLETION_TOKENS || (cap == CAP_BY_MODEL && (reasons || !sampling)),
		.without_call_ids = kind->call_ids_by_model && traits->thinking != THINKING_BY_EFFORT,
		.needs_media_types = kind->needs_media_types,
		.traits = *traits,
	};

	/*
	 * OpenAI's reasoning models refuse max_tokens, also behind a proxy. Its open-weight models, which always
	 * sample, accept it.
	 */
	if (target.max_completion_tokens)
		target.one_limit_name = reasons || !sampling;
	else
		target.one_limit_name =
			kind->rules->ignores_max_completion_tokens && (!reasons || traits->sampling == SAMPLING_ALWAYS);
	target.traits.lacks_native_schema |= kind->rules->lacks_schemas;
	if (kind->body_version)
		target.body_version = kind->body_version(slice_of_string(provider->api_version));
	if (!traits->max_output_tokens)
		target.traits.max_output_tokens = model->max_output_tokens;
	return target;
}

/* With an Azure api_version before 2024-12-01, only the catalog's reasoning models get `reasoning_effort`. */
bool provider_lacks_effort(const struct provider_settings *provider, const struct credential_settings *credential)
{
	const char *since = provider->kind->effort_since_version, *version;

	if (!since || provider_is_unversioned(provider))
		return false;
	version = credential && credential->api_version ? credential->api_version : provider->api_version;
	return version && strcmp(version, since) < 0;
}

struct slice dialect_output_cap_name(const struct chat_target *target, enum api api)
{
	return api == API_CHAT_COMPLETIONS && target->max_completion_tokens ? SLICE("max_completion_tokens")
									    : SLICE("max_tokens");
}
