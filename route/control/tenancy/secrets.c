/*
 * Remembers secrets that no stored row would name after they end: those of declared keys, rotated keys and deleted
 * tokens. A client that presents one is not guessing. They are stored in the background, so that startup and reloads do
 * not depend on a writable store. The history of the file (edits/history.h) is stored the same way.
 */
#include "route/control/tenancy/internal.h"

#include "route/control/tenancy/edits/history.h"

#include <errno.h>
#include <stdlib.h>

enum { RECORDS_A_WRITE = 512, OVERRIDE_ROW_BYTES = 256 };

struct secrets_write {
	struct records_write write;
	struct record records[RECORDS_A_WRITE];
	struct slice names[RECORDS_A_WRITE]; /* in secrets.unwritten */
	char rows[RECORDS_A_WRITE][OVERRIDE_ROW_BYTES];
	struct trie history; /* keeps the values of its records */
};

static bool is_unset(const uint8_t *sha256)
{
	static const uint8_t zeroes[SECRET_HASH_BYTES];

	return memcmp(sha256, zeroes, sizeof(zeroes)) == 0;
}

bool tenancy_write_later(struct tenancy *tenancy, enum record_table table, struct slice id)
{
	LOCAL_TEXT(name, 1 + RECORD_ID_BYTES_MAX);

	text_char(&name, (char)table);
	text_add(&name, id);
	if (trie_find(&tenancy->secrets.unwritten, text_slice(&name)))
		return true; /* a write may be reading that entry */
	return trie_put(&tenancy->secrets.unwritten, text_slice(&name), NULL, NULL);
}

bool tenancy_remember_secret(struct tenancy *tenancy, const uint8_t *sha256)
{
	struct slice id = secret_hash_slice(sha256);

	if (is_unset(sha256) || trie_find(&tenancy->secrets.known, id))
		return true;
	return tenancy_write_later(tenancy, RECORDS_SECRETS, id) && trie_put(&tenancy->secrets.known, id, NULL, NULL);
}

/* Stores the hash of the key's present secret in its override, if that is from release 0.1.0 and so has none. */
static bool complete_override(struct tenancy *tenancy, const struct key_settings *key)
{
	const struct tenant_override *old = trie_get(&tenancy->tables.overrides, slice_of_string(key->id));
	struct tenant_override override;

	if (!old || !is_unset(old->secret_sha256))
		return true;
	override = *old;
	memcpy(override.secret_sha256, key->secret_sha256, SECRET_HASH_BYTES);
	return tenancy_write_later(tenancy, RECORDS_OVERRIDES, slice_of_string(key->id)) &&
	       tenant_tables_set_override(&tenancy->tables, &override);
}

/*
 * Remembers the hashes of the secrets that the file declares. The master key's hash stays out of the store, where it
 * could be brute-forced offline.
 */
bool tenancy_remember_declared(struct tenancy *tenancy, const struct settings *base)
{
	uint8_t master[SECRET_HASH_BYTES];

	for (unsigned i = 0; i < base->key_count; i++)
		if (!tenancy_remember_secret(tenancy, base->keys[i].secret_sha256) ||
			!complete_override(tenancy, &base->keys[i]))
			return false;
	return secret_hash(slice_of_string(base->admin.master_key), master) &&
	       trie_put(&tenancy->secrets.known, secret_hash_slice(master), NULL, NULL);
}

struct loading {
	struct trie *known;
	bool good;
};

static bool load_secret(void *context, struct slice id, struct slice)
{
	struct loading *loading = context;

	loading->good = trie_put(loading->known, id, NULL, NULL);
	return loading->good;
}

int tenancy_load_secrets(struct tenancy *tenancy)
{
	const struct trie *keys = &tenancy->tables.of[TENANT_KEY];
	struct loading loading = {&tenancy->secrets.known, true};
	int rc = records_read(tenancy->store, RECORDS_SECRETS, SLICE_NONE, false, load_secret, &loading);

	if (rc < 0)
		return rc;
	for (const struct trie_entry *at = trie_first(keys); at && loading.good; at = trie_after(keys, at->name))
		loading.good =
			tenancy_remember_secret(tenancy, ((const struct tenant *)at->value)->meta.previous_sha256);
	return loading.good && tenancy_remember_declared(tenancy, tenancy->base->settings) ? 0 : -ENOMEM;
}

/* A reload may have changed a row of the history while it was being written. That row is written again. */
static bool is_outdated(const struct tenancy *tenancy, const struct record *written)
{
	return written->table == RECORDS_DECLARED &&
	       written->value.data != history_get(&tenancy->tables, written->id).data;
}

void tenancy_free_write(struct tenancy *tenancy)
{
	if (tenancy->secrets.write)
		trie_fini(&tenancy->secrets.write->history);
	free(tenancy->secrets.write);
	tenancy->secrets.write = NULL;
}

static void on_written(struct records_write *write)
{
	struct tenancy *tenancy = container_of(write->shard, struct tenancy, shard);
	bool good = write->result == 0;

	for (unsigned i = 0; good && i < write->count; i++)
		if (!is_outdated(tenancy, &write->records[i]))
			good = trie_remove(&tenancy->secrets.unwritten, tenancy->secrets.write->names[i]);
	tenancy_free_write(tenancy);
	if (good)
		tenancy_store_secrets(tenancy);
}

static void add_record(const struct tenancy *tenancy, struct secrets_write *batch, struct slice name)
{
	unsigned i = batch->write.count++;
	struct text row = text_over(batch->rows[i], OVERRIDE_ROW_BYTES);
	struct record record = {.table = (enum record_table)name.data[0], .id = slice_after(name, 1)};

	if (record.table == RECORDS_OVERRIDES)
		tenant_override_print(trie_get(&tenancy->tables.overrides, record.id), &row);
	record.value = record.table == RECORDS_DECLARED ? history_get(&tenancy->tables, record.id) : text_slice(&row);
	batch->records[i] = record;
	batch->names[i] = name;
}

void tenancy_store_secrets(struct tenancy *tenancy)
{
	const struct trie_entry *at = trie_first(&tenancy->secrets.unwritten);
	struct secrets_write *batch;

	if (!at || tenancy->secrets.write || tenancy->busy) /* a change in the tables may still be undone */
		return;
	batch = tenancy->secrets.write = malloc(sizeof(*batch));
	if (!batch)
		return;
	batch->write = (struct records_write){.shard = &tenancy->shard, .done = on_written, .records = batch->records};
	batch->history = trie_share(&tenancy->tables.history);
	for (; at && batch->write.count < RECORDS_A_WRITE; at = trie_after(&tenancy->secrets.unwritten, at->name))
		add_record(tenancy, batch, at->name);
	records_write_start(tenancy->store, &batch->write);
}
