/*
 * With --obey, a chat needs no options to get what a real provider gives it. The model reasons and calls up to two
 * offered tools that the last message names, unless that has their results. A tool's parameter must have a type of
 * JSON Schema. With a prompt cache, the providers that cache unasked do so.
 */

#include "tools/mockllm/prompt_cache.h"
#include "tools/mockllm/select.h"

enum { CACHED_BODY_BYTES_LEAST = 4096, TOKENS_PER_CALL = 9 };

static const struct {
	const char *names, *types;
} tool_forms[] = {
	{"tools.*.function.name", "tools.*.function.parameters.properties.*.type"},
	{"tools.*.name", "tools.*.parameters|input_schema.properties.*.type"},
	{"tools.*.functionDeclarations.*.name",
		"tools.*.functionDeclarations.*.parameters|parametersJsonSchema.properties.*.type"},
	{"toolConfig.tools.*.toolSpec.name", "toolConfig.tools.*.toolSpec.inputSchema.json.properties.*.type"},
};

struct wishes {
	const struct json_parser *p;
	struct slice message;
	unsigned named_count;
};

static bool count_named(void *context, json_ref name)
{
	struct wishes *wishes = context;

	wishes->named_count += slice_contains(wishes->message, mock_text(wishes->p, name));
	return false;
}

static bool is_unknown_type(void *context, json_ref type)
{
	const struct wishes *wishes = context;

	return json_is(wishes->p, type, JSON_STRING) &&
	       !mock_listed(json_string(wishes->p, type), SLICE("string|number|integer|boolean|array|object|null|"
								"STRING|NUMBER|INTEGER|BOOLEAN|ARRAY|OBJECT|NULL"));
}

bool mock_obey(struct mock_connection *c, const struct json_parser *p)
{
	struct mock_request *r = &c->request;
	struct wishes wishes = {p, mock_text(p, mock_find(p, 0, "messages|input|contents.-1.?role=user")), 0};

	if (!wishes.message.size || mock_find(p, 0, "contents.-1.parts.*.functionResponse") != JSON_NONE)
		return true;
	for (size_t i = 0; i < countof(tool_forms); i++) {
		if (mock_select(p, 0, slice_of_string(tool_forms[i].types),
			    &(struct mock_filter){is_unknown_type, &wishes}) != JSON_NONE) {
			mock_answer_error(c, 400, SLICE("Invalid schema for function: unknown type."), "tools", NULL);
			return false;
		}
		mock_select(p, 0, slice_of_string(tool_forms[i].names), &(struct mock_filter){count_named, &wishes});
	}
	r->plan.call_tokens = TOKENS_PER_CALL * wishes.named_count;
	r->plan.tool |= wishes.named_count > 0;
	r->plan.thinking |= wishes.named_count > 0;
	r->plan.parallel |= wishes.named_count > 1;
	if (c->mock->options->prompt_cache && r->stream && r->body.size >= CACHED_BODY_BYTES_LEAST &&
		r->path != MOCK_MESSAGES && r->path != MOCK_BEDROCK && r->path != MOCK_COHERE)
		mock_prompt_cache_bill_unasked(c, p);
	return true;
}
