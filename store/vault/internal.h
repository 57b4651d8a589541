/*
 * The vault's database, by family:
 *
 *   KV_META      row key (store/sealed.h)                 -> the sealed value
 *   KV_RECORDS   row key                                  -> its entry
 *   KV_INDEX     'a', account, serial (be64)              -> row key: an account's rows, oldest first
 *                'x', expiry (be64), serial (be64)        -> row key
 *   KV_COUNTERS  account                                  -> u64 bytes, u64 serial below which it has no row, u64 rows,
 *                                                            u64 rows with a parent (since 0.7.0, so it may be low)
 *                "all"                                    -> u64 rows, u64 bytes, u64 last serial
 *
 * Entries are not sealed. Whoever can write the database could give a row another parent, but only one of the same
 * owner.
 */
#ifndef STORE_VAULT_INTERNAL_H
#define STORE_VAULT_INTERNAL_H

#include "core/trie.h"
#include "store/vault/presence.h"
#include "store/vault/vault.h"

enum { ACCOUNT_BYTES = SEALED_HASH_BYTES, ACCOUNT_SLOTS = 64, HISTORY_SLOTS = 4096, VAULT_PATH_BYTES = 4096 };

/*
 * A response that was never continued also counts in a third account, which is its key's with another first byte. Most
 * clients that leave `store` out send their whole history each time, so such rows are the first to be evicted.
 */
enum { ACCOUNT_UNCONTINUED = VAULT_ACCOUNTS, ENTRY_ACCOUNTS };

/* They keep this part of a quota, or no new conversation could reach its second turn while the quota is full. */
enum { UNCONTINUED_PART = 8 };

static inline void account_of_uncontinued(const char key[static ACCOUNT_BYTES], char account[static ACCOUNT_BYTES])
{
	memcpy(account, key, ACCOUNT_BYTES);
	account[0] = 1 + ACCOUNT_UNCONTINUED;
}

struct vault_entry {
	char key[SEALED_KEY_BYTES + 8];
	bool displaced; /* Another row took its name, so its serial is appended to its key. */
	uint64_t serial, expires_s;
	uint64_t bytes, chain_bytes;                  /* its own size; the size with its ancestors */
	char accounts[ENTRY_ACCOUNTS][ACCOUNT_BYTES]; /* zeros: none */
	char parent[SEALED_HASH_BYTES];               /* the hash of the parent's id */
	uint64_t parent_serial;                       /* 0 if it has no parent */
	uint32_t offset, size;                        /* the piece that it inherits from the parent's value */
	uint32_t inherited_bytes;                     /* from all its ancestors, with the commas */
	uint32_t children;
	bool retired; /* The row remains only for its children. */
};

static inline struct slice entry_key(const struct vault_entry *entry)
{
	return slice_of(entry->key, entry->displaced ? sizeof(entry->key) : SEALED_KEY_BYTES);
}

struct vault_totals {
	uint64_t rows, bytes, last_serial;
};

enum { USED_BYTES, FLOOR_SERIAL, USED_ROWS, LINKED_ROWS, ACCOUNT_NUMBERS };

/* A copy of an account's row, which saves several reads at each write. */
struct vault_account_copy {
	char name[ACCOUNT_BYTES]; /* zeros: the slot is empty */
	uint64_t numbers[ACCOUNT_NUMBERS];
};

/* A cached copy of what a row inherits. */
struct history {
	uint64_t serial; /* 0: the slot is empty */
	char *bytes;
	size_t size;
};

enum { GROUP_ROWS_MAX = 64, GROUP_BYTES_MAX = 1 << 20 };

/*
 * New expendable rows with the same accounts and quotas, which wait in the batch to share one write and one eviction.
 * Whatever needs the batch, the sums or one of these rows calls vault_write_group() first.
 */
struct vault_group {
	unsigned count, joined; /* its rows; those of all groups so far, which may wrap */
	uint64_t bytes;
	struct vault_quota quotas[VAULT_ACCOUNTS]; /* Only the bounds are read: the names may be gone. */
	bool failed;                               /* Rows were lost. The vault's thread resets it. */
	struct vault_entry entries[GROUP_ROWS_MAX];
};

struct vault {
	struct vault_options options;
	char data_dir[VAULT_PATH_BYTES], path[VAULT_PATH_BYTES];
	struct kv *kv; /* NULL if it could not be opened, or is unmade */
	bool unmade;   /* nothing was ever kept, so there is no database yet */
	struct kv_batch *batch;
	struct vault_group group;
	struct vault_totals totals;
	uint64_t expired, evicted;
	uint64_t freed_bytes;                    /* since the last compaction */
	bool damaged;                            /* at any time since it was opened */
	bool disk_is_tight;                      /* at the latest vault_has_room() */
	bool short_of_disk, unavailable, evicts; /* so that each warning is logged once */
	struct history histories[HISTORY_SLOTS];
	size_t history_bytes;
	unsigned history_hand;
	struct vault_account_copy accounts[ENTRY_ACCOUNTS][ACCOUNT_SLOTS];
	struct trie shares; /* by the account of a workspace that has overflowed: see shares.c */
	struct presence presence;
};

/* A compaction rewrites the kept rows. If that would reach into the reserve, it may use half of the free space. */
static inline bool compaction_fits(uint64_t kept_bytes, uint64_t free_bytes, uint64_t reserve_bytes)
{
	return kept_bytes <= free_bytes / 2 || (free_bytes > reserve_bytes && kept_bytes <= free_bytes - reserve_bytes);
}

/* entry.c. Each write is one batch, with the indexes, the accounts and the parent's count of children. */
int totals_read(struct vault *vault);
[[nodiscard]] int totals_sync(struct vault *vault); /* also syncs all earlier writes */
int account_read(struct vault *vault, const char account[static ACCOUNT_BYTES], struct vault_usage *usage);
int entry_decode(struct slice key, struct slice value, struct vault_entry *entry);
int entry_read(struct vault *vault, struct slice key, struct vault_entry *entry);
int entry_read_parent(
	struct vault *vault, const struct vault_entry *child, struct vault_entry *parent); /* -ENOENT if none */
[[nodiscard]] int entry_insert(struct vault *vault, const struct vault_entry *entry, struct slice sealed,
	const struct vault_entry *parent, const struct vault_entry *replaced, bool sync);
[[nodiscard]] int entry_update(
	struct vault *vault, const struct vault_entry *before, const struct vault_entry *after, bool sync);
/* Gives a row another expiry or other accounts, and another sealed value unless that has NULL data. */
[[nodiscard]] int entry_rewrite(
	struct vault *vault, const struct vault_entry *before, const struct vault_entry *after, struct slice sealed);
int entry_displace(struct vault *vault, const struct vault_entry *entry);
void entry_hold(struct vault *vault, const struct vault_entry *entry, struct slice sealed); /* adds it to the group */
int entry_insert_held(struct vault *vault);
/* Several entries must have the same accounts and no parent. */
[[nodiscard]] int entry_delete(struct vault *vault, const struct vault_entry *entries, unsigned count, bool sync);
/* Finds the next rows before `newest` that its account must lose, as entry_delete() takes them. Returns how many. */
int entry_oldest_beyond(struct vault *vault, const struct vault_entry *newest, unsigned account, uint64_t bytes_max,
	struct vault_entry oldest[static GROUP_ROWS_MAX]);
int entry_each_expired(struct vault *vault, uint64_t now_s, unsigned rows_max,
	int (*each)(struct vault *vault, struct vault_entry entry));

/* history.c: *inherited is valid until the next call of any of these. */
int history_of(struct vault *vault, const struct vault_entry *entry, struct slice *inherited);
void history_forget(struct vault *vault, uint64_t serial);
void history_forget_all(struct vault *vault);

/* shares.c. The first two are entry_oldest_beyond() for a key, and for a workspace whose keys have shares. */
int shares_oldest_of_key(struct vault *vault, const struct vault_entry *newest, uint64_t bytes_max,
	struct vault_entry oldest[static GROUP_ROWS_MAX]);
int shares_oldest_beyond(struct vault *vault, const struct vault_entry *newest, uint64_t bytes_max,
	struct vault_entry oldest[static GROUP_ROWS_MAX]);
void shares_recount(struct vault *vault, const struct vault_entry *entry); /* after it was added or removed */
void shares_forget(struct vault *vault);

/* vault.c */
bool vault_has_room(struct vault *vault, uint64_t bytes);
[[nodiscard]] int vault_write_group(struct vault *vault); /* 0 or -EIO */

#endif
