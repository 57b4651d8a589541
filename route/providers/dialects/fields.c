/* Edits of what passes between a client and a provider that speak the same dialect, but for some fields. */
#include "route/providers/dialects/dialect.h"

#include "core/arena_text.h"

/* Between two names; the end is "..." when they do not fit. */
static void note(struct text *dropped, struct slice name)
{
	enum { REST_BYTES = 4 };

	if (dropped->capacity - dropped->size < name.size + 1 + REST_BYTES)
		return;
	if (dropped->size)
		text_char(dropped, ',');
	text_add(dropped, name);
}

/* What means nothing, or what a provider does unasked, is no loss. */
static bool is_said(const struct json_parser *p, json_ref value)
{
	return json_type(p, value) != JSON_NULL && json_type(p, value) != JSON_FALSE;
}

static void drop(
	const struct json_parser *p, json_ref object, json_ref value, struct json_edits *edits, struct text *dropped)
{
	if (is_said(p, value))
		note(dropped, json_key(p, value));
	json_remove(edits, p, object, value);
}

static int make_list(const struct json_parser *p, json_ref value, struct arena *arena, struct json_edits *edits)
{
	struct slice raw = json_raw(p, value);
	struct text list;

	if (json_type(p, value) != JSON_STRING)
		return 0;
	list = text_over(arena_alloc(arena, raw.size + 2), raw.size + 2);
	if (!list.data)
		return -ENOMEM;
	text_append(&list, "[", raw, "]");
	json_replace(edits, p, value, text_slice(&list));
	return 0;
}

static int rename(const struct dialect_field *field, const struct json_parser *p, json_ref value, struct arena *arena,
	struct json_edits *edits)
{
	struct slice key;

	if (json_member(p, 0, field->to) != JSON_NONE) { /* said under both names: the provider's own stands */
		json_remove(edits, p, 0, value);
		return 0;
	}
	key = arena_quote(arena, field->to);
	if (!key.data)
		return -ENOMEM;
	json_rename(edits, p, value, key);
	return 0;
}

static int edit_field(const struct dialect_field *field, const struct json_parser *p, json_ref value,
	struct arena *arena, struct json_edits *edits, struct text *dropped)
{
	switch (field->rule) {
	case DIALECT_FIELD_DROPPED:
		drop(p, 0, value, edits, dropped);
		return 0;
	case DIALECT_FIELD_RENAMED:
		return rename(field, p, value, arena, edits);
	case DIALECT_FIELD_LISTED:
		return make_list(p, value, arena, edits);
	}
	return 0;
}

int dialect_edit_fields(const struct dialect_field *fields, enum api api, const struct json_parser *p,
	struct arena *arena, struct json_edits *edits, struct text *dropped)
{
	int err = 0;

	for (; fields && fields->name.size && !err; fields++) {
		json_ref value;

		if (!(fields->apis & 1u << api))
			continue;
		value = json_member(p, 0, fields->name);
		if (value != JSON_NONE)
			err = edit_field(fields, p, value, arena, edits, dropped);
	}
	return err;
}

/* ---- reasons ------------------------------------------------------------------------------------------------ */

struct slice dialect_finish(const struct dialect *dialect, struct slice theirs)
{
	for (const struct dialect_finish *f = dialect->finishes; f && f->theirs.size; f++)
		if (slice_equal(f->theirs, theirs))
			return f->ours;
	return theirs;
}

/* OpenAI's reasons, quoted as edits need them. */
static struct slice quoted(struct slice ours)
{
	static const struct slice words[] = {
		{"\"stop\"", 6}, {"\"length\"", 8}, {"\"tool_calls\"", 12}, {"\"content_filter\"", 16}};

	for (size_t i = 1; i < sizeof(words) / sizeof(words[0]); i++)
		if (slice_equal(slice_of(words[i].data + 1, words[i].size - 2), ours))
			return words[i];
	return words[0];
}

void dialect_edit_finish(const struct dialect *dialect, const struct json_parser *p, struct json_edits *edits)
{
	json_ref choices = dialect->finishes ? json_member(p, 0, SLICE("choices")) : JSON_NONE;

	for (json_ref c = chat_first(p, choices); c != JSON_NONE; c = json_next(p, c)) {
		json_ref value = json_type(p, c) == JSON_OBJECT ? json_member(p, c, SLICE("finish_reason")) : JSON_NONE;
		struct slice theirs, ours;

		if (value == JSON_NONE || json_type(p, value) != JSON_STRING)
			continue;
		theirs = json_string(p, value);
		ours = dialect_finish(dialect, theirs);
		if (!slice_equal(theirs, ours))
			json_replace(edits, p, value, quoted(ours));
	}
}
