/* Changes a section of the configuration through the admin API: a patch of what is stored, applied atomically. */
#include "route/control/tenancy/draft.h"

#include "route/control/tenancy/shown_urls.h"

#include <stdlib.h>

/* Refuses fields that the file sets or that only the file may set. *rows gets a bit for each patched field. */
static bool check_names(struct draft *d, const struct config_node *patch, uint32_t *rows)
{
	uint32_t declared = d->tenancy->base->settings->declared[d->ask->section];

	*rows = 0;
	for (const struct config_entry *entry = patch->first; entry; entry = entry->next) {
		const char *name = entry->key->text.data;
		int row = section_field(d->ask->section, entry->key->text);

		if (row < 0)
			continue; /* an unknown name is reported later, with a suggestion */
		if (declared >> row & 1)
			return draft_refuse(d, 409, SLICE("declared_in_config"), name,
				"The configuration file sets %s.%s: change it there and reload.",
				section_row(d->ask->section)->name, name);
		if (!section_field_may_change(d->ask->section, row))
			return draft_refuse(d, 400, SLICE("invalid_value"), name,
				"%s: only the configuration file can set this: change it there and reload.", name);
		*rows |= UINT32_C(1) << row;
	}
	return true;
}

/* Checks what the patched fields refer to; `shown` includes the change. */
static bool check_references(struct draft *d, uint32_t rows, const struct settings *shown)
{
	struct endpoint_complaint complaint;

	if (section_check(d->ask->section, shown, rows, &complaint))
		return true;
	return draft_refuse(
		d, 400, SLICE("invalid_value"), complaint.member, "%s: %s", complaint.member, complaint.message);
}

/* Returns the stored section merged with the patch, whose entries it takes; null removes a field. NULL: refused. */
static struct config_node *merge(struct draft *d, const struct config_node *patch)
{
	struct slice row = stored_section_row_of(d->tenancy->tables.sections[d->ask->section]);
	char *copy = json_config_pad(row);
	struct config_node *tree =
		copy ? json_config_parse(&d->document, d->tenancy->json, slice_of(copy, row.size)) : NULL;
	struct config_entry *next;

	free(copy);
	if (!tree) {
		draft_refuse_tree(d);
		return NULL;
	}
	json_config_merge(tree, patch);
	for (struct config_entry *entry = tree->first; entry; entry = next) {
		next = entry->next;
		if (config_is_null(entry->value))
			json_config_take(tree, entry->key->text.data);
	}
	return tree;
}

static void print_shown(const struct tenancy *tenancy, const void *context, struct text *text)
{
	section_print_for(tenancy->change.ask->actor.role, tenancy->change.ask->section, context, text);
}

static bool add_records(struct draft *d, const struct stored_section *before, const struct stored_section *after)
{
	const char *name = section_row(d->ask->section)->name;
	struct slice old = stored_section_row_of(before), new = stored_section_row_of(after),
		     id = slice_of_string(name);

	return tenancy_add_copy(&d->tenancy->change, (struct record){RECORDS_SECTIONS, id, .value = new}) &&
	       tenancy_audit_add(d->tenancy, "update", name, id, NULL, old, new);
}

bool draft_change_section(struct draft *d)
{
	struct config_node *patch = draft_read_body(d), *tree;
	struct settings shown = *d->tenancy->base->settings;
	struct stored_section *after;
	uint32_t rows;

	if (!patch || !check_names(d, patch, &rows))
		return false;
	tree = merge(d, patch);
	if (!tree)
		return false;
	after = stored_section_read(d->ask->section, tree, &d->document, d->tenancy->tables.sections[d->ask->section]);
	if (!after)
		return draft_refuse_memory(d);
	stored_section_apply(after, &shown);
	if (!draft_is_sound(d) || !check_references(d, rows, &shown) || !draft_check_section_patterns(d, after)) {
		stored_section_give(&after);
		return false;
	}
	d->tenancy->change = (struct tenancy_change){.ask = d->ask, .section = d->ask->section, .section_after = after};
	return draft_begin(
		d, add_records(d, d->tenancy->tables.sections[d->ask->section], after), 200, print_shown, &shown);
}
