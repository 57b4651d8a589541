/*
 * Rows are copied whole and as they are, each with its replicated object. So it does not matter which release wrote
 * them, and a cluster merges them as if the node had been away. A row is taken only on the later store's own word: one
 * that it merely lacks stays, since that store may be new or have lost data.
 */
#include "tools/tollgate/backup/revocations.h"

#include "route/control/tenancy/replication/object_row.h"
#include "route/control/tenancy/tables.h"
#include "store/kv.h"
#include "tools/tollgate/backup/files.h"
#include "tools/tollgate/backup/verify.h"
#include "tools/tollgate/cli/local_gateway.h"
#include "tools/tollgate/client/channel.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { WHY_BYTES = 512, CHECKPOINT_TIMEOUT_S = 60 };

struct merge {
	struct kv *restored, *later;
	struct kv_batch *batch;
	struct json_parser *json;
	FILE *list;
	unsigned count;          /* of the listed rows */
	bool goes_back;          /* the later store has the backup's last change */
	enum record_table table; /* that is being read, and its kind: TENANT_KINDS for overrides */
	enum tenant_kind kind;
};

/* ---- rows ---- */

static struct slice row_key(char memory[static 1 + RECORD_ID_BYTES_MAX], enum record_table table, struct slice id)
{
	struct text key = text_over(memory, 1 + RECORD_ID_BYTES_MAX);

	text_char(&key, (char)table);
	text_add(&key, id);
	return text_slice(&key);
}

/* Gives the row as JSON's parser needs it, from malloc(), or NULL data if there is none. 0 or -errno. */
static int read_row(struct kv *kv, enum record_table table, struct slice id, struct slice *value)
{
	char memory[1 + RECORD_ID_BYTES_MAX];
	struct kv_row row;
	int rc = kv_get(kv, KV_RECORDS, row_key(memory, table, id), &row);

	*value = SLICE_NONE;
	if (rc < 0)
		return rc == -ENOENT ? 0 : rc;
	*value = slice_of(json_config_pad(row.value), row.value.size);
	kv_row_fini(&row);
	return value->data ? 0 : -ENOMEM;
}

static void free_row(struct slice row)
{
	free((void *)(uintptr_t)row.data);
}

static bool has_row(struct kv *kv, enum record_table table, struct slice id)
{
	struct slice row;
	bool found = read_row(kv, table, id, &row) == 0 && row.data;

	free_row(row);
	return found;
}

/* Gives the restored store the later one's row, or removes its own. */
static int copy_row(const struct merge *merge, enum record_table table, struct slice id)
{
	char memory[1 + RECORD_ID_BYTES_MAX];
	struct slice row;
	int rc = read_row(merge->later, table, id, &row);

	if (row.data)
		kv_batch_put(merge->restored, merge->batch, KV_RECORDS, row_key(memory, table, id), row);
	else
		kv_batch_delete(merge->restored, merge->batch, KV_RECORDS, row_key(memory, table, id));
	free_row(row);
	return rc;
}

static int take(const struct merge *merge, struct slice id)
{
	char object[OBJECT_NAME_BYTES];
	int rc = copy_row(merge, merge->table, id);

	return rc == 0 && object_name_of_row(object, merge->table, id)
		       ? copy_row(merge, RECORDS_OBJECTS, slice_of_string(object))
		       : rc;
}

/* Names are tenants' own texts, so they are printed as JSON. */
static void list(struct merge *merge, const char *what, const char *kind, struct slice id, const char *name)
{
	LOCAL_TEXT(quoted, 4096);

	if (name)
		text_append(&quoted, " ", QUOTED(slice_of_string(name)));
	fprintf(merge->list, "  %s: %s %.*s%.*s\n", what, kind, SLICE_ARGUMENTS(id),
		SLICE_ARGUMENTS(text_slice(&quoted)));
	merge->count++;
}

/* ---- what has been shut out: these return a word for it, or NULL. `before` is NULL if the backup lacks it. ---- */

/* UINT64_MAX: never. */
static uint64_t expiry_ns(const struct tenant *tenant)
{
	const uint64_t wall_ns = tenant->kind == TENANT_KEY     ? tenant->item.key.expires_at_ns
				 : tenant->kind == TENANT_TOKEN ? tenant->item.token.expires_at_ns
								: tenant->item.personal_key.expires_at_ns;

	return wall_ns ? wall_ns : UINT64_MAX;
}

static const char *judge_secret(const struct tenant *before, const struct tenant *after)
{
	const struct tenant_meta *was = before ? &before->meta : NULL, *is = &after->meta;

	if (!was || was->revoked_ns)
		return NULL;
	if (is->revoked_ns)
		return "revoked";
	if (is->updated_ns < was->updated_ns)
		return NULL;
	if (memcmp(was->secret_sha256, is->secret_sha256, SECRET_HASH_BYTES) != 0 ||
		is->previous_until_ns < was->previous_until_ns)
		return "rotated";
	if (expiry_ns(after) < expiry_ns(before))
		return "expires sooner";
	return after->kind == TENANT_KEY && after->item.key.disabled && !before->item.key.disabled ? "disabled" : NULL;
}

static const char *judge_person(const struct tenant *before, const struct tenant *after)
{
	const struct person_settings *was = before ? &before->item.person : NULL, *is = &after->item.person;

	if (!is->disabled || (before && after->meta.updated_ns < before->meta.updated_ns))
		return NULL;
	return !was || !was->disabled || was->offboarded_by != is->offboarded_by || was->disabled_by != is->disabled_by
		       ? "disabled"
		       : NULL;
}

static bool is_active(const struct tenant *user)
{
	return user->item.scim_user.active && !user->item.scim_user.deleted;
}

/* An issuer repeats nothing, and a leaver's name may have passed to a newcomer. So all its later changes are kept. */
static const char *judge_scim_user(const struct tenant *before, const struct tenant *after)
{
	if (before && after->meta.updated_ns <= before->meta.updated_ns)
		return NULL;
	return !is_active(after) && (!before || is_active(before)) ? "deactivated" : "";
}

/* Links say which ids a block covers. */
static const char *judge_link(const struct tenant *before, const struct tenant *after)
{
	return before && after->meta.updated_ns <= before->meta.updated_ns ? NULL : "";
}

static const struct {
	enum tenant_kind kind;
	const char *(*judge)(const struct tenant *before, const struct tenant *after); /* "": kept, but not listed */
} judges[] = {
	{TENANT_KEY, judge_secret},
	{TENANT_TOKEN, judge_secret},
	{TENANT_PERSONAL_KEY, judge_secret},
	{TENANT_PERSON, judge_person},
	{TENANT_SCIM_USER, judge_scim_user},
	{TENANT_LINK, judge_link},
};

static const char *name_of(const struct tenant *tenant)
{
	if (tenant->kind == TENANT_SCIM_USER)
		return tenant->item.scim_user.names[0];
	if (tenant->kind == TENANT_PERSONAL_KEY)
		return tenant->item.personal_key.user;
	return tenant->kind == TENANT_PERSON ? tenant->item.person.user
					     : tenant_label_of(&tenant_shapes[tenant->kind], &tenant->item);
}

/* ---- tables ---- */

/* Gives NULL if the store has no such row. 0 or -errno. */
static int read_tenant(const struct merge *merge, struct kv *kv, struct slice id, struct tenant **tenant)
{
	struct slice row;
	int rc = read_row(kv, merge->table, id, &row);

	*tenant = row.data ? tenant_read_row(merge->kind, id, merge->json, row) : NULL;
	rc = row.data && !*tenant ? -EBADMSG : rc;
	free_row(row);
	return rc;
}

static const char *judge(const struct merge *merge, const struct tenant *before, const struct tenant *after)
{
	size_t i = 0;

	while (judges[i].kind != merge->kind)
		i++;
	if (after)
		return judges[i].judge(before, after);
	if (judges[i].judge != judge_secret)
		return NULL;
	return merge->goes_back || has_row(merge->later, RECORDS_SECRETS, secret_hash_slice(before->meta.secret_sha256))
		       ? "revoked"
		       : NULL;
}

static int merge_tenant(struct merge *merge, struct slice id)
{
	struct tenant *before, *after = NULL;
	int rc = read_tenant(merge, merge->restored, id, &before);
	const char *what;

	if (rc == 0)
		rc = read_tenant(merge, merge->later, id, &after);
	what = rc == 0 && (before || after) ? judge(merge, before, after) : NULL;
	if (what && *what)
		list(merge, what, tenant_shapes[merge->kind].name, id, name_of(after ? after : before));
	if (what)
		rc = take(merge, id);
	tenant_give(&before);
	tenant_give(&after);
	return rc;
}

static int merge_later_tenant(void *merge, struct slice id, struct slice)
{
	return merge_tenant(merge, id);
}

static int merge_if_removed(void *context, struct slice id, struct slice)
{
	struct merge *merge = context;

	return has_row(merge->later, merge->table, id) ? 0 : merge_tenant(merge, id);
}

/* Leaves `override` zeroed if the store has none. 0 or -errno. */
static int read_override(const struct merge *merge, struct kv *kv, struct slice id, struct tenant_override *override)
{
	struct slice row;
	int rc = read_row(kv, RECORDS_OVERRIDES, id, &row);

	*override = (struct tenant_override){0};
	if (row.data && !tenant_override_read(override, id, merge->json, row))
		rc = -EBADMSG;
	free_row(row);
	return rc;
}

static int merge_override(void *context, struct slice id, struct slice)
{
	struct merge *merge = context;
	struct tenant_override before, after = {};
	int rc = read_override(merge, merge->restored, id, &before);

	if (rc == 0)
		rc = read_override(merge, merge->later, id, &after);
	if (rc < 0 || before.revoked_ns ||
		!(after.revoked_ns || (after.disabled && !before.disabled && after.updated_ns > before.updated_ns)))
		return rc;
	list(merge, after.revoked_ns ? "revoked" : "disabled", "key", id, NULL);
	return take(merge, id);
}

/* A client that comes with one of these secrets is not taken for one that guesses. */
static int merge_secret(void *context, struct slice id, struct slice)
{
	const struct merge *merge = context;

	return has_row(merge->restored, RECORDS_SECRETS, id) ? 0 : copy_row(merge, RECORDS_SECRETS, id);
}

static int each_row(struct merge *merge, struct kv *kv, enum record_table table,
	int (*visit)(void *context, struct slice id, struct slice row))
{
	merge->table = table;
	return kv_each(kv, KV_RECORDS, slice_of(&(char){(char)table}, 1), visit, merge);
}

static int merge_tables(struct merge *merge)
{
	int rc = each_row(merge, merge->later, RECORDS_OVERRIDES, merge_override);

	for (size_t i = 0; rc == 0 && i < countof(judges); i++) {
		merge->kind = judges[i].kind;
		rc = each_row(merge, merge->later, tenant_shapes[merge->kind].table, merge_later_tenant);
		if (rc == 0)
			rc = each_row(merge, merge->restored, tenant_shapes[merge->kind].table, merge_if_removed);
	}
	return rc == 0 ? each_row(merge, merge->later, RECORDS_SECRETS, merge_secret) : rc;
}

/* True also if the backup has no change, so that nothing in it can be lost. */
static bool has_last_change(struct merge *merge)
{
	struct kv_walk *walk = kv_walk_open(merge->restored, KV_RECORDS);
	bool has_none = false;

	if (walk) {
		kv_walk_seek_back(walk, slice_of(&(char){RECORDS_AUDIT + 1}, 1));
		has_none = !kv_walk_valid(walk) || kv_walk_key(walk).data[0] != RECORDS_AUDIT;
		merge->goes_back = !has_none && has_row(merge->later, RECORDS_AUDIT, slice_after(kv_walk_key(walk), 1));
		kv_walk_close(walk);
	}
	return has_none || merge->goes_back;
}

/* ---- the later stores ---- */

/* A running gateway gives a checkpoint, which lasts as long as *channel. If it cannot, its own files may still do. */
static int open_later(struct merge *merge, const char *data_dir, int *channel, char why[static WHY_BYTES])
{
	char path[PATH_MAX + 32];
	struct message answer = {0};
	int rc = *channel = channel_dial(data_dir, CHECKPOINT_TIMEOUT_S, why, WHY_BYTES);

	if (rc >= 0) {
		channel_send(*channel, MESSAGE_CHECKPOINT, SLICE_NONE, -1); /* a failure shows in the receive */
		rc = channel_expect(*channel, MESSAGE_OK, &answer, why, WHY_BYTES);
		message_fini(&answer);
	}
	snprintf(path, sizeof(path), "%s/%sdb", data_dir, rc >= 0 ? "run/checkpoint/" : "");
	if (access(path, F_OK) == 0)
		return kv_open(&merge->later, path, true, why, WHY_BYTES);
	rc = -errno;
	snprintf(why, WHY_BYTES, "%s", rc == -ENOENT ? "it has no store" : strerror(-rc));
	return rc;
}

enum outcome { OUTCOME_PARTIAL, OUTCOME_WHOLE, OUTCOME_UNREAD, OUTCOME_UNWRITTEN };

/* A store that `is_guess` counts only if it is the backup's own. */
static enum outcome merge_from(struct merge *merge, const char *data_dir, bool is_guess)
{
	char why[WHY_BYTES], *listed = NULL;
	size_t listed_bytes;
	int channel, rc = open_later(merge, data_dir, &channel, why);
	enum outcome outcome = OUTCOME_UNREAD;

	merge->count = 0;
	merge->list = rc == 0 ? open_memstream(&listed, &listed_bytes) : NULL;
	if (rc == 0) {
		outcome = has_last_change(merge) ? OUTCOME_WHOLE : OUTCOME_PARTIAL;
		rc = !merge->list ? -ENOMEM : is_guess && outcome == OUTCOME_PARTIAL ? 0 : merge_tables(merge);
		snprintf(why, sizeof(why), "%s", strerror(-rc));
		kv_close(merge->later);
	}
	close_descriptor(&channel);
	if (merge->list)
		fclose(merge->list);
	if (kv_write(merge->restored, merge->batch, true) < 0)
		outcome = OUTCOME_UNWRITTEN;
	else if (merge->count)
		printf("Kept from %s, since it is later than the backup:\n%s", data_dir, listed);
	kv_batch_clear(merge->batch);
	free(listed);
	if (outcome == OUTCOME_UNWRITTEN)
		return outcome;
	if (rc < 0)
		printf("Cannot read %s: %s\n", data_dir, why);
	else if (outcome == OUTCOME_PARTIAL)
		printf("The store in %s does not go back to this backup.\n", data_dir);
	else if (!merge->count)
		printf("%s has no further revocation, rotation or block.\n", data_dir);
	return rc < 0 ? OUTCOME_UNREAD : outcome;
}

static bool read_source(int backup, char path[static PATH_MAX])
{
	int file = files_open(backup, BACKUP_SOURCE);
	ssize_t size = file < 0 ? 0 : read(file, path, PATH_MAX - 1);

	close_descriptor(&file);
	path[size > 0 ? size : 0] = '\0';
	return size > 0;
}

/* Where the later store may be. After an earlier restore, the folder's gateway is not the one that made the backup. */
struct places {
	char paths[2][PATH_MAX];
	unsigned count, known_count; /* the others are guesses */
};

static void add_place(struct places *places, const char *path)
{
	char *whole = places->paths[places->count];

	if (!realpath(path, whole))
		snprintf(whole, PATH_MAX, "%s", path);
	places->count += places->count == 0 || strcmp(whole, places->paths[0]) != 0;
}

static void find_places(const struct arguments *arguments, int backup, const char *draft, struct places *places)
{
	const char *given = argument(arguments, "replaces");
	char path[PATH_MAX], configuration[PATH_MAX + 32];

	snprintf(configuration, sizeof(configuration), "%s/" CONFIGURATION_HERE, draft);
	if (given || read_source(backup, path) || data_dir_of_file(configuration, path))
		add_place(places, given ? given : path);
	places->known_count = places->count;
	if (!given && local_data_dir(path))
		add_place(places, path);
}

static int merge_all(const struct arguments *arguments, struct merge *merge, const struct places *places)
{
	bool is_whole = false;

	for (unsigned i = 0; i < places->count; i++) {
		enum outcome outcome = merge_from(merge, places->paths[i], i >= places->known_count);

		if (outcome == OUTCOME_UNWRITTEN)
			return command_error(arguments, "cannot write the later revocations to the copy");
		if (outcome == OUTCOME_UNREAD && argument(arguments, "replaces"))
			return command_error(arguments, "the directory of --replaces cannot be read");
		is_whole |= outcome == OUTCOME_WHOLE;
	}
	if (is_whole)
		puts("Repeat any revocation that is made from now until this store serves.");
	else
		puts("Keys and admin tokens that were revoked since this backup work again, and so do people who were "
		     "offboarded, also by SCIM. Unless other nodes of a cluster have those changes, repeat them before "
		     "clients reach this store. If you have the old data directory, restore again with --replaces DIR.");
	return CLI_DONE;
}

/* The database opens its files by their paths, so root acts as the owner of the folder meanwhile. */
int revocations_keep(const struct arguments *arguments, int backup, const char *draft)
{
	struct merge merge = {.batch = kv_batch_open(), .json = json_parser_open(TENANT_ROW_BYTES_MAX)};
	char path[PATH_MAX + 32], why[WHY_BYTES] = "out of memory";
	const bool is_root = geteuid() == 0;
	struct places places = {0};
	struct stat owner;
	int status;

	find_places(arguments, backup, draft, &places);
	snprintf(path, sizeof(path), "%s/db", draft);
	if (is_root && (lstat(draft, &owner) < 0 || setegid(owner.st_gid) < 0 || seteuid(owner.st_uid) < 0)) {
		status = command_error(arguments, "cannot act as the owner of %s: %s", draft, strerror(errno));
	} else if (!merge.batch || !merge.json || kv_open(&merge.restored, path, false, why, sizeof(why)) < 0) {
		status = command_error(arguments, "cannot open the copy: %s", why);
	} else {
		status = merge_all(arguments, &merge, &places);
		kv_close(merge.restored);
	}
	if (is_root && (seteuid(0) < 0 || setegid(getgid()) < 0))
		status = command_error(arguments, "cannot become root again: %s", strerror(errno));
	if (merge.batch)
		kv_batch_close(merge.batch);
	json_parser_close(merge.json);
	return status;
}
