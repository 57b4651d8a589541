#include "tools/tollgate/litellm/services.h"

#include "core/slice.h"

#define COMPATIBLE "openai_compatible"

const struct service known_services[] = {
	{{"openai", "text-completion-openai"}, "openai", {"OPENAI_API_KEY"}, {"OPENAI_BASE_URL", "OPENAI_API_BASE"},
		.example = "gpt-4o-mini"},
	{{"anthropic"}, "anthropic", {"ANTHROPIC_API_KEY"}, {"ANTHROPIC_BASE_URL", "ANTHROPIC_API_BASE"}, .path = "/v1",
		.example = "claude-haiku-4-5"},
	{{"gemini"}, "gemini", {"GEMINI_API_KEY", "GOOGLE_API_KEY"}, {"GOOGLE_GEMINI_BASE_URL", "GEMINI_API_BASE"},
		.example = "gemini-2.5-flash"},
	{{"azure", "azure_text"}, "azure", {"AZURE_API_KEY", "AZURE_OPENAI_API_KEY"},
		{"AZURE_API_BASE", "AZURE_OPENAI_ENDPOINT"}, .path = "/openai/v1", .example = "gpt-4o-mini"},
	{{"bedrock", "bedrock_converse"}, "bedrock", {"AWS_BEARER_TOKEN_BEDROCK"}, {"AWS_BEDROCK_RUNTIME_ENDPOINT"},
		.example = "amazon.nova-lite-v1:0"},
	{{"vertex", "vertex_ai", "vertex_ai_beta"}, "vertex", .bases = {"VERTEXAI_API_BASE"}},
	{{"mistral"}, "mistral", {"MISTRAL_API_KEY"}, {"MISTRAL_API_BASE"}, .path = "/v1",
		.example = "mistral-small-latest"},
	{{"cohere", "cohere_chat"}, "cohere", {"COHERE_API_KEY", "CO_API_KEY"}, {"COHERE_API_BASE"}, .path = "/v2",
		.example = "command-r7b-12-2024"},
	{{"groq"}, "groq", {"GROQ_API_KEY"}, {"GROQ_API_BASE"}, .example = "llama-3.1-8b-instant"},
	{{"together", "together_ai"}, "together",
		{"TOGETHER_API_KEY", "TOGETHER_AI_API_KEY", "TOGETHERAI_API_KEY", "TOGETHER_AI_TOKEN"},
		{"TOGETHER_AI_API_BASE"}, .example = "openai/gpt-oss-20b"},
	{{"openrouter"}, "openrouter", {"OPENROUTER_API_KEY"}, {"OPENROUTER_API_BASE"},
		.example = "openai/gpt-4o-mini"},
	{{"deepseek"}, "deepseek", {"DEEPSEEK_API_KEY"}, .bases = {"DEEPSEEK_API_BASE"}},
	{{"xai"}, "xai", {"XAI_API_KEY"}, .bases = {"XAI_API_BASE"}},
	{{"cerebras"}, "cerebras", {"CEREBRAS_API_KEY"}, .bases = {"CEREBRAS_API_BASE"}},
	{{"fireworks", "fireworks_ai"}, "fireworks",
		{"FIREWORKS_API_KEY", "FIREWORKS_AI_API_KEY", "FIREWORKSAI_API_KEY", "FIREWORKS_AI_TOKEN"},
		.bases = {"FIREWORKS_API_BASE"}},
	{{"perplexity"}, "perplexity", {"PERPLEXITYAI_API_KEY", "PERPLEXITY_API_KEY"},
		.bases = {"PERPLEXITY_API_BASE"}},
	{{"moonshot"}, "moonshot", {"MOONSHOT_API_KEY"}, .bases = {"MOONSHOT_API_BASE"}},
	{{"deepinfra"}, COMPATIBLE, {"DEEPINFRA_API_KEY"}, {"DEEPINFRA_API_BASE"},
		.url = "https://api.deepinfra.com/v1/openai"},
	{{"sambanova"}, COMPATIBLE, {"SAMBANOVA_API_KEY"}, {"SAMBANOVA_API_BASE"},
		.url = "https://api.sambanova.ai/v1"},
	{{"nvidia", "nvidia_nim"}, COMPATIBLE, {"NVIDIA_NIM_API_KEY"}, {"NVIDIA_NIM_API_BASE"},
		.url = "https://integrate.api.nvidia.com/v1"},
	{{"ollama", "ollama_chat"}, "ollama", {"OLLAMA_API_KEY"}, {"OLLAMA_API_BASE"}, .path = "/v1", .keyless = true,
		.is_engine = true},
	{{"vllm", "hosted_vllm"}, "vllm", {"HOSTED_VLLM_API_KEY"}, {"HOSTED_VLLM_API_BASE"},
		.other_keys = {"VLLM_API_KEY"}, .keyless = true, .is_engine = true},
	{{"llamacpp", "llamafile"}, "llamacpp", {"LLAMAFILE_API_KEY"}, {"LLAMACPP_API_BASE", "LLAMAFILE_API_BASE"},
		.other_keys = {"LLAMACPP_API_KEY"}, .path = "/v1", .keyless = true, .is_engine = true, .yields = true},
	{{"zai"}, "zai", {"ZAI_API_KEY"}, .bases = {"ZAI_API_BASE"}, .yields = true},
	{{"dashscope"}, "dashscope", {"DASHSCOPE_API_KEY"}, {"DASHSCOPE_API_BASE"},
		.litellm_url = "https://dashscope.aliyuncs.com/compatible-mode/v1", .yields = true},
	{{"lm_studio"}, COMPATIBLE, {"LM_STUDIO_API_KEY"}, {"LM_STUDIO_API_BASE"}, .keyless = true, .is_engine = true},
	{{"litellm", "litellm_proxy"}, COMPATIBLE, {"LITELLM_PROXY_API_KEY"}, {"LITELLM_PROXY_API_BASE"},
		.keyless = true},
	{{"compatible", "openai_like", "custom_openai"}, COMPATIBLE, {"OPENAI_LIKE_API_KEY"}, {"OPENAI_LIKE_API_BASE"},
		.keyless = true},
	{.kind = NULL},
};

/*
 * `other` stands for each of the smaller services with OpenAI's API, whose addresses and variables are not known. Only
 * a LiteLLM file's models read these variables, and not a gateway that starts without a file.
 */
static const struct service file_services[] = {
	{{"bedrock_mantle"}, "bedrock_mantle", {"BEDROCK_MANTLE_API_KEY", "AWS_BEARER_TOKEN_BEDROCK"},
		.bases = {"BEDROCK_MANTLE_API_BASE"}},
	{{"anthropic_aws"}, "anthropic_aws", {"ANTHROPIC_AWS_API_KEY"},
		{"ANTHROPIC_AWS_BASE_URL", "ANTHROPIC_AWS_API_BASE"}, .path = "/v1"},
	{{"azure_claude"}, "anthropic", {"AZURE_AI_API_KEY", "AZURE_API_KEY"}, {"AZURE_AI_API_BASE", "AZURE_API_BASE"},
		.path = "/anthropic/v1"},
	{{"azure_ai"}, "azure", {"AZURE_AI_API_KEY"}, {"AZURE_AI_API_BASE"}, .path = "/openai/v1"},
	{{"infinity"}, COMPATIBLE, {"INFINITY_API_KEY"}, {"INFINITY_API_BASE"}, .keyless = true},
	{{"other"}, .kind = COMPATIBLE},
	{.kind = NULL},
};

static const struct service *find_in(const struct service *services, const char *name)
{
	for (const struct service *service = services; service->kind; service++)
		for (const char *const *each = service->names; *each; each++)
			if (strcmp(*each, name) == 0)
				return service;
	return NULL;
}

const struct service *service_find(const char *name)
{
	return find_in(known_services, name);
}

const struct service *service_of_prefix(const char *prefix)
{
	const struct service *service = service_find(prefix);

	return service ? service : find_in(file_services, prefix);
}

int service_base_length(const char *url)
{
	static const char *const operations[] = {"/chat/completions", "/v1/messages", "/v1/chat", "/v2/chat"};
	const char *end = strstr(url, AZURE_DEPLOYMENTS);

	for (size_t i = 0; !end && i < countof(operations); i++) {
		const char *at = strstr(url, operations[i]);

		if (at && strcspn(at + strlen(operations[i]), "/?") == 0)
			end = at;
	}
	return end ? (int)(end - url) : (int)strlen(url);
}

const char *service_missing_path(const char *base, const char *path)
{
	struct slice have = slice_of_string(base), shared = slice_of_string(path);
	bool has_slash = slice_ends_with(have, SLICE("/"));

	have.size -= has_slash;
	if (slice_ends_with(have, shared))
		return "";
	while (shared.size && !(path[shared.size] == '/' && slice_ends_with(have, shared)))
		shared.size--;
	return path + shared.size + has_slash;
}

bool service_is_gateway(const char *base, const char *listen)
{
	const char *scheme_end = strstr(base, "//");
	struct slice port = slice_of_string(strrchr(listen, ':')), host;

	if (!scheme_end)
		return false;
	host = slice_of(scheme_end + 2, strcspn(scheme_end + 2, "/"));
	if (slice_equal(host, slice_of_string(listen)))
		return true;
	return slice_ends_with(host, port) &&
	       (slice_starts_with(host, SLICE("127.0.0.1:")) || slice_starts_with(host, SLICE("localhost:")));
}
