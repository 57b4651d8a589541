/*
 * Whether a provider can enforce a schema, as schema.c reduces it, without a change of meaning. Claude compiles all
 * strict schemas of a request into one grammar, so its limits count them together. An object that lists its properties
 * and says nothing of others may be closed, as Anthropic's SDKs do.
 */
#include "proto/llm/fit/internal.h"

/*
 * Claude enforces at most 20 strict tools, 24 optional properties and 16 unions in a request. The response format uses
 * these up first, and then the tools in their order. It cannot enforce maps, values of any type, tuples, recursion,
 * external references, an allOf of several schemas, or an enum of objects or lists. Anthropic also answers 400 for too
 * large a grammar, and that error reaches the client, since the limit is unpublished.
 */
enum { CLAUDE_TOOLS_MAX = 20, CLAUDE_OPTIONAL_MAX = 24, CLAUDE_UNIONS_MAX = 16 };
/*
 * OpenAI, Azure and Groq cannot enforce optional properties, objects that allow others, schemas without a type, a root
 * that is no object, allOf, oneOf, not, if, uniqueItems, anything beside a $ref, unusual string formats, lookaround, or
 * more than these limits.
 */
enum { OPENAI_PROPERTIES_MAX = 5000, OPENAI_ENUM_VALUES_MAX = 1000, OPENAI_LEVELS_MAX = 10 };
enum { SCHEMAS_DEEP_MAX = 64 }; /* references are followed for Claude, so a recursive schema ends here */

struct judging {
	struct fit *fit;
	const struct json_parser *p;
	json_ref root;
	bool of_tool, by_claude;
	bool closes_optional;           /* no tool can stand in, so it may lose unlisted keys and optional maps */
	bool in_optional;               /* the innermost property is not required; only with closes_optional */
	unsigned depth, levels;         /* of schemas, and of objects among them */
	size_t properties, enum_values; /* of this schema */
	struct fit_grammar grammar;     /* with this schema */
};

static bool enforces(struct judging *j, json_ref schema);

static json_ref part_of(const struct judging *j, json_ref schema, const char *keyword)
{
	return json_member(j->p, schema, slice_of_string(keyword));
}

static uint32_t size_of(const struct judging *j, json_ref container)
{
	return container == JSON_NONE ? 0 : json_count(j->p, container);
}

static unsigned count_among(const struct judging *j, json_ref schema, const char *const *keywords)
{
	unsigned count = 0;

	for (; *keywords; keywords++)
		count += part_of(j, schema, *keywords) != JSON_NONE;
	return count;
}

static bool enforces_each(struct judging *j, json_ref container)
{
	for (json_ref v = chat_first(j->p, container); v != JSON_NONE; v = json_next(j->p, v))
		if (!enforces(j, v))
			return false;
	return true;
}

static bool is_required(const struct judging *j, json_ref required, json_ref property)
{
	for (json_ref name = chat_first(j->p, required); name != JSON_NONE; name = json_next(j->p, name))
		if (slice_equal(json_string(j->p, name), json_key(j->p, property)))
			return true;
	return false;
}

/* The caller has spent the work of comparing each property with each required name. */
static bool enforces_properties(struct judging *j, json_ref properties, json_ref required)
{
	bool was_optional = j->in_optional, enforced = true;

	for (json_ref v = chat_first(j->p, properties); v != JSON_NONE && enforced; v = json_next(j->p, v)) {
		j->in_optional = j->closes_optional && !is_required(j, required, v);
		enforced = enforces(j, v);
	}
	j->in_optional = was_optional;
	return enforced;
}

static bool enforces_object(struct judging *j, json_ref schema)
{
	json_ref properties = part_of(j, schema, "properties"), required = part_of(j, schema, "required");
	json_ref others = part_of(j, schema, "additionalProperties");
	uint32_t count = size_of(j, properties), optional = count;
	/* An object without properties is a map, but a tool may say in this way that it has no parameters. */
	bool lists_all = count || (j->of_tool && schema == j->root && (properties != JSON_NONE || !size_of(j, schema)));
	bool unsaid = others == JSON_NONE || (j->closes_optional && count && !size_of(j, others)), enforced;

	if (!j->in_optional && (unsaid ? !j->by_claude || !lists_all : !json_is(j->p, others, JSON_FALSE)))
		return false;
	for (json_ref name = chat_first(j->p, required); name != JSON_NONE; name = json_next(j->p, name)) {
		if (!optional-- || (j->by_claude && !fit_spend(j->fit, count)))
			return false;
		if (j->by_claude && json_member(j->p, properties, json_string(j->p, name)) == JSON_NONE)
			return false; /* once the object is closed, no value fits */
	}
	j->grammar.optional += optional;
	j->properties += count;
	j->levels++;
	enforced = (j->by_claude || (!optional && j->levels <= OPENAI_LEVELS_MAX)) &&
		   enforces_properties(j, properties, required);
	j->levels--;
	return enforced;
}

/* A schema that only refers to others. Claude takes nothing beside them that constrains the value. */
static bool claude_enforces_choice(struct judging *j, json_ref schema)
{
	json_ref reference = part_of(j, schema, "$ref"), all = part_of(j, schema, "allOf");

	if (reference != JSON_NONE)
		return enforces(j, fit_enter_reference(j->fit, j->root, reference));
	if (all != JSON_NONE) /* closed objects exclude each other */
		return size_of(j, all) == 1 && enforces_each(j, all);
	j->grammar.unions++;
	return enforces_each(j, part_of(j, schema, "anyOf")) && enforces_each(j, part_of(j, schema, "oneOf"));
}

static bool claude_takes(struct judging *j, json_ref schema)
{
	static const char *const choices[] = {"anyOf", "oneOf", "allOf", "$ref", NULL};
	static const char *const typing[] = {"type", "enum", "const", NULL};
	static const char *const details[] = {
		"properties", "required", "additionalProperties", "items", "minItems", "pattern", "format", NULL};
	static const char *const unlisted[] = {"patternProperties", "prefixItems", NULL};
	json_ref values = part_of(j, schema, "enum"), constant = part_of(j, schema, "const");
	unsigned choice_count = count_among(j, schema, choices);
	bool typed = count_among(j, schema, typing) || (j->of_tool && schema == j->root);
	bool several_types = json_is(j->p, part_of(j, schema, "type"), JSON_ARRAY);

	if (choice_count)
		return choice_count == 1 && !typed && !count_among(j, schema, details) &&
		       claude_enforces_choice(j, schema);
	for (json_ref v = chat_first(j->p, values); v != JSON_NONE; v = json_next(j->p, v))
		if (json_type(j->p, v) >= JSON_ARRAY || several_types)
			return false;
	j->grammar.unions += several_types;
	return typed && !count_among(j, schema, unlisted) &&
	       (constant == JSON_NONE || json_type(j->p, constant) < JSON_ARRAY);
}

bool fit_looks_around(struct slice pattern)
{
	return slice_contains(pattern, SLICE("(?=")) || slice_contains(pattern, SLICE("(?!")) ||
	       slice_contains(pattern, SLICE("(?<=")) || slice_contains(pattern, SLICE("(?<!"));
}

static bool openai_takes(struct judging *j, json_ref schema)
{
	static const char *const refused[] = {"allOf", "oneOf", "not", "if", "dependentRequired", "dependentSchemas",
		"propertyNames", "minProperties", "maxProperties", "unevaluatedProperties", "uniqueItems", "contains",
		NULL};
	static const char *const formats[] = {
		"date-time", "time", "date", "duration", "email", "hostname", "ipv4", "ipv6", "uuid", NULL};
	struct slice format = chat_member_text(j->p, schema, SLICE("format"));
	json_ref choice = part_of(j, schema, "anyOf");

	j->enum_values += size_of(j, part_of(j, schema, "enum"));
	if (count_among(j, schema, refused) || (format.data && !slice_is_among(format, formats)) ||
		fit_looks_around(chat_member_text(j->p, schema, SLICE("pattern"))))
		return false;
	if (schema == j->root)
		return choice == JSON_NONE && (j->of_tool || chat_is_type(j->p, schema, "object"));
	if (part_of(j, schema, "$ref") != JSON_NONE)
		return size_of(j, schema) == 1;
	return (choice != JSON_NONE || part_of(j, schema, "type") != JSON_NONE) && enforces_each(j, choice);
}

static bool enforces(struct judging *j, json_ref schema)
{
	struct slice type = chat_member_json(j->p, schema, SLICE("type"));
	bool enforced;

	if (!json_is(j->p, schema, JSON_OBJECT) || j->depth == SCHEMAS_DEEP_MAX ||
		!fit_spend(j->fit, 1 + size_of(j, schema) + size_of(j, part_of(j, schema, "enum"))))
		return false;
	j->depth++;
	enforced = j->by_claude ? claude_takes(j, schema) : openai_takes(j, schema);
	if (enforced && (slice_contains(type, SLICE("object")) || (j->of_tool && schema == j->root)))
		enforced = enforces_object(j, schema);
	if (enforced && slice_contains(type, SLICE("array")))
		enforced = enforces(j, part_of(j, schema, "items"));
	j->depth--;
	return enforced;
}

bool fit_claim_strict(struct fit *fit, json_ref schema, bool of_tool)
{
	struct judging j = {
		fit, fit->json, schema, of_tool, fit->rules->schema == FIT_SCHEMA_CLAUDE, .grammar = fit->grammar};
	struct fit_grammar grammar;
	bool enforced;

	if (!j.by_claude && !fit->rules->strict_needs_all)
		return true;
	if (fit->in_own_api) /* The provider judges the schema itself, as in a direct call. */
		return !j.by_claude || !fit->target->traits.lacks_native_schema;
	j.grammar.tools += of_tool;
	j.closes_optional = j.by_claude && !of_tool && !fit_may_be_object(fit, schema, schema, 0);
	enforced = schema == JSON_NONE || enforces(&j, schema);
	grammar = j.grammar; /* a definition counts where it is used, but even an unused one is checked */
	j.in_optional = j.closes_optional;
	if (!enforced || !enforces_each(&j, part_of(&j, schema, "$defs")) ||
		!enforces_each(&j, part_of(&j, schema, "definitions")))
		return false;
	if (!j.by_claude)
		return j.properties <= OPENAI_PROPERTIES_MAX && j.enum_values <= OPENAI_ENUM_VALUES_MAX;
	if (fit->target->traits.lacks_native_schema || grammar.tools > CLAUDE_TOOLS_MAX ||
		grammar.optional > CLAUDE_OPTIONAL_MAX || grammar.unions > CLAUDE_UNIONS_MAX)
		return false;
	fit->grammar = grammar;
	return true;
}
