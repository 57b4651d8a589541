/* A row of RECORDS_OBJECTS is the state (u8), the credential's version (u64) and the object. */
#include "route/control/tenancy/replication/stored_object.h"

#include "core/clock.h"
#include "core/pack.h"
#include "route/control/tenancy/replication/shared_retention.h"
#include "route/control/tenancy/sealed/tenant_secrets.h"

#include <errno.h>
#include <stdlib.h>

enum { HEAD_BYTES = 9 };

static bool note_any(void *found, struct slice, struct slice)
{
	*(bool *)found = true;
	return false;
}

int stored_objects_open(struct tenancy *tenancy, bool needed)
{
	bool existed = false;
	int rc = records_read(tenancy->store, RECORDS_OBJECTS, SLICE_NONE, false, note_any, &existed);

	if (rc < 0 || !(existed || needed))
		return rc;
	tenancy->objects = calloc(1, sizeof(*tenancy->objects));
	if (!tenancy->objects)
		return -ENOMEM;
	tenancy->objects->existed = existed;
	tenancy->objects->scratch.json = tenancy->json;
	return 0;
}

uint64_t stored_objects_now_ns(const struct tenancy *tenancy)
{
	int64_t offset_ms = tenancy->objects ? atomic_load(&tenancy->objects->clock_offset_ms) : 0;

	return tenancy_wall_ns(tenancy) + (uint64_t)offset_ms * NS_PER_MS;
}

struct finding {
	struct slice id;
	struct text value;
};

static bool copy_if_same(void *context, struct slice id, struct slice value)
{
	struct finding *finding = context;

	if (slice_equal(id, finding->id))
		text_add(&finding->value, value);
	return false;
}

static int read_record(struct tenancy *tenancy, enum record_table table, struct slice id, struct slice *value)
{
	struct finding finding = {id, text_over(tenancy->objects->row, sizeof(tenancy->objects->row))};
	int rc = records_read(tenancy->store, table, id, false, copy_if_same, &finding);

	*value = finding.value.size ? text_slice(&finding.value) : SLICE_NONE;
	return finding.value.full ? -E2BIG : rc;
}

int stored_deployment_read(struct tenancy *tenancy, struct slice id, struct slice *deployment)
{
	return read_record(tenancy, RECORDS_DISABLED, id, deployment);
}

/* Adds the stored row's unknown settings to the row that `text` has. */
static int restore_unknown(struct tenancy *tenancy, const char *name, struct text *text)
{
	const struct record row = {
		.table = object_shape_of(name)->table, .id = slice_of_string(name + 1), .value = text_slice(text)};
	struct text whole;
	int rc = unknown_settings_restore(tenancy->store, tenancy->json, object_settings_schema(name), row, &whole);

	text->size = 0;
	if (rc == 0)
		text_add(text, text_slice(&whole));
	free(whole.data);
	return rc;
}

/* Describes the tables' row as a creation. The row is printed again, so that it is comparable with the next one. */
static int describe_row(struct tenancy *tenancy, const struct tenant_tables *tables, struct row_change *row)
{
	struct text text = text_over(tenancy->objects->row, OBJECT_BYTES_MAX);
	struct slice id = slice_of_string(row->name + 1);
	bool has_unknown;
	int rc;

	row->now_ns = 1;
	if (row->name[0] == OBJECT_DEPLOYMENT)
		return stored_deployment_read(tenancy, id, &row->after);
	if (row->name[0] == OBJECT_SECTION) {
		if (tables->sections[section_named(id)])
			text_add(&text, stored_section_row_of(tables->sections[section_named(id)]));
		has_unknown = stored_section_has_unknown(tables->sections[section_named(id)]);
	} else if (row->name[0] == OBJECT_OVERRIDE) {
		const struct tenant_override *override = trie_get(&tables->overrides, id);

		if (!override)
			return 0;
		tenant_override_print(override, &text);
		row->now_ns = override->updated_ns;
		has_unknown = override->unknown.any;
	} else {
		const struct tenant *tenant = trie_get(&tables->of[object_shape_of(row->name)->tenant], id);
		struct tenant *whole = tenant ? tenant_read_whole(tenant, tenancy->store, tenancy->json) : NULL;

		if (!whole)
			return tenant ? -EIO : 0;
		tenant_print_row(whole, &text);
		tenant_give(&whole);
		row->now_ns = tenant->meta.updated_ns;
		row->created_ns = tenant->meta.created_ns;
		row->new_credential = tenant_has_secrets(tenant);
		has_unknown = tenant->meta.unknown.any;
	}
	rc = has_unknown && !text.full ? restore_unknown(tenancy, row->name, &text) : 0;
	row->after = text.size ? text_slice(&text) : SLICE_NONE;
	return text.full ? -E2BIG : rc;
}

/*
 * Makes the first object of a stored row that has none. The result depends on the row alone, so it is the same after a
 * crash.
 */
static int adopt(
	struct tenancy *tenancy, const struct tenant_tables *tables, const char *name, struct stored_object *stored)
{
	struct row_change row = {.name = name};
	int rc = describe_row(tenancy, tables, &row);

	if (rc < 0 || !row.after.data)
		return rc;
	rc = object_take_change(&stored->object, &row, &tenancy->objects->scratch);
	stored->credential_version = object_credential_version(object_bytes(&stored->object));
	stored->adopted = true;
	return rc;
}

int stored_object_read(
	struct tenancy *tenancy, const struct tenant_tables *tables, const char *name, struct stored_object *stored)
{
	struct slice value;
	int rc = read_record(tenancy, RECORDS_OBJECTS, slice_of_string(name), &value);

	*stored = (struct stored_object){0};
	if (rc == 0 && value.data) {
		struct unpacker in = unpacker_over(value);

		stored->state = unpack_u8(&in);
		stored->credential_version = unpack_u64(&in);
		rc = object_merge(&stored->object, slice_after(value, HEAD_BYTES));
	} else if (rc == 0) {
		rc = adopt(tenancy, tables, name, stored);
	}
	return rc < 0 ? rc : 0;
}

struct text stored_object_print(const struct stored_object *stored)
{
	struct text text = text_over(malloc(HEAD_BYTES + stored->object.size), HEAD_BYTES + stored->object.size);
	uint64_t version = htole64(stored->credential_version);

	if (!text.data)
		return text;
	text_char(&text, (char)stored->state);
	text_append(&text, slice_of(&version, sizeof(version)), object_bytes(&stored->object));
	return text;
}

/* ---- this node's own changes ---- */

/*
 * Makes the built-in workspace's object before its first change. Every node makes the same one, so that the first
 * changes of two nodes merge by field.
 */
static int adopt_built_in(
	struct tenancy *tenancy, const struct tenant *built_in, struct stored_object *stored, struct row_change *change)
{
	struct text text = text_over(tenancy->objects->row, OBJECT_BYTES_MAX);
	struct row_change made = {.name = change->name};

	tenant_print_row(built_in, &text);
	made.after = change->before = text_slice(&text);
	return object_take_change(&stored->object, &made, &tenancy->objects->scratch);
}

/*
 * Sets the row that a change is compared with. The next change replaces an unreadable section entirely; otherwise the
 * nodes would never agree again.
 */
static int find_row_before(struct tenancy *tenancy, struct stored_object *stored, struct row_change *change)
{
	const struct tenant *workspace =
		trie_get(&tenancy->config->tenants->by_id[TENANT_WORKSPACE], slice_of_string(change->name + 1));
	struct row_change made = {.name = change->name};
	struct object_row row;
	int rc;

	if (change->name[0] == OBJECT_WORKSPACE && workspace && workspace->item.workspace.built_in)
		return adopt_built_in(tenancy, workspace->original ? workspace->original : workspace, stored, change);
	if (change->name[0] == OBJECT_SECTION && stored->state == OBJECT_UNREADABLE &&
		object_to_row(change->name, object_bytes(&stored->object), &tenancy->objects->scratch, &row) == 0 &&
		row.bytes.data) {
		change->before =
			slice_of(memcpy(tenancy->objects->row, row.bytes.data, row.bytes.size), row.bytes.size);
		return 0;
	}
	rc = describe_row(tenancy, &tenancy->change.tables_before, &made);
	change->before = made.after;
	return rc;
}

static int add_changed(struct tenancy *tenancy, struct stored_object *stored, struct row_change *row)
{
	int rc = find_row_before(tenancy, stored, row);
	struct text value;

	if (rc < 0)
		return rc;
	row->now_ns = stored_objects_now_ns(tenancy);
	if (tenancy->change.after && !row->before.data)
		row->created_ns = row->now_ns;
	rc = object_take_change(&stored->object, row, &tenancy->objects->scratch);
	if (rc >= 0)
		rc = shared_retention_stamp(tenancy, row, &stored->object);
	if (rc < 0)
		return rc;
	if (row->new_credential)
		stored->credential_version = object_credential_version(object_bytes(&stored->object));
	value = stored_object_print(stored);
	return tenancy_add_record(&tenancy->change, RECORDS_OBJECTS, slice_of_string(row->name), &value) ? 0 : -ENOMEM;
}

int stored_object_add_to_change(struct tenancy *tenancy)
{
	struct tenancy_change *change = &tenancy->change;
	struct row_change row = {.name = change->ask->replication.name};
	struct stored_object stored;
	int rc;

	for (unsigned i = 0; i < change->record_count; i++) {
		const struct record *record = &change->records[i];

		if (record->owner.data)
			row.new_credential = true;
		else if (object_name_of_row(change->ask->replication.name, record->table, record->id))
			row.after = record->value;
	}
	if (!row.name[0])
		return 0;
	rc = stored_object_read(tenancy, &change->tables_before, row.name, &stored);
	if (rc == 0)
		rc = add_changed(tenancy, &stored, &row);
	object_free(&stored.object);
	return rc;
}
