/* Opening the vault, and bringing the rows of its damaged predecessor into it. */
#include "store/vault/rescue.h"

#include "core/heap.h"
#include "store/disk.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { WHY_BYTES = 1024, LONG_PATH_BYTES = VAULT_PATH_BYTES + 512 };

static void warn(const struct vault *vault, const char *message, const char *detail)
{
	vault->options.warn(vault->options.context, message, detail);
}

void vault_warn_of_damage(struct vault *vault, const char *detail)
{
	vault->damaged = true;
	warn(vault, "kept content is damaged", detail);
}

/* Returns -EBADMSG if the walk met damage. */
static int walk_one_way(struct vault_copy *copy, enum kv_family family, bool forwards, vault_row_function *each)
{
	struct kv_walk *walk = kv_walk_open(copy->from, family);
	int rc = 0;

	if (!walk)
		return -EIO;
	if (forwards)
		kv_walk_seek(walk, SLICE(""));
	else
		kv_walk_seek_back(walk, SLICE("\xff"));
	for (; rc == 0 && kv_walk_valid(walk); (forwards ? kv_walk_next : kv_walk_previous)(walk))
		rc = each ? each(copy, kv_walk_key(walk), kv_walk_value(walk)) : 0;
	if (rc == 0 && kv_walk_error(walk) < 0)
		rc = kv_damage(copy->from) ? -EBADMSG : -EIO;
	kv_walk_close(walk);
	return rc;
}

int vault_walk_around_damage(struct vault_copy *copy, enum kv_family family, vault_row_function *each)
{
	int rc = walk_one_way(copy, family, true, each);

	if (rc == -EBADMSG)
		rc = walk_one_way(copy, family, false, each);
	return rc == -EBADMSG ? 0 : rc;
}

int vault_insert_if_new(struct vault *vault, const struct vault_entry *entry, struct slice sealed)
{
	struct vault_entry there;
	int rc = entry_read(vault, entry_key(entry), &there);

	if (rc != -ENOENT)
		return rc;
	return vault_has_room(vault, entry->bytes) ? entry_insert(vault, entry, sealed, NULL, NULL, false) : -ENOSPC;
}

/* ---- from a damaged vault ---- */

static int rescue_row(struct vault_copy *copy, struct slice key, struct slice value)
{
	struct vault_entry entry;
	struct kv_row row;
	int rc;

	if (entry_decode(key, value, &entry) < 0 || kv_get(copy->from, KV_META, key, &row) < 0)
		return 0;
	rc = vault_insert_if_new(copy->vault, &entry, row.value);
	kv_row_fini(&row);
	return rc;
}

/* Resets the count of children: some may be lost, and an interrupted rescue may have counted others. */
static int forget_children(struct vault_copy *copy, struct slice key, struct slice value)
{
	struct vault_entry entry, childless;
	int rc = entry_decode(key, value, &entry);

	if (rc < 0 || !entry.children)
		return rc;
	childless = entry;
	childless.children = 0;
	return entry_update(copy->vault, &entry, &childless, false);
}

static int count_as_child(struct vault_copy *copy, struct slice key, struct slice value)
{
	struct vault_entry child, parent, counted;
	int rc = entry_decode(key, value, &child);

	if (rc == 0)
		rc = entry_read_parent(copy->vault, &child, &parent);
	if (rc < 0)
		return rc == -ENOENT ? 0 : rc;
	counted = parent;
	counted.children++;
	return entry_update(copy->vault, &parent, &counted, false);
}

/* If `damage` is empty, it receives the description of any damage that the walk meets. */
static int rescue_rows(struct vault *vault, const char *path, char damage[static WHY_BYTES])
{
	struct vault_copy old = {.vault = vault}, new = {.vault = vault, .from = vault->kv};
	char why[WHY_BYTES];
	int rc = kv_open(&old.from, path, true, why, sizeof(why)), counted;

	if (rc < 0)
		return rc;
	rc = vault_walk_around_damage(&old, KV_RECORDS, rescue_row);
	if (!damage[0] && kv_damage(old.from))
		snprintf(damage, WHY_BYTES, "%s", kv_damage(old.from));
	kv_close(old.from);
	counted = walk_one_way(&new, KV_RECORDS, true, forget_children);
	if (counted == 0)
		counted = walk_one_way(&new, KV_RECORDS, true, count_as_child);
	if (rc < 0 || counted < 0)
		return rc < 0 ? rc : counted;
	return totals_sync(vault);
}

struct aside {
	char path[LONG_PATH_BYTES];
	const char *damage; /* RocksDB's message, which names the file */
};

static int remove_if_sound(void *context, const char *name)
{
	const struct aside *aside = context;
	char path[2 * LONG_PATH_BYTES];

	if (name[0] == '.' || !aside->damage[0] || strstr(aside->damage, name))
		return 0;
	snprintf(path, sizeof(path), "%s/%s", aside->path, name);
	return disk_remove(path);
}

/* Damage outside a table file may have hidden tables or rows, which the operator may still want. */
static bool is_confined(const char *damage)
{
	return !damage[0] || strstr(damage, ".sst");
}

/* ---- opening ---- */

void vault_suspend(struct vault *vault)
{
	(void)vault_write_group(vault); /* the group remembers a failure */
	history_forget_all(vault);
	shares_forget(vault);
	presence_forget(&vault->presence);
	memset(vault->accounts, 0, sizeof(vault->accounts));
	if (vault->kv)
		kv_close(vault->kv);
	vault->kv = NULL;
	vault->unmade = false;
}

/* Returns -EBADMSG if the database is damaged. */
static int open_database(struct vault *vault, char why[static WHY_BYTES])
{
	int rc;

	assert(!vault->kv && !vault->history_bytes); /* another database may use the same serials */
	rc = kv_open(&vault->kv, vault->path, false, why, WHY_BYTES);
	if (rc < 0)
		return rc;
	rc = disk_sync_names(vault->options.data_dir); /* RocksDB syncs what is in its folder, not the folder's name */
	if (rc < 0) {
		snprintf(why, WHY_BYTES, "data_dir cannot be synced: %s", strerror(-rc));
		vault_suspend(vault);
		return rc;
	}
	if (totals_read(vault) == 0 && !kv_damage(vault->kv))
		return 0;
	rc = kv_damage(vault->kv) ? -EBADMSG : -EIO;
	snprintf(why, WHY_BYTES, "%s", rc == -EBADMSG ? kv_damage(vault->kv) : "its totals cannot be read");
	vault_suspend(vault);
	return rc;
}

/* A damaged database has this name until its rows are copied, so a start after a crash finds the work. */
static const char rescuing_name[] = "kept-rescuing";

static bool is_rescue_due(const struct vault *vault)
{
	return disk_has_name(vault->data_dir, rescuing_name) == 1;
}

/* Damage during a rescue hits only a partial copy, which is set aside under another name. */
static int start_anew(struct vault *vault, uint64_t now_s, char why[static WHY_BYTES])
{
	char path[LONG_PATH_BYTES];
	int rc;

	vault_warn_of_damage(vault, why);
	snprintf(path, sizeof(path), "%s/%s", vault->data_dir, rescuing_name);
	if (is_rescue_due(vault)) {
		snprintf(path, sizeof(path), "%s-damaged-%" PRIu64 "-copy", vault->path, now_s);
		why[0] = '\0';
	}
	rc = disk_rename(vault->path, path);
	if (rc == 0 || rc == -ENOENT) {
		snprintf(path, sizeof(path), "%s" KV_MARK_SUFFIX, vault->path);
		rc = disk_remove(path);
	}
	return rc < 0 && rc != -ENOENT ? rc : open_database(vault, why);
}

/*
 * If not all rows could be copied, the whole old database stays for the operator. Nothing is served before it has its
 * final name, since another rescue would bring back the rows that clients delete.
 */
static int rescue(struct vault *vault, uint64_t now_s, char why[static WHY_BYTES])
{
	struct aside aside = {.damage = why};
	char path[LONG_PATH_BYTES];
	int copied, rc;

	snprintf(path, sizeof(path), "%s/%s", vault->data_dir, rescuing_name);
	snprintf(aside.path, sizeof(aside.path), "%s-damaged-%" PRIu64, vault->path, now_s);
	copied = rescue_rows(vault, path, why);
	rc = disk_rename(path, aside.path);
	if (rc == 0)
		rc = disk_sync_names(vault->data_dir);
	if (rc < 0) {
		snprintf(why, WHY_BYTES, "%s cannot be renamed: %s", rescuing_name, strerror(-rc));
		vault_suspend(vault);
	} else if (copied == 0 && is_confined(why) && disk_each_name(aside.path, remove_if_sound, &aside) == 0) {
		warn(vault, "the damaged file was set aside; all readable content is kept", aside.path);
	} else {
		warn(vault, "the damaged database was set aside; not all of its content could be kept", aside.path);
	}
	return rc;
}

static void warn_of_failure(const struct vault *vault)
{
	char failure[KV_FAILURE_BYTES];

	kv_failure(vault->kv, failure);
	if (failure[0])
		warn(vault, "the database of kept content has failed, and is opened again", failure);
}

int vault_recover(struct vault *vault, uint64_t now_s)
{
	bool damaged = vault->kv && kv_damage(vault->kv);
	char why[WHY_BYTES];
	int rc;

	snprintf(why, sizeof(why), "%s", damaged ? kv_damage(vault->kv) : "");
	if (vault->kv && !damaged)
		warn_of_failure(vault);
	vault_suspend(vault);
	rc = damaged ? -EBADMSG : open_database(vault, why);
	if (rc == 0)
		why[0] = '\0';
	if (rc == -EBADMSG)
		rc = start_anew(vault, now_s, why);
	if (rc == 0 && is_rescue_due(vault))
		rc = rescue(vault, now_s, why);
	if (rc < 0 && !vault->unavailable)
		warn(vault, "kept content is not available; calls that need none are served", why);
	vault->unavailable = rc < 0;
	return rc;
}

/* The database, its mark, or what a rescue has left. */
static int is_trace(void *, const char *name)
{
	return slice_starts_with(slice_of_string(name), SLICE("kept"));
}

struct vault *vault_open(const struct vault_options *options, uint64_t now_s)
{
	struct vault *vault = heap_table(sizeof(*vault));

	if (vault)
		vault->batch = kv_batch_open();
	if (!vault || !vault->batch) {
		free(vault);
		return NULL;
	}
	vault->options = *options;
	vault->options.data_dir = vault->data_dir;
	snprintf(vault->data_dir, sizeof(vault->data_dir), "%s", options->data_dir);
	snprintf(vault->path, sizeof(vault->path), "%s/kept", options->data_dir);
	vault->unmade = disk_each_name(vault->data_dir, is_trace, NULL) == 0;
	if (!vault->unmade)
		vault_recover(vault, now_s);
	return vault;
}

void vault_close(struct vault *vault)
{
	vault_suspend(vault);
	kv_batch_close(vault->batch);
	free(vault);
}

/* ---- checking ---- */

static bool is_readable(struct kv *kv, enum kv_family family, char *why, size_t why_bytes)
{
	if (walk_one_way(&(struct vault_copy){.from = kv}, family, true, NULL) == 0)
		return true;
	snprintf(why, why_bytes, "%s", kv_damage(kv) ? kv_damage(kv) : "it cannot be read");
	return false;
}

static int is_vault(void *, const char *name)
{
	return strcmp(name, "kept") == 0 || strcmp(name, "kept" KV_MARK_SUFFIX) == 0;
}

bool vault_check(const char *data_dir, struct kv *receipts, char *why, size_t why_bytes)
{
	char path[VAULT_PATH_BYTES];
	bool sound = is_readable(receipts, KV_SEALED_9, why, why_bytes);
	struct kv *kv;

	if (!sound || disk_each_name(data_dir, is_vault, NULL) != 1)
		return sound;
	snprintf(path, sizeof(path), "%s/kept", data_dir);
	if (kv_open(&kv, path, true, why, why_bytes) < 0)
		return false;
	for (enum kv_family family = 0; sound && family < KV_FAMILY_COUNT; family++)
		sound = is_readable(kv, family, why, why_bytes);
	kv_close(kv);
	return sound;
}
