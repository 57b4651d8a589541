/* Entries, and the indexes and sums that follow from them: see internal.h. */
#include "store/vault/internal.h"

#include "core/pack.h"

#include <assert.h>
#include <errno.h>
#include <sys/param.h>

enum { ENTRY_VERSION = 1, ENTRY_BYTES_MAX = 128, INDEX_KEY_BYTES_MAX = 1 + ACCOUNT_BYTES + 8, NUMBERS_MAX = 3 };

enum { FLAG_RETIRED = 1, FLAG_UNCONTINUED = 2, STORED_ACCOUNTS_BYTES = VAULT_ACCOUNTS * ACCOUNT_BYTES };

#define TOTALS_KEY SLICE("all")

static bool is_account(const char account[static ACCOUNT_BYTES])
{
	static const char none[ACCOUNT_BYTES];

	return memcmp(account, none, ACCOUNT_BYTES) != 0;
}

/* ---- sums ---- */

/* A missing row reads as zeros, and so does what a cut one lacks. */
static int read_numbers(struct vault *vault, struct slice key, uint64_t *numbers, unsigned count)
{
	int rc = kv_get_numbers(vault->kv, KV_COUNTERS, key, numbers, 0, count);

	return rc == -EBADMSG ? 0 : rc;
}

int totals_read(struct vault *vault)
{
	uint64_t numbers[NUMBERS_MAX];
	int rc = read_numbers(vault, TOTALS_KEY, numbers, NUMBERS_MAX);

	vault->totals = (struct vault_totals){numbers[0], numbers[1], numbers[2]};
	return rc;
}

/* *numbers are valid until another account of its kind is asked for. */
static int find_account(struct vault *vault, const char name[static ACCOUNT_BYTES], uint64_t **numbers)
{
	struct vault_account_copy *copy =
		&vault->accounts[(uint8_t)name[0] % ENTRY_ACCOUNTS][(uint8_t)name[1] % ACCOUNT_SLOTS];
	int rc;

	*numbers = copy->numbers;
	if (memcmp(copy->name, name, ACCOUNT_BYTES) == 0)
		return 0;
	*copy = (struct vault_account_copy){0};
	rc = read_numbers(vault, slice_of(name, ACCOUNT_BYTES), copy->numbers, ACCOUNT_NUMBERS);
	if (rc == 0)
		memcpy(copy->name, name, ACCOUNT_BYTES);
	return rc;
}

int account_read(struct vault *vault, const char account[static ACCOUNT_BYTES], struct vault_usage *usage)
{
	uint64_t *numbers;
	int rc = find_account(vault, account, &numbers);

	*usage = (struct vault_usage){numbers[USED_ROWS], numbers[USED_BYTES], numbers[LINKED_ROWS]};
	return rc;
}

static int count_in_account(
	struct vault *vault, const char name[static ACCOUNT_BYTES], int rows, int64_t bytes, int linked_rows)
{
	struct slice account = slice_of(name, ACCOUNT_BYTES);
	uint64_t *numbers;
	int rc;

	if (!is_account(name))
		return 0;
	rc = find_account(vault, name, &numbers);
	numbers[USED_BYTES] += (uint64_t)bytes;
	numbers[USED_ROWS] += (uint64_t)rows;
	numbers[LINKED_ROWS] = (uint64_t)MAX((int64_t)numbers[LINKED_ROWS] + linked_rows, 0);
	if (numbers[USED_BYTES])
		kv_batch_put_numbers(vault->kv, vault->batch, KV_COUNTERS, account, numbers, ACCOUNT_NUMBERS);
	else
		kv_batch_delete(vault->kv, vault->batch, KV_COUNTERS, account);
	return rc;
}

/* Entries that are added together, or removed together. They have the same accounts, and their serials rise. */
struct run {
	const struct vault_entry *entries;
	unsigned count;
};

static struct run run_of(const struct vault_entry *entry)
{
	return (struct run){entry, entry != NULL};
}

/* The last entry, with the bytes of all. */
static struct vault_entry sum_of(struct run run)
{
	struct vault_entry sum = run.count ? run.entries[run.count - 1] : (struct vault_entry){0};

	for (unsigned i = 0; i + 1 < run.count; i++)
		sum.bytes += run.entries[i].bytes;
	return sum;
}

static int count_and_write(struct vault *vault, struct run added, struct run removed, bool sync)
{
	const struct vault_entry more = sum_of(added), less = sum_of(removed);
	const int more_linked = more.parent_serial != 0,
		  less_linked = less.parent_serial != 0; /* Such a run has one. */
	const struct vault_totals totals = {vault->totals.rows + added.count - removed.count,
		vault->totals.bytes + more.bytes - less.bytes, MAX(vault->totals.last_serial, more.serial)};
	int rc = 0;

	kv_batch_put_numbers(vault->kv, vault->batch, KV_COUNTERS, TOTALS_KEY,
		(uint64_t[]){totals.rows, totals.bytes, totals.last_serial}, NUMBERS_MAX);
	/* A batch does not see its own rows, so an account that both sides have is changed once. */
	for (unsigned i = 0; rc == 0 && i < ENTRY_ACCOUNTS; i++) {
		bool same = memcmp(more.accounts[i], less.accounts[i], ACCOUNT_BYTES) == 0;

		rc = count_in_account(vault, more.accounts[i], (int)(added.count - (same ? removed.count : 0)),
			(int64_t)(more.bytes - (same ? less.bytes : 0)), more_linked - (same ? less_linked : 0));
		if (rc == 0 && !same)
			rc = count_in_account(
				vault, less.accounts[i], -(int)removed.count, -(int64_t)less.bytes, -less_linked);
	}
	if (rc == 0)
		rc = kv_write(vault->kv, vault->batch, sync);
	if (rc == 0)
		kv_batch_clear(vault->batch); /* it may be large, and the next write may be far off */
	if (rc < 0) {
		memset(vault->accounts, 0, sizeof(vault->accounts));
		return rc;
	}
	vault->totals = totals;
	if (added.count)
		shares_recount(vault, added.entries);
	if (removed.count)
		shares_recount(vault, removed.entries);
	for (unsigned i = 0; i < added.count; i++)
		presence_count(&vault->presence, added.entries[i].key, 1);
	for (unsigned i = 0; i < removed.count; i++)
		presence_count(&vault->presence, removed.entries[i].key, -1);
	return 0;
}

static void begin_batch(struct vault *vault)
{
	assert(!vault->group.count); /* its rows would be lost */
	kv_batch_clear(vault->batch);
}

int totals_sync(struct vault *vault)
{
	begin_batch(vault);
	return vault->kv ? count_and_write(vault, run_of(NULL), run_of(NULL), true) : -EIO;
}

/* ---- indexes ---- */

static struct slice age_key(char key[static INDEX_KEY_BYTES_MAX], const char *account, uint64_t serial)
{
	struct packer p = packer_over(key, INDEX_KEY_BYTES_MAX);

	pack_u8(&p, 'a');
	pack_bytes(&p, account, ACCOUNT_BYTES);
	pack_be64(&p, serial);
	return slice_of(key, (size_t)(p.at - key));
}

static struct slice expiry_key(char key[static INDEX_KEY_BYTES_MAX], uint64_t expires_s, uint64_t serial)
{
	struct packer p = packer_over(key, INDEX_KEY_BYTES_MAX);

	pack_u8(&p, 'x');
	pack_be64(&p, expires_s);
	pack_be64(&p, serial);
	return slice_of(key, (size_t)(p.at - key));
}

static void set_index(struct vault *vault, struct slice key, const struct vault_entry *entry, bool listed)
{
	if (listed)
		kv_batch_put(vault->kv, vault->batch, KV_INDEX, key, entry_key(entry));
	else
		kv_batch_delete(vault->kv, vault->batch, KV_INDEX, key);
}

/* A retired row without children expires at once, so that the sweep finishes a removal that a crash interrupted. */
static void set_indexes(struct vault *vault, const struct vault_entry *entry, bool listed)
{
	char key[INDEX_KEY_BYTES_MAX];

	if (entry->retired) {
		if (entry->children == 0)
			set_index(vault, expiry_key(key, 0, entry->serial), entry, listed);
		return;
	}
	if (entry->expires_s)
		set_index(vault, expiry_key(key, entry->expires_s, entry->serial), entry, listed);
	for (unsigned i = 0; i < ENTRY_ACCOUNTS; i++)
		if (is_account(entry->accounts[i]))
			set_index(vault, age_key(key, entry->accounts[i], entry->serial), entry, listed);
}

/* ---- entries ---- */

static void put_entry(struct vault *vault, const struct vault_entry *entry)
{
	char value[ENTRY_BYTES_MAX];
	struct packer p = PACKER(value);

	pack_u8(&p, ENTRY_VERSION);
	pack_u64(&p, entry->serial);
	pack_u64(&p, entry->expires_s);
	pack_u64(&p, entry->bytes);
	pack_u64(&p, entry->chain_bytes);
	pack_u64(&p, entry->parent_serial);
	pack_u32(&p, entry->offset);
	pack_u32(&p, entry->size);
	pack_u32(&p, entry->inherited_bytes);
	pack_u32(&p, entry->children);
	pack_u8(&p, (entry->retired ? FLAG_RETIRED : 0) |
			    (is_account(entry->accounts[ACCOUNT_UNCONTINUED]) ? FLAG_UNCONTINUED : 0));
	pack_bytes(&p, entry->accounts, STORED_ACCOUNTS_BYTES);
	pack_bytes(&p, entry->parent, sizeof(entry->parent));
	kv_batch_put(vault->kv, vault->batch, KV_RECORDS, entry_key(entry), slice_of(value, (size_t)(p.at - value)));
}

int entry_decode(struct slice key, struct slice value, struct vault_entry *entry)
{
	struct unpacker u = unpacker_over(value);
	uint8_t flags;

	entry->displaced = key.size == sizeof(entry->key);
	if (key.size != entry_key(entry).size || unpack_u8(&u) != ENTRY_VERSION)
		return -EBADMSG;
	memcpy(entry->key, key.data, key.size);
	entry->serial = unpack_u64(&u);
	entry->expires_s = unpack_u64(&u);
	entry->bytes = unpack_u64(&u);
	entry->chain_bytes = unpack_u64(&u);
	entry->parent_serial = unpack_u64(&u);
	entry->offset = unpack_u32(&u);
	entry->size = unpack_u32(&u);
	entry->inherited_bytes = unpack_u32(&u);
	entry->children = unpack_u32(&u);
	flags = unpack_u8(&u);
	entry->retired = flags & FLAG_RETIRED;
	/* A parent is older than its child, so a chain has no cycle. */
	if ((size_t)(u.end - u.at) != STORED_ACCOUNTS_BYTES + sizeof(entry->parent) ||
		entry->parent_serial >= entry->serial)
		return -EBADMSG;
	memset(entry->accounts, 0, sizeof(entry->accounts));
	memcpy(entry->accounts, u.at, STORED_ACCOUNTS_BYTES);
	memcpy(entry->parent, u.at + STORED_ACCOUNTS_BYTES, sizeof(entry->parent));
	if (flags & FLAG_UNCONTINUED)
		account_of_uncontinued(entry->accounts[VAULT_KEY], entry->accounts[ACCOUNT_UNCONTINUED]);
	return 0;
}

int entry_read(struct vault *vault, struct slice key, struct vault_entry *entry)
{
	struct kv_row row;
	int rc = vault->kv ? kv_get(vault->kv, KV_RECORDS, key, &row) : -EIO;

	if (rc < 0)
		return rc;
	rc = entry_decode(key, row.value, entry);
	kv_row_fini(&row);
	return rc;
}

static void displace(struct vault_entry *entry)
{
	struct packer p = packer_over(entry->key + SEALED_KEY_BYTES, sizeof(entry->key) - SEALED_KEY_BYTES);

	pack_be64(&p, entry->serial);
	entry->displaced = entry->retired = true;
}

int entry_read_parent(struct vault *vault, const struct vault_entry *child, struct vault_entry *parent)
{
	enum { ID_AT = SEALED_KEY_BYTES - SEALED_HASH_BYTES };
	struct vault_entry wanted = {.serial = child->parent_serial};
	int rc;

	if (!wanted.serial)
		return -ENOENT;
	memcpy(wanted.key, child->key, ID_AT);
	memcpy(wanted.key + ID_AT, child->parent, SEALED_HASH_BYTES);
	rc = entry_read(vault, entry_key(&wanted), parent);
	if (rc == 0 ? parent->serial == wanted.serial : rc != -ENOENT)
		return rc;
	displace(&wanted);
	return entry_read(vault, entry_key(&wanted), parent);
}

static void put_change(struct vault *vault, const struct vault_entry *before, const struct vault_entry *after)
{
	/* The indexes are rewritten only for a retired row. */
	assert(after->serial == before->serial);
	assert(after->retired || (!before->retired && after->expires_s == before->expires_s));
	if (after->retired) {
		set_indexes(vault, before, false);
		set_indexes(vault, after, true);
	}
	put_entry(vault, after);
}

static void count_children(struct vault *vault, const struct vault_entry *parent, int more)
{
	struct vault_entry after = *parent;

	after.children += (uint32_t)more;
	put_change(vault, parent, &after);
}

static int unlink_entry(struct vault *vault, const struct vault_entry *entry)
{
	struct vault_entry parent;
	int rc = entry_read_parent(vault, entry, &parent);

	set_indexes(vault, entry, false);
	if (rc == 0 && parent.children)
		count_children(vault, &parent, -1);
	return rc == -ENOENT ? 0 : rc;
}

/* Some servers repeat the ids of their responses. A row that has children moves to another key, and stays for them. */
int entry_displace(struct vault *vault, const struct vault_entry *entry)
{
	struct vault_entry moved = *entry;
	struct kv_row row;
	int rc = kv_get(vault->kv, KV_META, entry_key(entry), &row);

	assert(entry->children && !entry->displaced);
	if (rc < 0)
		return rc;
	displace(&moved);
	begin_batch(vault);
	kv_batch_put(vault->kv, vault->batch, KV_META, entry_key(&moved), row.value);
	kv_row_fini(&row);
	kv_batch_delete(vault->kv, vault->batch, KV_META, entry_key(entry));
	kv_batch_delete(vault->kv, vault->batch, KV_RECORDS, entry_key(entry));
	put_change(vault, entry, &moved);
	return kv_write(vault->kv, vault->batch, false);
}

static void put_row(struct vault *vault, const struct vault_entry *entry, struct slice sealed)
{
	kv_batch_put(vault->kv, vault->batch, KV_META, entry_key(entry), sealed);
	put_entry(vault, entry);
	set_indexes(vault, entry, true);
}

int entry_insert(struct vault *vault, const struct vault_entry *entry, struct slice sealed,
	const struct vault_entry *parent, const struct vault_entry *replaced, bool sync)
{
	int rc;

	assert(!replaced || !replaced->children); /* they would lose their parent */
	assert(!replaced || !parent); /* a batch does not see its own rows, so it can change only one parent's count */
	begin_batch(vault);
	rc = replaced ? unlink_entry(vault, replaced) : 0;
	if (rc < 0)
		return rc;
	put_row(vault, entry, sealed);
	if (parent)
		count_children(vault, parent, 1);
	return count_and_write(vault, run_of(entry), run_of(replaced), sync);
}

void entry_hold(struct vault *vault, const struct vault_entry *entry, struct slice sealed)
{
	struct vault_group *group = &vault->group;

	assert(group->count < GROUP_ROWS_MAX);
	if (!group->count)
		begin_batch(vault);
	put_row(vault, entry, sealed);
	group->entries[group->count++] = *entry;
	group->joined++;
	group->bytes += entry->bytes;
}

int entry_insert_held(struct vault *vault)
{
	const struct run held = {vault->group.entries, vault->group.count};

	vault->group.bytes = vault->group.count = 0;
	return count_and_write(vault, held, run_of(NULL), false);
}

int entry_update(struct vault *vault, const struct vault_entry *before, const struct vault_entry *after, bool sync)
{
	begin_batch(vault);
	put_change(vault, before, after);
	return kv_write(vault->kv, vault->batch, sync);
}

int entry_rewrite(
	struct vault *vault, const struct vault_entry *before, const struct vault_entry *after, struct slice sealed)
{
	assert(after->serial == before->serial && after->bytes == before->bytes);
	begin_batch(vault);
	set_indexes(vault, before, false);
	set_indexes(vault, after, true);
	put_entry(vault, after);
	if (sealed.data)
		kv_batch_put(vault->kv, vault->batch, KV_META, entry_key(after), sealed);
	return count_and_write(vault, run_of(after), run_of(before), false);
}

int entry_delete(struct vault *vault, const struct vault_entry *entries, unsigned count, bool sync)
{
	int rc = 0;

	begin_batch(vault);
	for (const struct vault_entry *entry = entries; rc == 0 && entry < entries + count; entry++) {
		assert(!entry->children); /* a row stays until its last child is gone */
		history_forget(vault, entry->serial);
		vault->freed_bytes += entry->bytes;
		kv_batch_delete(vault->kv, vault->batch, KV_META, entry_key(entry));
		kv_batch_delete(vault->kv, vault->batch, KV_RECORDS, entry_key(entry));
		rc = unlink_entry(vault, entry);
	}
	return rc < 0 ? rc : count_and_write(vault, run_of(NULL), (struct run){entries, count}, sync);
}

/* ---- finding rows to remove ---- */

static bool leave_together(const struct vault_entry *one, const struct vault_entry *other)
{
	return !one->parent_serial && !one->children && !other->parent_serial && !other->children &&
	       memcmp(one->accounts, other->accounts, sizeof(one->accounts)) == 0;
}

/* The floor lets the next search skip the deleted rows before it, which RocksDB would step over one by one. */
int entry_oldest_beyond(struct vault *vault, const struct vault_entry *newest, unsigned account, uint64_t bytes_max,
	struct vault_entry oldest[static GROUP_ROWS_MAX])
{
	char key[INDEX_KEY_BYTES_MAX];
	uint64_t *numbers, freed_bytes = 0;
	struct kv_walk *walk;
	int count = 0, rc = find_account(vault, newest->accounts[account], &numbers);

	if (rc < 0 || numbers[USED_BYTES] <= bytes_max)
		return rc;
	walk = kv_walk_open(vault->kv, KV_INDEX);
	if (!walk)
		return -EIO;
	kv_walk_seek(walk, age_key(key, newest->accounts[account], numbers[FLOOR_SERIAL]));
	for (; kv_walk_valid(walk) && slice_starts_with(kv_walk_key(walk), slice_of(key, 1 + ACCOUNT_BYTES));
		kv_walk_next(walk)) {
		struct vault_entry *next = &oldest[count];

		rc = entry_read(vault, kv_walk_value(walk), next);
		if (rc < 0 || next->serial == newest->serial || (count && !leave_together(oldest, next)))
			break;
		numbers[FLOOR_SERIAL] = next->serial; /* written with the account's next change */
		freed_bytes += next->bytes;
		if (++count == GROUP_ROWS_MAX || numbers[USED_BYTES] <= bytes_max + freed_bytes)
			break;
	}
	rc = kv_walk_finish(walk, rc == -ENOENT ? 0 : rc);
	return count ? count : rc;
}

static bool is_due(struct slice key, uint64_t now_s)
{
	struct unpacker u = unpacker_over(key);

	return unpack_u8(&u) == 'x' && unpack_be64(&u) <= now_s;
}

int entry_each_expired(struct vault *vault, uint64_t now_s, unsigned rows_max,
	int (*each)(struct vault *vault, struct vault_entry entry))
{
	struct kv_walk *walk = vault->kv ? kv_walk_open(vault->kv, KV_INDEX) : NULL;
	unsigned count = 0;
	int rc = 0;

	if (!walk)
		return -EIO;
	kv_walk_seek(walk, SLICE("x"));
	for (; rc != -EIO && count < rows_max && kv_walk_valid(walk) && is_due(kv_walk_key(walk), now_s);
		kv_walk_next(walk)) {
		struct vault_entry entry;

		rc = entry_read(vault, kv_walk_value(walk), &entry);
		if (rc == 0)
			rc = each(vault, entry);
		count += rc == 0;
	}
	rc = kv_walk_finish(walk, rc == -EIO ? rc : 0);
	return rc < 0 ? rc : (int)count;
}
