#include "store/damage.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>

#include "core/why.h"
#include "store/disk.h"
#include "store/journal_list.h"
#include "store/reservations.h"
#include "store/sealed.h"

#define KEK_HASH_KEY SLICE("kek") /* a row of KV_META */
#define UNREADABLE "the database cannot be read, but shows no damage: look for a failing disk, or too many open files"

/*
 * Each file of reservations has a row of KV_META, under this prefix and its name: empty while a process uses the file,
 * and the file's hash after an orderly stop. Every start, even of a release that knows no hash, removes it with old
 * journals' positions before changing the file.
 */
#define RESERVATIONS_PREFIX "journal/"

enum {
	PATH_BYTES = PATH_MAX + 32,
	KEK_BYTES = 32,
	RESERVATIONS_KEY_BYTES = sizeof(RESERVATIONS_PREFIX) + RESERVATIONS_NAME_BYTES,
};

void damage_note(struct damage *damage, const char *what)
{
	if (!damage->noted[0])
		snprintf(damage->noted, sizeof(damage->noted), "%s", what);
}

int damage_lose(struct damage *damage, const char *what)
{
	if (!damage || !damage->accept_loss)
		return -EBADMSG;
	damage_note(damage, what);
	return 0;
}

void damage_advise(const struct damage *damage, char *why, size_t why_bytes)
{
	char what[sizeof(damage->noted)];

	snprintf(what, sizeof(what), "%s", why);
	snprintf(why, why_bytes, "the store is damaged: %s. Restore a backup with `tollgate restore`%s", what,
		damage->accept_loss || damage->beyond_accepting
			? ""
			: ", or copy data_dir and start once with --accept-data-loss. That goes on with what is left, "
			  "so revoked keys may work again and money may be missing");
}

/* ---- an unfinished restore ---- */

bool damage_restore_unfinished(const char *data_dir)
{
	return disk_has_name(data_dir, UNFINISHED_RESTORE) == 1;
}

int damage_check_restore(const char *data_dir, char *why, size_t why_bytes)
{
	if (!damage_restore_unfinished(data_dir))
		return 0;
	return fail_why(-EINPROGRESS, why, why_bytes,
		"a restore into %s did not finish: repeat `tollgate restore`. To do without the backup, remove "
		"%s/" UNFINISHED_RESTORE,
		data_dir, data_dir);
}

/* ---- the database ---- */

/* Restores the mark if the database does not open without it either, so that a repair can be checked against it. */
static int open_without_mark(struct kv **kv, const char *path, char *why, size_t why_bytes)
{
	char mark[PATH_BYTES + 8], aside[PATH_BYTES + 16];
	int rc;

	snprintf(mark, sizeof(mark), "%s" KV_MARK_SUFFIX, path);
	snprintf(aside, sizeof(aside), "%s.old", mark);
	if (disk_rename(mark, aside) < 0)
		return -EBADMSG;
	rc = kv_open(kv, path, false, why, why_bytes);
	if (rc < 0)
		disk_rename(aside, mark);
	else
		disk_remove(aside);
	return rc;
}

/* RocksDB verifies a block's checksum only when it reads the block. */
static int read_vital_rows(struct damage *damage, struct kv *kv, char *why, size_t why_bytes)
{
	static const enum kv_family families[] = {KV_META, KV_COUNTERS, KV_RECORDS};

	for (size_t i = 0; i < countof(families); i++) {
		if (kv_each(kv, families[i], SLICE(""), NULL, NULL) == 0)
			continue;
		snprintf(why, why_bytes, "%s", kv_damage(kv) ? kv_damage(kv) : UNREADABLE);
		/* Startup needs KV_META and KV_COUNTERS intact, but not the audit log or old ledger rows. */
		damage->beyond_accepting = families[i] != KV_RECORDS;
		if (!kv_damage(kv))
			return -EIO;
		return damage->beyond_accepting ? -EBADMSG : damage_lose(damage, why);
	}
	return 0;
}

int damage_open_database(struct damage *damage, struct kv **kv, const char *data_dir, char *why, size_t why_bytes)
{
	char path[PATH_MAX];
	int rc;

	if (snprintf(path, sizeof(path), "%s/db", data_dir) >= (int)sizeof(path))
		return fail_why(-ENAMETOOLONG, why, why_bytes, "data_dir has too long a name");
	rc = kv_open(kv, path, false, why, why_bytes);
	if (rc == -EBADMSG && damage_lose(damage, why) == 0)
		rc = open_without_mark(kv, path, why, why_bytes);
	return rc < 0 ? rc : read_vital_rows(damage, *kv, why, why_bytes);
}

/* ---- the file kek ---- */

static int hash_kek(const char *data_dir, char hash[static SEALED_HASH_BYTES])
{
	char path[PATH_BYTES], secret[KEK_BYTES];
	uint64_t file_bytes;
	int rc;

	snprintf(path, sizeof(path), "%s/kek", data_dir);
	rc = disk_read_head(path, secret, sizeof(secret), &file_bytes);
	if (rc == 0)
		sealed_hash(slice_of(secret, sizeof(secret)), hash);
	explicit_bzero(secret, sizeof(secret));
	return rc;
}

int damage_check_kek(
	struct damage *damage, struct kv *kv, const char *data_dir, bool has_secret, char *why, size_t why_bytes)
{
	char hash[SEALED_HASH_BYTES] = "", path[PATH_BYTES];
	int found = hash_kek(data_dir, hash), rc;
	bool differs = kv_holds(kv, KV_META, KEK_HASH_KEY, slice_of(hash, sizeof(hash))) == 0;

	if (found != -EBADMSG && !(differs && (found == 0 || (found == -ENOENT && !has_secret))))
		return 0; /* sealed_open() reports a file that cannot be read */
	snprintf(path, sizeof(path), "%s/kek", data_dir);
	snprintf(why, why_bytes, "%s is %s, and what was encrypted under it cannot be read", path,
		found == -ENOENT ? "missing" : "cut or altered");
	rc = damage_lose(damage, why);
	return rc == 0 && found == -EBADMSG ? disk_remove(path) : rc;
}

int damage_remember_kek(struct kv *kv, const char *data_dir, char *why, size_t why_bytes)
{
	char hash[SEALED_HASH_BYTES] = "";
	bool has_file = hash_kek(data_dir, hash) == 0;
	int rc;

	if (kv_holds(kv, KV_META, KEK_HASH_KEY, slice_of(hash, sizeof(hash))) == (has_file ? 1 : -ENOENT))
		return 0;
	rc = kv_set_meta(kv, KEK_HASH_KEY, has_file ? slice_of(hash, sizeof(hash)) : SLICE_NONE, true);
	if (rc < 0)
		snprintf(why, why_bytes, "cannot write to the database: is the disk full?");
	return rc;
}

/* ---- the files of reservations ---- */

static struct slice reservations_key(char key[static RESERVATIONS_KEY_BYTES], unsigned number)
{
	reservations_name(stpcpy(key, RESERVATIONS_PREFIX), number);
	return slice_of_string(key);
}

/* 1: the database knows no such file. */
static int check_reservations_file(
	struct damage *damage, struct kv *kv, const char *data_dir, unsigned number, char *why, size_t why_bytes)
{
	char path[PATH_BYTES], key[RESERVATIONS_KEY_BYTES], name[RESERVATIONS_NAME_BYTES];
	struct kv_row row;
	uint64_t hash;
	int rc = kv_get(kv, KV_META, reservations_key(key, number), &row);

	reservations_name(name, number);
	snprintf(path, sizeof(path), "%s/%s", data_dir, name);
	if (rc == -ENOENT)
		return 1;
	if (rc == 0) {
		/* The backup of a running gateway has the empty row, but neither the file nor a list of journals. */
		if (row.value.size || journal_list_exists(data_dir))
			rc = reservations_hash_file(path, &hash);
		if (rc == 0 && row.value.size && !slice_equal(row.value, slice_of((const char *)&hash, sizeof(hash))))
			rc = -EBADMSG;
		kv_row_fini(&row);
	}
	if (rc == -ENOENT || rc == -EBADMSG) {
		snprintf(why, why_bytes, "%s is %s, and may have held unaccounted money", path,
			rc == -ENOENT ? "missing" : "cut or altered");
		return damage_lose(damage, why);
	}
	if (rc < 0)
		snprintf(why, why_bytes, "cannot check %s: %s", path, strerror(-rc));
	return rc;
}

int damage_check_reservations(struct damage *damage, struct kv *kv, const char *data_dir, char *why, size_t why_bytes)
{
	int rc = 0;

	for (unsigned number = 1; rc == 0; number++)
		rc = check_reservations_file(damage, kv, data_dir, number, why, why_bytes);
	return rc < 0 ? rc : 0;
}

void damage_remember_reservations(struct kv *kv, unsigned number, const uint64_t *hash)
{
	char key[RESERVATIONS_KEY_BYTES];

	(void)kv_set_meta(kv, reservations_key(key, number), hash ? slice_of(hash, sizeof(*hash)) : SLICE(""), false);
}
