/*
 * Treats what a service has found in the pieces of a request as personal data. Findings come in any order, and overlap
 * within a piece and between two. So they are first marked: a text has a byte for each of its own, which holds the
 * entity's number from 1. A run of marked bytes is one value.
 */
#include "route/content/guardrails/hook_check.h"

#include "core/glob.h"
#include "route/content/guardrails/personal.h"

#include <ctype.h>

enum { REPEATED_BYTES_MIN = 3, REPEATED_BYTES_MAX = 63 };

/* The values that were found, each with its mark. */
struct values {
	struct placeholders marks;
	uint64_t sizes[256]; /* by a value's first byte, a bit for each size */
};

void hook_findings_pack(struct packer *findings, size_t begin, size_t end, unsigned entity)
{
	pack_varint(findings, begin);
	pack_varint(findings, end);
	pack_u8(findings, (uint8_t)entity);
}

/* ---- marks ---- */

/* A finding within another, such as the URL in an email address, changes nothing. */
static void mark(struct guard *guard, struct hook_text *text, size_t begin, size_t end, uint8_t with)
{
	if (!text->marks)
		text->marks = guard_alloc(guard, text->text.size + 1);
	if (text->marks && memchr(text->marks + begin, 0, end - begin))
		memset(text->marks + begin, with, end - begin);
}

/* The memory may have mixed the parts of two replies, so the bounds are checked again. */
static void mark_findings(struct hook_check *check, const struct hook_piece *piece)
{
	const size_t offset = (size_t)(piece->bytes.data - piece->text->text.data);

	for (struct unpacker u = unpacker_over(piece->result); unpack_has_more(&u);) {
		const size_t begin = unpack_varint(&u), end = unpack_varint(&u);
		const uint8_t entity = unpack_u8(&u);

		if (begin < end && end <= piece->bytes.size && entity < check->texts.hook->service.entities.count)
			mark(check->texts.editor.guard, piece->text, offset + begin, offset + end, entity + 1);
	}
}

/* Of an escape in JSON, with both halves of a surrogate pair; or else 1. The text is padded with zeros. */
static size_t unit_bytes(const struct hook_text *text, size_t at)
{
	const char *bytes = text->text.data + at;
	size_t size = 1;

	if (bytes[0] == '\\' && (text->traits & TEXT_JSON))
		size = bytes[1] != 'u' ? 2 : (bytes[2] | 0x20) == 'd' && bytes[3] >= '8' && bytes[6] == '\\' ? 12 : 6;
	return size < text->text.size - at ? size : text->text.size - at;
}

/* Of what an earlier search has put in the place of a value; or else 0. */
static size_t substitute_bytes(const struct guard *guard, const char *bytes)
{
	const size_t size =
		bytes[0] == '<' || bytes[0] == '[' ? strspn(bytes + 1, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") + 2 : 0;
	const struct slice name = slice_of(bytes, size);

	if (size &&
		(glob_match("?REDACTED_*]", name) || placeholder_find(&guard->placeholders, PLACEHOLDER_NAME, name)))
		return size;
	return 0;
}

/* No value has a part of an escape, or of a placeholder, which could not be restored from within another. */
static void align_marks(const struct guard *guard, struct hook_text *text)
{
	for (size_t at = 0, size; at < text->text.size; at += size) {
		const size_t taken_bytes = substitute_bytes(guard, text->text.data + at);

		size = taken_bytes ? taken_bytes : unit_bytes(text, at);
		if (size > 1)
			memset(text->marks + at, taken_bytes ? 0 : text->marks[at + size - 1], size);
	}
}

static bool is_allowed(const struct pii_rules *rules, struct slice value)
{
	for (unsigned list = 0; list < rules->allowed_count; list++)
		for (unsigned i = 0; i < rules->allowed[list]->count; i++)
			if (glob_match(rules->allowed[list]->list[i], value))
				return true;
	return false;
}

/* Finds the first value behind `match`. False: there is none. */
static bool next_value(const struct guard *guard, const struct hook_text *text, struct pii_match *match)
{
	for (uint32_t at = match->end; text->marks && at < text->text.size; at++) {
		if (!text->marks[at])
			continue;
		*match = (struct pii_match){.begin = at, .kind = PERSONAL_KIND_FOUND, .pattern = text->marks[at] - 1};
		while (text->marks[at])
			at++;
		match->end = at;
		if (!is_allowed(&guard->policy.rules, slice_of(text->text.data + match->begin, at - match->begin)))
			return true;
	}
	return false;
}

/* ---- A service finds a name by the words around it, so it may miss it where a response or a tool repeats it. ---- */

static void list_values(struct guard *guard, const struct hook_text *text, struct values *values)
{
	for (struct pii_match match = {0}; next_value(guard, text, &match);) {
		const struct slice value = slice_of(text->text.data + match.begin, match.end - match.begin);

		if (value.size < REPEATED_BYTES_MIN || value.size > REPEATED_BYTES_MAX ||
			placeholder_find(&values->marks, PLACEHOLDER_NAME, value))
			continue;
		values->sizes[(uint8_t)value.data[0]] |= UINT64_C(1) << value.size;
		if (!placeholder_add(&values->marks, value, slice_of(text->marks + match.begin, 1)))
			guard_refuse(guard, api_error_no_memory());
	}
}

static bool is_in_word(const char *at)
{
	return isalnum((unsigned char)at[0]) && isalnum((unsigned char)at[1]);
}

static void mark_repeats(struct guard *guard, struct hook_text *text, const struct values *values)
{
	const char *bytes = text->text.data;

	for (size_t at = 0; at < text->text.size; at += unit_bytes(text, at)) {
		for (uint64_t sizes = values->sizes[(uint8_t)bytes[at]]; sizes; sizes &= sizes - 1) {
			const struct slice value = slice_of(bytes + at, (size_t)__builtin_ctzll(sizes));
			const size_t end = at + value.size;
			const struct placeholder *known =
				end <= text->text.size && !is_in_word(bytes + end - 1)
					? placeholder_find(&values->marks, PLACEHOLDER_NAME, value)
					: NULL;

			if (known)
				mark(guard, text, at, end, (uint8_t)known->text[PLACEHOLDER_VALUE].data[0]);
		}
		while (is_in_word(bytes + at))
			at++;
	}
}

/* ---- the policy's action ---- */

/* False: the text has no value. */
static bool treat_values(struct hook_check *check, struct hook_text *text)
{
	const struct hook_settings *hook = check->texts.hook;
	struct guard *guard = check->texts.editor.guard;
	struct text matches = {0};
	struct slice hidden;

	for (struct pii_match match = {0}; next_value(guard, text, &match);) {
		hook_check_add_category(check, slice_of_string(hook->service.entities.list[match.pattern]));
		guard_add(guard, &matches, slice_of(&match, sizeof(match)));
	}
	if (!matches.size || hook->only_flags)
		return matches.size;
	guard->found_types = hook->service.types;
	hidden = personal_hide_found(guard, text_slice(&text->text), text->traits,
		(struct pii_found){.matches = (const void *)matches.data,
			.count = matches.size / sizeof(struct pii_match),
			.decided = text->text.size});
	text->replacement = guard_allocated(guard, arena_copy(guard->arena, hidden));
	if (guard->policy.action == GUARD_REDACT && !slice_equal(hidden, text_slice(&text->text)) &&
		!placeholder_add(&guard->redacted, text_slice(&text->text), hidden))
		guard_refuse(guard, api_error_no_memory());
	check->changes = true;
	return true;
}

/* The system's texts go first: the turns grow, and numbers must stay stable so that providers' caches stay valid. */
enum hook_verdict hook_findings_apply(struct hook_check *check)
{
	static const enum hook_verdict verdicts[] = {[GUARD_REDACT] = HOOK_REPLACES,
		[GUARD_BLOCK] = HOOK_DENIES,
		[GUARD_FLAG] = HOOK_ALLOWS,
		[GUARD_MASK] = HOOK_REPLACES};
	struct guard *guard = check->texts.editor.guard;
	struct values values = {.marks = {.arena = guard->arena, .seed = guard->placeholders.seed}};
	bool has_values = false;

	for (const struct hook_piece *piece = check->pieces; piece; piece = piece->next)
		mark_findings(check, piece);
	for (struct hook_text *text = check->texts.first; text; text = text->next) {
		if (text->marks)
			align_marks(guard, text);
		list_values(guard, text, &values);
	}
	for (unsigned pass = 0; pass < 2; pass++) {
		for (struct hook_text *text = check->texts.first; text && !guard_refuses(guard); text = text->next) {
			if (text->is_signed || (text->roles & ROLE_SYSTEM ? 0u : 1u) != pass)
				continue;
			if (values.marks.count)
				mark_repeats(guard, text, &values);
			if (text->marks)
				align_marks(guard, text);
			has_values |= treat_values(check, text);
		}
	}
	return has_values ? verdicts[guard->policy.action] : HOOK_ALLOWS;
}

/* A second service may have redacted more. */
static struct slice redact_again(struct guard_editor *editor, const struct piece *piece)
{
	struct slice text = piece->bytes;

	for (const struct placeholder *done;
		(done = placeholder_find(&editor->guard->redacted, PLACEHOLDER_NAME, text));)
		text = done->text[PLACEHOLDER_VALUE];
	return text;
}

struct slice hook_findings_redact_copy(struct guard *guard, const struct json_parser *copy)
{
	struct guard_editor editor = {.guard = guard, .edit = redact_again, .wants_roles = true, .sees_results = true};

	return edit_document(&editor, copy);
}
