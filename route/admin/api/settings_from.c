#include "route/admin/api/settings_from.h"

#include "core/json_write.h"
#include "route/control/snapshot/snapshot.h"
#include "route/control/tenancy/stored_section.h"
#include "route/control/tenancy/tenant_index.h"
#include "route/settings/changes.h"

/* A section is named as a whole, unless the store can have its other fields. */
static struct slice name_of(const struct outline_part *part)
{
	struct slice section = slice_of(part->path, strcspn(part->path, "."));

	return section_named(section) < 0 ? section : slice_of_string(part->path);
}

static void print_written(
	const struct settings_outline *outline, const char *source, bool of_cluster, struct text *json)
{
	json_put_array(json, source);
	for (unsigned i = 0; i < outline->count; i++) {
		const struct outline_part *part = &outline->parts[i];
		const bool is_shared = outline->origin.file_lines && part->line > outline->origin.file_lines;

		if (is_shared == of_cluster && (i == 0 || !slice_equal(name_of(part), name_of(part - 1))))
			json_put_text(json, NULL, name_of(part));
	}
	text_char(json, ']');
}

static void print_stored_fields(const struct settings *settings, enum section section, struct text *json)
{
	const struct schema_field *row = section_row(section);

	for (unsigned i = 0; i < row->object->count; i++) {
		LOCAL_TEXT(path, 128);

		if (!(stored_section_fields_in_force(settings, section) >> i & 1))
			continue;
		text_append(&path, row->name, ".", row->object->fields[i].name);
		json_put_text(json, NULL, text_slice(&path));
	}
}

/* The walk passes only declared ones, so it is short however many are stored. */
static bool has_stored(const struct trie *tenants)
{
	for (const struct trie_entry *at = trie_first(tenants); at; at = trie_after(tenants, at->name))
		if (!((const struct tenant *)at->value)->declared)
			return true;
	return false;
}

static void print_stored(const struct snapshot *snapshot, struct text *json)
{
	static const char *const names[] = {[TENANT_KEY] = "keys",
		[TENANT_TEAM] = "teams",
		[TENANT_WORKSPACE] = "workspaces",
		[TENANT_TOKEN] = "admin_tokens",
		[TENANT_CONNECTION] = "connections",
		[TENANT_PROJECT] = "projects",
		[TENANT_PERSONAL_KEY] = "personal_keys",
		[TENANT_PERSON] = "people",
		[TENANT_SCIM_USER] = "scim_users",
		[TENANT_LINK] = "person_ids"};
	_Static_assert(countof(names) == TENANT_KINDS, "each kind needs a name");

	json_put_array(json, "store");
	for (enum tenant_kind kind = 0; kind < TENANT_KINDS; kind++)
		if (has_stored(&snapshot->keys->by_id[kind]))
			json_put_string(json, NULL, names[kind]);
	for (enum section section = 0; snapshot->base && section < SECTION_COUNT; section++)
		print_stored_fields(snapshot->settings, section, json);
	text_char(json, ']');
}

void settings_from_print(const struct snapshot *snapshot, struct text *json)
{
	const struct settings_outline *outline =
		settings_outline((snapshot->base ? snapshot->base : snapshot)->settings);

	json_put_object(json, "settings_from");
	print_written(outline, outline->origin.has_file ? "file" : "setup", false, json);
	print_written(outline, "cluster", true, json);
	print_stored(snapshot, json);
	if (outline->origin.ignores_edit)
		json_put_bool(json, "edit_ignored", true);
	text_char(json, '}');
}
