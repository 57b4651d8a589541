#include "route/settings/sections.h"

#include "core/text.h"
#include "route/settings/guardrails.h"
#include "route/settings/preferences.h"

#include <assert.h>
#include <stdio.h>

static bool check_guardrails(const struct settings *settings, uint32_t, struct endpoint_complaint *complaint)
{
	return guardrails_check_hooks(settings, &settings->guardrails, complaint);
}

static bool check_cache(const struct settings *settings, uint32_t fields, struct endpoint_complaint *complaint)
{
	bool known = settings_check_embedder(settings, settings->cache.embedding_model, complaint);
	const char *file = settings->cache.table_file     ? "table_file"
			   : settings->cache.encoder_file ? "encoder_file"
							  : NULL;

	complaint->member = "semantic";
	if (!file || !(fields >> section_field(SECTION_CACHE, SLICE("semantic")) & 1))
		return known;
	snprintf(complaint->message, sizeof(complaint->message),
		"%s is read at the start: set it in the configuration file and restart.", file);
	return false;
}

static const struct {
	const char *name;
	const char *file_only[3]; /* ends with NULL */
	bool (*check)(const struct settings *settings, uint32_t fields, struct endpoint_complaint *complaint);
} sections[SECTION_COUNT] = {
	/* Breakers belong to the deployments, which only the file changes. Rules are checked while the file is read. */
	[SECTION_ROUTING] = {"routing", {"breaker", "rules"}, settings_check_routing},
	[SECTION_CACHE] = {"cache", {NULL}, check_cache},
	[SECTION_GUARDRAILS] = {"guardrails", {NULL}, check_guardrails},
};

const struct schema_field *section_row(enum section section)
{
	const struct schema_field *row = schema_find(&settings_schema, slice_of_string(sections[section].name));

	assert(row && row->object->count <= SECTION_FIELDS_MAX);
	return row;
}

int section_named(struct slice name)
{
	for (int section = 0; section < SECTION_COUNT; section++)
		if (slice_equal(slice_of_string(sections[section].name), name))
			return section;
	return -1;
}

int section_field(enum section section, struct slice name)
{
	const struct schema *schema = section_row(section)->object;
	const struct schema_field *field = schema_find(schema, name);

	return field ? (int)(field - schema->fields) : -1;
}

bool section_field_may_change(enum section section, unsigned field)
{
	for (const char *const *name = sections[section].file_only; *name; name++)
		if (section_field(section, slice_of_string(*name)) == (int)field)
			return false;
	return true;
}

bool section_check(
	enum section section, const struct settings *settings, uint32_t fields, struct endpoint_complaint *complaint)
{
	return !sections[section].check || sections[section].check(settings, fields, complaint);
}

static void copy_fields(const struct schema_field *part, uint32_t fields, const char *from, char *to)
{
	from += part->offset;
	to += part->offset;
	for (unsigned i = 0; i < part->object->count; i++) {
		const struct schema_field *field = &part->object->fields[i];

		if (!(fields >> i & 1))
			continue;
		if (field->type == SCHEMA_OBJECT)
			copy_fields(field, UINT32_MAX, from, to);
		else
			memcpy(to + field->offset, from + field->offset, field->size);
		if (field->type == SCHEMA_LIST)
			memcpy(to + field->count_offset, from + field->count_offset, sizeof(unsigned));
	}
}

/* For a map of `routing`, whose offsets count from the settings. */
static void copy_members(
	const char *name, uint32_t fields, uint32_t members, const struct settings *from, struct settings *to)
{
	const int field = section_field(SECTION_ROUTING, slice_of_string(name));

	if (fields >> field & 1)
		copy_fields(
			&section_row(SECTION_ROUTING)->object->fields[field], members, (const char *)from, (char *)to);
}

void section_copy_undeclared(enum section section, uint32_t fields, const struct settings *from, struct settings *to)
{
	copy_fields(section_row(section), fields & ~to->declared[section], (const char *)from, (char *)to);
	if (section == SECTION_ROUTING) {
		copy_members("retries", fields, ~to->routing.more.declared_retries, from, to);
		copy_members("hedge", fields, ~to->routing.more.declared_hedge, from, to);
	}
	routing_derive_attempts(&to->routing);
	to->guardrails.active = guardrails_are_active(&to->guardrails);
}

void section_print(enum section section, const struct settings *settings, struct text *json)
{
	const struct schema_field *row = section_row(section);

	text_format(json, "{\"object\":\"%s\",", row->name);
	schema_print_members(row->object, (const char *)settings + row->offset, json);
	text_literal(json, "}\n");
}
