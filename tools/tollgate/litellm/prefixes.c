/* Finds the service of an entry of model_list, by the prefix of its model or else by the model's name. */

#include "tools/tollgate/litellm/internal.h"
#include "tools/tollgate/litellm/services.h"

/* LiteLLM 1.115 calls these services with OpenAI's API and a bearer key. */
static const char other_prefixes[] =
	"abliteration ai21 ai21_chat aiand aihubmix aiml anyscale apertis assemblyai baseten charity_engine chutes "
	"clf_ai_gateway codestral cognition cometapi coralbricks cortecs crusoe darkbloom databricks edenai "
	"empiriolabs empower featherless_ai friendliai galadriel github gmi helicone hostinger_router huawei_maas "
	"hyperbolic inception inferenceapis kyma lambda_ai libertai llamagate lyceum meta meta_llama minimax "
	"modelscope morph nano-gpt nebius neosantara novita nscale opencode_go openinfer ovhcloud parasail "
	"perplexity_orchestrator pinstripes poe prism publicai qwen_ai_platform qwencloud refuseless reka resetdata "
	"sail scaleway scx-ai streamlake synthetic tencent tensormesh v0 veniceai vercel_ai_gateway vispark "
	"volcengine wally wandb xiaomi_mimo xinference zerogpu";

static const struct {
	const char *models, *service;
} unprefixed[] = {
	{"gpt-* chatgpt-* o1* o3* o4* ft:* text-embedding-* *-moderation-* dall-e-* whisper-* tts-*", "openai"},
	{"claude-*", "anthropic"},
	{"command* embed-*", "cohere"},
	{"anthropic.* *.anthropic.* amazon.* *.amazon.*", "bedrock"},
};

/* Under these prefixes, some models are served by another API. */
static const struct {
	const char *prefix, *models, *service;
	bool has_route; /* the model's name follows a second prefix */
} other_apis[] = {
	{"bedrock", "mantle/*", "bedrock_mantle", true},
	{"bedrock", "claude_platform/*", "anthropic_aws", true},
	{"azure_ai", "*claude* *Claude*", "azure_claude", false},
};

static const struct service *find_prefixed(
	struct adapter *a, const char *prefix, struct item *draft, const char **model)
{
	if (globs_match(other_prefixes, prefix)) {
		draft_default(a, draft, "name", prefix);
		return service_of_prefix("other");
	}
	for (size_t i = 0; i < countof(other_apis); i++) {
		if (strcmp(prefix, other_apis[i].prefix) != 0 || !globs_match(other_apis[i].models, *model))
			continue;
		if (other_apis[i].has_route)
			*model = strchr(*model, '/') + 1;
		return service_of_prefix(other_apis[i].service);
	}
	return service_of_prefix(prefix);
}

static const struct service *find_unprefixed(const struct item *params, const char *model)
{
	for (size_t i = 0; i < countof(unprefixed); i++)
		if (globs_match(unprefixed[i].models, model))
			return service_find(unprefixed[i].service);
	if (item_member(params, "api_base"))
		return service_find("compatible");
	return globs_match("gemini-*", model) ? service_find("vertex") : NULL;
}

static bool name_one_service(const char *prefix, const char *other)
{
	return strcmp(prefix, other) == 0 || (service_find(prefix) && service_find(prefix) == service_find(other));
}

const struct service *prefixes_find_service(
	struct adapter *a, struct item *params, struct item *draft, const char **model)
{
	struct item *custom = item_member(params, "custom_llm_provider");
	const char *slash = strchr(*model, '/'), *rest = *model;
	const char *prefix = slash ? adapt_format(a, "%.*s", (int)(slash - *model), *model) : "";
	const struct service *service;

	adapt_note(custom, ADAPT_UNDERSTOOD, "providers.kind");
	if (!custom && !slash)
		return find_unprefixed(params, *model);
	if (slash && (!custom || name_one_service(prefix, custom->text)))
		rest = slash + 1;
	service = find_prefixed(a, custom ? custom->text : prefix, draft, &rest);
	if (service)
		*model = rest;
	return service;
}
