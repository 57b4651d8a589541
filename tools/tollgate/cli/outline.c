/* Any JSON as an indented outline: one line for what is plain; a container's members below its name, further in. */
#include "tools/tollgate/cli/outline.h"

#include "tools/tollgate/cli/terminal.h"

static void print_members(const struct json_parser *p, json_ref container, unsigned depth, FILE *to);

static void print_member(const struct json_parser *p, json_ref member, struct slice name, unsigned depth, FILE *to)
{
	enum json_type type = json_type(p, member);

	fprintf(to, "%*s", (int)(2 * depth), "");
	terminal_print(name, to);
	if (type == JSON_OBJECT || type == JSON_ARRAY) {
		fputs(json_count(p, member) ? ":\n" : ": none\n", to);
		print_members(p, member, depth + 1, to);
		return;
	}
	terminal_print_line(": ", type == JSON_STRING ? json_string(p, member) : json_raw(p, member), to);
}

/* Recursion ends with the document's depth, which the parser bounds. */
static void print_members(const struct json_parser *p, json_ref container, unsigned depth, FILE *to)
{
	unsigned index = 0;
	char number[16];

	for (json_ref member = json_first(p, container); member != JSON_NONE; member = json_next(p, member)) {
		if (json_type(p, container) == JSON_OBJECT) {
			print_member(p, member, json_key(p, member), depth, to);
			continue;
		}
		snprintf(number, sizeof(number), "%u", ++index);
		print_member(p, member, slice_of_string(number), depth, to);
	}
}

void outline_print(const struct json_parser *p, json_ref container, FILE *to)
{
	print_members(p, container, 0, to);
}

struct comparison {
	const struct json_parser *before, *after;
	const char *ignored_member;
	struct slice path[JSON_DEPTH_MAX];
	unsigned change_count;
	FILE *to;
};

static void print_value(const struct json_parser *p, json_ref value, FILE *to)
{
	if (value == JSON_NONE)
		fputs("null", to);
	else
		terminal_print(json_type(p, value) == JSON_STRING ? json_string(p, value) : json_raw(p, value), to);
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
		if (depth || !slice_equal(c->path[depth], slice_of_string(c->ignored_member)))
			compare(c, json_member(c->before, old, c->path[depth]), member, depth + 1);
	}
	for (json_ref member = json_first(c->before, old); member != JSON_NONE; member = json_next(c->before, member)) {
		c->path[depth] = json_key(c->before, member);
		if (json_member(c->after, new, c->path[depth]) == JSON_NONE)
			compare(c, member, JSON_NONE, depth + 1);
	}
}

unsigned outline_print_changes(
	const struct json_parser *before, const struct json_parser *after, const char *ignored_member, FILE *to)
{
	struct comparison comparison = {before, after, ignored_member, .to = to};

	compare(&comparison, 0, 0, 0);
	return comparison.change_count;
}
