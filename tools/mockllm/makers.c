/* See makers.h. "Reported" marks what only a maker's users tell. */
#include "tools/mockllm/makers.h"

#include "tools/mockllm/prompt_cache.h"

#include <assert.h>

#define THINKING_DISABLED "thinking.?type=disabled"
#define EFFORT_NONE "?reasoning_effort=none"
#define TEMPLATE_OFF "chat_template_kwargs.?enable_thinking=false"
#define IMAGES "messages.*.content.*.?type=image_url"

static bool is_forced(const struct mock_check *check, json_ref choice)
{
	return !mock_listed(mock_text(check->p, choice), SLICE("auto|none"));
}

static const struct mock_rule deepseek_rules[] = {
	{IMAGES, .models = "deepseek-v4-pro", .says = "%p: unknown variant `image_url`, expected `text`"},
	{"response_format.?type=json_schema", .says = "This response_format type is unavailable now"},
	{"tool_choice", is_forced, .except = "deepseek-chat", .unless = THINKING_DISABLED,
		.says = "Thinking mode does not support this tool_choice"},
	{},
};

static const struct mock_rule zai_rules[] = {
	{IMAGES, .except = "v-|flash", .says = "messages.content.type is invalid, allowed values: ['text']",
		.code = "1210"},
	{THINKING_DISABLED, .models = "glm-5.3", .says = "This model always engages in thinking.", .code = "1210"},
	{"response_format.type", ONE_OF("text|json_object"), .says = "Parameter %p is invalid.", .code = "1214"},
	{},
};

static const struct mock_rule moonshot_rules[] = {
	{THINKING_DISABLED, .models = "kimi-k2.7|kimi-k3", .says = "invalid thinking: only type=enabled is allowed"},
	{"tool_choice.function", .models = "kimi-k", .unless = THINKING_DISABLED,
		.says = "tool_choice 'specified' is incompatible with thinking enabled"},
	{"?tool_choice=required", .models = "kimi-k2.", .unless = THINKING_DISABLED,
		.says = "tool_choice 'required' is incompatible with thinking enabled"},
	{},
};

static const struct mock_rule dashscope_rules[] = {
	{IMAGES, .models = "coder|-max", .says = "Unexpected item type in content.", .code = "invalid_parameter_error"},
	{"tool_choice", is_forced, .models = "qwen3.", .unless = "?enable_thinking=false",
		.says = "The tool_choice parameter does not support being set to required or object in thinking mode",
		.code = "invalid_parameter_error"},
	{},
};

static const struct mock_rule cerebras_rules[] = {
	{"messages.*.*", KEY_ONE_OF("role|content|name|tool_calls|tool_call_id|reasoning"),
		.says = "%p: property '%p' is unsupported", .code = "wrong_api_format"},
	{"reasoning_effort", ONE_OF("low|medium|high"), .models = "gpt-oss",
		.says = "reasoning_effort: Input should be 'low', 'medium' or 'high'", .code = "wrong_api_format"},
	{},
};

static const struct mock_rule openrouter_rules[] = {
	{EFFORT_NONE, .models = "gpt-oss|-thinking-",
		.says = "Reasoning is mandatory for this endpoint and cannot be disabled."},
	{},
};

#define ERROR(message, type, code) "{'error':{'message':'" message "','type':'" type "','code':" code "}}"
#define IGNORES_CHOICE .ignores_name = true, .ignores_required = true

static const struct mock_maker makers[] = {
	{"/deepseek", deepseek_rules, .off = THINKING_DISABLED, .gives_up = "insufficient_system_resource",
		.cached = "prompt_cache_hit_tokens",
		.spent = {402, ERROR("Insufficient Balance", "unknown_error", "'invalid_request_error'")}},
	{"/zai", zai_rules, .off = THINKING_DISABLED, .gives_up = "network_error", IGNORES_CHOICE,
		.spent = {429, "{'error':{'code':'1113','message':'Insufficient balance or no resource package.'}}"},
		.limited = {429, "{'error':{'code':'1302','message':'Rate limit reached for requests'}}"}},
	{"/moonshot", moonshot_rules, .off = THINKING_DISABLED, .cached = "cached_tokens",
		.spent = {429, ERROR("Your account is suspended", "exceeded_current_quota_error", "null")},
		.limited = {429, ERROR("request reached organization max RPM", "rate_limit_reached_error", "null")}},
	{"/dashscope", dashscope_rules, .off = "?enable_thinking=false", .written = "cache_creation_input_tokens",
		.spent = {400, ERROR("Access denied, please make sure your account is in good standing.", "Arrearage",
				       "'Arrearage'")},
		.limited = {429, ERROR("You exceeded your current quota, please check your plan and billing details.",
					 "insufficient_quota", "'insufficient_quota'")}},
	{"/openrouter", openrouter_rules, "reasoning", EFFORT_NONE, "reasoning.?enabled=false", .gives_up = "error",
		.written = "cache_write_tokens",
		.spent = {402, "{'error':{'code':402,'message':'Insufficient credits.'}}"}},
	{"/xai", /* reported */
		.spent = {403, "{'code':'permission-denied','error':'Your team 1 has either used all available "
			       "credits or reached its monthly spending limit.'}"}},
	{.prefix = "/perplexity"},
	{"/fireworks", .off = EFFORT_NONE},
	{"/cerebras", cerebras_rules, "reasoning", .off = EFFORT_NONE},
	{"/sglang", .off = TEMPLATE_OFF, EFFORT_NONE, .gives_up = "abort"},
	{"/vllm", .reasoning = "reasoning", TEMPLATE_OFF, EFFORT_NONE, .gives_up = "abort", .has_own_paths = true},
	{"/llamacpp", .off = TEMPLATE_OFF, EFFORT_NONE, .ignores_name = true, .has_own_paths = true},
	{"/ollama", .reasoning = "reasoning", EFFORT_NONE, IGNORES_CHOICE, .has_own_paths = true},
	{"/groq", .off = EFFORT_NONE, .has_own_paths = true},
	{"/together", .off = "reasoning.?enabled=false", .has_own_paths = true},
};

const struct mock_maker *mock_maker_take(struct slice *path)
{
	for (const struct mock_maker *maker = makers; maker < makers + countof(makers); maker++) {
		if (!slice_starts_with(*path, slice_of_string(maker->prefix)))
			continue;
		if (!maker->has_own_paths)
			*path = slice_after(*path, strlen(maker->prefix));
		return maker;
	}
	return nullptr;
}

bool mock_caches_by_marks(const struct mock_request *r)
{
	return r->maker && r->maker->written && mock_model_is(r, "claude|qwen3.6-plus|qwen3.6-flash");
}

bool mock_maker_stops_thinking(const struct mock_request *r, const struct json_parser *p)
{
	const struct mock_maker *maker = r->maker;

	return maker && ((maker->off && mock_find(p, 0, maker->off) != JSON_NONE) ||
				(maker->off_too && mock_find(p, 0, maker->off_too) != JSON_NONE));
}

void mock_maker_plan(struct mock_connection *c, const struct json_parser *p)
{
	struct mock_request *r = &c->request;

	r->plan.thinking &= !mock_maker_stops_thinking(r, p);
	if (mock_caches_by_marks(r) || (r->plan.cached && !c->mock->options->prompt_cache))
		mock_prompt_cache_bill(c, p);
	if (!r->maker->written)
		r->cache.written_tokens = 0;
}

bool mock_maker_refuses(struct mock_connection *c, struct slice headers)
{
	const struct mock_request *r = &c->request;
	const struct mock_maker_error *error = r->plan.status == 402 ? &r->maker->spent : &r->maker->limited;
	LOCAL_TEXT(body, MOCK_ERROR_BYTES);

	if ((r->plan.status != 402 && r->plan.status != 429) || !error->body)
		return false;
	mock_quirk_write(&body, error->body);
	assert(!body.full);
	mock_answer_whole(c, error->status, headers, text_slice(&body));
	return true;
}

void mock_maker_usage(struct text *t, const struct mock_request *r, uint32_t completion_tokens)
{
	const struct mock_maker *maker = r->maker;
	uint64_t prompt_tokens = (uint64_t)r->prompt_tokens + r->cache.read_tokens + r->cache.written_tokens;

	text_append(t, "\"usage\":{\"prompt_tokens\":", prompt_tokens, ",\"completion_tokens\":", completion_tokens);
	text_append(t, ",\"total_tokens\":", prompt_tokens + completion_tokens);
	if (maker->cached) {
		text_append(t, ",\"", maker->cached, "\":", r->cache.read_tokens, "}");
		return;
	}
	text_append(t, ",\"prompt_tokens_details\":{\"cached_tokens\":", r->cache.read_tokens);
	if (maker->written)
		text_append(t, ",\"", maker->written, "\":", r->cache.written_tokens);
	text_literal(t, "}}");
}

const char *mock_reasoning_member(const struct mock_request *r)
{
	return r->maker && r->maker->reasoning ? r->maker->reasoning : "reasoning_content";
}

const char *mock_finish_reason(const struct mock_request *r, const char *usual)
{
	return r->plan.gives_up && r->maker && r->maker->gives_up ? r->maker->gives_up : usual;
}
