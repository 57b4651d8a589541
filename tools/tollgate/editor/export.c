/* GET /admin/export: the stored workspaces and teams as YAML for the file, written by their tables of settings. */
#include "tools/tollgate/editor/edit.h"

#include "core/json_write.h"
#include "store/receipt_block.h"
#include "tools/tollgate/config/effects.h"
#include "tools/tollgate/config/encrypted.h"
#include "tools/tollgate/config/in_force.h"
#include "tools/tollgate/config/setting.h"

#include <ctype.h>
#include <stdio.h>

enum { FIRST_BYTES = 64 << 10, NAME_BYTES = 256, INDENT = 2, SUFFIX_BYTES = 4, ESCAPED_BYTES = 6, FRAME_BYTES = 64 };

struct export_job {
	struct text yaml, variables, warnings;
	struct setting_scratch scratch;
	const struct tenant *tenant;
	bool begins_item; /* the next line gets the dash of a list's item */
	bool has_carried;
};

/* ---- values ---- */

/* Returns the character at the start of `text` if YAML or a terminal would not take it as it is; otherwise 0. */
static unsigned special_character(struct slice text, size_t bytes)
{
	const unsigned char *at = (const unsigned char *)text.data;
	unsigned code = bytes == 1 ? at[0] : at[0] & 0xffu >> (bytes + 1);

	for (size_t i = 1; i < bytes; i++)
		code = code << 6 | (at[i] & 0x3fu);
	if ((code >= 0x7f && code <= 0x9f) || (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069))
		return code;
	return code == 0xfeff || code == 0xfffe || code == 0xffff ? code : 0;
}

/* JSON is YAML. But a team's admin may have written this text, so it must not become a variable or an encrypted secret.
 */
static void write_json(struct text *yaml, struct slice json, bool is_value)
{
	for (size_t bytes; json.size; json = slice_after(json, bytes)) {
		size_t utf8_bytes = text_utf8_bytes(json.data, json.size);

		bytes = utf8_bytes ? utf8_bytes : 1;
		if (is_value && slice_starts_with(json, SLICE("${")))
			text_char(yaml, '$');
		if (slice_starts_with(json, SLICE(ENCRYPTED_PREFIX))) {
			bytes = strlen(ENCRYPTED_PREFIX);
			text_append(yaml, slice_of(json.data, bytes - 1), "\\u003a");
		} else if (special_character(json, bytes)) {
			text_format(yaml, "\\u%04x", special_character(json, bytes));
		} else {
			text_add(yaml, slice_of(json.data, bytes));
		}
	}
}

static void write_string(struct export_job *job, const char *string, bool is_value)
{
	struct text json = text_over(job->scratch.one.data, job->scratch.one.capacity);

	text_json(&json, slice_of_string(string));
	write_json(&job->yaml, text_slice(&json), is_value);
}

/* Ids such as "a-b" and "A.b" would give the same name, so any but the usual form adds its hash. */
static void name_variable(const struct tenant *tenant, const char *path, struct text *name)
{
	const struct hash hash = hash_of(slice_of_string(tenant->id));

	text_format(name, "%s_%s%s", tenant_shapes[tenant->kind].name, tenant->id, path);
	if (tenant->id[strspn(tenant->id, "abcdefghijklmnopqrstuvwxyz0123456789-")]) {
		text_char(name, '_');
		text_hex(name, hash.bytes, SUFFIX_BYTES);
	}
	for (char *at = name->data; at < name->data + name->size; at++)
		*at = isalnum((unsigned char)*at) ? (char)toupper((unsigned char)*at) : '_';
}

/* A shell and systemd read a value in double quotes alike. */
static void write_variable(struct export_job *job, const char *path, const char *value)
{
	LOCAL_TEXT(name, NAME_BYTES);

	name_variable(job->tenant, path, &name);
	text_append(&job->yaml, "\"${", text_slice(&name), "}\"");
	text_append(&job->variables, text_slice(&name), "=\"");
	for (; *value; value++)
		text_append(&job->variables, strchr("\"\\$`", *value) ? "\\" : "", slice_of(value, 1));
	text_literal(&job->variables, "\"\n");
}

/* ---- maps and lists ---- */

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the tables */
static bool is_needed(struct export_job *job, struct setting setting)
{
	const struct schema_field *field = setting.field;

	if (field->file_only)
		return false;
	if (!setting_has_members(setting))
		return !setting_is_unset(setting, &job->scratch);
	for (unsigned i = 0; i < field->object->count; i++)
		if (is_needed(job, (struct setting){&field->object->fields[i], setting.base + field->offset}))
			return true;
	return false;
}

static void begin_line(struct export_job *job, int indent)
{
	text_format(&job->yaml, "\n%*s", indent, job->begins_item ? "- " : "");
	job->begins_item = false;
}

static void write_pairs(struct export_job *job, struct setting setting, int indent)
{
	const struct named_value *pairs =
		*(struct named_value *const *)(const void *)(setting.base + setting.field->offset);

	for (unsigned i = 0; i < setting_item_count(setting); i++) {
		begin_line(job, indent);
		write_string(job, pairs[i].name, false);
		text_literal(&job->yaml, ": ");
		write_string(job, pairs[i].value, true);
	}
}

static void write_members(
	struct export_job *job, const struct schema *schema, const char *base, const char *path, int indent);

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the tables */
static void write_value(struct export_job *job, struct setting setting, const char *path, int indent)
{
	const struct schema_field *field = setting.field;
	const void *place = setting.base + field->offset;
	char inner[2 * NAME_BYTES];

	if (setting_has_members(setting)) {
		write_members(job, field->object, place, path, indent + INDENT);
	} else if (field->type == SCHEMA_LIST) {
		for (unsigned i = 0; i < setting_item_count(setting); i++) {
			snprintf(inner, sizeof(inner), "%s_%u", path, i);
			job->begins_item = true;
			write_members(job, field->object, setting_item(setting, i), inner, indent + 2 * INDENT);
		}
	} else if (field->type == SCHEMA_PAIRS && !field->secret) {
		write_pairs(job, setting, indent + INDENT);
	} else if (field->type == SCHEMA_STRING && (field->variable_at || field->secret)) {
		text_char(&job->yaml, ' ');
		write_variable(job, path, *(char *const *)place);
	} else {
		text_char(&job->yaml, ' ');
		write_json(&job->yaml, setting_print(setting, &job->scratch.one), true);
	}
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the tables */
static void write_members(
	struct export_job *job, const struct schema *schema, const char *base, const char *path, int indent)
{
	for (unsigned i = 0; i < schema->count; i++) {
		const struct setting setting = {&schema->fields[i], base};
		char inner[NAME_BYTES] = "";
		struct text name = text_over(inner, sizeof(inner) - 1);

		if (!is_needed(job, setting))
			continue;
		begin_line(job, indent);
		text_append(&job->yaml, setting.field->name, ":");
		text_append(&name, path, "_", setting.field->name);
		write_value(job, setting, inner, indent);
	}
}

/* What the file already declares is left out, so that the text can be added to the file. */
static void write_section(struct export_job *job, const struct in_force *in_force, enum tenant_kind kind)
{
	const struct trie *all = &in_force->version.tenants->by_id[kind];
	size_t begin = job->yaml.size;

	for (const struct trie_entry *at = trie_first(all); at; at = trie_after(all, at->name)) {
		job->tenant = at->value;
		if (job->tenant->declared)
			continue;
		if (job->yaml.size == begin)
			text_append(&job->yaml, tenant_shapes[kind].name, "s:");
		job->begins_item = true;
		write_members(job, tenant_shapes[kind].schema, (const char *)&job->tenant->item, "", 2 * INDENT);
	}
	if (job->yaml.size > begin)
		text_char(&job->yaml, '\n');
}

/* A second entry with the same id would make the file invalid, so these are comments. */
static void write_carried(void *context, const char *path, struct slice, struct slice value)
{
	struct export_job *job = context;

	if (!job->has_carried)
		text_literal(&job->yaml,
			"# The file omits these stored values, which are in force. Add them to its entries:\n");
	job->has_carried = true;
	text_append(&job->yaml, "#   ", path, ": ");
	write_json(&job->yaml, value, true);
	text_char(&job->yaml, '\n');
}

/* ---- the response ---- */

static void add_warning(void *json, const char *line)
{
	json_put_string(json, NULL, line);
}

/* False: something did not fit. */
static bool write_all(struct export_job *job, const struct in_force *in_force, bool wants_variables)
{
	write_section(job, in_force, TENANT_WORKSPACE);
	write_section(job, in_force, TENANT_TEAM);
	job->has_carried = false;
	if (!effects_tell_carried(in_force, (struct effects_reader){write_carried, nullptr, job}, job->scratch.memory))
		return false;
	text_char(&job->warnings, '[');
	if (!wants_variables)
		in_force_warn_of_tokens(in_force, NULL, add_warning, &job->warnings);
	if (job->variables.size)
		add_warning(&job->warnings,
			wants_variables
				? "check these URLs, because those of the file may reach private addresses"
				: "the gateway's environment needs the variables that `tollgate export --variables` prints");
	text_char(&job->warnings, ']');
	return !job->yaml.full && !job->variables.full && !job->warnings.full;
}

static void answer(struct edit *edit, const struct in_force *in_force)
{
	bool wants_variables = reload_job_order(edit->job)->task == TASK_EXPORT_VARIABLES;
	struct export_job job = {.scratch = setting_scratch_make(&edit->memory)};
	struct slice text;
	struct text json;

	for (size_t bytes = FIRST_BYTES; !edit->memory.failed; bytes *= 4) {
		job.yaml = edit_text(edit, bytes);
		job.variables = edit_text(edit, bytes);
		job.warnings = edit_text(edit, bytes);
		if (!edit->memory.failed && write_all(&job, in_force, wants_variables))
			break;
	}
	text = text_slice(wants_variables ? &job.variables : &job.yaml);
	json = edit_text(edit, FRAME_BYTES + ESCAPED_BYTES * text.size + job.warnings.size);
	text_append(&json, "{\"text\":", QUOTED(text), ",\"warnings\":", text_slice(&job.warnings), "}\n");
	edit_answer(edit, &json);
}

void export_stored(struct edit *edit)
{
	struct tenant_tables stored = in_force_fetch_stored(edit->editor->node);
	struct in_force in_force;

	if (in_force_make(&in_force, node_settings(edit->editor->node), &stored))
		answer(edit, &in_force);
	else
		reload_job_answer(edit->job, SLICE_NONE);
	in_force_fini(&in_force);
	tenant_tables_fini(&stored);
}
