/* Any JSON as an indented outline: one line for what is plain; a container's members below its name, further in. */
#include "tools/tollgate/cli/outline.h"

#include "route/control/tenancy/tenant.h"
#include "tools/tollgate/cli/terminal.h"

struct outline {
	const struct json_parser *p;
	unsigned width; /* 0: no terminal */
	bool is_tenant;
	FILE *to;
};

static struct slice text_of(const struct json_parser *p, json_ref value)
{
	return json_type(p, value) == JSON_STRING ? json_string(p, value) : json_raw(p, value);
}

/* `outer` describes the member's container. Both it and the result may be NULL. */
static const struct schema_field *field_of(
	const struct json_parser *p, json_ref container, const struct schema_field *outer, json_ref member)
{
	if (!outer || !outer->object)
		return NULL;
	return json_type(p, container) == JSON_OBJECT ? schema_find(outer->object, json_key(p, member)) : outer;
}

/* The default of a list is its words. */
static bool is_default(const struct json_parser *p, json_ref value, struct slice fallback)
{
	if (json_type(p, value) != JSON_ARRAY)
		return slice_equal(text_of(p, value), fallback);
	for (json_ref item = json_first(p, value); item != JSON_NONE; item = json_next(p, item))
		if (!fallback.size || !slice_equal(text_of(p, item), slice_cut(&fallback, ' ')))
			return false;
	return !fallback.size;
}

static bool is_set(const struct outline *o, json_ref value, const struct schema_field *field)
{
	const struct json_parser *p = o->p;
	enum json_type type = json_type(p, value);

	if (type == JSON_NULL)
		return false;
	if (field && field->fallback)
		return !is_default(p, value, slice_of_string(field->fallback));
	if (type != JSON_OBJECT && type != JSON_ARRAY)
		return field || !o->is_tenant || !slice_equal(json_raw(p, value), SLICE("false"));
	for (json_ref member = json_first(p, value); member != JSON_NONE; member = json_next(p, member))
		if (is_set(o, member, field_of(p, value, field, member)))
			return true;
	return !o->is_tenant && !json_count(p, value); /* That no deployment is down is worth a line. */
}

static bool is_list_of_words(const struct json_parser *p, json_ref list)
{
	if (json_type(p, list) != JSON_ARRAY)
		return false;
	for (json_ref item = json_first(p, list); item != JSON_NONE; item = json_next(p, item))
		if (json_type(p, item) != JSON_STRING || memchr(json_raw(p, item).data, ' ', json_raw(p, item).size))
			return false;
	return json_count(p, list) > 0;
}

/* The list's name has taken `indent` cells of the line. */
static void print_words(const struct outline *o, json_ref list, unsigned indent)
{
	unsigned taken = indent;

	for (json_ref item = json_first(o->p, list); item != JSON_NONE; item = json_next(o->p, item)) {
		unsigned cells = 2 + terminal_cells(json_string(o->p, item));

		fputc(taken == indent ? ':' : ',', o->to);
		if (o->width && taken > indent && taken + cells >= o->width) {
			fprintf(o->to, "\n%*s", (int)indent + 1, "");
			taken = indent;
		}
		fputc(' ', o->to);
		terminal_print(json_string(o->p, item), o->to);
		taken += cells;
	}
	fputc('\n', o->to);
}

/* Recursion ends with the document's depth, which the parser bounds. */
static void print_members(const struct outline *o, json_ref container, const struct schema_field *outer, unsigned depth)
{
	const struct json_parser *p = o->p;
	unsigned index = 1;

	for (json_ref member = json_first(p, container); member != JSON_NONE; member = json_next(p, member), index++) {
		const struct schema_field *field = field_of(p, container, outer, member);

		if (!is_set(o, member, field))
			continue;
		fprintf(o->to, "%*s", (int)(2 * depth), "");
		if (json_type(p, container) == JSON_OBJECT)
			terminal_print(json_key(p, member), o->to);
		else
			fprintf(o->to, "%u", index);
		if (json_type(p, member) != JSON_OBJECT && json_type(p, member) != JSON_ARRAY) {
			terminal_print_line(": ", text_of(p, member), o->to);
			continue;
		}
		if (json_type(p, container) == JSON_OBJECT && is_list_of_words(p, member)) {
			print_words(o, member, 2 * depth + terminal_cells(json_key(p, member)));
			continue;
		}
		fputs(json_count(p, member) ? ":\n" : ": none\n", o->to);
		print_members(o, member, field, depth + 1);
	}
}

/* NULL: the object is no key, team or the like. */
static const struct schema *schema_of(const struct json_parser *p, json_ref container)
{
	json_ref name = json_is(p, container, JSON_OBJECT) ? json_member(p, container, SLICE("object")) : JSON_NONE;

	for (enum tenant_kind kind = 0; name != JSON_NONE && kind < TENANT_KINDS; kind++)
		if (slice_equal(text_of(p, name), slice_of_string(tenant_shapes[kind].name)))
			return tenant_shapes[kind].schema;
	return NULL;
}

void outline_print(const struct json_parser *p, json_ref container, FILE *to)
{
	const struct schema_field whole = {.object = schema_of(p, container)};

	print_members(&(struct outline){p, terminal_of(to).width, whole.object != NULL, to}, container, &whole, 0);
}

struct comparison {
	const struct json_parser *before, *after;
	struct slice path[JSON_DEPTH_MAX];
	unsigned change_count;
	FILE *to;
};

static void print_value(const struct json_parser *p, json_ref value, FILE *to)
{
	if (value == JSON_NONE)
		fputs("null", to);
	else
		terminal_print(text_of(p, value), to);
}

static void print_change(struct comparison *c, json_ref old, json_ref new, unsigned depth)
{
	for (unsigned i = 0; i < depth; i++) {
		terminal_print(c->path[i], c->to);
		fputs(i + 1 < depth ? "." : ": ", c->to);
	}
	print_value(c->before, old, c->to);
	fputs(" -> ", c->to);
	print_value(c->after, new, c->to);
	fputc('\n', c->to);
	c->change_count++;
}

static bool is_setting(struct slice member)
{
	return !slice_equal(member, SLICE("updated_at")) && !slice_equal(member, SLICE("unconfirmed"));
}

/* One of the two may be JSON_NONE. */
static void compare(struct comparison *c, json_ref old, json_ref new, unsigned depth)
{
	if (!json_is(c->before, old, JSON_OBJECT) || !json_is(c->after, new, JSON_OBJECT)) {
		if (old == JSON_NONE || new == JSON_NONE ||
			!slice_equal(json_raw(c->before, old), json_raw(c->after, new)))
			print_change(c, old, new, depth);
		return;
	}
	for (json_ref member = json_first(c->after, new); member != JSON_NONE; member = json_next(c->after, member)) {
		c->path[depth] = json_key(c->after, member);
		if (depth || is_setting(c->path[depth]))
			compare(c, json_member(c->before, old, c->path[depth]), member, depth + 1);
	}
	for (json_ref member = json_first(c->before, old); member != JSON_NONE; member = json_next(c->before, member)) {
		c->path[depth] = json_key(c->before, member);
		if (json_member(c->after, new, c->path[depth]) == JSON_NONE)
			compare(c, member, JSON_NONE, depth + 1);
	}
}

unsigned outline_print_changes(const struct json_parser *before, const struct json_parser *after, FILE *to)
{
	struct comparison comparison = {before, after, .to = to};

	compare(&comparison, 0, 0, 0);
	return comparison.change_count;
}
