/*
 * The vault: encrypted rows that clients' calls leave behind (responses, sessions, idempotent responses, stored
 * content). It is a database of its own, data_dir/kept, so that neither its size nor its damage affects receipts. Each
 * row counts against the quotas of a workspace and a key; an account over its quota loses its oldest rows. A row may
 * continue another: it inherits a piece of its parent's value, and all that the parent inherited. A parent that
 * expires, is removed or is evicted can no longer be read, but stays, and counts, until its last child is gone. One
 * thread uses a vault. After -EIO, call vault_recover() before anything else.
 *
 * Responses that were never continued go first, and a workspace spares the keys that hold little: see shares.c.
 */
#ifndef STORE_VAULT_VAULT_H
#define STORE_VAULT_VAULT_H

#include "store/sealed.h"

struct vault;

enum vault_account { VAULT_KEY, VAULT_WORKSPACE, VAULT_ACCOUNTS };

enum { VAULT_ROW_OVERHEAD_BYTES = 512 }; /* added per row for its encryption, entry and indexes */

struct vault_quota {
	struct slice account; /* its name; NULL data: none */
	uint64_t bytes_max;   /* 0: no bound */
	bool is_default;      /* Nobody chose it, so an account that is above it only stops growing. */
};

/*
 * The parent has the same purpose and owner as its child. With a serial and an empty parent_id there is no parent: the
 * row is stored only in place of the row of its own name that has this serial.
 */
struct vault_link {
	struct slice parent_id;
	uint64_t parent_serial; /* as vault_get() returned it; 0 if there is no parent */
	uint32_t offset, size;  /* the inherited piece of the parent's value */
};

struct vault_row {
	struct sealed_name name;
	struct slice value;
	uint32_t ttl_s;
	bool expendable; /* The write is never synced, and may wait a few milliseconds for others. */
	struct vault_quota quotas[VAULT_ACCOUNTS];
	struct vault_link link;
};

/* Free with vault_found_fini(). */
struct vault_found {
	char *bytes; /* the inherited pieces, oldest first and each followed by a comma; then the value, padded */
	size_t size, inherited_size;
	uint64_t serial;
};

struct vault_options {
	const char *data_dir;
	const struct sealed *keys; /* must outlive the vault */
	uint64_t reserve_bytes;    /* nothing is kept while less of the disk is free */
	uint64_t tight_bytes;      /* While less is free, default quotas stop growing at an eighth. */
	bool sync;
	void (*warn)(void *context, const char *message, const char *detail); /* `message` is static */
	void *context;
};

/*
 * Returns NULL if out of memory. If the database does not open, the vault warns and gives -EIO until it recovers. A new
 * data_dir gets its database with the first row.
 */
struct vault *vault_open(const struct vault_options *options, uint64_t now_s);
void vault_close(struct vault *vault);
void vault_suspend(struct vault *vault); /* closes its files until vault_recover() */

/* Opens the database again. A damaged one is set aside, and what can be read of it is copied into a new one. */
int vault_recover(struct vault *vault, uint64_t now_s);

/*
 * Stores a row, replacing any of that name. Returns -EDQUOT if the row and its ancestors exceed a quota, -ENOSPC at the
 * disk reserve, -E2BIG or -ENOMEM. Returns -ESTALE if a linked row's parent is gone or its name is taken; the row can
 * then be stored without its link. Also -ESTALE if the row that it was to replace has changed or is gone.
 */
[[nodiscard]] int vault_put(struct vault *vault, const struct vault_row *row, uint64_t now_s);

/* Like vault_put(), but keeps an existing row unless `replaces` is true: returns -EEXIST, with the row in *found. */
typedef bool vault_replaces(struct slice found, struct slice value);
[[nodiscard]] int vault_claim(struct vault *vault, const struct vault_row *row, uint64_t now_s,
	vault_replaces *replaces, struct vault_found *found);

/* Returns 0, -ENOENT, -ENOMEM, or -EBADMSG if the row was altered or is encrypted under an unknown key. */
int vault_get(struct vault *vault, const struct sealed_name *name, uint64_t now_s, bool with_inherited,
	struct vault_found *found);
void vault_found_fini(struct vault_found *found);

/* -ENOENT if there is no such row. */
[[nodiscard]] int vault_remove(struct vault *vault, const struct sealed_name *name);

struct vault_sweep { /* Set the first three members, and zero the rest. */
	enum sealed_purpose purpose;
	bool (*matches)(const struct vault_sweep *sweep, struct slice value);
	const void *context;
	uint64_t removed;
	char next[SEALED_KEY_BYTES];
};

/* Checks the next few rows of a purpose, and removes those that match or cannot be read. Returns 1 if more remain. */
int vault_sweep(struct vault *vault, struct vault_sweep *sweep, uint64_t now_s);

struct vault_usage {
	uint64_t rows, bytes;
	uint64_t linked_rows; /* those that continue another */
};
int vault_usage(struct vault *vault, enum vault_account kind, struct slice account, struct vault_usage *usage);

/* Removes at most `rows_max` expired rows, and returns how many. */
int vault_expire(struct vault *vault, uint64_t now_s, unsigned rows_max);

/* Whether its database is open or unmade, and the disk is above its reserve. */
bool vault_takes_rows(struct vault *vault);

struct vault_counts {
	uint64_t rows, bytes;      /* as quotas count them */
	uint64_t expired, evicted; /* since it was opened */
	bool damaged;              /* at any time since it was opened */
};
struct vault_counts vault_counts(const struct vault *vault);

/* Offline: reads all of a closed data_dir's kept rows. False: `why` names what is damaged. */
bool vault_check(const char *data_dir, struct kv *receipts, char *why, size_t why_bytes);

#endif
