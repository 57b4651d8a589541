/*
 * What each kind of provider takes in a request. Sources: the providers' references, the types of their SDKs, and the
 * errors that users report.
 *
 * What a provider says is read alike at all kinds, since proxies pass it on: finish reasons in
 * proto/llm/chat/chat.c, usage in proto/llm/openai/usage.c, and errors in route/providers/dialects/errors.c.
 */
#include "proto/llm/fit/rules.h"

#include <stddef.h>

static const char *const openai_cache_fields[] = {
	"prompt_cache_key", "prompt_cache_retention", "prompt_cache_options", NULL};

#define OF_OPENAI                                                                                                      \
	.name = {64, "_-", false}, .user_bytes_max = 64, .cache_marks = FIT_MARKS_BREAKPOINTS,                         \
	.needs_properties = true, .strict_needs_all = true, .refuses_top_choice = true,                                \
	.own_fields = openai_cache_fields

const struct fit_rules fit_openai = {
	OF_OPENAI,
	.id = {.bytes_max = 40},
	.needs_store_for_metadata = true,
	.reasoning_member = "reasoning_content",
};

const struct fit_rules fit_responses = {
	OF_OPENAI,
	.id = {.bytes_max = 64},
	.signatures = FIT_SIGNATURES_OPENAI,
	.takes_media_results = true,
};

/*
 * Such a server may be Ollama, or a proxy in front of OpenAI or Gemini. The chat templates of many open models take
 * one system message, as the first.
 */
#define OF_OPEN_MODELS                                                                                                 \
	.later_system = FIT_SYSTEM_AS_USER, .needs_one_system = true, .name = {64, "_-", false},                       \
	.needs_properties = true, .ignores_max_completion_tokens = true

#define OF_COMPATIBLE                                                                                                  \
	OF_OPEN_MODELS, .id = {.bytes_max = 64}, .user_bytes_max = 64, .signatures = FIT_SIGNATURES_GEMINI,            \
		.is_proxy = true

#define RETURNS(member) .returns_reasoning = true, .reasoning_member = member
#define SWITCH(member, off) .thinking_switch = member, .thinking_off = off
#define BY_THINKING SWITCH("thinking", "{\"type\":\"disabled\"}")
#define BY_EFFORT .takes_effort_none = true
/* Older engines refuse or ignore the effort "none". The templates of DeepSeek and Kimi read the second name. */
#define BY_TEMPLATE BY_EFFORT, SWITCH("chat_template_kwargs", "{\"enable_thinking\":false,\"thinking\":false}")

static const char *const cerebras_message_fields[] = {
	"role", "content", "name", "tool_calls", "tool_call_id", "reasoning", NULL};

/* Any server, SGLang among them. */
const struct fit_rules fit_compatible = {
	OF_COMPATIBLE, RETURNS("reasoning_content"), BY_EFFORT, .cache_marks = FIT_MARKS_IN_CHATS};
const struct fit_rules fit_openrouter = {OF_COMPATIBLE, RETURNS("reasoning_content"), BY_EFFORT,
	.cache_marks = FIT_MARKS_IN_CHATS, .marks_contents = true};
const struct fit_rules fit_deepseek = {OF_COMPATIBLE, RETURNS("reasoning_content"), BY_THINKING,
	.forces_without_thinking = true, .lacks_schemas = true};
const struct fit_rules fit_zai = {
	OF_COMPATIBLE, RETURNS("reasoning_content"), BY_THINKING, .forcing = FIT_FORCES_NOTHING, .lacks_schemas = true};
const struct fit_rules fit_moonshot = {
	OF_COMPATIBLE, RETURNS("reasoning_content"), BY_THINKING, .forces_without_thinking = true};
const struct fit_rules fit_dashscope = {OF_COMPATIBLE, RETURNS("reasoning_content"), SWITCH("enable_thinking", "false"),
	.forces_without_thinking = true, .cache_marks = FIT_MARKS_IN_CHATS, .marks_contents = true};
const struct fit_rules fit_xai = {OF_COMPATIBLE, RETURNS("reasoning_content")};
const struct fit_rules fit_perplexity = {OF_COMPATIBLE};
const struct fit_rules fit_fireworks = {OF_COMPATIBLE, RETURNS("reasoning_content"), BY_EFFORT};
const struct fit_rules fit_cerebras = {
	OF_COMPATIBLE, RETURNS("reasoning"), BY_EFFORT, .message_fields = cerebras_message_fields};
const struct fit_rules fit_together = {
	OF_OPEN_MODELS, RETURNS("reasoning_content"), SWITCH("reasoning", "{\"enabled\":false}")};
const struct fit_rules fit_ollama = {OF_COMPATIBLE, RETURNS("reasoning"), BY_EFFORT, .forcing = FIT_FORCES_ANY};
const struct fit_rules fit_vllm = {OF_COMPATIBLE, RETURNS("reasoning"), BY_TEMPLATE};
const struct fit_rules fit_llamacpp = {
	OF_COMPATIBLE, RETURNS("reasoning_content"), BY_TEMPLATE, .forcing = FIT_FORCES_ANY};

/* Groq's SDK also lists logit_bias, logprobs, top_logprobs and a message's name, but the service refuses them. */
static const char *const groq_fields[] = {"model", "messages", "stream", "stream_options", "max_tokens",
	"max_completion_tokens", "temperature", "top_p", "tools", "tool_choice", "parallel_tool_calls",
	"response_format", "stop", "seed", "n", "user", "frequency_penalty", "presence_penalty", "reasoning_effort",
	"reasoning_format", "include_reasoning", "service_tier", "store", "metadata", "functions", "function_call",
	"documents", "citation_options", "compound_custom", "disable_tool_validation", "search_settings",
	"include_domains", "exclude_domains", NULL};
static const char *const groq_message_fields[] = {
	"role", "content", "tool_calls", "tool_call_id", "function_call", "reasoning", NULL};

const struct fit_rules fit_groq = {
	.name = {64, "_-", false},
	.needs_properties = true,
	.strict_needs_all = true,
	RETURNS("reasoning"),
	BY_EFFORT,
	.fields = groq_fields,
	.message_fields = groq_message_fields,
};

static const char *const mistral_fields[] = {
	"prompt_cache_key", "safe_prompt", "guardrails", "prompt_mode", "prediction", NULL};

/* Mistral's call ids have a form of their own: see proto/llm/openai/mistral.c. */
const struct fit_rules fit_mistral = {
	.name = {64, "_-", false},
	.later_system = FIT_SYSTEM_AS_USER,
	.needs_properties = true,
	.refuses_user_after_tool = true,
	.needs_turn = true,
	.takes_unsigned_thoughts = true,
	.own_fields = mistral_fields,
};

const struct fit_rules fit_cohere = {
	.name = {64, "_", true},
	.schema = FIT_SCHEMA_COHERE,
	.strict_for_all = true,
	.needs_turn = true,
	.takes_unsigned_thoughts = true,
	.refuses_json_with_tools = true,
	.refuses_blank_text = true,
};

#define OF_CLAUDE                                                                                                      \
	.parameter = {64, "_-.", false}, .schema = FIT_SCHEMA_CLAUDE, .later_system = FIT_SYSTEM_BY_MODEL,             \
	.signatures = FIT_SIGNATURES_CLAUDE, .refuses_top_choice = true, .refuses_blank_text = true,                   \
	.takes_media_results = true, .needs_turn = true, .needs_unique_ids = true

const struct fit_rules fit_anthropic = {
	OF_CLAUDE,
	.name = {128, "_-", false},
	.id = {.symbols = "_-"},
	.user_bytes_max = 256,
	.cache_marks = FIT_MARKS_BLOCKS,
	.refuses_email_user = true,
	.only_claude = true,
};

const struct fit_rules fit_bedrock = {
	OF_CLAUDE,
	.name = {64, "_-", false},
	.id = {64, "_-", false},
	.cache_marks = FIT_MARKS_BY_VENDOR,
	.needs_user_first = true,
	.separates_results_by_vendor = true,
	.takes_citations = true,
	.serves_claude = true,
};

static const char *const gemini_fields[] = {"safety_settings", NULL};

const struct fit_rules fit_gemini = {
	.name = {64, "_-.:", true},
	.schema = FIT_SCHEMA_GEMINI,
	.later_system = FIT_SYSTEM_AS_USER,
	.signatures = FIT_SIGNATURES_GEMINI,
	.reduces_all_tools = true,
	.needs_turn = true,
	.needs_user_first = true,
	.own_fields = gemini_fields,
};
