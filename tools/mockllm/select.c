#include "tools/mockllm/select.h"

static json_ref first_child(const struct json_parser *p, json_ref value)
{
	enum json_type type = json_type(p, value);

	return type == JSON_ARRAY || type == JSON_OBJECT ? json_first(p, value) : JSON_NONE;
}

struct slice mock_text(const struct json_parser *p, json_ref value)
{
	if (value == JSON_NONE)
		return SLICE("");
	return json_type(p, value) == JSON_STRING ? json_string(p, value) : json_raw(p, value);
}

bool mock_listed(struct slice word, struct slice words)
{
	while (words.data)
		if (slice_equal(word, slice_cut(&words, '|')))
			return true;
	return false;
}

struct schema_walk {
	const struct json_parser *p;
	struct slice rest;
	const struct mock_filter *filter;
	json_ref found;
};

static bool walk_schema(void *context, json_ref schema)
{
	static const char *const inner[] = {
		"properties|$defs|definitions|anyOf|oneOf|allOf|prefixItems.*", "items|additionalProperties"};
	struct schema_walk *walk = context;
	struct mock_filter again = {walk_schema, walk};

	walk->found = mock_select(walk->p, schema, walk->rest, walk->filter);
	for (size_t i = 0; i < countof(inner) && walk->found == JSON_NONE; i++)
		mock_select(walk->p, schema, slice_of_string(inner[i]), &again);
	return walk->found != JSON_NONE;
}

static bool holds(const struct json_parser *p, json_ref value, struct slice condition)
{
	struct slice key = slice_cut(&condition, '=');

	return mock_listed(mock_text(p, key.size ? json_member(p, value, key) : value), condition);
}

json_ref mock_select(const struct json_parser *p, json_ref from, struct slice path, const struct mock_filter *filter)
{
	json_ref found = JSON_NONE;
	struct slice step;

	if (from == JSON_NONE || json_type(p, from) == JSON_NULL)
		return JSON_NONE;
	if (!path.size)
		return !filter || filter->accepts(filter->context, from) ? from : JSON_NONE;
	step = slice_cut(&path, '.');
	if (step.data[0] == '?')
		return holds(p, from, slice_after(step, 1)) ? mock_select(p, from, path, filter) : JSON_NONE;
	if (slice_equal(step, SLICE("**"))) {
		struct schema_walk walk = {p, path, filter, JSON_NONE};

		walk_schema(&walk, from);
		return walk.found;
	}
	if (step.data[0] == '*' || step.data[0] == '-') {
		for (json_ref v = first_child(p, from); v != JSON_NONE && found == JSON_NONE; v = json_next(p, v))
			if (step.data[0] == '*' || json_next(p, v) == JSON_NONE)
				found = mock_select(p, v, path, filter);
		return found;
	}
	while (step.data && found == JSON_NONE)
		found = mock_select(p, json_member(p, from, slice_cut(&step, '|')), path, filter);
	return found;
}

json_ref mock_find(const struct json_parser *p, json_ref from, const char *path)
{
	return mock_select(p, from, slice_of_string(path), NULL);
}

struct wanted {
	const struct json_parser *p;
	struct slice text;
};

static bool is_wanted(void *context, json_ref value)
{
	const struct wanted *wanted = context;

	return slice_equal(mock_text(wanted->p, value), wanted->text);
}

json_ref mock_find_text(const struct json_parser *p, json_ref from, const char *path, struct slice text)
{
	struct wanted wanted = {p, text};

	return mock_select(p, from, slice_of_string(path), &(struct mock_filter){is_wanted, &wanted});
}

/* Values are numbered in document order, so a value lies in the last child that does not begin after it. */
void mock_write_place(struct text *t, const struct json_parser *p, json_ref value, bool brackets)
{
	for (json_ref parent = 0, child; parent != value; parent = child) {
		unsigned index = 0;

		for (child = json_first(p, parent); json_next(p, child) <= value; child = json_next(p, child))
			index++;
		if (json_type(p, parent) == JSON_OBJECT) {
			text_string(t, parent ? "." : "");
			text_add(t, json_key(p, child));
		} else {
			text_char(t, brackets ? '[' : '.');
			text_u64(t, index);
			text_string(t, brackets ? "]" : "");
		}
	}
}
