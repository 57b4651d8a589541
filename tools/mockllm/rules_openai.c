/* What OpenAI refuses, directly and on Azure, and what other servers of chat completions refuse as well. */
#include "tools/mockllm/rules.h"

#define O_SERIES "o1-|o3-|o4-"
#define REASONING O_SERIES "|gpt-5|gpt-6"

#define UNSUPPORTED                                                                                                    \
	.says = "Unsupported parameter: '%b' is not supported with this model.", .code = "unsupported_parameter"
#define UNSUPPORTED_VALUE                                                                                              \
	.says = "Unsupported value: '%b' does not support '%v' with this model.", .code = "unsupported_value"
#define UNKNOWN .says = "Unknown parameter: '%b'.", .code = "unknown_parameter"
#define OUTSIDE(least, most)                                                                                           \
	RANGE(least, most), .says = "Invalid '%b': expected a value from " #least " to " #most ", but got %v instead."
#define AT_MOST(bytes)                                                                                                 \
	LENGTH(bytes), .says = "Invalid '%b': string too long. Expected a string with maximum length " #bytes ".",     \
		.code = "string_above_max_length"
#define PATTERN                                                                                                        \
	NAME("_-", 64),                                                                                                \
		.says = "Invalid '%b': string does not match pattern. Expected a string that matches the pattern "     \
			"'^[a-zA-Z0-9_-]+$'.",                                                                         \
		.code = "invalid_value"
#define PROPERTIES                                                                                                     \
	NEEDS("properties"), .says = "Invalid schema for function: In context=(), object schema missing properties.",  \
		.code = "invalid_function_parameters"
#define STRICT                                                                                                         \
	.refuses = is_open,                                                                                            \
	.says = "Invalid schema at '%b': 'additionalProperties' is required to be supplied and to be false, and "      \
		"'required' to include every key in properties.",                                                      \
	.code = "invalid_json_schema"
#define CHOICES "oneOf|anyOf|allOf|enum|const|not"
#define PLAIN_TOP                                                                                                      \
	.says = "Invalid schema for function: schema must have type 'object' and not have "                            \
		"'oneOf'/'anyOf'/'allOf'/'enum'/'const'/'not' at the top level.",                                      \
	.code = "invalid_function_parameters"
#define ANSWER_LIMIT(tokens)                                                                                           \
	"max_tokens|max_completion_tokens|max_output_tokens", RANGE(1, tokens),                                        \
		.says = "%k is too large: %v. This model supports at most " #tokens " completion tokens.",             \
		.code = "invalid_value"
#define EFFORTS(list) "reasoning_effort|reasoning", .refuses = has_other_effort, .words = list, UNSUPPORTED_VALUE

static bool is_result(const struct json_parser *p, json_ref message)
{
	return mock_find(p, message, "?role=tool") != JSON_NONE;
}

static bool has_unanswered_call(const struct mock_check *check, json_ref message)
{
	const struct json_parser *p = check->p;

	for (json_ref call = mock_find(p, message, "tool_calls.*"); call != JSON_NONE; call = json_next(p, call)) {
		json_ref m = json_next(p, message);

		while (is_result(p, m) && !slice_equal(mock_string(p, m, "tool_call_id"), mock_string(p, call, "id")))
			m = json_next(p, m);
		if (!is_result(p, m))
			return true;
	}
	return false;
}

static bool answers_no_call(const struct mock_check *check, json_ref result)
{
	const struct json_parser *p = check->p;
	json_ref caller = JSON_NONE;

	for (json_ref m = mock_find(p, 0, "messages.*"); m != result; m = json_next(p, m))
		if (!is_result(p, m))
			caller = m;
	return mock_find_text(p, caller, "tool_calls.*.id", mock_string(p, result, "tool_call_id")) == JSON_NONE;
}

static bool is_open(const struct mock_check *check, json_ref schema)
{
	const struct json_parser *p = check->p;

	for (json_ref v = mock_find(p, schema, "properties.*"); v != JSON_NONE; v = json_next(p, v))
		if (mock_find_text(p, schema, "required.*", json_key(p, v)) == JSON_NONE)
			return true;
	return mock_find(p, schema, "?additionalProperties=false") == JSON_NONE;
}

/* Chat completions and the Responses API have the effort in different places. */
static json_ref effort_of(const struct json_parser *p)
{
	json_ref effort = mock_find(p, 0, "reasoning_effort");

	return effort != JSON_NONE ? effort : mock_find(p, 0, "reasoning.effort");
}

static bool has_other_effort(const struct mock_check *check, json_ref)
{
	return effort_of(check->p) != JSON_NONE && mock_not_listed(check, effort_of(check->p));
}

static bool samples_while_reasoning(const struct mock_check *check, json_ref value)
{
	return mock_out_of_range(check, value) && has_other_effort(check, value);
}

static bool is_in_old_version(const struct mock_check *check, json_ref)
{
	return slice_equal(check->c->head.query, SLICE("api-version=2024-10-21"));
}

const struct mock_rule mock_chat_rules[] = {
	{"temperature", OUTSIDE(0, 2)},
	{"top_p", OUTSIDE(0, 1)},
	{"frequency_penalty|presence_penalty", OUTSIDE(-2, 2)},
	{0},
};

const struct mock_rule mock_chat_tool_rules[] = {
	{"tools.*.function.name", AT_MOST(64)},
	{"messages.*.tool_calls", .models = "google/gemini-3", .unless = "messages.*.reasoning_details.*.data",
		.says = "Gemini models require OpenRouter reasoning details to be preserved in each request."},
	{"tools.*.function.name", PATTERN},
	{"tools.*.function.parameters.?type=object", PROPERTIES},
	{"tool_choice|parallel_tool_calls", .unless = "tools.*",
		.says = "Invalid value for '%k': '%k' is only allowed when 'tools' are specified."},
	{"tool_choice.function.name", AMONG("tools.*.function.name"),
		.says = "Invalid value for 'tool_choice': no function named '%v' was specified in 'tools'."},
	{"messages.*.tool_calls.*.function.name", PATTERN},
	{"messages.*", has_unanswered_call,
		.says = "An assistant message with 'tool_calls' must be followed by tool messages responding to each "
			"'tool_call_id'."},
	{"messages.*.?role=tool", answers_no_call,
		.says = "Invalid parameter: messages with role 'tool' must be a response to a preceeding message with "
			"'tool_calls'."},
	{0},
};

/* No such limit is known for Groq and Together. */
const struct mock_rule mock_call_id_rules[] = {
	{"messages.*.tool_calls.*.id", AT_MOST(64)},
	{0},
};

const struct mock_rule mock_gpt_chat_rules[] = {
	{"", .models = "-codex|-pro-", .status = 404,
		.says = "This model is only supported in v1/responses and not in v1/chat/completions."},
	{"tools", .models = "gpt-5.6|gpt-6",
		.says = "Function tools are not supported for this model in /v1/chat/completions. Please use "
			"/v1/responses instead."},
	{"reasoning_effort", ONE_OF("none|minimal|low|medium|high|xhigh"), .models = "gpt-5.6|gpt-6",
		.says = "This reasoning_effort is not supported for this model in /v1/chat/completions."},
	{"reasoning_effort", ONE_OF("none"), .models = "gpt-5.4|gpt-5.5", .when = "tools.*",
		.says = "Function tools with reasoning_effort are not supported for this model in "
			"/v1/chat/completions. Please use /v1/responses instead."},
	{"*",
		KEY_ONE_OF("model|messages|temperature|top_p|frequency_penalty|presence_penalty|max_tokens|"
			   "max_completion_tokens|n|stop|stream|stream_options|tools|tool_choice|parallel_tool_calls|"
			   "functions|function_call|response_format|logprobs|top_logprobs|logit_bias|seed|"
			   "reasoning_effort|verbosity|modalities|audio|prediction|service_tier|store|metadata|user|"
			   "safety_identifier|prompt_cache_key|prompt_cache_options|prompt_cache_retention|"
			   "web_search_options|moderation"),
		UNKNOWN},
	{"max_tokens", .models = REASONING, .code = "unsupported_parameter",
		.says = "Unsupported parameter: 'max_tokens' is not supported with this model. Use "
			"'max_completion_tokens' instead."},
	{"metadata.*", .unless = "?store=true",
		.says = "The 'metadata' parameter is only allowed when 'store' is enabled."},
	{"stop", .models = "gpt-5-|gpt-5.1", UNSUPPORTED},
	{"messages.*.tool_calls.*.id", AT_MOST(40)},
	{"messages.*", NEEDS("content|tool_calls|function_call|refusal|audio"),
		.says = "Invalid value for '%b.content': expected a string, got null."},
	{"messages.*.?role=system|developer|assistant|tool.content.*.image_url",
		.says = "Invalid '%b'. Image URLs are only allowed for messages with role 'user'."},
	{"tools.*.function.parameters." CHOICES, PLAIN_TOP},
	{"response_format.json_schema.?strict=true.schema.**.?type=object", STRICT},
	{"tools.*.function.?strict=true.parameters.**.?type=object", STRICT},
	{0},
};

const struct mock_rule mock_gpt_rules[] = {
	{"user|safety_identifier|prompt_cache_key", AT_MOST(64)},
	{"temperature|top_p", RANGE(1, 1), .models = O_SERIES "|gpt-5-|-codex", UNSUPPORTED_VALUE},
	{"temperature|top_p", samples_while_reasoning, "none", 1, 1, .models = REASONING, UNSUPPORTED_VALUE},
	{"reasoning_effort", .except = REASONING, UNSUPPORTED},
	{"reasoning.effort", .except = REASONING, UNSUPPORTED},
	{EFFORTS("low|medium|high"), .models = O_SERIES "|gpt-5-codex"},
	{EFFORTS("minimal|low|medium|high"), .models = "gpt-5-"},
	{EFFORTS("none|low|medium|high"), .models = "gpt-5.1", .except = "-max"},
	{EFFORTS("none|low|medium|high|xhigh"), .models = "gpt-5.2|gpt-5.4|gpt-5.5"},
	{ANSWER_LIMIT(16384), .models = "gpt-4o"},
	{ANSWER_LIMIT(32768), .models = "gpt-4.1"},
	{ANSWER_LIMIT(100000), .models = O_SERIES},
	{ANSWER_LIMIT(128000)},
	{0},
};

const struct mock_rule mock_responses_rules[] = {
	{"temperature", OUTSIDE(0, 2)},
	{"tools.*.name", AT_MOST(64)},
	{"tools|input.*.name", PATTERN},
	{"tools.*.parameters.?type=object", PROPERTIES},
	{"tools.*.parameters." CHOICES, PLAIN_TOP},
	{"tools.*.tools.*.parameters." CHOICES, PLAIN_TOP},
	{"tools.*.?strict=true.parameters.**.?type=object", STRICT},
	{"text.format.?strict=true.schema.**.?type=object", STRICT},
	{"tool_choice.name", AMONG("tools.*.name"), .says = "Tool choice '%v' not found in 'tools' parameter."},
	{"input.*.call_id", AT_MOST(64)},
	{"input.*.?type=function_call.call_id", AMONG("input.*.?type=function_call_output.call_id"),
		.says = "No tool output found for function call %v."},
	{"input.*.content.*.cache_control", UNKNOWN},
	{0},
};

const struct mock_rule mock_azure_rules[] = {
	{"reasoning_effort", is_in_old_version, .except = "gpt-5",
		.says = "Unrecognized request argument supplied: %k"},
	{0},
};
