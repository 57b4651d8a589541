/* What DeepSeek, Kimi, Databricks, Groq, Mistral, Cohere and the chat template of Qwen refuse. */
#include "tools/mockllm/rules.h"

#define NOT_BEFORE(path) .refuses = is_followed_by, .words = path
#define MISTRAL_LARGE_4 "mistral-large-4|mistral-large-latest"
#define COHERE_CONSTRAINTS "minimum|maximum|exclusiveMinimum|exclusiveMaximum|minItems|maxItems|minLength|maxLength"

static bool is_followed_by(const struct mock_check *check, json_ref message)
{
	return !mock_lacks(check, json_next(check->p, message));
}

static bool calls_without_reasoning(const struct mock_check *check, json_ref message)
{
	return mock_find(check->p, message, "tool_calls.*") != JSON_NONE &&
	       mock_find(check->p, message, "reasoning_content") == JSON_NONE;
}

const struct mock_rule mock_deepseek_rules[] = {
	{"messages.*", calls_without_reasoning, .unless = "thinking.?type=disabled",
		.says = "The `reasoning_content` in the thinking mode must be passed back to the API."},
	{0},
};

const struct mock_rule mock_kimi_rules[] = {
	{"messages.*", calls_without_reasoning, .unless = "thinking.?type=disabled",
		.says = "thinking is enabled but reasoning_content is missing in assistant tool call message"},
	{0},
};

const struct mock_rule mock_databricks_rules[] = {
	{"stream_options", .says = "Bad request: json: unknown field \"%k\""},
	{0},
};

const struct mock_rule mock_qwen_rules[] = {
	{"messages.*", NOT_BEFORE("?role=system|developer"), .says = "System message must be at the beginning."},
	{0},
};

const struct mock_rule mock_groq_rules[] = {
	{"logprobs|top_logprobs|logit_bias", .says = "`%k` is not supported with this model"},
	{"*",
		KEY_ONE_OF("model|messages|citation_options|compound_custom|disable_tool_validation|documents|"
			   "exclude_domains|include_domains|frequency_penalty|presence_penalty|function_call|functions|"
			   "include_reasoning|max_completion_tokens|max_tokens|metadata|n|parallel_tool_calls|"
			   "reasoning_effort|reasoning_format|response_format|search_settings|seed|service_tier|stop|"
			   "store|stream|stream_options|temperature|tool_choice|tools|top_p|user"),
		.says = "property '%k' is unsupported"},
	{"n", RANGE(1, 1), .says = "'n' : number must be at most 1"},
	{"messages.*.*", KEY_ONE_OF("role|content|tool_calls|tool_call_id|function_call|reasoning"),
		.says = "'%p' : property '%k' is unsupported"},
	{"messages.*.content.*.cache_control|prompt_cache_breakpoint", .says = "'%p' : property '%k' is unsupported"},
	{"reasoning_effort", .models = "llama", .says = "`reasoning_effort` is not supported with this model"},
	{"reasoning_effort", ONE_OF("low|medium|high"), .models = "gpt-oss",
		.says = "`reasoning_effort` must be one of `low`, `medium`, or `high`"},
	{0},
};

const struct mock_rule mock_mistral_rules[] = {
	{"messages.*.content.*.type", ONE_OF("text|image_url|document_url|input_audio|thinking|reference|file"),
		.says = "Input tag '%v' does not match any of the expected tags", .status = 422},
	{"messages.*.content.*.?type=file", NEEDS("file_id"), .says = "%p.file_id: Field required", .status = 422},
	{"messages.*.content.*.?type=thinking", NEEDS("thinking.*.text"),
		.says = "%p.thinking: Input should be a valid list", .status = 422},
	{"messages.*.content.*.?type=input_audio", .except = "voxtral", .says = "This model does not take audio"},
	{"messages.*.?role=assistant", NOT_BEFORE("?role=system"),
		.says = "Unexpected role 'system' after role 'assistant'"},
	{"messages.*.?role=tool", NOT_BEFORE("?role=system"), .says = "Unexpected role 'system' after role 'tool'"},
	{"messages.*.?role=tool", NOT_BEFORE("?role=user"), .says = "Unexpected role 'user' after role 'tool'"},
	{"messages.-1.?role=assistant", NEEDS("?prefix=true"),
		.says = "Expected last role User or Tool (or Assistant with prefix True) for serving but got "
			"assistant"},
	/* The efforts of Large 4 are those that models.dev lists. */
	{"reasoning_effort", ONE_OF("low|medium|high"), .models = MISTRAL_LARGE_4,
		.says = "reasoning_effort='%v' is not supported for this model."},
	{"reasoning_effort", ONE_OF("none|high"), .except = MISTRAL_LARGE_4,
		.says = "reasoning_effort='%v' is not supported for this model. Must be one of ('none', 'high')"},
	{0},
};

const struct mock_rule mock_cohere_rules[] = {
	{"response_format.?type=json_object", .when = "tools.*",
		.says = "invalid request: response_format is not supported in combination with tools"},
	{"response_format.json_schema.**." COHERE_CONSTRAINTS,
		.says = "invalid request: response_format validation: unsupported constraint `%k`"},
	{"tools.*.function.parameters.**." COHERE_CONSTRAINTS, .when = "?strict_tools=true",
		.says = "invalid request: strict_tools validation: unsupported constraint `%k`"},
	{"messages.*.tool_call_id", AMONG("messages.*.tool_calls.*.id"),
		.says = "invalid request: tool call id '%v' not found in previous tool calls"},
	{0},
};
