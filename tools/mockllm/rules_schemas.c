/*
 * What Claude and OpenAI refuse in the schemas that they enforce, as far as a table of paths cannot say it: limits for
 * a schema or a request, references, and keywords that exclude each other.
 */
#include "tools/mockllm/rules.h"

#include <regex.h>
#include <stdlib.h>

#define LOOKAROUND "\\(\\?<?[=!]"

struct census {
	const struct json_parser *p;
	json_ref root;
	const char *fault;
	unsigned schemas, optional, unions, properties, enum_values;
};

static bool has(const struct census *census, json_ref schema, const char *path)
{
	return mock_find(census->p, schema, path) != JSON_NONE;
}

static unsigned count_at(const struct census *census, json_ref schema, const char *path)
{
	json_ref container = mock_find(census->p, schema, path);

	return container == JSON_NONE ? 0 : json_count(census->p, container);
}

static bool has_type(const struct census *census, json_ref schema, struct slice type)
{
	return mock_find_text(census->p, schema, "type", type) != JSON_NONE ||
	       mock_find_text(census->p, schema, "type.*", type) != JSON_NONE;
}

static bool pattern_has(const struct census *census, json_ref schema, const char *expression)
{
	struct slice pattern = mock_text(census->p, mock_find(census->p, schema, "pattern"));
	regmatch_t range = {.rm_eo = (regoff_t)pattern.size};
	regex_t regex;
	bool found;

	if (!pattern.size)
		return false;
	if (regcomp(&regex, expression, REG_EXTENDED) != 0)
		abort();
	found = regexec(&regex, pattern.data, 1, &range, REG_STARTEND) == 0;
	regfree(&regex);
	return found;
}

static bool has_other_format(const struct census *census, json_ref schema, struct slice formats)
{
	json_ref format = mock_find(census->p, schema, "format");

	return format != JSON_NONE && !mock_listed(mock_text(census->p, format), formats);
}

static bool has_complex_value(const struct census *census, json_ref schema)
{
	json_ref constant = mock_find(census->p, schema, "const");

	for (json_ref v = mock_find(census->p, schema, "enum.*"); v != JSON_NONE; v = json_next(census->p, v))
		if (json_is(census->p, v, JSON_OBJECT) || json_is(census->p, v, JSON_ARRAY))
			return true;
	return json_is(census->p, constant, JSON_OBJECT) || json_is(census->p, constant, JSON_ARRAY);
}

/* ---- Claude ------------------------------------------------------------------------------------------------- */

static const char *claude_keyword_fault(const struct census *census, json_ref schema)
{
	static const char known[] = "type|properties|required|additionalProperties|items|minItems|enum|const|anyOf|"
				    "allOf|$ref|$defs|definitions|pattern|format|default|title|description|$schema";

	for (json_ref m = json_first(census->p, schema); m != JSON_NONE; m = json_next(census->p, m))
		if (!mock_listed(json_key(census->p, m), slice_of_string(known)))
			return "Invalid schema: a keyword is not supported";
	if (!has(census, schema, "type|enum|anyOf|allOf|$ref") &&
		json_member(census->p, schema, SLICE("const")) == JSON_NONE)
		return "Empty schema ({}) that accepts any JSON value is not supported. Please specify a concrete type.";
	if (has(census, schema, "anyOf") &&
		has(census, schema, "type|properties|required|additionalProperties|items|enum"))
		return "For 'anyOf', keywords such as 'type' are not supported";
	if (count_at(census, schema, "allOf") > 1 && has(census, schema, "allOf.*.$ref|anyOf|allOf"))
		return "For 'allOf', schemas with $ref, anyOf or allOf are not supported";
	if (has_type(census, schema, SLICE("object")) && !has(census, schema, "?additionalProperties=false"))
		return "For 'object' type, 'additionalProperties' must be explicitly set to false";
	if (has_complex_value(census, schema))
		return "Invalid schema: complex types within enums are not supported";
	if (has(census, schema, "enum") && has(census, schema, "type.*"))
		return "Invalid schema: Enum value does not match declared type";
	if (count_at(census, schema, "items") && json_is(census->p, mock_find(census->p, schema, "items"), JSON_ARRAY))
		return "Invalid schema: Array types must be specified with a single object schema for 'items'.";
	if (has_other_format(census, schema, SLICE("date-time|time|date|duration|email|hostname|uri|ipv4|ipv6|uuid")))
		return "For 'string' type, this format is not supported";
	if (pattern_has(census, schema, LOOKAROUND "|\\\\[1-9bB]|\\{[0-9]*,?[0-9]{4,}\\}"))
		return "Unsupported regex feature in pattern field";
	return NULL;
}

static json_ref target_of(const struct census *census, json_ref reference)
{
	struct slice pointer = mock_text(census->p, reference);
	json_ref target = slice_equal(slice_cut(&pointer, '/'), SLICE("#")) ? census->root : JSON_NONE;

	while (pointer.data && target != JSON_NONE)
		target = json_follow(census->p, target, slice_cut(&pointer, '/'));
	return target;
}

/* The schemas that a walk is inside. */
struct ancestor {
	const struct ancestor *parent;
	json_ref schema;
};

static const char *claude_fault(struct census *census, json_ref schema, const struct ancestor *parent)
{
	static const char *const lists[] = {"properties.*", "anyOf.*", "allOf.*"};
	const struct json_parser *p = census->p;
	const struct ancestor self = {parent, schema};
	const char *fault;

	if (!json_is(p, schema, JSON_OBJECT))
		return "Invalid schema: expected an object, or a reference to one in the same schema";
	for (const struct ancestor *above = parent; above; above = above->parent)
		if (above->schema == schema)
			return "Circular reference detected in schema definitions. Recursive schemas are not supported.";
	fault = claude_keyword_fault(census, schema);
	census->unions += has(census, schema, "anyOf") || has(census, schema, "type.*");
	for (json_ref v = mock_find(p, schema, "properties.*"); v != JSON_NONE; v = json_next(p, v))
		census->optional += mock_find_text(p, schema, "required.*", json_key(p, v)) == JSON_NONE;
	for (size_t i = 0; i < countof(lists); i++)
		for (json_ref v = mock_find(p, schema, lists[i]); v != JSON_NONE && !fault; v = json_next(p, v))
			fault = claude_fault(census, v, &self);
	if (!fault && has(census, schema, "items"))
		fault = claude_fault(census, mock_find(p, schema, "items"), &self);
	if (!fault && has(census, schema, "$ref"))
		fault = claude_fault(census, target_of(census, mock_find(p, schema, "$ref")), &self);
	return fault;
}

static bool is_refused_by_claude(void *context, json_ref schema)
{
	struct census *census = context;

	census->root = schema;
	census->schemas++;
	census->fault = claude_fault(census, schema, NULL);
	for (json_ref v = mock_find(census->p, schema, "$defs|definitions.*"); v != JSON_NONE && !census->fault;
		v = json_next(census->p, v))
		census->fault = claude_fault(&(struct census){.p = census->p, .root = schema}, v, NULL);
	return census->fault;
}

/* Converse takes the schema of a format as a string. */
static void judge_quoted(struct census *census, struct slice schema)
{
	char *padded = mock_need(calloc(1, schema.size + BUFFER_PADDING_BYTES));
	struct json_parser *inner = mock_need(json_parser_open(MOCK_BODY_MAX_BYTES));
	struct json_error error;

	memcpy(padded, schema.data, schema.size);
	census->p = inner;
	if (json_parse(inner, slice_of(padded, schema.size), &error) < 0)
		census->fault = "The schema is not valid JSON.";
	else
		is_refused_by_claude(census, 0);
	census->p = NULL;
	json_parser_close(inner);
	free(padded);
}

const char *mock_claude_schemas_fault(const struct json_parser *p)
{
	json_ref quoted = mock_find(p, 0, "outputConfig.textFormat.structure.jsonSchema.schema");
	struct census census = {.p = p};
	struct mock_filter each = {is_refused_by_claude, &census};

	mock_select(p, 0, SLICE("tools.*.?strict=true.input_schema"), &each);
	mock_select(p, 0, SLICE("toolConfig.tools.*.toolSpec.?strict=true.inputSchema.json"), &each);
	if (census.schemas > 20)
		return "Too many strict tools. The maximum number of strict tools supported is 20.";
	if (!census.fault)
		mock_select(p, 0, SLICE("output_config.format.schema"), &each);
	if (!census.fault && quoted != JSON_NONE)
		judge_quoted(&census, mock_text(p, quoted));
	if (!census.fault && census.optional > 24)
		return "Schemas contains too many optional parameters (limit: 24).";
	if (!census.fault && census.unions > 16)
		return "Schemas contains too many parameters with union types (limit: 16).";
	return census.fault;
}

/* ---- OpenAI ------------------------------------------------------------------------------------------------- */

static const char *openai_keyword_fault(const struct census *census, json_ref schema)
{
	if (has(census, schema,
		    "allOf|oneOf|not|if|dependentRequired|dependentSchemas|propertyNames|minProperties|"
		    "maxProperties|unevaluatedProperties|uniqueItems|contains"))
		return "Invalid schema: a keyword is not permitted.";
	if (!has(census, schema, "type|anyOf|$ref"))
		return "Invalid schema: schema must have a 'type' key.";
	if (has(census, schema, "$ref") && json_count(census->p, schema) > 1)
		return "Invalid schema: $ref cannot have keywords.";
	if (has_type(census, schema, SLICE("array")) &&
		!json_is(census->p, mock_find(census->p, schema, "items"), JSON_OBJECT))
		return "Invalid schema: array schema missing items.";
	if (has_type(census, schema, SLICE("object")) &&
		(!has(census, schema, "?additionalProperties=false") ||
			count_at(census, schema, "required") != count_at(census, schema, "properties")))
		return "Invalid schema: 'additionalProperties' must be false, and 'required' must include every key.";
	if (has_other_format(census, schema, SLICE("date-time|time|date|duration|email|hostname|ipv4|ipv6|uuid")))
		return "Invalid schema: this is not a valid format.";
	return pattern_has(census, schema, LOOKAROUND) ? "Invalid JSON schema: regex lookaround is not supported."
						       : NULL;
}

static const char *openai_fault(struct census *census, json_ref schema, unsigned levels)
{
	static const char *const lists[] = {"properties.*", "anyOf.*", "$defs|definitions.*"};
	const char *fault = openai_keyword_fault(census, schema);

	levels += has_type(census, schema, SLICE("object"));
	census->properties += count_at(census, schema, "properties");
	census->enum_values += count_at(census, schema, "enum");
	if (levels > 10 || census->properties > 5000 || census->enum_values > 1000)
		return "Invalid schema: it exceeds 10 levels of nesting, 5000 properties or 1000 enum values.";
	for (size_t i = 0; i < countof(lists); i++)
		for (json_ref v = mock_find(census->p, schema, lists[i]); v != JSON_NONE && !fault;
			v = json_next(census->p, v))
			fault = openai_fault(census, v, lists[i][0] == '$' ? 0 : levels);
	if (!fault && has(census, schema, "items"))
		fault = openai_fault(census, mock_find(census->p, schema, "items"), levels);
	return fault;
}

static bool is_refused_by_openai(void *context, json_ref schema)
{
	struct census *census = context;

	if (!has(census, schema, "?type=object") || has(census, schema, "anyOf"))
		census->fault = "Invalid schema: schema must be a JSON Schema of 'type: \"object\"'.";
	else
		census->fault = openai_fault(&(struct census){.p = census->p}, schema, 0);
	return census->fault;
}

const char *mock_openai_schemas_fault(const struct json_parser *p)
{
	static const char *const places[] = {"tools.*.function.?strict=true.parameters",
		"tools.*.?strict=true.parameters", "response_format.json_schema.?strict=true.schema",
		"text.format.?strict=true.schema"};
	struct census census = {.p = p};

	for (size_t i = 0; i < countof(places) && !census.fault; i++)
		mock_select(p, 0, slice_of_string(places[i]), &(struct mock_filter){is_refused_by_openai, &census});
	return census.fault;
}
