/*
 * Reduces a JSON Schema to the subset that a provider takes. As in the providers' SDKs, a constraint that has to go is
 * appended to the description, where the model still reads it. A tool that needs no subset may still need another top
 * (parameters.c). Recursion is bounded by the JSON view's depth.
 */
#include "proto/llm/fit/internal.h"

#include "core/json_write.h"

enum {
	CLAUDE = FIT_SCHEMA_CLAUDE,
	GEMINI = FIT_SCHEMA_GEMINI,
	COHERE = FIT_SCHEMA_COHERE,
	ALL = CLAUDE | GEMINI | COHERE,
	WHOLE = ALL + 1 /* no subset: every keyword stays */
};
enum { MOVED_MAX = 64 };

#define DEFS "#/$defs/"
#define DEFINITIONS "#/definitions/"
#define MOVED_NAME "tollgate_ref_"

/* What a keyword's value is. */
enum shape { PLAIN, SCHEMAS, NAMED_SCHEMAS, NAMES, LIST_OF_ONE, REFERENCE, DESCRIPTION, OMITTED };

struct keyword {
	struct slice name;
	unsigned subsets;
	enum shape shape;
	const char *const *values; /* the only ones taken, as JSON; NULL: all */
	const char *renamed;       /* NULL: it keeps its name */
};

static const char *const only_false[] = {"false", NULL}, *const zero_or_one[] = {"0", "1", NULL};
static const char *const cohere_formats[] = {"\"date-time\"", "\"date\"", "\"time\"", "\"uuid\"", NULL};
static const char *const claude_formats[] = {"\"date-time\"", "\"date\"", "\"time\"", "\"uuid\"", "\"duration\"",
	"\"email\"", "\"hostname\"", "\"uri\"", "\"ipv4\"", "\"ipv6\"", NULL};

/*
 * For Anthropic, Bedrock and Cohere, keywords such as `minimum` and `maxLength` move into the description in response
 * formats and strict tools, and `oneOf` becomes `anyOf`. For Gemini, keywords such as `pattern` and `maxLength` move in
 * all schemas, but `minimum`, `maximum` and `oneOf` stay.
 */
static const struct keyword keywords[] = {
	{SLICE_INIT("type"), ALL, PLAIN, NULL, NULL},
	{SLICE_INIT("description"), ALL | WHOLE, DESCRIPTION, NULL, NULL},
	{SLICE_INIT("properties"), ALL | WHOLE, NAMED_SCHEMAS, NULL, NULL},
	{SLICE_INIT("required"), ALL | WHOLE, NAMES, NULL, NULL},
	{SLICE_INIT("additionalProperties"), GEMINI | COHERE, SCHEMAS, NULL, NULL},
	{SLICE_INIT("additionalProperties"), CLAUDE, PLAIN, only_false, NULL},
	{SLICE_INIT("items"), ALL, SCHEMAS, NULL, NULL},
	{SLICE_INIT("enum"), ALL | WHOLE, PLAIN, NULL, NULL},
	{SLICE_INIT("title"), ALL, PLAIN, NULL, NULL},
	{SLICE_INIT("const"), CLAUDE | COHERE | WHOLE, PLAIN, NULL, NULL},
	{SLICE_INIT("const"), GEMINI, LIST_OF_ONE, NULL, "enum"},
	{SLICE_INIT("default"), CLAUDE | COHERE | WHOLE, PLAIN, NULL, NULL},
	{SLICE_INIT("examples"), WHOLE, PLAIN, NULL, NULL},
	{SLICE_INIT("pattern"), CLAUDE | COHERE, PLAIN, NULL, NULL},
	{SLICE_INIT("format"), GEMINI, PLAIN, NULL, NULL},
	{SLICE_INIT("format"), CLAUDE, PLAIN, claude_formats, NULL},
	{SLICE_INIT("format"), COHERE, PLAIN, cohere_formats, NULL},
	{SLICE_INIT("anyOf"), ALL, SCHEMAS, NULL, NULL},
	{SLICE_INIT("oneOf"), GEMINI, SCHEMAS, NULL, NULL},
	{SLICE_INIT("oneOf"), CLAUDE | COHERE, SCHEMAS, NULL, "anyOf"},
	{SLICE_INIT("allOf"), CLAUDE, SCHEMAS, NULL, NULL},
	{SLICE_INIT("allOf"), GEMINI | COHERE, SCHEMAS, NULL, "anyOf"},
	{SLICE_INIT("minimum"), GEMINI, PLAIN, NULL, NULL},
	{SLICE_INIT("maximum"), GEMINI, PLAIN, NULL, NULL},
	{SLICE_INIT("minItems"), GEMINI, PLAIN, NULL, NULL},
	{SLICE_INIT("minItems"), CLAUDE, PLAIN, zero_or_one, NULL},
	{SLICE_INIT("maxItems"), GEMINI, PLAIN, NULL, NULL},
	{SLICE_INIT("prefixItems"), GEMINI, SCHEMAS, NULL, NULL},
	{SLICE_INIT("propertyOrdering"), GEMINI, PLAIN, NULL, NULL},
	{SLICE_INIT("$id"), GEMINI, PLAIN, NULL, NULL},
	{SLICE_INIT("$anchor"), GEMINI, PLAIN, NULL, NULL},
	{SLICE_INIT("$ref"), ALL | WHOLE, REFERENCE, NULL, NULL},
	{SLICE_INIT("$schema"), ALL, OMITTED, NULL, NULL},       /* it asks for nothing */
	{SLICE_INIT("$defs"), ALL | WHOLE, OMITTED, NULL, NULL}, /* see write_definitions() */
	{SLICE_INIT("definitions"), ALL | WHOLE, OMITTED, NULL, NULL},
};

struct reduction {
	struct fit *fit;
	const struct json_parser *p;
	json_ref root, definitions;
	struct slice definitions_prefix; /* the prefix of references into `definitions` */
	unsigned subset;
	bool of_tool, adds_type, changed;
	const struct fit_parameter *parameters; /* of a tool */
	struct text out;
	json_ref moved[MOVED_MAX]; /* other targets of references, which are repeated in $defs */
	unsigned moved_count;
};

static bool has(const struct json_parser *p, json_ref schema, const char *keyword)
{
	return json_member(p, schema, slice_of_string(keyword)) != JSON_NONE;
}

static void note(struct reduction *r, struct slice keyword)
{
	r->changed = true;
	fit_note(r->fit, keyword);
}

/* ---- references ---- */

static json_ref follow_reference(struct fit *fit, json_ref root, struct slice pointer)
{
	json_ref at = slice_equal(slice_cut(&pointer, '/'), SLICE("#")) ? root : JSON_NONE;

	while (pointer.data && at != JSON_NONE)
		at = fit_spend(fit, json_count(fit->json, at)) ? json_follow(fit->json, at, slice_cut(&pointer, '/'))
							       : JSON_NONE;
	return at;
}

/* A definition is read again at each use, so a small request could otherwise have long texts searched without end. */
json_ref fit_enter_reference(struct fit *fit, json_ref root, json_ref reference)
{
	enum { USE_WORK = 64, BYTES_PER_WORK = 8 };
	json_ref at = follow_reference(fit, root, json_string(fit->json, reference));

	return at != JSON_NONE && fit_spend(fit, USE_WORK + json_raw(fit->json, at).size / BYTES_PER_WORK) ? at
													   : JSON_NONE;
}

/* The target's number in `moved`; -1: there is no such target, or no room. */
static int move_target(struct reduction *r, struct slice pointer)
{
	json_ref at = follow_reference(r->fit, r->root, pointer);

	for (unsigned i = 0; i < r->moved_count; i++)
		if (r->moved[i] == at)
			return (int)i;
	if (at == JSON_NONE || r->moved_count == MOVED_MAX || !fit_spend(r->fit, json_raw(r->p, at).size))
		return -1; /* targets may contain each other, so their sizes count */
	r->moved[r->moved_count] = at;
	return (int)r->moved_count++;
}

/* A reference that leads nowhere stays, and the provider says so. */
static void write_pointer(struct reduction *r, json_ref value)
{
	struct slice pointer = json_string(r->p, value), name;
	int number;

	/* Without a subset only the top changes, so a reference to it gets a copy of what it was. */
	if (!slice_starts_with(pointer, r->subset == WHOLE ? SLICE("#") : SLICE("#/"))) {
		text_add(&r->out, json_raw(r->p, value));
		return;
	}
	name = slice_after(pointer, r->definitions_prefix.size);
	if (slice_starts_with(pointer, r->definitions_prefix) && !memchr(name.data, '/', name.size)) {
		text_json(&r->out, fit_join(r->fit, SLICE(DEFS), name, SLICE_NONE));
		return;
	}
	number = move_target(r, pointer);
	if (number < 0) {
		text_json(&r->out, pointer);
		return;
	}
	r->changed = true;
	text_literal(&r->out, "\"" DEFS MOVED_NAME);
	text_i64(&r->out, number);
	text_char(&r->out, '"');
}

/* ---- one schema ---- */

/* Keeps two members of a schema from being written under one name. */
struct places {
	json_ref schema;
	bool top, tool_top;
	json_ref any_of;      /* the member that is written as anyOf */
	bool constant;        /* its const is written as enum */
	bool wraps_reference; /* Gemini takes nothing beside $ref, so it goes into an anyOf of one */
};

static struct places places_of(const struct reduction *r, json_ref schema)
{
	bool top = !r->out.size;
	struct places places = {schema, top, top && r->of_tool, json_member(r->p, schema, SLICE("anyOf")),
		r->subset == GEMINI && has(r->p, schema, "const"), top && r->adds_type};

	for (json_ref m = json_first(r->p, schema); m != JSON_NONE && !places.wraps_reference; m = json_next(r->p, m))
		places.wraps_reference = !slice_starts_with(json_key(r->p, m), SLICE("$")) ||
					 slice_equal(json_key(r->p, m), SLICE("$comment"));
	places.wraps_reference &= r->subset == GEMINI;
	return places;
}

static bool take_place(json_ref *place, json_ref member)
{
	if (*place == JSON_NONE)
		*place = member;
	return *place == member;
}

/* Claude's patterns have no lookaround, backreferences, word boundaries or large counts: here, of three digits. */
static bool is_simple_pattern(struct slice pattern)
{
	bool in_count = false;
	unsigned digits = 0;

	for (size_t i = 0; i < pattern.size && digits < 3; i++) {
		char c = pattern.data[i];

		if (c == '\\' && ++i < pattern.size && strchr("123456789kbBpP", pattern.data[i]))
			return false;
		digits = in_count && c >= '0' && c <= '9' ? digits + 1 : 0;
		in_count = c == '{' || (in_count && c != '}');
	}
	return digits < 3 && !fit_looks_around(pattern);
}

static bool can_keep(const struct reduction *r, const struct keyword *keyword, json_ref member, struct places *places)
{
	/* These cover what another keyword leaves over, and would cover more without it. A list is an old tuple. */
	if (slice_equal(keyword->name, SLICE("items")))
		return !json_is(r->p, member, JSON_ARRAY) &&
		       (r->subset == GEMINI || !has(r->p, places->schema, "prefixItems"));
	if (slice_equal(keyword->name, SLICE("additionalProperties")) && has(r->p, places->schema, "patternProperties"))
		return false;
	if (r->subset == CLAUDE && slice_equal(keyword->name, SLICE("pattern")))
		return is_simple_pattern(json_string(r->p, member));
	if (keyword->values)
		return slice_is_among(json_raw(r->p, member), keyword->values);
	if (keyword->shape == LIST_OF_ONE)
		return true;
	if (places->constant && slice_equal(keyword->name, SLICE("enum")))
		return false;
	if (keyword->renamed && slice_equal(keyword->name, SLICE("allOf")) && json_count(r->p, member) != 1)
		return false;
	if (keyword->renamed || (keyword->shape == REFERENCE && places->wraps_reference))
		return take_place(&places->any_of, member);
	return true;
}

/* NULL: the member goes into the description. */
static const struct keyword *keyword_of(const struct reduction *r, json_ref member, struct places *places)
{
	static const struct keyword other = {.shape = SCHEMAS}; /* it may hold references */
	struct slice name = json_key(r->p, member);

	if (places->tool_top && fit_is_refused_at_top(r->fit, name))
		return NULL;
	for (size_t i = 0; i < countof(keywords); i++)
		if ((keywords[i].subsets & r->subset) && slice_equal(name, keywords[i].name))
			return can_keep(r, &keywords[i], member, places) ? &keywords[i] : NULL;
	return r->subset == WHOLE ? &other : NULL;
}

static void write_description(struct reduction *r, json_ref schema, struct places *places)
{
	struct slice own = chat_member_text(r->p, schema, SLICE("description"));
	const char *before = own.size ? "\\n\\n{" : "{";

	json_put_key(&r->out, SLICE("description"));
	text_char(&r->out, '"');
	text_json_unquoted(&r->out, own);
	for (json_ref m = json_first(r->p, schema); m != JSON_NONE; m = json_next(r->p, m)) {
		if (keyword_of(r, m, places))
			continue;
		note(r, json_key(r->p, m));
		text_string(&r->out, before);
		text_json_unquoted(&r->out, json_key(r->p, m));
		text_literal(&r->out, ": ");
		text_json_unquoted(&r->out, json_raw(r->p, m));
		before = ", ";
	}
	text_literal(&r->out, "}\"");
}

static void write_schemas(struct reduction *r, json_ref value);

static void write_named(struct reduction *r, json_ref object)
{
	if (object == JSON_NONE || json_type(r->p, object) != JSON_OBJECT)
		return;
	for (json_ref m = json_first(r->p, object); m != JSON_NONE; m = json_next(r->p, m)) {
		json_put_key(&r->out, json_key(r->p, m));
		write_schemas(r, m);
	}
}

/* Definitions are written last, when all references are known. */
static void write_definitions(struct reduction *r)
{
	if (r->definitions == JSON_NONE && !r->moved_count)
		return;
	json_put_object(&r->out, "$defs");
	write_named(r, r->definitions);
	for (unsigned i = 0; i < r->moved_count; i++) {
		json_put(&r->out, NULL);
		text_literal(&r->out, "\"" MOVED_NAME);
		text_append(&r->out, i, "\":");
		write_schemas(r, r->moved[i]);
	}
	text_char(&r->out, '}');
}

static void write_parameters(struct reduction *r)
{
	json_put_object(&r->out, "properties");
	for (const struct fit_parameter *first = r->parameters; first; first = first->next) {
		text_add(json_put(&r->out, NULL), fit_alias(r->fit->sent_parameters, json_key(r->p, first->schema),
							  json_key_raw(r->p, first->schema)));
		text_string(&r->out, first->alternative ? ":{\"anyOf\":[" : ":");
		for (const struct fit_parameter *each = first; each; each = each->alternative) {
			text_string(&r->out, each == first ? "" : ",");
			write_schemas(r, each->schema);
		}
		text_string(&r->out, first->alternative ? "]}" : "");
	}
	text_char(&r->out, '}');
}

static void write_required(struct reduction *r, json_ref names)
{
	if (json_type(r->p, names) != JSON_ARRAY)
		return;
	json_put_array(&r->out, "required");
	for (json_ref v = json_first(r->p, names); v != JSON_NONE; v = json_next(r->p, v))
		text_add(json_put(&r->out, NULL),
			fit_alias(r->fit->sent_parameters, json_string(r->p, v), json_raw(r->p, v)));
	text_char(&r->out, ']');
}

static void write_member(struct reduction *r, const struct keyword *keyword, json_ref member, bool wraps_reference)
{
	struct text *out = &r->out;

	if (keyword->shape == REFERENCE) {
		r->changed |= wraps_reference;
		json_put(out, NULL);
		text_string(out, wraps_reference ? "\"anyOf\":[{\"$ref\":" : "\"$ref\":");
		write_pointer(r, member);
		text_string(out, wraps_reference ? "}]" : "");
		return;
	}
	r->changed |= keyword->renamed != NULL;
	if (keyword->renamed && keyword->shape == SCHEMAS)
		note(r, keyword->name);
	json_put_key(out, keyword->renamed ? slice_of_string(keyword->renamed) : json_key(r->p, member));
	if (keyword->shape == SCHEMAS) {
		write_schemas(r, member);
	} else if (keyword->shape == NAMED_SCHEMAS) {
		r->changed |= json_type(r->p, member) != JSON_OBJECT;
		text_char(out, '{');
		write_named(r, member);
		text_char(out, '}');
	} else {
		text_string(out, keyword->shape == LIST_OF_ONE ? "[" : "");
		text_add(out, json_raw(r->p, member));
		text_string(out, keyword->shape == LIST_OF_ONE ? "]" : "");
	}
}

static void write_schema(struct reduction *r, json_ref schema)
{
	struct places places = places_of(r, schema);
	bool adds_type = places.top && r->adds_type, loses = false;

	for (json_ref m = json_first(r->p, schema); m != JSON_NONE; m = json_next(r->p, m))
		loses |= !keyword_of(r, m, &places);
	text_string(&r->out, adds_type ? "{\"type\":\"object\"" : "{");
	if (places.tool_top && r->subset == WHOLE && !has(r->p, schema, "properties"))
		write_parameters(r);
	for (json_ref m = json_first(r->p, schema); m != JSON_NONE; m = json_next(r->p, m)) {
		const struct keyword *keyword = keyword_of(r, m, &places);

		if (keyword && keyword->shape == OMITTED)
			r->changed |= !slice_equal(keyword->name, SLICE("$defs"));
		else if (keyword && places.tool_top && keyword->shape == NAMED_SCHEMAS)
			write_parameters(r);
		else if (keyword && places.tool_top && keyword->shape == NAMES)
			write_required(r, m);
		else if (keyword && !(keyword->shape == DESCRIPTION && loses))
			write_member(r, keyword, m, places.wraps_reference);
	}
	if (loses)
		write_description(r, schema, &places);
	if (r->subset == CLAUDE &&
		(adds_type || slice_contains(chat_member_json(r->p, schema, SLICE("type")), SLICE("object"))) &&
		!json_is(r->p, json_member(r->p, schema, SLICE("additionalProperties")), JSON_FALSE)) {
		note(r, SLICE("additionalProperties"));
		json_put_bool(&r->out, "additionalProperties", false);
	}
	if (places.top)
		write_definitions(r);
	text_char(&r->out, '}');
}

/* Writes a schema, a list of schemas, true or false. */
static void write_schemas(struct reduction *r, json_ref value)
{
	if (r->out.full)
		return;
	if (json_type(r->p, value) == JSON_OBJECT) {
		write_schema(r, value);
	} else if (json_type(r->p, value) == JSON_ARRAY) {
		text_char(&r->out, '[');
		for (json_ref v = json_first(r->p, value); v != JSON_NONE; v = json_next(r->p, v)) {
			json_put(&r->out, NULL);
			write_schemas(r, v);
		}
		text_char(&r->out, ']');
	} else {
		text_add(&r->out, json_raw(r->p, value));
	}
}

static struct slice reduce(struct fit *fit, json_ref schema, unsigned subset, bool of_tool)
{
	enum { GROWTH_BYTES = 256 };
	struct fit_parameter *parameters = NULL;
	bool has_defs = has(fit->json, schema, "$defs");
	size_t capacity = json_raw(fit->json, schema).size * 3 / 2 + GROWTH_BYTES;

	if (of_tool)
		fit_gather_parameters(fit, &parameters, schema, schema, 0);
	for (; !fit->out_of_memory; capacity *= 2) {
		struct reduction r = {
			.fit = fit,
			.p = fit->json,
			.root = schema,
			.definitions = json_member(fit->json, schema, has_defs ? SLICE("$defs") : SLICE("definitions")),
			.definitions_prefix = has_defs ? SLICE(DEFS) : SLICE(DEFINITIONS),
			.subset = subset,
			.of_tool = of_tool,
			.adds_type = of_tool && !has(fit->json, schema, "type"),
			.changed = of_tool && !fit_takes_top(fit, schema),
			.parameters = parameters,
			.out = arena_text(fit->arena, capacity),
		};

		write_schemas(&r, schema);
		if (!r.out.full)
			return r.changed ? text_slice(&r.out) : SLICE_NONE;
		fit->out_of_memory |= !r.out.data;
	}
	return SLICE_NONE;
}

struct slice fit_format_schema(struct fit *fit, json_ref schema)
{
	return fit->rules->schema ? reduce(fit, schema, fit->rules->schema, false) : SLICE_NONE;
}

struct slice fit_tool_schema(struct fit *fit, json_ref schema, bool strict)
{
	if (json_type(fit->json, schema) != JSON_OBJECT || (strict && fit->in_own_api))
		return SLICE_NONE;
	if (fit->rules->schema && (strict || fit->rules->reduces_all_tools))
		return reduce(fit, schema, fit->rules->schema, true);
	return fit_takes_top(fit, schema) ? SLICE_NONE : reduce(fit, schema, WHOLE, true);
}
