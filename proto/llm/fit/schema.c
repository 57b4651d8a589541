/*
 * Reduces a JSON Schema to the subset that a provider takes. As in the providers' SDKs, a constraint that has to go is
 * appended to the description, where the model still reads it. Recursion is bounded by the JSON view's depth.
 */
#include "proto/llm/fit/internal.h"

#include "core/json_write.h"

enum {
	CLAUDE = FIT_SCHEMA_CLAUDE,
	GEMINI = FIT_SCHEMA_GEMINI,
	COHERE = FIT_SCHEMA_COHERE,
	ALL = CLAUDE | GEMINI | COHERE
};
enum { MOVED_MAX = 64, POINTER_STEP_BYTES_MAX = 256, REFERENCE_WORK_MAX = 1 << 20 };

#define DEFS "#/$defs/"
#define DEFINITIONS "#/definitions/"
#define MOVED_NAME "tollgate_ref_"

/* What a keyword's value is. */
enum shape { PLAIN, SCHEMAS, NAMED_SCHEMAS, LIST_OF_ONE, REFERENCE, DESCRIPTION, OMITTED };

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

static const struct keyword keywords[] = {
	{SLICE_INIT("type"), ALL, PLAIN, NULL, NULL},
	{SLICE_INIT("description"), ALL, DESCRIPTION, NULL, NULL},
	{SLICE_INIT("properties"), ALL, NAMED_SCHEMAS, NULL, NULL},
	{SLICE_INIT("required"), ALL, PLAIN, NULL, NULL},
	{SLICE_INIT("additionalProperties"), GEMINI | COHERE, SCHEMAS, NULL, NULL},
	{SLICE_INIT("additionalProperties"), CLAUDE, PLAIN, only_false, NULL},
	{SLICE_INIT("items"), ALL, SCHEMAS, NULL, NULL},
	{SLICE_INIT("enum"), ALL, PLAIN, NULL, NULL},
	{SLICE_INIT("title"), ALL, PLAIN, NULL, NULL},
	{SLICE_INIT("const"), CLAUDE | COHERE, PLAIN, NULL, NULL},
	{SLICE_INIT("const"), GEMINI, LIST_OF_ONE, NULL, "enum"},
	{SLICE_INIT("default"), CLAUDE | COHERE, PLAIN, NULL, NULL},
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
	{SLICE_INIT("$ref"), ALL, REFERENCE, NULL, NULL},
	{SLICE_INIT("$schema"), ALL, OMITTED, NULL, NULL}, /* it asks for nothing */
	{SLICE_INIT("$defs"), ALL, OMITTED, NULL, NULL},   /* see write_definitions() */
	{SLICE_INIT("definitions"), ALL, OMITTED, NULL, NULL},
};

struct reduction {
	struct fit *fit;
	const struct json_parser *p;
	json_ref root, definitions;
	struct slice definitions_prefix; /* the prefix of references into `definitions` */
	bool adds_type, changed;
	struct text out;
	json_ref moved[MOVED_MAX]; /* other targets of references, which are repeated in $defs */
	unsigned moved_count;
};

static bool has(const struct json_parser *p, json_ref schema, const char *keyword)
{
	return json_member(p, schema, slice_of_string(keyword)) != JSON_NONE;
}

static bool describes_object(const struct json_parser *p, json_ref schema)
{
	struct slice type = chat_member_json(p, schema, SLICE("type")), object = SLICE("\"object\"");

	return type.data ? memmem(type.data, type.size, object.data, object.size) != NULL
			 : has(p, schema, "properties");
}

static void note(struct reduction *r, struct slice keyword)
{
	r->changed = true;
	fit_note(r->fit, keyword);
}

/* ---- references ---- */

/* One step of a JSON Pointer (RFC 6901). */
static json_ref follow_step(struct reduction *r, json_ref at, struct slice step)
{
	char memory[POINTER_STEP_BYTES_MAX];
	uint64_t index = 0;

	for (json_ref v = json_first(r->p, at); v != JSON_NONE && r->fit->reference_work < REFERENCE_WORK_MAX;
		v = json_next(r->p, v), r->fit->reference_work++) {
		struct text escaped = text_over(memory, sizeof(memory));
		struct slice key = json_key(r->p, v);

		if (!key.data)
			text_u64(&escaped, index++);
		for (size_t i = 0; i < key.size && escaped.size <= step.size && !escaped.full; i++) {
			if (key.data[i] == '~' || key.data[i] == '/')
				text_string(&escaped, key.data[i] == '~' ? "~0" : "~1");
			else
				text_char(&escaped, key.data[i]);
		}
		if (!escaped.full && slice_equal(text_slice(&escaped), step))
			return v;
	}
	return JSON_NONE;
}

/* The target's number in `moved`; -1: there is no such target, or no room. */
static int move_target(struct reduction *r, struct slice pointer)
{
	json_ref at = r->root;

	for (struct slice rest = slice_after(pointer, 2); rest.data && at != JSON_NONE;)
		at = follow_step(r, at, slice_cut(&rest, '/'));
	for (unsigned i = 0; i < r->moved_count; i++)
		if (r->moved[i] == at)
			return (int)i;
	if (at == JSON_NONE || r->moved_count == MOVED_MAX)
		return -1;
	r->fit->reference_work += json_raw(r->p, at).size; /* targets may contain each other */
	if (r->fit->reference_work > REFERENCE_WORK_MAX)
		return -1;
	r->moved[r->moved_count] = at;
	return (int)r->moved_count++;
}

/* A reference that leads nowhere stays, and the provider says so. */
static void write_pointer(struct reduction *r, json_ref value)
{
	struct slice pointer = json_string(r->p, value), name;
	int number;

	if (!slice_starts_with(pointer, SLICE("#/"))) {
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
	json_ref any_of;      /* the member that is written as anyOf */
	bool constant;        /* its const is written as enum */
	bool wraps_reference; /* Gemini takes nothing beside $ref, so it goes into an anyOf of one */
};

static struct places places_of(const struct reduction *r, json_ref schema)
{
	struct places places = {json_member(r->p, schema, SLICE("anyOf")),
		r->fit->rules->schema == FIT_SCHEMA_GEMINI && has(r->p, schema, "const"),
		schema == r->root && r->adds_type};

	for (json_ref m = json_first(r->p, schema); m != JSON_NONE && !places.wraps_reference; m = json_next(r->p, m))
		places.wraps_reference = !slice_starts_with(json_key(r->p, m), SLICE("$")) ||
					 slice_equal(json_key(r->p, m), SLICE("$comment"));
	places.wraps_reference &= r->fit->rules->schema == FIT_SCHEMA_GEMINI;
	return places;
}

static bool take_place(json_ref *place, json_ref member)
{
	if (*place == JSON_NONE)
		*place = member;
	return *place == member;
}

static bool can_keep(const struct reduction *r, const struct keyword *keyword, json_ref member, struct places *places)
{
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
	struct slice name = json_key(r->p, member);

	for (size_t i = 0; i < sizeof(keywords) / sizeof(keywords[0]); i++)
		if ((keywords[i].subsets & r->fit->rules->schema) && slice_equal(name, keywords[i].name))
			return can_keep(r, &keywords[i], member, places) ? &keywords[i] : NULL;
	return NULL;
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
		text_u64(&r->out, i);
		text_literal(&r->out, "\":");
		write_schemas(r, r->moved[i]);
	}
	text_char(&r->out, '}');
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
	json_put_key(out, keyword->renamed ? slice_of_string(keyword->renamed) : keyword->name);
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

static bool is_closed(const struct json_parser *p, json_ref schema)
{
	return slice_equal(chat_member_json(p, schema, SLICE("additionalProperties")), SLICE("false"));
}

static void write_schema(struct reduction *r, json_ref schema)
{
	struct places places = places_of(r, schema);
	bool adds_type = schema == r->root && r->adds_type, loses = false;

	for (json_ref m = json_first(r->p, schema); m != JSON_NONE; m = json_next(r->p, m))
		loses |= !keyword_of(r, m, &places);
	text_string(&r->out, adds_type ? "{\"type\":\"object\"" : "{");
	for (json_ref m = json_first(r->p, schema); m != JSON_NONE; m = json_next(r->p, m)) {
		const struct keyword *keyword = keyword_of(r, m, &places);

		if (keyword && keyword->shape == OMITTED)
			r->changed |= !slice_equal(keyword->name, SLICE("$defs"));
		else if (keyword && !(keyword->shape == DESCRIPTION && loses))
			write_member(r, keyword, m, places.wraps_reference);
	}
	if (loses)
		write_description(r, schema, &places);
	if (r->fit->rules->schema == FIT_SCHEMA_CLAUDE && (adds_type || describes_object(r->p, schema)) &&
		!is_closed(r->p, schema)) {
		note(r, SLICE("additionalProperties"));
		json_put_bool(&r->out, "additionalProperties", false);
	}
	if (schema == r->root)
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

static struct slice reduce(struct fit *fit, json_ref schema, bool adds_type)
{
	enum { GROWTH_BYTES = 256 };
	bool has_defs = has(fit->json, schema, "$defs");
	size_t capacity = json_raw(fit->json, schema).size * 3 / 2 + GROWTH_BYTES;

	for (; !fit->out_of_memory; capacity *= 2) {
		struct reduction r = {
			.fit = fit,
			.p = fit->json,
			.root = schema,
			.definitions = json_member(fit->json, schema, has_defs ? SLICE("$defs") : SLICE("definitions")),
			.definitions_prefix = has_defs ? SLICE(DEFS) : SLICE(DEFINITIONS),
			.adds_type = adds_type,
			.changed = adds_type,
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
	return fit->rules->schema ? reduce(fit, schema, false) : SLICE_NONE;
}

/* Go writes an empty map or list as null, and PHP an empty map as []. */
static bool is_miswritten_map(const struct json_parser *p, json_ref value)
{
	return json_is(p, value, JSON_NULL) || (json_is(p, value, JSON_ARRAY) && !json_count(p, value));
}

/* The schema with a type, with `properties` as an object, and without a `required` of null. */
static struct slice complete(struct fit *fit, json_ref schema, bool untyped, bool adds_properties)
{
	enum { ADDED_BYTES_MAX = 64 };
	const struct json_parser *p = fit->json;
	struct text out = arena_text(fit->arena, 2 * json_raw(p, schema).size + ADDED_BYTES_MAX);

	text_string(&out, untyped ? "{\"type\":\"object\"" : "{");
	if (adds_properties)
		text_literal(json_put(&out, "properties"), "{}");
	for (json_ref m = json_first(p, schema); m != JSON_NONE; m = json_next(p, m)) {
		struct slice key = json_key(p, m);
		bool mends = slice_equal(key, SLICE("properties")) && is_miswritten_map(p, m);

		if (slice_equal(key, SLICE("required")) && json_is(p, m, JSON_NULL))
			continue;
		json_put_key(&out, key);
		text_add(&out, mends ? SLICE("{}") : json_raw(p, m));
	}
	text_char(&out, '}');
	fit->out_of_memory |= out.full;
	return text_or(&out, SLICE_NONE);
}

struct slice fit_tool_schema(struct fit *fit, json_ref schema, bool strict)
{
	const struct json_parser *p = fit->json;
	bool untyped = !has(p, schema, "type"), adds_properties;
	json_ref properties;

	if (json_type(p, schema) != JSON_OBJECT)
		return SLICE_NONE;
	if (fit->rules->schema && (strict || fit->rules->reduces_all_tools))
		return reduce(fit, schema, untyped);
	properties = json_member(p, schema, SLICE("properties"));
	adds_properties = properties == JSON_NONE && (fit->rules->needs_properties || !json_count(p, schema));
	if (untyped || adds_properties || is_miswritten_map(p, properties) ||
		json_is(p, json_member(p, schema, SLICE("required")), JSON_NULL))
		return complete(fit, schema, untyped, adds_properties);
	return SLICE_NONE;
}

static uint32_t count_of(const struct json_parser *p, json_ref schema, struct slice keyword)
{
	json_ref value = json_member(p, schema, keyword);

	return value == JSON_NONE ? 0 : json_count(p, value);
}

bool fit_schema_can_be_strict(const struct fit *fit, json_ref schema)
{
	static const char *const containers[] = {"properties", "anyOf", "$defs", "definitions"};
	const struct json_parser *p = fit->json;

	if (!fit->rules->strict_needs_all || schema == JSON_NONE)
		return true;
	if (describes_object(p, schema) && (!is_closed(p, schema) || count_of(p, schema, SLICE("required")) <
									     count_of(p, schema, SLICE("properties"))))
		return false;
	for (size_t i = 0; i < sizeof(containers) / sizeof(containers[0]); i++) {
		json_ref container = json_member(p, schema, slice_of_string(containers[i]));

		for (json_ref v = chat_first(p, container); v != JSON_NONE; v = json_next(p, v))
			if (!fit_schema_can_be_strict(fit, v))
				return false;
	}
	return fit_schema_can_be_strict(fit, json_member(p, schema, SLICE("items")));
}
