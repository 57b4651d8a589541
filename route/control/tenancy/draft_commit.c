/* Turns a validated draft into a change: its records, its audit entry and its response. */
#include "route/control/tenancy/draft.h"

#include "core/json_write.h"
#include "route/control/tenancy/sealed/tenant_secrets.h"

#include <stdlib.h>

static void print_changed(const struct tenancy *tenancy, const void *context, struct text *text)
{
	const struct draft *d = context;

	if (d->ask->part.size) {
		tenancy_print_endpoint(d->item, d->ask->part, text);
		return;
	}
	text_char(text, '{');
	tenancy_print_tenant(tenancy, d->ask->kind, d->item, d->stored, text);
	tenancy_shorten_urls(d->ask, d->item, !d->stored, text, 0);
	/* Typed clients rely on a new key's `secret`, so a key that was made from a hash has an empty one. */
	if (d->secret_bytes || (d->ask->kind == TENANT_KEY && d->ask->verb == TENANCY_CREATE))
		json_put_text(text, "secret", slice_of(d->secret, d->secret_bytes));
	text_char(text, '}');
}

bool draft_print_answer(struct draft *d, unsigned status)
{
	return tenancy_print_answer(d->tenancy, d->ask, status, print_changed, d);
}

static bool add_row(struct draft *d, enum record_table table, const struct tenant *tenant)
{
	struct text row = text_over(malloc(TENANT_ROW_BYTES_MAX), TENANT_ROW_BYTES_MAX);

	if (row.data)
		tenant_print_row(tenant, &row);
	return tenancy_add_record(&d->tenancy->change, table, slice_of_string(tenant->id), &row);
}

/* Prints a tenant as JSON, which the caller frees. NULL data: `item` is NULL or too large, or memory is out. */
static struct text print_object(const struct draft *d, const void *item, const struct tenant *stored)
{
	struct text json = text_over(item ? malloc(TENANT_ROW_BYTES_MAX) : NULL, item ? TENANT_ROW_BYTES_MAX : 0);

	if (!json.data)
		return json;
	text_char(&json, '{');
	tenant_print(d->ask->kind, item, stored, tenancy_wall_ns(d->tenancy), &json);
	text_char(&json, '}');
	if (json.full) {
		free(json.data);
		json.data = NULL;
	}
	return json;
}

static bool add_audit(struct draft *d, const char *verb, const void *before, const struct tenant *stored_before,
	const void *after, const struct tenant *stored_after)
{
	const void *item = after ? after : before;
	const char *workspace = tenant_workspace_of(d->shape, item);
	const char *id = d->ask->kind == TENANT_PERSON ? ((const struct person_settings *)item)->user
			 : d->ask->kind == TENANT_LINK ? ((const struct person_link *)item)->name
						       : tenant_id_of(d->shape, item);
	struct text old = print_object(d, before, stored_before), new = print_object(d, after, stored_after);
	bool good = (old.data || !before) && (new.data || !after) &&
		    tenancy_audit_add(d->tenancy, verb, d->shape->name, slice_of_string(id), workspace,
			    text_slice(&old), text_slice(&new));

	free(old.data);
	free(new.data);
	return good;
}

/* Adds the encrypted record of a tenant's secrets to the change, if they have changed. False: out of memory. */
static bool add_secrets(struct tenancy_change *change, const struct tenant *before, const struct tenant *after)
{
	const struct tenant *either = after ? after : before;
	char id[TENANT_SEALED_ID_BYTES];

	return draft_same_text(tenant_sealed(before), tenant_sealed(after)) ||
	       tenancy_add_copy(change,
		       (struct record){RECORDS_CONNECTIONS, tenant_sealed_id(either, id),
			       slice_of_string(tenant_sealed(after)), slice_of_string(tenant_sealed_owner(either))});
}

bool draft_begin(struct draft *d, bool has_records, unsigned status, tenancy_print *print, const void *context)
{
	struct tenancy_change *change = &d->tenancy->change;

	if (has_records && d->in_stages)
		return tenancy_stage(d->tenancy) || draft_refuse_memory(d);
	if (has_records && tenancy_print_answer(d->tenancy, d->ask, status, print, context))
		return tenancy_begin(d->tenancy) || draft_refuse_memory(d);
	tenant_give(&change->after);
	stored_section_give(&change->section_after);
	tenancy_drop_records(change);
	return has_records ? false : draft_refuse_memory(d);
}

bool draft_commit(struct draft *d, const char *verb, unsigned status, struct tenant *before, const void *item_before,
	struct tenant *after)
{
	struct tenancy_change *change = &d->tenancy->change;
	bool good;

	if (!draft_may_replace(d, after, before)) {
		tenant_give(&after);
		return false;
	}
	if (!d->item)
		d->item = after ? (const void *)&after->item : item_before;
	d->stored = after ? after : before;
	*change = (struct tenancy_change){.ask = d->ask, .kind = d->ask->kind, .before = before, .after = after};
	if (after)
		good = add_row(d, d->shape->table, after);
	else
		good = tenancy_add_record(change, d->shape->table, slice_of_string(before->id), NULL);
	good = good && add_secrets(change, before, after) &&
	       (!verb || add_audit(d, verb, item_before, before, after ? &after->item : NULL, after));
	return draft_begin(d, good, status, print_changed, d);
}

bool draft_commit_override(
	struct draft *d, const char *verb, const struct key_settings *before, struct key_settings *after)
{
	struct tenancy_change *change = &d->tenancy->change;
	const struct tenant_override *was = tenant_tables_override(&d->tenancy->tables, before);
	struct text row = text_over(malloc(TENANT_ROW_BYTES_MAX), TENANT_ROW_BYTES_MAX);
	bool good;

	*change = (struct tenancy_change){.ask = d->ask, .kind = TENANT_KEY, .overridden = before};
	change->override = (struct tenant_override){.disabled = after->disabled,
		.revoked_ns = after->revoked_at_ns,
		.updated_ns = tenancy_wall_ns(d->tenancy)};
	if (was && was->updated_ns >= change->override.updated_ns) /* the clock was set back */
		change->override.updated_ns = was->updated_ns + 1;
	tenant_override_identify(&change->override, before);
	was = trie_get(&d->tenancy->tables.overrides, slice_of_string(change->override.id));
	if (was)
		change->override.unknown = was->unknown;
	if (row.data)
		tenant_override_print(&change->override, &row);
	good = tenancy_add_record(change, RECORDS_OVERRIDES, slice_of_string(change->override.id), &row);
	d->item = after;
	return draft_begin(d, good && add_audit(d, verb, before, NULL, after, NULL), 200, print_changed, d);
}
