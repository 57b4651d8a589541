/* A batch's memory and encoding, and the jobs that only read. */
#include "route/control/tenancy/replication/batch.h"

#include "core/pack.h"
#include "store/sealed.h"

#include <errno.h>
#include <stdlib.h>

enum { ITEM_FRAME_BYTES = OBJECT_NAME_BYTES + 30 };

struct batch_item *batch_add(struct batch *batch, const char *name, struct object object)
{
	struct batch_item *item;

	assert(batch->count < BATCH_ITEMS_MAX);
	item = &batch->items[batch->count++];
	memcpy(item->name, name, strlen(name) + 1);
	item->object = object;
	batch->bytes += object.size;
	return item;
}

void batch_free(struct batch *batch)
{
	if (!batch)
		return;
	for (unsigned i = 0; i < batch->count; i++) {
		struct batch_item *item = &batch->items[i];

		object_free(&item->object);
		object_free(&item->override_before);
		if (item->secret)
			sealed_free(item->secret, strlen(item->secret));
		free(item->deployment);
	}
	for (unsigned i = 0; i < batch->record_count; i++)
		if (!batch->records[i].owner.data) /* an encrypted record points to its item's secret */
			free((void *)(uintptr_t)batch->records[i].value.data);
	free(batch);
}

char *batch_encode(const struct batch *batch, size_t *size)
{
	size_t bytes = batch->bytes + 1;
	struct packer out;
	char *memory;

	for (unsigned i = 0; i < batch->count; i++)
		bytes += ITEM_FRAME_BYTES + slice_of_string(batch->items[i].secret).size;
	memory = malloc(bytes);
	if (!memory)
		return NULL;
	out = packer_over(memory, bytes);
	for (unsigned i = 0; i < batch->count; i++) {
		pack_string(&out, slice_of_string(batch->items[i].name));
		pack_string(&out, object_bytes(&batch->items[i].object));
		pack_string(&out, slice_of_string(batch->items[i].secret));
	}
	*size = (size_t)(out.at - memory);
	return memory;
}

static int decode_item(struct batch *batch, struct unpacker *in)
{
	char name[OBJECT_NAME_BYTES];
	bool known = object_name_read(name, unpack_string(in));
	struct slice object = unpack_string(in), secret = unpack_string(in);
	struct batch_item *item;

	if (in->bad || batch_is_full(batch))
		return -EBADMSG;
	if (!known)
		return 0;
	if (batch->count && strcmp(batch->items[batch->count - 1].name, name) >= 0)
		return -EBADMSG;
	item = batch_add(batch, name, (struct object){0});
	batch->bytes += object.size;
	item->secret = secret.size ? strndup(secret.data, secret.size) : NULL;
	return secret.size && !item->secret ? -ENOMEM : object_merge(&item->object, object);
}

int batch_decode(struct batch *batch, struct slice bytes)
{
	struct unpacker in = unpacker_over(bytes);
	int rc = 0;

	while (rc >= 0 && in.at < in.end)
		rc = decode_item(batch, &in);
	return rc < 0 ? rc : 0;
}

/* ---- reading ---- */

static void add_stored(struct batch *batch, const char *name, bool with_secret)
{
	struct tenancy *tenancy = batch->job.tenancy;
	const struct tenant *tenant =
		with_secret ? trie_get(&tenancy->tables.of[object_shape_of(name)->tenant], slice_of_string(name + 1))
			    : NULL;
	struct stored_object stored;
	struct batch_item *item;
	int rc = stored_object_read(tenancy, &tenancy->tables, name, &stored);

	if (rc < 0)
		batch->job.result = rc;
	if (!stored.object.data)
		return;
	item = batch_add(batch, name, stored.object);
	item->adopted = stored.adopted;
	if (tenant_sealed(tenant) &&
		stored.credential_version == object_credential_version(object_bytes(&item->object)))
		item->secret = strdup(tenant_sealed(tenant)); /* if this fails, the peer retries */
}

static bool scan_record(void *context, struct slice id, struct slice)
{
	struct batch *batch = context;
	struct batch_cursor *cursor = &batch->cursor;
	char name[OBJECT_NAME_BYTES];
	bool known = cursor->kind == OBJECT_KINDS ? object_name_read(name, id)
						  : object_name_of_row(name, object_shapes[cursor->kind].table, id);

	if (!known || slice_equal(id, slice_of_string(cursor->last)))
		return true;
	add_stored(batch, name, false);
	memcpy(cursor->last, id.data, id.size);
	cursor->last[id.size] = '\0';
	return !batch_is_full(batch);
}

void batch_scan(struct tenancy_job *job)
{
	struct batch *batch = batch_of(job);

	while (job->result == 0 && batch->cursor.kind <= OBJECT_KINDS && !batch_is_full(batch)) {
		const struct batch_cursor from = batch->cursor;
		int rc = records_read(job->tenancy->store,
			from.kind == OBJECT_KINDS ? RECORDS_OBJECTS : object_shapes[from.kind].table,
			slice_of_string(from.last), false, scan_record, batch);

		if (rc < 0)
			job->result = rc;
		if (!batch_is_full(batch))
			batch->cursor = (struct batch_cursor){.kind = from.kind + 1};
	}
	tenancy_job_reply(job);
}

static void add_tenant(struct batch *batch, enum record_table table, const char *id)
{
	char name[OBJECT_NAME_BYTES];

	if (object_name_of_row(name, table, slice_of_string(id)))
		add_stored(batch, name, false);
}

static void find_by_secret(struct batch *batch, struct slice sha256)
{
	const struct settings_ref *config = batch->job.tenancy->config;
	const struct admin_token_settings *tokens = config->settings->admin_tokens;
	const struct tenant *key = trie_get(&config->tenants->keys_by_secret, sha256);
	const struct tenant *personal = trie_get(&config->tenants->personal_keys_by_secret, sha256);

	if (key && !key->declared) {
		add_tenant(batch, RECORDS_WORKSPACES, key->item.key.workspace);
		add_tenant(batch, RECORDS_TEAMS, key->item.key.team);
		add_tenant(batch, RECORDS_KEYS, key->id);
	}
	if (personal && !batch->count)
		add_tenant(batch, RECORDS_PERSONAL_KEYS, personal->id);
	for (unsigned i = 0; !batch->count && i < config->settings->admin_token_count; i++)
		if (slice_equal(secret_hash_slice(tokens[i].secret_sha256), sha256))
			add_tenant(batch, RECORDS_TOKENS, tokens[i].id);
}

void batch_find(struct tenancy_job *job)
{
	struct batch *batch = batch_of(job);
	char name[OBJECT_NAME_BYTES];

	if (object_name_read(name, batch->wanted))
		add_stored(batch, name, object_may_have_secret(name));
	else if (batch->wanted.size == 1 + SECRET_HASH_BYTES && batch->wanted.data[0] == 0)
		find_by_secret(batch, slice_after(batch->wanted, 1));
	tenancy_job_reply(job);
}
