#include "route/control/tenancy/stored_section.h"

#include "core/config_json.h"
#include "route/settings/guardrails.h"

#include <stdatomic.h>
#include <stdlib.h>

enum { MEMORY_BYTES_MAX = 16 << 20 }; /* twice a draft's limit, so that what was stored can be read again */

struct stored_section {
	_Atomic uint32_t references;
	struct config_memory memory;
	enum section section;
	uint32_t given; /* one bit per row of the schema */
	const char *json;
	const struct outdated_value *outdated;
	struct unknown_settings unknown;
	struct settings values; /* only the `given` rows are filled in */
};

static void read_values(struct stored_section *stored, const struct config_node *tree, struct outdated_reading reading)
{
	const struct json_config *document = reading.document;
	struct config_report warnings;
	struct schema_walk walk = {.memory = &stored->memory,
		.errors = document->report,
		.warnings = &warnings,
		.typed = true,
		.stored = reading.is_row,
		.may_keep = json_config_may_keep,
		.context = &reading};
	struct schema_field fields[SECTION_FIELDS_MAX];
	const struct schema_field *row = section_row(stored->section);
	void *target = (char *)&stored->values + row->offset;
	struct schema schema = {.fields = fields};

	reading.memory = &stored->memory;
	config_report_init(&warnings, document->memory);
	for (unsigned i = 0; i < row->object->count; i++) {
		const struct schema_field *field = &row->object->fields[i];

		if (!section_field_may_change(stored->section, i))
			continue;
		fields[schema.count++] = *field;
		if (!config_is_null(config_member(tree, field->name)))
			stored->given |= UINT32_C(1) << i;
	}
	schema_read(&walk, &schema, tree, tree, target);
	if (row->finish)
		row->finish(&walk, tree, target);
	stored->outdated = reading.found;
}

/* A section is stored as it was written, and release 0.7.0 reads null where it cannot read `auto`. */
/* NOLINTNEXTLINE(misc-no-recursion): as deep as the schema */
static void replace_auto(const struct schema *schema, const struct config_node *map)
{
	for (struct config_entry *entry = map->kind == CONFIG_MAP ? map->first : NULL; entry; entry = entry->next) {
		const struct schema_field *field = schema_find(schema, entry->key->text);

		if (field && field->type == SCHEMA_OBJECT) {
			replace_auto(field->object, entry->value);
		} else if (field && schema_says_auto(field, entry->value)) {
			entry->value->text = SLICE("null");
			entry->value->plain = true;
		}
	}
}

static struct stored_section *read_section(
	enum section section, const struct config_node *tree, struct outdated_reading reading)
{
	struct stored_section *stored = calloc(1, sizeof(*stored));

	if (!stored)
		return NULL;
	stored->references = 1;
	stored->section = section;
	config_memory_init(&stored->memory, MEMORY_BYTES_MAX);
	read_values(stored, tree, reading);
	replace_auto(section_row(section)->object, tree);
	stored->json = config_print_json(tree, &stored->memory);
	if (stored->memory.failed)
		stored_section_give(&stored);
	return stored;
}

struct stored_section *stored_section_read(enum section section, const struct config_node *tree,
	struct json_config *document, const struct stored_section *before)
{
	struct stored_section *stored = read_section(section, tree,
		(struct outdated_reading){.document = document, .before = before ? before->outdated : NULL});

	if (stored && before)
		stored->unknown = before->unknown;
	return stored;
}

bool stored_section_has_unknown(const struct stored_section *stored)
{
	return stored && stored->unknown.any;
}

struct slice stored_section_row_of(const struct stored_section *stored)
{
	return stored ? slice_of_string(stored->json) : SLICE("{}");
}

/*
 * Reads a stored section, or returns NULL. A section concerns every call, so one with a critical unknown setting cannot
 * be put out of use, and is unreadable.
 */
static struct stored_section *read_row(
	enum section section, struct json_parser *json, struct slice row, struct text *why)
{
	struct json_config *document = calloc(1, sizeof(*document));
	struct stored_section *stored = NULL;
	struct unknown_settings unknown = {0};
	struct config_node *tree;
	struct config_memory scratch;
	struct config_report report;

	if (!document)
		return NULL;
	config_memory_init(&scratch, MEMORY_BYTES_MAX);
	config_report_init(&report, &scratch);
	document->memory = &scratch;
	document->report = &report;
	tree = json_config_parse(document, json, row);
	if (tree)
		unknown_settings_take(&unknown, section_row(section)->object, tree, document);
	if (tree && !unknown.critical)
		stored = read_section(section, tree, (struct outdated_reading){.document = document, .is_row = true});
	if (report.count || scratch.failed)
		stored_section_give(&stored);
	if (stored) {
		stored->unknown = unknown;
		guardrails_compile_later(&stored->values.guardrails);
	} else if (why && unknown.critical) {
		text_format(why, "only a newer tollgate can enforce its setting %s", unknown.path);
	} else {
		json_config_explain(document, why);
	}
	config_memory_fini(&scratch);
	free(document);
	return stored;
}

struct stored_section *stored_section_read_row(enum section section, struct json_parser *json, struct slice row)
{
	return read_row(section, json, row, NULL);
}

void stored_section_explain_row(enum section section, struct json_parser *json, struct slice row, struct text *why)
{
	struct stored_section *stored = read_row(section, json, row, why);

	stored_section_give(&stored);
}

void stored_section_warn(const struct stored_section *stored, struct log_writer *log, struct trie *told)
{
	struct slice name;

	if (!stored)
		return;
	name = slice_of_string(section_row(stored->section)->name);
	outdated_warn(log, "section", name, stored->outdated);
	unknown_settings_warn(&stored->unknown, log, told, "section", name);
}

void stored_section_apply(const struct stored_section *stored, struct settings *settings)
{
	if (stored)
		section_copy_undeclared(stored->section, stored->given, &stored->values, settings);
}

uint32_t stored_section_fields(const struct stored_section *stored)
{
	return stored ? stored->given : 0;
}

const struct guardrails *stored_section_guardrails(const struct stored_section *stored)
{
	return &stored->values.guardrails;
}

struct stored_section *stored_section_borrow(struct stored_section *stored)
{
	if (stored)
		atomic_fetch_add_explicit(&stored->references, 1, memory_order_relaxed);
	return stored;
}

void stored_section_give(struct stored_section **stored)
{
	struct stored_section *r = *stored;

	*stored = NULL;
	if (!r || atomic_fetch_sub_explicit(&r->references, 1, memory_order_acq_rel) != 1)
		return;
	config_memory_fini(&r->memory);
	free(r);
}
