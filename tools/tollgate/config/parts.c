/* See parts.h. The text is cut between lines, and the parts are read again to prove that they mean the same. */
#include "tools/tollgate/config/parts.h"

#include "core/config_json.h"
#include "core/text.h"
#include "route/settings/meaning.h"
#include "route/settings/small_file.h"

bool parts_is_own(struct slice section, bool fixes_keys)
{
	return settings_section_is_own(section) || (fixes_keys && slice_equal(section, SLICE("keys")));
}

struct slice parts_join(struct slice own, struct slice shared, struct config_memory *memory)
{
	struct text text = config_text(memory, own.size + shared.size);

	text_append(&text, own, shared);
	return text_slice(&text);
}

/* An empty text counts as an empty map. NULL: it is no map. */
static const struct config_node *read_map(struct slice yaml, struct config_memory *memory)
{
	static const struct config_node empty = {.kind = CONFIG_MAP};
	const struct config_node *root;
	struct config_report errors;

	config_report_init(&errors, memory);
	root = config_parse(&(struct config_source){.yaml = yaml, .verbatim = true}, memory, &errors);
	return errors.count || (root && root->kind != CONFIG_MAP) ? NULL : root ? root : &empty;
}

/* Prints one part with a line for each section, whose value is JSON. */
static struct slice print_plain(const struct config_node *root, bool own, bool fixes_keys, struct config_memory *memory)
{
	struct slice lines = SLICE("");

	for (const struct config_entry *entry = root ? root->first : NULL; entry; entry = entry->next) {
		struct slice line;

		if (parts_is_own(entry->key->text, fixes_keys) != own)
			continue;
		line = parts_join(slice_of_string(config_print_json(entry->key, memory)), SLICE(": "), memory);
		line = parts_join(line, slice_of_string(config_print_json(entry->value, memory)), memory);
		lines = parts_join(lines, parts_join(line, SLICE("\n"), memory), memory);
	}
	return lines;
}

static bool is_marker(struct slice line)
{
	return slice_starts_with(line, SLICE("---")) || slice_starts_with(line, SLICE("...")) ||
	       slice_starts_with(line, SLICE("%"));
}

/* Comments and empty lines go with the section below them, and the last ones with the shared part. */
static bool cut_lines(struct config_parts *parts, struct slice rest, const struct config_entry *next, bool fixes_keys,
	struct config_memory *memory)
{
	struct text own = config_text(memory, rest.size + 1), shared = config_text(memory, rest.size + 1);
	struct text in_place = config_text(memory, rest.size + 1), comments = config_text(memory, rest.size + 1);
	struct text *part = &own;

	for (unsigned number = 1; rest.size; number++) {
		struct slice line = slice_cut(&rest, '\n');
		bool is_comment = !line.size || strchr("#\r", line.data[0]);

		if (next && next->key->line == number && next->key->column == 1) {
			part = parts_is_own(next->key->text, fixes_keys) ? &own : &shared;
			next = next->next;
		}
		if (!is_marker(line)) {
			text_add(&in_place, part == &own ? line : SLICE(""));
			text_append(&comments, line, "\n");
		}
		text_char(&in_place, '\n');
		if (!is_comment && !is_marker(line)) {
			text_add(part, text_slice(&comments));
			comments.size = 0;
		}
	}
	text_add(&shared, text_slice(&comments));
	parts->own = text_slice(&own);
	parts->shared = text_slice(&shared);
	parts->own_in_place = text_slice(&in_place);
	return !next;
}

bool parts_split(struct config_parts *parts, struct slice yaml, bool fixes_keys, struct config_memory *memory)
{
	const struct config_node *root = read_map(yaml, memory);

	if (!root)
		return false;
	parts->own_plain = print_plain(root, true, fixes_keys, memory);
	parts->shared_plain = print_plain(root, false, fixes_keys, memory);
	yaml = small_file_without_mark(yaml);
	if (!cut_lines(parts, yaml, root->first, fixes_keys, memory) ||
		!slice_equal(print_plain(read_map(parts->own, memory), true, fixes_keys, memory), parts->own_plain) ||
		!slice_equal(
			print_plain(read_map(parts->shared, memory), false, fixes_keys, memory), parts->shared_plain)) {
		parts->own = parts->own_in_place = parts->own_plain;
		parts->shared = parts->shared_plain;
	}
	return !memory->failed;
}

struct slice parts_read_shared(
	const struct config_parts *parts, struct slice shared, bool fixes_keys, struct config_memory *memory)
{
	const struct config_node *root = read_map(parts_join(parts->own_in_place, shared, memory), memory);

	if (!root || !slice_equal(print_plain(root, true, fixes_keys, memory), parts->own_plain))
		return SLICE_NONE;
	return print_plain(root, false, fixes_keys, memory);
}
