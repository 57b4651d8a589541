/* What Anthropic's Messages and Bedrock's Converse refuse, and what Claude's models refuse through either. */
#include "tools/mockllm/anthropic_betas.h"
#include "tools/mockllm/binding.h"
#include "tools/mockllm/rules.h"

#include <ctype.h>
#include <stdlib.h>

#define BY_BUDGET "claude-3|-4-2025|-4-0|-4-1|haiku-4-5|sonnet-4-5" /* these also take no effort */
#define ALWAYS_THINKING "opus-5-5|opus-5-6|sonnet-5-5|sonnet-5-6|fable|mythos"
#define LATER_SYSTEM "claude-opus-4-8|" MOCK_CLAUDE_5
#define NO_PREFILL "-4-6|" MOCK_CLAUDE_SINCE_4_7
#define BLOCKS "messages.*.content.*"
#define BEDROCK_THINKING "additionalModelRequestFields.thinking"
#define CONSTRAINTS                                                                                                    \
	"minimum|maximum|exclusiveMinimum|exclusiveMaximum|multipleOf|minLength|maxLength|maxItems|uniqueItems|oneOf"

#define CLOSED                                                                                                         \
	NEEDS("?additionalProperties=false"),                                                                          \
		.says = "%p: For 'object' type, 'additionalProperties' must be explicitly set to false"
#define UNSUPPORTED .says = "%p: property '%k' is not supported"
#define FEW_ITEMS RANGE(0, 1), .says = "%p: For 'array' type, 'minItems' values other than 0 or 1 are not supported"
#define NO_CHOICE .says = "%p: input_schema does not support oneOf, allOf, or anyOf at the top level"
#define PROPERTY_KEY has_odd_key, .says = "%p: Property keys should match pattern '^[a-zA-Z0-9_.-]{1,64}$'"
#define PICTURE                                                                                                        \
	ONE_OF("image/jpeg|image/png|image/gif|image/webp"),                                                           \
		.says = "%p: Input should be 'image/jpeg', 'image/png', 'image/gif' or 'image/webp'"
#define HAS_WORDS NOT_BLANK, .says = "%p: text content blocks must contain non-whitespace text"
#define TRIMMED ends_in_space, .says = "messages: final assistant content cannot end with trailing whitespace"
#define DEPRECATED .models = MOCK_CLAUDE_SINCE_4_7, .says = "`%k` is deprecated for this model."
#define NO_EFFORT .models = BY_BUDGET, .says = "This model does not support the effort parameter."
#define EFFORTS(list) ONE_OF(list), .says = "This model does not support effort level '%v'."
#define NOT_FORCED .models = ALWAYS_THINKING, .says = "tool_choice: forced tool use is not supported for this model."
#define FORCED_THINKING .says = "Thinking may not be enabled when tool_choice forces tool use."
#define THINKING_TEMPERATURE RANGE(1, 1), .says = "`temperature` may only be set to 1 when thinking is enabled."
#define ONE_SAMPLER                                                                                                    \
	.models = "-4-1|-4-5|-4-6",                                                                                    \
	.says = "`temperature` and `top_p` cannot both be specified for this model. Please use only one."
#define PAUSED "messages.-1.content.*.?type=server_tool_use|mcp_tool_use|compaction" /* a turn that goes on */
#define ENDS_WITH_USER                                                                                                 \
	.models = NO_PREFILL, .says = "This model does not support assistant message prefill. The conversation must "  \
				      "end with a user message."
#define BELOW(limit) reaches_limit, limit, .says = "`max_tokens` must be greater than `thinking.budget_tokens`."
#define ANSWER_LIMIT(tokens)                                                                                           \
	RANGE(0, tokens), .says = "max_tokens: %v > " #tokens ", which is the maximum allowed number of output tokens"
#define FEW_MARKS has_too_many_marks, .says = "A maximum of 4 blocks with cache_control may be provided."
#define LONG_MARKS_FIRST                                                                                               \
	has_long_mark_after_short,                                                                                     \
		.says = "a ttl='1h' cache_control block must not come after a ttl='5m' cache_control block."
#define EPHEMERAL NEEDS("?type=ephemeral"), .says = "%p.type: Input should be 'ephemeral'"
#define LIFETIME ONE_OF("5m|1h"), .says = "%p: Input should be '5m' or '1h'"
#define NOTHING_TO_CACHE                                                                                               \
	begins_with_cache_point,                                                                                       \
		.says = "There is nothing available to cache. Please remove the invalid cache point and try again."
#define BEDROCK_NAME                                                                                                   \
	NAME("_-", 64), .says = "1 validation error detected: Value '%v' at '%p' failed to satisfy constraint: "       \
				"Member must satisfy regular expression pattern: [a-zA-Z0-9_-]{1,64}"

enum { CACHE_MARKS_MAX = 4 };

static bool ends_in_space(const struct mock_check *check, json_ref value)
{
	struct slice text = mock_text(check->p, value);

	return text.size && isspace((unsigned char)text.data[text.size - 1]);
}

static bool has_odd_key(const struct mock_check *check, json_ref value)
{
	struct slice key = json_key(check->p, value);

	return !key.size || key.size > 64 || !slice_is_alnum_or(key, "_.-");
}

static bool reaches_limit(const struct mock_check *check, json_ref value)
{
	json_ref limit = mock_find(check->p, 0, check->rule->words);
	int64_t budget, tokens;

	return limit != JSON_NONE && json_integer(check->p, value, &budget) && json_integer(check->p, limit, &tokens) &&
	       budget >= tokens;
}

static bool is_in_new_version(const struct mock_check *check, json_ref)
{
	return slice_equal(http_header(&check->c->head, SLICE("anthropic-version")), SLICE("2026-10-21"));
}

static bool lacks_beta(const struct mock_check *check, json_ref)
{
	return !mock_messages_has_beta(check->c, check->rule->words);
}

/* Converse takes this schema as a string. */
static bool has_constraint(const struct mock_check *check, json_ref value)
{
	struct slice schema = mock_text(check->p, value);
	char *padded = mock_need(calloc(1, schema.size + BUFFER_PADDING_BYTES));
	struct json_parser *inner = mock_need(json_parser_open(MOCK_BODY_MAX_BYTES));
	struct json_error error;
	bool refused;

	memcpy(padded, schema.data, schema.size);
	refused = json_parse(inner, slice_of(padded, schema.size), &error) < 0 ||
		  mock_find(inner, 0, "**." CONSTRAINTS) != JSON_NONE;
	json_parser_close(inner);
	free(padded);
	return refused;
}

struct marks {
	const struct json_parser *p;
	unsigned count;
	bool has_short, has_long_after_short;
};

static bool add_mark(void *context, json_ref mark)
{
	struct marks *marks = context;
	bool is_long = mock_find(marks->p, mark, "?ttl=1h") != JSON_NONE;

	marks->count++;
	marks->has_long_after_short |= is_long && marks->has_short;
	marks->has_short |= !is_long;
	return false;
}

static bool add_marks_of_block(void *context, json_ref block)
{
	struct marks *marks = context;
	struct mock_filter each = {add_mark, marks};

	mock_select(marks->p, block, SLICE("content.*.cache_control"), &each);
	mock_select(marks->p, block, SLICE("cache_control|cachePoint"), &each);
	return false;
}

/* In the order of the prompt. A mark of the whole request is one for its last block. */
static struct marks marks_of(const struct json_parser *p)
{
	struct marks marks = {.p = p};
	struct mock_filter each = {add_marks_of_block, &marks};

	mock_select(p, 0, SLICE("toolConfig.tools.*"), &each);
	mock_select(p, 0, SLICE("tools|system.*"), &each);
	mock_select(p, 0, SLICE(BLOCKS), &each);
	if (mock_find(p, 0, "messages.-1.content.-1.cache_control") == JSON_NONE)
		add_marks_of_block(&marks, 0);
	return marks;
}

static bool has_too_many_marks(const struct mock_check *check, json_ref)
{
	return marks_of(check->p).count > CACHE_MARKS_MAX;
}

static bool has_long_mark_after_short(const struct mock_check *check, json_ref)
{
	return marks_of(check->p).has_long_after_short;
}

static bool has_any_mark(const struct mock_check *check, json_ref)
{
	return marks_of(check->p).count > 0;
}

/* Whether the block has what the rule's path selects, and a cache point follows it. */
static bool precedes_cache_point(const struct mock_check *check, json_ref block)
{
	return mock_find(check->p, block, check->rule->words) != JSON_NONE &&
	       mock_find(check->p, json_next(check->p, block), "cachePoint") != JSON_NONE;
}

static bool begins_with_cache_point(const struct mock_check *check, json_ref blocks)
{
	return mock_find(check->p, mock_find(check->p, blocks, "*"), "cachePoint") != JSON_NONE;
}

/* The second thought of an interleaved answer must stay after its first tool call. */
static bool is_reordered(const struct mock_check *check, json_ref content)
{
	return mock_find(check->p, content, "*.?signature=" MOCK_SECOND_SIGNATURE) <
	       mock_find(check->p, content, "*.?type=tool_use");
}

static bool is_of_another_prompt(const struct mock_check *check, json_ref value)
{
	struct slice signature = mock_text(check->p, value);
	char memory[64];
	struct text own = text_over(memory, sizeof(memory));

	if (mock_binding_applies(check->c))
		return false;
	mock_messages_sign(&own, &check->c->request);
	return (signature.size == own.size || check->c->mock->options->pace) && /* the pace makes longer ones */
	       !slice_starts_with(signature, text_slice(&own));
}

const struct mock_rule mock_anthropic_rules[] = {
	{"temperature|top_p|top_k", is_in_new_version, .says = "%k: Extra inputs are not permitted"},
	{"context_management", lacks_beta, "context-management", .says = "%k: Extra inputs are not permitted"},
	{"metadata.user_id", WITHOUT("@"), .says = "metadata.user_id: user_id appears to contain an email address"},
	{"stop_sequences.*", NOT_BLANK, .says = "stop_sequences: each stop sequence must contain non-whitespace"},
	{"messages.*.?role=system", .except = LATER_SYSTEM,
		.says = "messages: Unexpected role \"system\". The Messages API accepts a top-level `system` "
			"parameter."},
	{"system.*.text", HAS_WORDS},
	{"messages.*.content", HAS_WORDS},
	{BLOCKS ".text", HAS_WORDS},
	{"messages.-1.?role=assistant.content", TRIMMED},
	{"messages.-1.?role=assistant.content.-1.text", TRIMMED},
	{BLOCKS ".id|tool_use_id", NAME("_-", INT32_MAX), .says = "%p: String should match pattern '^[a-zA-Z0-9_-]+$'"},
	{BLOCKS ".id", UNIQUE, .says = "%p: `tool_use` ids must be unique"},
	{BLOCKS ".tool_use_id", AMONG(BLOCKS ".id"), .unless = "thread.?type=continue",
		.says = "%p: unexpected `tool_use_id` found in `tool_result` blocks: %v"},
	{BLOCKS ".content.*.?type=tool_reference.tool_name", AMONG("tools.*.name"), .unless = "thread.?type=continue",
		.says = "Tool reference '%v' not found in available tools"},
	{BLOCKS ".signature", NAME("+/=_-", INT32_MAX), .says = "%p: Invalid `signature` in `thinking` block"},
	{BLOCKS ".citations.*.encrypted_index", NAME("+/=_-", INT32_MAX),
		.says = "%p: Could not find search result for citation index."},
	{"messages.*.?role=assistant.content.*.?type=image",
		.says = "%p: 'image' blocks are not permitted within assistant turns."},
	{BLOCKS ".?type=image.source.media_type", PICTURE},
	{BLOCKS ".content.*.?type=image.source.media_type", PICTURE},
	{"messages.*.content", is_reordered,
		.says = "%p: `thinking` blocks cannot be modified. These blocks must remain as they were in the "
			"original response."},
	{"", FEW_MARKS},
	{"", LONG_MARKS_FIRST},
	{"tools|system.*.cache_control", EPHEMERAL},
	{BLOCKS ".cache_control", EPHEMERAL},
	{"tools|system.*.cache_control.ttl", LIFETIME},
	{BLOCKS ".cache_control.ttl", LIFETIME},
	{"messages.*.cache_control", .says = "%p: Extra inputs are not permitted"},
	{BLOCKS ".?type=thinking|redacted_thinking.cache_control", .says = "%p: Extra inputs are not permitted"},
	{"tools.*.?defer_loading=true.cache_control",
		.says = "%p: Tools with defer_loading cannot use prompt caching."},
	{"tools.*.name", NAME("_-", 128), .says = "%p: String should match pattern '^[a-zA-Z0-9_-]{1,128}$'"},
	{"tools.*.name", UNIQUE, .says = "tools: Tool names must be unique."},
	{"tools.*.input_schema.oneOf|allOf|anyOf", NO_CHOICE},
	{"tools.*.input_schema.properties.*", PROPERTY_KEY},
	{"tool_choice.name", AMONG("tools.*.name"), .says = "Tool '%v' not found in provided tools"},
	{"tool_choice.?type=any|tool", .when = "thinking.?type=enabled", FORCED_THINKING},
	{"output_config.format.schema.**.?type=object", CLOSED},
	{"output_config.format.schema.**." CONSTRAINTS, UNSUPPORTED},
	{"output_config.format.schema.**.minItems", FEW_ITEMS},
	{"tools.*.?strict=true.input_schema.**.?type=object", CLOSED},
	{"tools.*.?strict=true.input_schema.**." CONSTRAINTS, UNSUPPORTED},
	{"tools.*.?strict=true.input_schema.**.minItems", FEW_ITEMS},
	{0},
};

/* These also apply to what Converse hands to the model in additionalModelRequestFields. */
const struct mock_rule mock_claude_rules[] = {
	{"output_config.effort", NO_EFFORT},
	{"output_config.effort", EFFORTS("low|medium|high|max"), .models = "-4-6"},
	{"output_config.format", .models = "claude-3", .says = "This model does not support output format."},
	{"thinking.?type=enabled", .models = "claude-3-haiku|claude-3-opus|claude-3-5",
		.says = "This model does not support thinking."},
	{"thinking.?type=adaptive", .models = BY_BUDGET "|opus-4-5",
		.says = "adaptive thinking is not supported on this model"},
	{"thinking.?type=enabled", .models = MOCK_CLAUDE_SINCE_4_7,
		.says = "\"thinking.type.enabled\" is not supported for this model. Use \"thinking.type.adaptive\"."},
	{"thinking.?type=disabled", .models = ALWAYS_THINKING,
		.says = "\"thinking.type.disabled\" is not supported for this model."},
	{"thinking.budget_tokens", RANGE(1024, INT32_MAX),
		.says = "thinking.enabled.budget_tokens: Input should be greater than or equal to 1024"},
	{"thinking.budget_tokens", BELOW("max_tokens")},
	{"temperature", RANGE(1, 1), DEPRECATED},
	{"top_p", RANGE(0.99, 1), DEPRECATED},
	{"top_k", DEPRECATED},
	{"temperature", .when = "thinking.?type=enabled|adaptive", THINKING_TEMPERATURE},
	{"temperature", .when = "top_p", ONE_SAMPLER},
	{"tool_choice.?type=any|tool", NOT_FORCED},
	{"messages.-1.?role=assistant", .unless = PAUSED, ENDS_WITH_USER},
	{BLOCKS ".signature", is_of_another_prompt, .models = MOCK_CLAUDE_5,
		.says = "%p: Invalid `signature` in `thinking` block"},
	{"max_tokens", ANSWER_LIMIT(4096), .models = "claude-3-haiku|claude-3-opus"},
	{"max_tokens", ANSWER_LIMIT(64000), .models = "-4-5"},
	{"max_tokens", ANSWER_LIMIT(128000)},
	{0},
};

const struct mock_rule mock_bedrock_rules[] = {
	{"messages.*.?role=system", .except = LATER_SYSTEM,
		.says = "This model doesn't support system messages in the conversation."},
	{"system.*.text", NOT_BLANK, .says = "The text field in the ContentBlock object at %p is blank."},
	{BLOCKS ".toolUse|toolResult.toolUseId|name", BEDROCK_NAME},
	{BLOCKS ".toolUse.toolUseId", UNIQUE, .says = "The toolUse blocks at %p contain duplicate Ids: %v"},
	{BLOCKS ".toolResult.toolUseId", AMONG(BLOCKS ".toolUse.toolUseId"),
		.says = "The toolResult block at %p has no toolUse block."},
	{BLOCKS ".document.citations", .except = "claude|mock", .says = "This model doesn't support citations."},
	{BLOCKS ".image.format", ONE_OF("jpeg|png|gif|webp"),
		.says = "Value '%v' at '%p' failed to satisfy constraint: Member must satisfy enum value set: [gif, "
			"png, jpeg, webp]"},
	{"toolConfig.tools.*.toolSpec.name", BEDROCK_NAME},
	{"toolConfig.tools.*.toolSpec.name", UNIQUE, .says = "The tool %v is already defined."},
	{"toolConfig.toolChoice.tool.name", AMONG("toolConfig.tools.*.toolSpec.name"),
		.says = "The provided toolChoice %v was not found in the list of tools."},
	{"", FEW_MARKS},
	{"", LONG_MARKS_FIRST},
	{"", has_any_mark, .models = "claude-3-haiku|claude-3-sonnet|claude-3-opus|claude-3-5-sonnet|llama|titan|qwen",
		.status = 403,
		.says = "You invoked an unsupported model or your request did not allow prompt caching."},
	{"system", NOTHING_TO_CACHE},
	{"messages.*.content", NOTHING_TO_CACHE},
	{BLOCKS, precedes_cache_point, "reasoningContent",
		.says = "Cache point cannot be inserted after reasoning block. Please remove the invalid cache point "
			"and try again."},
	{BLOCKS, precedes_cache_point, "document.?format=txt|md|csv|html|doc|docx|xls|xlsx",
		.says = "%p.type: Field required"},
	{"toolConfig.tools.*.cachePoint", .models = "nova-",
		.says = "Malformed input request: extraneous key [%k] is not permitted"},
	{"outputConfig.textFormat", .models = "claude-3|nova-",
		.says = "This model doesn't support the outputConfig field. Remove outputConfig and try again."},
	{"additionalModelRequestFields.thinking", .models = "nova-|llama",
		.says = "Malformed input request: extraneous key [%k] is not permitted"},
	{0},
};

const struct mock_rule mock_bedrock_claude_rules[] = {
	{"outputConfig.effort", NO_EFFORT},
	{"outputConfig.effort", EFFORTS("low|medium|high|xhigh|max")},
	{"outputConfig.textFormat.structure.jsonSchema.schema", has_constraint,
		.says = "output_config.format.schema: constraints of numbers, strings and arrays are not supported"},
	{"toolConfig.tools.*.toolSpec.?strict=true.inputSchema.json.**.?type=object", CLOSED},
	{"toolConfig.tools.*.toolSpec.?strict=true.inputSchema.json.**." CONSTRAINTS, UNSUPPORTED},
	{"toolConfig.tools.*.toolSpec.inputSchema.json.oneOf|allOf|anyOf", NO_CHOICE},
	{"toolConfig.tools.*.toolSpec.inputSchema.json.properties.*", PROPERTY_KEY},
	{"inferenceConfig.temperature", RANGE(1, 1), DEPRECATED},
	{"inferenceConfig.topP", RANGE(0.99, 1), .models = MOCK_CLAUDE_SINCE_4_7,
		.says = "`top_p` is deprecated for this model."},
	{"inferenceConfig.temperature", .when = BEDROCK_THINKING ".?type=enabled|adaptive", THINKING_TEMPERATURE},
	{"inferenceConfig.temperature", .when = "inferenceConfig.topP", ONE_SAMPLER},
	{"inferenceConfig.maxTokens", ANSWER_LIMIT(64000), .models = "-4-5"},
	{BEDROCK_THINKING ".budget_tokens", BELOW("inferenceConfig.maxTokens")},
	{"toolConfig.toolChoice.any|tool", NOT_FORCED},
	{"toolConfig.toolChoice.any|tool", .when = BEDROCK_THINKING ".?type=enabled", FORCED_THINKING},
	{BLOCKS ".reasoningContent.reasoningText.signature", NAME("+/=_-", INT32_MAX),
		.says = "%p: Invalid `signature` in `thinking` block"},
	{BLOCKS ".reasoningContent.reasoningText", NEEDS("signature"), .says = "%p.signature: Field required"},
	{"messages.-1.?role=assistant", ENDS_WITH_USER},
	{"messages.-1.?role=assistant.content.-1.text", TRIMMED},
	{0},
};
