/* Changes inside a passing request's messages and tools, of which there may be more than a list of edits holds. */
#include "proto/llm/fit/passthrough.h"

struct replacement {
	struct replacement *next;
	json_ref value;
	struct slice json;
};

static struct slice rebuild(struct passing *passing, json_ref container, const struct replacement *next, size_t bytes)
{
	const struct json_parser *p = passing->p;
	bool object = json_type(p, container) == JSON_OBJECT;
	struct text out = arena_text(passing->fit->arena, bytes);

	text_char(&out, object ? '{' : '[');
	for (json_ref v = json_first(p, container); v != JSON_NONE; v = json_next(p, v)) {
		struct slice json = json_raw(p, v);

		if (next && next->value == v) {
			json = next->json;
			next = next->next;
		}
		if (!json.size)
			continue;
		if (out.size > 1)
			text_char(&out, ',');
		if (object) {
			text_add(&out, json_key_raw(p, v));
			text_char(&out, ':');
		}
		text_add(&out, json);
	}
	text_char(&out, object ? '}' : ']');
	passing->fit->out_of_memory |= out.full;
	return text_or(&out, FIT_SAME);
}

struct slice fit_map(struct passing *passing, json_ref container, fit_mapper *map)
{
	const struct json_parser *p = passing->p;
	struct replacement *first = NULL, **link = &first;
	size_t added_bytes = 0, removed_bytes = 0;

	for (json_ref v = json_first(p, container); v != JSON_NONE; v = json_next(p, v)) {
		struct slice json = map(passing, v);

		if (!json.data)
			continue;
		*link = fit_alloc(passing->fit, sizeof(**link));
		if (!*link)
			return FIT_SAME;
		**link = (struct replacement){.value = v, .json = json};
		link = &(*link)->next;
		added_bytes += json.size;
		removed_bytes += json_raw(p, v).size;
	}
	if (!first)
		return FIT_SAME;
	return rebuild(passing, container, first, json_raw(p, container).size + added_bytes - removed_bytes);
}

struct slice fit_map_text(struct passing *passing, json_ref string, struct slice text)
{
	if (slice_equal(json_string(passing->p, string), text))
		return FIT_SAME;
	return text.data ? fit_quote(passing->fit, text) : FIT_REMOVED;
}

struct slice fit_map_drop(struct passing *passing, json_ref member)
{
	enum json_type type = json_type(passing->p, member);

	if (type != JSON_NULL && type != JSON_FALSE)
		fit_note(passing->fit, json_key(passing->p, member));
	return FIT_REMOVED;
}

struct slice fit_map_add(struct passing *passing, json_ref object, struct slice mapped, struct slice member)
{
	struct slice rest = slice_after(mapped.data ? mapped : json_raw(passing->p, object), 1);

	if (json_type(passing->p, object) != JSON_OBJECT)
		return mapped;
	if (chat_is_blank(slice_of(rest.data, rest.size - 1)))
		return fit_join(passing->fit, SLICE("{"), member, SLICE("}"));
	return fit_join(passing->fit, fit_join(passing->fit, SLICE("{"), member, SLICE(",")), rest, SLICE_NONE);
}
