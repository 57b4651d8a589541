/*
 * The vault: sealed rows that clients' calls leave behind (responses, sessions, idempotent answers, stored content). It
 * is a database of its own, data_dir/kept, so that neither its size nor its damage reaches receipts.
 *
 * Each row counts against the quotas of a workspace and a key; beyond either, that one's oldest rows go. A row may
 * continue another: it inherits a piece of its parent's value, and all that the parent inherited. A parent that
 * expires, is removed or is pushed out cannot be asked for any more, but stays, and counts, until its last child goes.
 *
 * One thread uses a vault. After -EIO, vault_recover() has to come first.
 */
#ifndef STORE_VAULT_VAULT_H
#define STORE_VAULT_VAULT_H

#include "store/sealed.h"

struct vault;

enum vault_account { VAULT_KEY, VAULT_WORKSPACE, VAULT_ACCOUNTS };

enum { VAULT_ROW_OVERHEAD_BYTES = 512 }; /* counted for each row: its seal, entry and indexes */

struct vault_quota {
	struct slice account; /* its name; NULL data: none */
	uint64_t bytes_max;   /* 0: no bound */
};

/* The parent has the same purpose and owner as its child. */
struct vault_link {
	struct slice parent_id;
	uint64_t parent_serial; /* as it was found; 0: there is no parent */
	uint32_t offset, size;  /* of the piece in the parent's value */
};

struct vault_row {
	struct sealed_name name;
	struct slice value;
	uint32_t ttl_s;
	bool expendable; /* it is never synced */
	struct vault_quota quotas[VAULT_ACCOUNTS];
	struct vault_link link;
};

/* For vault_found_fini(). */
struct vault_found {
	char *bytes; /* the inherited pieces, oldest first and each followed by a comma; then the value, padded */
	size_t size, inherited_size;
	uint64_t serial;
};

struct vault_options {
	const char *data_dir;
	const struct sealed *keys; /* outlive the vault */
	uint64_t reserve_bytes;    /* nothing is kept while less of the disk is free */
	bool sync;
	void (*warn)(void *context, const char *message, const char *detail); /* `message` is static */
	void *context;
};

/* NULL: memory is out. A vault whose database does not open warns, and gives -EIO until it has recovered. */
struct vault *vault_open(const struct vault_options *options, uint64_t now_s);
void vault_close(struct vault *vault);
void vault_suspend(struct vault *vault); /* closes its files until vault_recover() */

/* Opens the database again. A damaged one is set aside, and what can be read of it is copied into a new one. */
int vault_recover(struct vault *vault, uint64_t now_s);

/*
 * Replaces what had that name. -EDQUOT: with what it inherits it is larger than a quota. -ENOSPC: the reserve is
 * reached. -ESTALE: the parent is gone, or the name is taken; it can be kept without its link. -E2BIG;
 * -ENOMEM.
 */
int vault_put(struct vault *vault, const struct vault_row *row, uint64_t now_s);

/* Likewise, but a row that is there stays unless `replaces` says otherwise: -EEXIST, and *found. */
typedef bool vault_replaces(struct slice found, struct slice value);
int vault_claim(struct vault *vault, const struct vault_row *row, uint64_t now_s, vault_replaces *replaces,
	struct vault_found *found);

/* -ENOENT; -EBADMSG: it was altered, or is under an unknown key; -ENOMEM. */
int vault_get(struct vault *vault, const struct sealed_name *name, uint64_t now_s, bool with_inherited,
	struct vault_found *found);
void vault_found_fini(struct vault_found *found);

/* True: no row of SEALED_CACHE has this id. False: one may. Any thread may ask. */
bool vault_lacks_cached(const struct vault *vault, struct slice id);

int vault_remove(struct vault *vault, const struct sealed_name *name); /* -ENOENT */

struct vault_sweep { /* zeroed but for the first three */
	enum sealed_purpose purpose;
	bool (*matches)(const struct vault_sweep *sweep, struct slice value);
	const void *context;
	uint64_t removed;
	char next[SEALED_KEY_BYTES];
};

/* Looks at the next few rows of a purpose, and removes those that match or cannot be read. 1: more are left. */
int vault_sweep(struct vault *vault, struct vault_sweep *sweep, uint64_t now_s);

struct vault_usage {
	uint64_t rows, bytes;
};
int vault_usage(struct vault *vault, enum vault_account kind, struct slice account, struct vault_usage *usage);

/* Removes at most so many rows whose time is over, and returns how many. */
int vault_expire(struct vault *vault, uint64_t now_s, unsigned rows_max);

/* Whether its database is open and the disk is above its reserve. */
bool vault_takes_rows(struct vault *vault);

struct vault_counts {
	uint64_t rows, bytes;      /* as quotas count them */
	uint64_t expired, evicted; /* since it was opened */
	bool damaged;              /* likewise */
};
struct vault_counts vault_counts(const struct vault *vault);

/* Takes over the rows that schema 9 kept beside its receipts. What cannot be moved now stays there, with a warning. */
void vault_adopt(struct vault *vault, struct kv *receipts, uint64_t now_s);

/* Offline: reads all of a closed data_dir's kept rows. False: `why` names what is damaged. */
bool vault_check(const char *data_dir, struct kv *receipts, char *why, size_t why_bytes);

#endif
