/*
 * Turns other nodes' objects into rows and a configuration. Each is one step in memory, and all share one write and one
 * message to each shard. A row is stored only if it parses as it would at startup, so no object can break startup. A
 * row's references are not checked: as after a reload, the higher modules cope with whatever is missing.
 * An object whose change is unreadable, as at an older node, stays as it was, except that a key is disabled.
 */
#include "route/control/tenancy/replication/batch.h"

#include "core/schema.h"
#include "route/control/tenancy/row_exact.h"
#include "route/control/tenancy/replication/shared_carry.h"
#include "route/control/tenancy/replication/shared_retention.h"
#include "route/control/tenancy/sealed/project_secrets.h"

#include <errno.h>

/* The functions that take this struct return 0, -ENOMEM, -EIO, or another -errno if the object is unreadable. */
struct applying {
	struct tenancy *tenancy;
	struct batch *batch;
	struct batch_item *item;
	struct slice id;
	struct stored_object stored;
	struct object_row row;
	uint64_t retention_stamp_before;
};

static void add_record(struct batch *batch, struct record record)
{
	assert(batch->record_count < RECORDS_AN_ITEM * BATCH_ITEMS_MAX);
	batch->records[batch->record_count++] = record;
}

static int add_row(const struct applying *a)
{
	char *copy = a->row.bytes.data ? json_config_pad(a->row.bytes) : NULL;

	if (a->row.bytes.data && !copy)
		return -ENOMEM;
	add_record(a->batch, (struct record){.table = object_shape_of(a->item->name)->table,
				     .id = a->id,
				     .value = slice_of(copy, a->row.bytes.size)});
	return 0;
}

/* Applies the step that tenancy->change describes, and clears it for the next. */
static int step(struct tenancy *tenancy)
{
	struct tenancy_change *change = &tenancy->change;
	bool good = tenancy_step(tenancy);

	change->kind = TENANT_KEY;
	change->before = change->after = NULL;
	change->overridden = NULL;
	stored_section_give(&change->section_after);
	return good ? 0 : -ENOMEM;
}

static int step_tenant(struct tenancy *tenancy, struct tenant *before, struct tenant *after)
{
	tenancy->change.kind = (after ? after : before)->kind;
	tenancy->change.before = before;
	tenancy->change.after = after;
	return step(tenancy);
}

/* ---- tenants ---- */

/* Adds the record of a tenant's secret to the batch. `secret` outlives the batch's write. NULL removes it. */
static void add_secret(const struct applying *a, const struct tenant *tenant, const char *secret)
{
	add_record(a->batch, (struct record){.table = RECORDS_CONNECTIONS,
				     .id = tenant_sealed_id(tenant, a->item->sealed_id),
				     .value = slice_of_string(secret),
				     .owner = slice_of_string(tenant_sealed_owner(tenant))});
}

static int remove_tenant(const struct applying *a, struct tenant *before)
{
	if (!before)
		return 0;
	if (before->kind == TENANT_KEY)
		return -EBADMSG; /* keys are revoked, never deleted */
	if (tenant_sealed(before))
		add_secret(a, before, NULL);
	return step_tenant(a->tenancy, before, NULL) < 0 ? -ENOMEM : add_row(a);
}

/*
 * Gives a replicated tenant the secret that this node has for it. Until its new secret arrives, a tenant accepts all
 * other changes and keeps the old secret. A connection that has none yet is left out. A project is applied, since its
 * other servers and routes can serve.
 */
static int give_secret(struct applying *a, const struct tenant *before, struct tenant *after)
{
	uint64_t version = object_credential_version(object_bytes(&a->stored.object));
	const char *secret = tenant_sealed(before);

	if (a->item->secret && object_credential_version(object_bytes(&a->item->object)) == version) {
		secret = a->item->secret;
		a->stored.credential_version = version;
		add_secret(a, after, secret);
	}
	if (!secret || a->stored.credential_version != version)
		a->stored.state = OBJECT_LACKS_SECRET;
	if (!secret && after->kind == TENANT_PROJECT) {
		secret = PROJECT_NO_SECRETS;
		a->stored.credential_version = 0;
		add_secret(a, after, secret);
	}
	return secret ? tenant_unseal(after, slice_of_string(secret)) : 0;
}

static int put_tenant(struct applying *a, struct tenant *before, struct tenant *after)
{
	const struct tenant_shape *shape = &tenant_shapes[after->kind];
	bool moves = before && shape->workspace_at &&
		     strcmp(tenant_workspace_of(shape, &before->item), tenant_workspace_of(shape, &after->item)) != 0;

	if (strcmp(tenant_id_of(shape, &after->item), after->id) != 0 || (moves && !shape->param_id))
		return -EBADMSG;
	if (tenant_sealed(before) && (moves || !tenant_has_secrets(after)))
		add_secret(a, before, NULL);
	if (tenant_has_secrets(after)) {
		int rc = give_secret(a, moves ? NULL : before, after);

		if (rc < 0 || !tenant_sealed(after))
			return rc;
	}
	if (after->kind == TENANT_WORKSPACE &&
		shared_retention_stamp_of(&a->stored.object) <= a->retention_stamp_before &&
		!shared_retention_keep_over(a->tenancy, after))
		return -ENOMEM;
	/* The name was created again in another workspace. */
	if (moves && step_tenant(a->tenancy, before, NULL) < 0)
		return -ENOMEM;
	return step_tenant(a->tenancy, moves ? NULL : before, after) < 0 ? -ENOMEM : add_row(a);
}

/*
 * Returns a disabled key with its old settings, for a replicated key whose new ones are unreadable. Revocations and
 * rotations still reach it.
 */
static struct tenant *read_disabled_key(struct applying *a, const struct tenant *before)
{
	struct text row = text_over(a->tenancy->objects->row, OBJECT_BYTES_MAX);
	struct tenant *whole = tenant_read_whole(before, a->tenancy->store, a->tenancy->json);
	struct key_settings key;

	if (!whole)
		return NULL;
	key = whole->item.key;
	key.disabled = true;
	text_append(&row, slice_of(a->row.bytes.data, a->row.meta_bytes), "{");
	row_exact_print_key(&key, &row);
	text_literal(&row, "}}");
	tenant_give(&whole);
	a->row.bytes = text_slice(&row);
	a->stored.state = OBJECT_UNREADABLE;
	return tenant_read_row(TENANT_KEY, a->id, a->tenancy->json, a->row.bytes);
}

static int apply_tenant(struct applying *a)
{
	enum tenant_kind kind = object_shape_of(a->item->name)->tenant;
	struct tenant *before = trie_get(&a->tenancy->change.tables_before.of[kind], a->id), *after;
	int rc;

	if (!a->row.bytes.data)
		return remove_tenant(a, before);
	after = tenant_read_row(kind, a->id, a->tenancy->json, a->row.bytes);
	if (!after && before && kind == TENANT_KEY)
		after = read_disabled_key(a, before);
	rc = after ? put_tenant(a, before, after) : -EBADMSG;
	if (rc == 0)
		tenant_warn(after, a->tenancy->log, &a->tenancy->tables.told_unknown);
	tenant_give(&after);
	return rc;
}

/* ---- the other kinds ---- */

static int apply_section(const struct applying *a)
{
	struct tenancy_change *change = &a->tenancy->change;

	if (!a->row.bytes.data)
		return -EBADMSG;
	change->section = section_named(a->id);
	change->section_after = stored_section_read_row(change->section, a->tenancy->json, a->row.bytes);
	if (!change->section_after)
		return -EBADMSG;
	stored_section_warn(change->section_after, a->tenancy->log, &a->tenancy->tables.told_unknown);
	return step(a->tenancy) < 0 ? -ENOMEM : add_row(a);
}

/*
 * Applies a replicated override to the declared keys with its id or its secret. This node's file may declare the key
 * under another name, or with another secret, or not yet.
 */
static int apply_override(const struct applying *a)
{
	struct tenancy *tenancy = a->tenancy;
	struct tenant_override *override = &tenancy->change.override;
	const struct tenant_index *index = tenancy->config->tenants;
	const struct tenant *keys[2];

	if (!a->row.bytes.data || !tenant_override_read(override, a->id, tenancy->json, a->row.bytes))
		return -EBADMSG;
	if (!tenant_tables_set_override(&tenancy->tables, override))
		return -ENOMEM;
	unknown_settings_warn(&override->unknown, tenancy->log, &tenancy->tables.told_unknown, "override", a->id);
	keys[0] = trie_get(&index->by_id[TENANT_KEY], a->id);
	keys[1] = trie_get(&index->keys_by_secret, secret_hash_slice(override->secret_sha256));
	for (unsigned i = 0; i < 2; i++) {
		tenancy->change.overridden = keys[i] ? &keys[i]->item.key : NULL;
		if (keys[i] && step(tenancy) < 0)
			return -ENOMEM;
	}
	return add_row(a);
}

static int apply_deployment(const struct applying *a)
{
	struct slice name = a->row.bytes;
	int rc = name.data ? 0 : stored_deployment_read(a->tenancy, a->id, &name);

	if (rc < 0 || !name.data)
		return rc;
	a->item->disabled = a->row.bytes.data != NULL;
	a->item->deployment = strndup(name.data, name.size);
	return a->item->deployment ? add_row(a) : -ENOMEM;
}

static void switch_deployments(struct tenancy_job *job)
{
	const struct batch *batch = batch_of(job);

	for (unsigned i = 0; i < batch->count; i++)
		if (batch->items[i].deployment)
			tenancy_disable_deployment(
				job->tenancy, slice_of_string(batch->items[i].deployment), batch->items[i].disabled);
}

/* ---- a batch ---- */

static int apply_row(struct applying *a)
{
	const char *name = a->item->name;
	int rc = object_to_row(name, object_bytes(&a->stored.object), &a->tenancy->objects->scratch, &a->row);

	if (rc < 0)
		return rc;
	a->stored.state = OBJECT_APPLIED;
	if (name[0] == OBJECT_SECTION)
		return apply_section(a);
	if (name[0] == OBJECT_OVERRIDE)
		return apply_override(a);
	return name[0] == OBJECT_DEPLOYMENT ? apply_deployment(a) : apply_tenant(a);
}

/*
 * Merges an arrived object with the stored one, and applies the result. An object that was not fully applied is retried
 * whenever it arrives, and all objects arrive at each startup.
 */
static int merge_and_apply(struct applying *a)
{
	int rc = object_merge(&a->stored.object, object_bytes(&a->item->object));
	struct text value;

	if (rc > 0 || (rc == 0 && a->stored.state != OBJECT_APPLIED))
		rc = apply_row(a);
	else if (rc == 0 && !a->stored.adopted)
		return 0;
	if (rc == -ENOMEM || rc == -EIO)
		return rc;
	if (rc < 0)
		a->stored.state = OBJECT_UNREADABLE;
	if (!a->stored.object.data)
		return 0;
	value = stored_object_print(&a->stored);
	add_record(a->batch,
		(struct record){
			.table = RECORDS_OBJECTS, .id = slice_of_string(a->item->name), .value = text_slice(&value)});
	return value.data ? 0 : -ENOMEM;
}

static int copy_override(const struct applying *a)
{
	if (a->item->name[0] != OBJECT_OVERRIDE || !a->stored.object.data)
		return 0;
	return object_merge(&a->item->override_before, object_bytes(&a->stored.object)) < 0 ? -ENOMEM : 0;
}

/*
 * Copies the stored object's state into the item, and its content if the store had more. Takes ownership of the stored
 * object.
 */
static void note_outcome(struct batch_item *item, struct stored_object *stored)
{
	item->state = stored->state;
	item->store_had_more =
		stored->object.data && !slice_equal(object_bytes(&stored->object), object_bytes(&item->object));
	object_free(item->store_had_more ? &item->object : &stored->object);
	if (item->store_had_more)
		item->object = stored->object;
}

void batch_apply(struct tenancy_job *job)
{
	struct tenancy *tenancy = job->tenancy;
	struct batch *batch = batch_of(job);

	tenancy_job_begin(job);
	for (unsigned i = 0; i < batch->count && job->result == 0; i++) {
		struct batch_item *item = &batch->items[i];
		struct applying a = {
			.tenancy = tenancy, .batch = batch, .item = item, .id = slice_of_string(item->name + 1)};

		if (strcmp(item->name, SHARED_RETENTION_NAME) == 0) {
			job->result = shared_retention_exchange(tenancy, item);
			continue;
		}
		if (strcmp(item->name, SHARED_CARRY_NAME) == 0) {
			job->result = shared_carry_exchange(tenancy, item);
			continue;
		}
		job->result = stored_object_read(tenancy, &tenancy->tables, item->name, &a.stored);
		if (item->name[0] == OBJECT_WORKSPACE)
			a.retention_stamp_before = shared_retention_stamp_of(&a.stored.object);
		if (job->result == 0)
			job->result = copy_override(&a);
		if (job->result == 0)
			job->result = merge_and_apply(&a);
		note_outcome(item, &a.stored);
	}
	job->written = switch_deployments;
	tenancy_job_commit(job, batch->records, batch->record_count);
}
