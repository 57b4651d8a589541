#include "store/migrate/schema_9.h"

#include "store/schema.h"
#include "store/vault/rescue.h"

#include <errno.h>
#include <stdio.h>

/* Secrets in a damaged block were already lost, so the start continues, and the vault reports the damage. */
static int copy_connections(struct kv *kv, struct kv_batch *batch)
{
	static const char prefix[] = {'d', SEALED_CONNECTION};
	const struct slice first = slice_of(prefix, sizeof(prefix));
	struct kv_walk *walk = kv_walk_open(kv, KV_SEALED_9);
	int rc;

	if (!walk)
		return -EIO;
	for (kv_walk_seek(walk, first); kv_walk_valid(walk) && slice_starts_with(kv_walk_key(walk), first);
		kv_walk_next(walk))
		kv_batch_put(kv, batch, KV_META, kv_walk_key(walk), kv_walk_value(walk));
	rc = kv_walk_finish(walk, 0);
	return kv_damage(kv) ? 0 : rc;
}

static int upgrade(struct kv *kv)
{
	struct kv_batch *batch = kv_batch_open();
	int rc;

	if (!batch)
		return -ENOMEM;
	rc = copy_connections(kv, batch);
	schema_put(kv, batch, SCHEMA_VERSION);
	if (rc == 0)
		rc = kv_write(kv, batch, true);
	kv_batch_close(batch);
	return rc;
}

int migrate_schema(struct kv *kv, char *why, size_t why_bytes)
{
	struct kv_row stored;
	int rc = kv_get(kv, KV_META, SCHEMA_KEY, &stored);

	if (rc == 0) {
		if (schema_version_of(stored.value) < SCHEMA_VERSION)
			rc = upgrade(kv);
		kv_row_fini(&stored);
	}
	if (rc < 0)
		snprintf(why, why_bytes, "cannot upgrade the database to schema %d: %s", SCHEMA_VERSION, strerror(-rc));
	return rc;
}

/* Rows of schema 9 do not name their accounts, so they count against no quota until they expire. */
static int adopt_row(struct vault_copy *copy, struct slice key, struct slice value)
{
	struct vault_entry entry = {.serial = copy->vault->totals.last_serial + 1,
		.expires_s = sealed_expiry_s(value),
		.bytes = value.size + VAULT_ROW_OVERHEAD_BYTES - SEALED_OVERHEAD_BYTES};

	copy->row_count++;
	if (copy->vault->unmade)
		vault_recover(copy->vault, copy->now_s);
	if (key.size != SEALED_KEY_BYTES || key.data[1] == SEALED_CONNECTION ||
		(entry.expires_s && entry.expires_s <= copy->now_s))
		return 0;
	memcpy(entry.key, key.data, SEALED_KEY_BYTES);
	entry.chain_bytes = entry.bytes;
	return vault_insert_if_new(copy->vault, &entry, value);
}

static int delete_if_adopted(struct vault_copy *copy, struct slice key, struct slice)
{
	struct vault_entry entry;
	int rc = entry_read(copy->vault, key, &entry);

	if (rc == 0)
		kv_batch_delete(copy->from, copy->vault->batch, KV_SEALED_9, key);
	return rc == -ENOENT ? 0 : rc;
}

/* Deletes the adopted originals, or the next start would bring back the rows that clients delete until then. */
static int delete_adopted(struct vault_copy *copy)
{
	int rc;

	kv_batch_clear(copy->vault->batch);
	rc = vault_walk_around_damage(copy, KV_SEALED_9, delete_if_adopted);
	return rc < 0 ? rc : kv_write(copy->from, copy->vault->batch, true);
}

void migrate_kept_content(struct vault *vault, struct kv *receipts, uint64_t now_s)
{
	struct vault_copy copy = {.vault = vault, .from = receipts, .now_s = now_s};
	bool was_sound = !kv_damage(receipts);
	int copied = vault_walk_around_damage(&copy, KV_SEALED_9, adopt_row), rc;

	if (was_sound && kv_damage(receipts))
		vault_warn_of_damage(vault, kv_damage(receipts));
	if (copied == 0 && copy.row_count == 0)
		return;
	rc = totals_sync(vault);
	if (rc == 0)
		rc = copied == 0 ? kv_clear(receipts, KV_SEALED_9) : delete_adopted(&copy);
	if (rc == 0)
		rc = copied;
	if (rc < 0)
		vault->options.warn(vault->options.context,
			"not all kept content could be moved to data_dir/kept; the next start goes on", strerror(-rc));
}
