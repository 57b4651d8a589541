#include "route/content/guardrails/pii_editor.h"

#include "proto/pii/stream.h"
#include "route/content/guardrails/findings.h"

#include <errno.h>

struct text_state {
	struct pii_stream stream;
	struct json_position position;
};

struct edit {
	struct pii_editor *editor;
	struct guard *guard;
	struct json_position *position;
	unsigned traits;
};

static struct slice follow(struct edit *edit, struct slice bytes)
{
	if (edit->traits & TEXT_JSON)
		json_position_advance(edit->position, bytes);
	return bytes;
}

static void keep(struct edit *edit, struct slice bytes)
{
	guard_add(edit->guard, &edit->guard->edited, follow(edit, bytes));
}

static void add_escaped(struct guard *guard, struct slice string)
{
	struct text *out = &guard->edited;
	size_t quote = out->size;

	guard_add_quoted(guard, out, string);
	if (guard_refuses(guard))
		return;
	out->size -= 2;
	memmove(out->data + quote, out->data + quote + 1, out->size - quote);
}

static bool is_in_number(char c)
{
	return c && strchr("0123456789+-.eE", c);
}

/* In JSON a number becomes a string. Digits that are only a part of a number become a 1, which keeps it a number. */
static void replace_value(struct edit *edit, const struct pii_match *match, struct slice value, char next)
{
	struct slice with = edit->editor->substitute(edit->editor, match, value, edit->traits);
	const struct json_position *position = edit->position;
	struct guard *guard = edit->guard;

	if (!with.data)
		keep(edit, value);
	else if (position->in_string)
		add_escaped(guard, with);
	else if (position->depth <= 0 || match->kind == PII_KIND_PLACEHOLDER)
		guard_add(guard, &guard->edited, with);
	else if (match->kind != PII_KIND_API_KEY && (is_in_number(position->previous) || is_in_number(next)))
		keep(edit, SLICE("1"));
	else
		guard_add_quoted(guard, &guard->edited, with);
}

/* Returns the length of the rest of the JSON string, or of the unquoted word, at the start of `bytes`. */
static size_t token_bytes(const struct json_position *position, struct slice bytes)
{
	const char *ends = position->in_string ? "\"" : "\"{}[]:, \t\r\n";
	size_t size = 0;

	while (size < bytes.size && !strchr(ends, bytes.data[size]))
		size += bytes.data[size] == '\\' && size + 1 < bytes.size ? 2 : 1;
	return size;
}

static bool is_in_literal(struct slice word)
{
	return memmem("true false null", strlen("true false null"), word.data, word.size);
}

/* A match may span JSON structure, which must be kept. If it continues a token, that token was already replaced. */
static void replace_match(struct edit *edit, const struct pii_match *match, struct slice value, char next)
{
	if (match->continues)
		value = slice_after(value, edit->position->depth > 0 ? token_bytes(edit->position, value) : value.size);
	while (value.size) {
		bool in_json = edit->position->depth > 0;
		struct slice token = slice_of(value.data, in_json ? token_bytes(edit->position, value) : value.size);

		if (!token.size || (in_json && !edit->position->in_string && is_in_literal(token))) {
			token.size = 1;
			keep(edit, token);
		} else {
			replace_value(edit, match, token, token.size < value.size ? value.data[token.size] : next);
		}
		value = slice_after(value, token.size);
	}
}

static struct slice write_release(struct edit *edit, const struct pii_release *release, size_t known_bytes)
{
	const char *bytes = release->bytes;
	size_t at = release->from;

	edit->guard->edited.size = 0;
	guard_reserve(edit->guard, &edit->guard->edited, known_bytes + known_bytes / 8);
	for (size_t i = 0; i < release->found.count && !guard_refuses(edit->guard); i++) {
		const struct pii_match *match = &release->found.matches[i];

		keep(edit, slice_of(bytes + at, match->begin - at));
		at = match->end;
		replace_match(edit, match, slice_of(bytes + match->begin, at - match->begin),
			at < known_bytes ? bytes[at] : '\0');
	}
	keep(edit, slice_of(bytes + at, release->found.decided - at));
	return text_slice(&edit->guard->edited);
}

static void refuse_search(struct guard *guard, int err)
{
	if (err == -E2BIG)
		guard_block(guard, "size",
			"The custom patterns of a guardrail match this text too often to be checked. Ask your admin to "
			"narrow pii_custom.",
			SLICE_NONE, "");
	else
		guard_refuse(guard, api_error_no_memory());
}

static struct slice edit_whole(struct edit *edit, struct slice text)
{
	struct pii_editor *editor = edit->editor;
	struct pii_release release = {.bytes = text.data};
	int err = editor->findings ? findings_find(editor->findings, text, &release.found)
				   : pii_find(&edit->guard->tools->scanner, &editor->rules,
					     (struct pii_text){.bytes = text}, &release.found);

	if (err < 0)
		refuse_search(edit->guard, err);
	return release.found.count ? write_release(edit, &release, text.size) : text;
}

static struct slice edit_piece(struct edit *edit, const struct piece *piece)
{
	struct guard *guard = edit->guard;
	struct text_state *state = *piece->state ? *piece->state : guard_alloc(guard, sizeof(*state));
	struct pii_release release;
	int err = state ? pii_stream_add(&state->stream, guard->arena, &guard->tools->scanner, &edit->editor->rules,
				  piece->bytes, piece->last, &release)
			: -ENOMEM;

	*piece->state = state;
	if (err < 0) {
		refuse_search(guard, err);
		return piece->bytes;
	}
	edit->editor->held_bytes += piece->bytes.size - (release.found.decided - release.from);
	edit->position = &state->position;
	if (!release.found.count)
		return follow(edit, slice_of(release.bytes + release.from, release.found.decided - release.from));
	return write_release(edit, &release, state->stream.window.size);
}

struct slice pii_editor_edit(struct guard_editor *editor, const struct piece *piece)
{
	struct json_position position = {.depth = piece->traits & TEXT_IN_JSON ? 1 : 0};
	struct edit edit = {(struct pii_editor *)editor, editor->guard, &position, piece->traits};

	edit.editor->piece = piece;
	if (edit.editor->of_answer && edit.guard->answer_is_json && (piece->traits & TEXT_PROSE))
		edit.traits |= TEXT_JSON;
	return piece->state ? edit_piece(&edit, piece) : edit_whole(&edit, piece->bytes);
}

struct slice pii_editor_replace(struct pii_editor *editor, const struct piece *piece, struct pii_found found)
{
	struct json_position position = {.depth = piece->traits & TEXT_IN_JSON ? 1 : 0};
	struct edit edit = {editor, editor->editor.guard, &position, piece->traits};
	const struct pii_release release = {.bytes = piece->bytes.data, .found = found};

	editor->piece = piece;
	return write_release(&edit, &release, piece->bytes.size);
}
