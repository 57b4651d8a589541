/* Keeping, finding and removing rows within their quotas: see vault.h. */
#include "store/vault/internal.h"

#include "core/buffer.h"
#include "store/disk.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

static bool is_held(const struct vault_group *group, const char key[static SEALED_KEY_BYTES])
{
	for (unsigned i = 0; i < group->count; i++)
		if (memcmp(group->entries[i].key, key, SEALED_KEY_BYTES) == 0)
			return true;
	return false;
}

static int read_named(struct vault *vault, const char key[static SEALED_KEY_BYTES], struct vault_entry *entry)
{
	int rc = is_held(&vault->group, key) ? vault_write_group(vault) : 0;

	if (rc < 0)
		return rc;
	if (vault->unmade || presence_lacks_key(&vault->presence, key))
		return -ENOENT;
	return entry_read(vault, slice_of(key, SEALED_KEY_BYTES), entry);
}

/* ---- removing ---- */

static int retire(struct vault *vault, const struct vault_entry *entry, bool sync)
{
	struct vault_entry retired = *entry;

	retired.retired = true;
	return entry_update(vault, entry, &retired, sync);
}

/* Also removes the retired ancestors that remained only for this row. */
static int drop(struct vault *vault, struct vault_entry entry, bool sync)
{
	int rc;

	if (entry.children)
		return retire(vault, &entry, sync);
	do {
		rc = entry_delete(vault, &entry, 1, sync);
		if (rc == 0)
			rc = entry_read_parent(vault, &entry, &entry);
		sync = false;
	} while (rc == 0 && entry.retired && entry.children == 0);
	return rc == -ENOENT ? 0 : rc;
}

static int find(struct vault *vault, const struct sealed_name *name, struct vault_entry *entry)
{
	char key[SEALED_KEY_BYTES];
	int rc;

	sealed_key(name, key);
	if (name->purpose == SEALED_CACHE && vault->kv)
		presence_catch_up(&vault->presence, vault->kv);
	rc = read_named(vault, key, entry);
	return rc == 0 && entry->retired ? -ENOENT : rc;
}

int vault_remove(struct vault *vault, const struct sealed_name *name)
{
	struct vault_entry entry;
	int rc = vault_write_group(vault);

	if (rc < 0)
		return rc;
	rc = find(vault, name, &entry);
	return rc < 0 ? rc : drop(vault, entry, vault->options.sync);
}

static int sweep_row(struct vault *vault, struct vault_sweep *sweep, const struct vault_entry *entry, uint64_t now_s)
{
	struct vault_found found = {0};
	int rc = sealed_read(vault->options.keys, vault->kv, entry_key(entry), now_s, &found.bytes, &found.size);
	bool matches = rc == 0 && sweep->matches(sweep, slice_of(found.bytes, found.size));

	vault_found_fini(&found);
	if (matches || rc == -ENOENT || rc == -EBADMSG)
		rc = drop(vault, *entry, false);
	sweep->removed += matches && rc == 0;
	return rc;
}

static int sweep_rows(struct vault *vault, struct vault_sweep *sweep, struct kv_walk *walk, uint64_t now_s)
{
	enum { PURPOSE_BYTES = SEALED_KEY_BYTES - 2 * SEALED_HASH_BYTES, BYTES_A_SWEEP = 256 * 1024 };
	char any[SEALED_KEY_BYTES];
	uint64_t bytes = 0;

	sealed_key(&(struct sealed_name){sweep->purpose, SLICE(""), SLICE("")}, any);
	memcpy(sweep->next, any, PURPOSE_BYTES);
	kv_walk_seek(walk, slice_of(sweep->next, sizeof(sweep->next)));
	for (; kv_walk_valid(walk) && slice_starts_with(kv_walk_key(walk), slice_of(any, PURPOSE_BYTES));
		kv_walk_next(walk)) {
		struct vault_entry entry;
		int rc;

		if (entry_decode(kv_walk_key(walk), kv_walk_value(walk), &entry) < 0 || entry.retired)
			continue;
		memcpy(sweep->next, entry.key, sizeof(sweep->next));
		rc = bytes < BYTES_A_SWEEP ? sweep_row(vault, sweep, &entry, now_s) : 1;
		if (rc != 0)
			return rc;
		bytes += entry.bytes;
	}
	return 0;
}

int vault_sweep(struct vault *vault, struct vault_sweep *sweep, uint64_t now_s)
{
	struct kv_walk *walk = vault->kv && vault_write_group(vault) == 0 ? kv_walk_open(vault->kv, KV_RECORDS) : NULL;
	int rc;

	if (!walk)
		return vault->unmade ? 0 : -EIO;
	rc = kv_walk_finish(walk, sweep_rows(vault, sweep, walk, now_s));
	return rc == 0 && vault->options.sync ? totals_sync(vault) : rc;
}

static int expire(struct vault *vault, struct vault_entry entry)
{
	vault->expired++;
	return drop(vault, entry, false);
}

/* RocksDB frees deleted rows only as later ones are written, which may never happen. So compact explicitly. */
static void give_space_back(struct vault *vault)
{
	enum { WORTH_BYTES = 16 << 20 };

	if (vault->freed_bytes < WORTH_BYTES || (vault->freed_bytes < vault->totals.bytes && !vault->short_of_disk))
		return;
	if (compaction_fits(vault->totals.bytes, disk_free_bytes(vault->data_dir), vault->options.reserve_bytes) &&
		kv_compact_meta_start(vault->kv))
		vault->freed_bytes = 0;
}

int vault_expire(struct vault *vault, uint64_t now_s, unsigned rows_max)
{
	int count = vault_write_group(vault);

	if (count == 0 && !vault->unmade)
		count = entry_each_expired(vault, now_s, rows_max, expire);
	if (count >= 0 && (unsigned)count < rows_max)
		give_space_back(vault);
	return count;
}

/* ---- storing ---- */

bool vault_has_room(struct vault *vault, uint64_t bytes)
{
	uint64_t free_bytes = disk_free_bytes(vault->options.data_dir);
	bool short_of_disk = free_bytes <= vault->options.reserve_bytes;

	if (short_of_disk && !vault->short_of_disk)
		vault->options.warn(vault->options.context,
			"free disk space is down to disk_reserve_bytes: no content is kept", vault->options.data_dir);
	vault->short_of_disk = short_of_disk;
	vault->disk_is_tight = free_bytes < vault->options.tight_bytes;
	return !short_of_disk && free_bytes - vault->options.reserve_bytes >= bytes;
}

static void name_account(enum vault_account kind, struct slice name, char account[static ACCOUNT_BYTES])
{
	sealed_hash(name, account);
	account[0] = (char)(1 + kind); /* a key and a workspace may have the same name */
}

static struct vault_entry entry_for(const struct vault *vault, const struct vault_row *row, uint64_t now_s)
{
	struct vault_entry entry = {.serial = vault->totals.last_serial + vault->group.count + 1,
		.expires_s = row->ttl_s ? now_s + row->ttl_s : 0,
		.bytes = row->value.size + VAULT_ROW_OVERHEAD_BYTES};

	entry.chain_bytes = entry.bytes;
	sealed_key(&row->name, entry.key);
	for (unsigned i = 0; i < VAULT_ACCOUNTS; i++)
		if (row->quotas[i].account.data)
			name_account(i, row->quotas[i].account, entry.accounts[i]);
	if (row->name.purpose == SEALED_RESPONSE && !row->link.parent_serial && row->quotas[VAULT_KEY].account.data)
		account_of_uncontinued(entry.accounts[VAULT_KEY], entry.accounts[ACCOUNT_UNCONTINUED]);
	return entry;
}

static int link_to_parent(
	struct vault *vault, const struct vault_link *link, struct vault_entry *entry, struct vault_entry *parent)
{
	int rc;

	sealed_hash(link->parent_id, entry->parent);
	entry->parent_serial = link->parent_serial;
	rc = entry_read_parent(vault, entry, parent);
	if (rc < 0)
		return rc == -ENOENT ? -ESTALE : rc;
	if ((uint64_t)parent->inherited_bytes + link->size >= SEALED_VALUE_BYTES_MAX)
		return -E2BIG;
	entry->offset = link->offset;
	entry->size = link->size;
	entry->inherited_bytes = parent->inherited_bytes + link->size + 1;
	entry->chain_bytes += parent->chain_bytes;
	return 0;
}

static int reseal(struct vault *vault, const struct vault_entry *before, const struct vault_entry *after)
{
	char *value, *sealed;
	size_t size;
	int rc = sealed_read(vault->options.keys, vault->kv, entry_key(before), 0, &value, &size);

	if (rc < 0)
		return rc;
	rc = sealed_seal(vault->options.keys, after->key, slice_of(value, size), after->expires_s, &sealed);
	sealed_free(value, size);
	if (rc < 0)
		return rc;
	rc = entry_rewrite(vault, before, after, slice_of(sealed, size + SEALED_OVERHEAD_BYTES));
	free(sealed);
	return rc;
}

/*
 * A row that is continued lasts as long as its new child. Its expiry is sealed with it, so the row is written again
 * only if that gains more than a thousandth of its time, which the turns of a running conversation do not.
 */
static int note_continued(
	struct vault *vault, struct vault_entry *parent, const struct vault_entry *child, uint32_t ttl_s)
{
	const struct vault_entry before = *parent;

	if (parent->retired)
		return 0;
	memset(parent->accounts[ACCOUNT_UNCONTINUED], 0, ACCOUNT_BYTES);
	if (parent->expires_s && parent->expires_s + ttl_s / 1000 < child->expires_s) {
		parent->expires_s = child->expires_s;
		return reseal(vault, &before, parent);
	}
	return before.accounts[ACCOUNT_UNCONTINUED][0] ? entry_rewrite(vault, &before, parent, SLICE_NONE) : 0;
}

/* A row that replaces another may have no parent, so that neither's ancestors change. Serial 0: nothing to replace. */
static int find_replaced(struct vault *vault, const struct vault_entry *entry, struct vault_entry *replaced)
{
	int rc = read_named(vault, entry->key, replaced);

	if (rc == 0 && entry->parent_serial)
		return -ESTALE;
	if (rc == 0 && replaced->children == 0)
		return 0;
	if (rc == 0)
		rc = entry_displace(vault, replaced);
	replaced->serial = 0;
	return rc == -ENOENT ? 0 : rc;
}

static int check_link(
	struct vault *vault, const struct vault_link *link, struct vault_entry *entry, struct vault_entry *parent)
{
	struct vault_entry present;
	int rc;

	if (link->parent_id.size)
		return link_to_parent(vault, link, entry, parent);
	rc = read_named(vault, entry->key, &present);
	return rc == -ENOENT || (rc == 0 && present.serial != link->parent_serial) ? -ESTALE : rc;
}

static bool fits_quotas(const struct vault_row *row, const struct vault_entry *entry)
{
	for (unsigned i = 0; i < VAULT_ACCOUNTS; i++)
		if (row->quotas[i].bytes_max && entry->chain_bytes > row->quotas[i].bytes_max)
			return false;
	return true;
}

/* The cache's entries all count in one account, which has no shares. */
static int find_evicted(struct vault *vault, const struct vault_entry *newest, enum vault_account account,
	uint64_t bytes_max, struct vault_entry oldest[static GROUP_ROWS_MAX])
{
	if (newest->key[1] == SEALED_CACHE)
		return entry_oldest_beyond(vault, newest, account, bytes_max, oldest);
	return (account == VAULT_KEY ? shares_oldest_of_key : shares_oldest_beyond)(vault, newest, bytes_max, oldest);
}

static void warn_of_eviction(struct vault *vault, const struct vault_entry *evicted)
{
	if (vault->evicts || evicted->key[1] == SEALED_CACHE)
		return;
	vault->evicts = true;
	vault->options.warn(vault->options.context,
		vault->disk_is_tight
			? "the disk or a quota of retention.kept_bytes is nearly full: stored content is deleted before it expires"
			: "a quota of retention.kept_bytes is full: stored content is deleted before it expires",
		vault->options.data_dir);
}

static int evict_from(
	struct vault *vault, const struct vault_entry *newest, enum vault_account account, uint64_t bytes_max)
{
	struct vault_entry oldest[GROUP_ROWS_MAX];
	int count;

	while ((count = find_evicted(vault, newest, account, bytes_max, oldest)) > 0) {
		int rc = count == 1 ? drop(vault, oldest[0], false)
				    : entry_delete(vault, oldest, (unsigned)count, false);

		if (rc < 0)
			return rc;
		vault->evicted += (unsigned)count;
		warn_of_eviction(vault, oldest);
	}
	return count;
}

/* The key's quota is enforced first, so that a key over its own quota evicts nobody else's rows. */
static int evict(
	struct vault *vault, const struct vault_entry *newest, const struct vault_quota *quotas, uint64_t added_bytes)
{
	enum { TIGHT_PART = 8 };
	int rc = 0;

	for (unsigned i = 0; rc == 0 && i < VAULT_ACCOUNTS; i++) {
		uint64_t bytes_max = quotas[i].bytes_max;
		struct vault_usage usage = {0};

		if (quotas[i].is_default && vault->disk_is_tight) /* The rest of the disk is for receipts. */
			bytes_max = MAX(bytes_max / TIGHT_PART, newest->chain_bytes);
		if (quotas[i].is_default)
			rc = account_read(vault, newest->accounts[i], &usage);
		if (rc == 0 && quotas[i].bytes_max)
			rc = evict_from(vault, newest, i, MAX(bytes_max, usage.bytes - MIN(usage.bytes, added_bytes)));
	}
	return rc;
}

int vault_write_group(struct vault *vault)
{
	struct vault_group *group = &vault->group;
	unsigned count = group->count;
	uint64_t bytes = group->bytes;
	int rc;

	if (!count)
		return 0;
	rc = entry_insert_held(vault);
	if (rc == 0)
		rc = evict(vault, &group->entries[count - 1], group->quotas, bytes);
	group->failed |= rc < 0;
	return rc == -EIO ? rc : 0;
}

/* Writes the group if the row cannot join it. A row that replaces another never waits, or that one could come back. */
static bool may_wait(struct vault *vault, const struct vault_row *row, const struct vault_entry *entry)
{
	struct vault_group *group = &vault->group;
	bool joins = group->count < GROUP_ROWS_MAX && group->bytes + entry->bytes <= GROUP_BYTES_MAX &&
		     memcmp(entry->accounts, group->entries->accounts, sizeof(entry->accounts)) == 0;
	struct vault_entry present;

	if (!row->expendable || row->link.parent_serial || entry->bytes > GROUP_BYTES_MAX)
		return false;
	for (unsigned i = 0; i < VAULT_ACCOUNTS; i++)
		joins &= row->quotas[i].bytes_max == group->quotas[i].bytes_max;
	if (!joins && vault_write_group(vault) < 0)
		return false;
	memcpy(group->quotas, row->quotas, sizeof(group->quotas));
	return read_named(vault, entry->key, &present) == -ENOENT &&
	       (group->count || vault_has_room(vault, GROUP_BYTES_MAX));
}

static int put_now(struct vault *vault, const struct vault_row *row, struct vault_entry *entry, struct slice sealed)
{
	struct vault_entry parent, replaced;
	int rc = vault_write_group(vault);

	if (rc == 0 && row->link.parent_serial)
		rc = check_link(vault, &row->link, entry, &parent);
	if (rc == 0 && !fits_quotas(row, entry)) /* now with its ancestors */
		rc = -EDQUOT;
	if (rc == 0)
		rc = vault_has_room(vault, entry->bytes) ? find_replaced(vault, entry, &replaced) : -ENOSPC;
	if (rc == 0 && entry->parent_serial)
		rc = note_continued(vault, &parent, entry, row->ttl_s);
	if (rc < 0)
		return rc;
	history_forget(vault, replaced.serial);
	rc = entry_insert(vault, entry, sealed, entry->parent_serial ? &parent : NULL,
		replaced.serial ? &replaced : NULL, vault->options.sync && !row->expendable);
	return rc < 0 ? rc : evict(vault, entry, row->quotas, entry->bytes);
}

static int put(struct vault *vault, const struct vault_row *row, uint64_t now_s)
{
	struct vault_entry entry = entry_for(vault, row, now_s);
	size_t sealed_bytes = row->value.size + SEALED_OVERHEAD_BYTES;
	char *sealed;
	int rc = fits_quotas(row, &entry)
			 ? sealed_seal(vault->options.keys, entry.key, row->value, entry.expires_s, &sealed)
			 : -EDQUOT;

	if (rc < 0)
		return rc;
	if (may_wait(vault, row, &entry))
		entry_hold(vault, &entry, slice_of(sealed, sealed_bytes));
	else
		rc = put_now(vault, row, &entry, slice_of(sealed, sealed_bytes));
	free(sealed);
	return rc;
}

int vault_put(struct vault *vault, const struct vault_row *row, uint64_t now_s)
{
	if (vault->unmade && !vault_has_room(vault, row->value.size))
		return -ENOSPC;
	if (vault->unmade && vault_recover(vault, now_s) < 0)
		return -EIO;
	return put(vault, row, now_s);
}

/* ---- finding ---- */

void vault_found_fini(struct vault_found *found)
{
	sealed_free(found->bytes, found->size);
	*found = (struct vault_found){0};
}

static int prepend_inherited(struct vault *vault, const struct vault_entry *entry, struct vault_found *found)
{
	struct slice inherited;
	int rc = history_of(vault, entry, &inherited);
	char *whole = rc == 0 ? malloc(inherited.size + found->size + BUFFER_PADDING_BYTES) : NULL;

	if (!whole)
		return rc < 0 ? rc : -ENOMEM;
	memcpy(whole, inherited.data, inherited.size);
	memcpy(whole + inherited.size, found->bytes, found->size + BUFFER_PADDING_BYTES);
	sealed_free(found->bytes, found->size);
	*found = (struct vault_found){whole, inherited.size + found->size, inherited.size, entry->serial};
	return 0;
}

int vault_get(struct vault *vault, const struct sealed_name *name, uint64_t now_s, bool with_inherited,
	struct vault_found *found)
{
	struct vault_entry entry;
	int rc = find(vault, name, &entry);

	*found = (struct vault_found){0};
	if (rc < 0)
		return rc;
	found->serial = entry.serial;
	rc = sealed_read(vault->options.keys, vault->kv, entry_key(&entry), now_s, &found->bytes, &found->size);
	if (rc == 0 && with_inherited && entry.inherited_bytes)
		rc = prepend_inherited(vault, &entry, found);
	if (rc < 0)
		vault_found_fini(found);
	return rc;
}

/* A row that cannot be decrypted counts as absent. */
int vault_claim(struct vault *vault, const struct vault_row *row, uint64_t now_s, vault_replaces *replaces,
	struct vault_found *found)
{
	int rc = vault_get(vault, &row->name, now_s, false, found);

	if (rc == 0 && !replaces(slice_of(found->bytes, found->size), row->value))
		return -EEXIST;
	vault_found_fini(found);
	if (rc < 0 && rc != -ENOENT && rc != -EBADMSG)
		return rc;
	return vault_put(vault, row, now_s);
}

int vault_usage(struct vault *vault, enum vault_account kind, struct slice account, struct vault_usage *usage)
{
	char name[ACCOUNT_BYTES];

	if (vault->unmade) {
		*usage = (struct vault_usage){0};
		return 0;
	}
	name_account(kind, account, name);
	return vault->kv && vault_write_group(vault) == 0 ? account_read(vault, name, usage) : -EIO;
}

struct vault_counts vault_counts(const struct vault *vault)
{
	return (struct vault_counts){
		vault->totals.rows, vault->totals.bytes, vault->expired, vault->evicted, vault->damaged};
}

bool vault_takes_rows(struct vault *vault)
{
	return (vault->kv || vault->unmade) && vault_has_room(vault, 0);
}
