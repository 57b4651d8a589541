/*
 * `tollgate restore`. It writes only into an empty folder, and the store appears there only after its checks. No
 * gateway starts there while the draft exists, so the draft stays if the restore fails or is killed.
 */
#include "store/damage.h"
#include "store/disk.h"
#include "store/replica.h"
#include "tools/tollgate/backup/config_copy.h"
#include "tools/tollgate/backup/files.h"
#include "tools/tollgate/backup/revocations.h"
#include "tools/tollgate/backup/verify.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/client/channel.h"
#include "tools/tollgate/config/data_dir_option.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

static const char draft_name[] = UNFINISHED_RESTORE;
static const char finished_name[] = "finished-restore"; /* the draft's remains, about to be removed */
static const char moved_name[] = "moved"; /* in the draft: an empty file for each name that may have moved up */

struct restore {
	const struct arguments *arguments;
	char data_dir[PATH_MAX];
	struct backup_name name; /* empty: the operand is the backup itself */
	struct disk_lock *lock;
	int backup, target, draft, moved; /* negative: not open */
};

static int open_backup(struct restore *restore)
{
	const char *path = restore->arguments->operand;
	int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int rc = folder < 0 ? -errno : backup_find_newest(folder, &restore->name);

	if (rc == 0)
		rc = restore->backup = files_open_folder(folder, restore->name.text[0] ? restore->name.text : ".");
	close_descriptor(&folder);
	if (rc < 0)
		return command_error(restore->arguments, "cannot read %s: %s", path, strerror(-rc));
	if (faccessat(restore->backup, BACKUP_SUMS, F_OK, 0) < 0)
		return command_error(restore->arguments, "%s contains no backup", path);
	return CLI_DONE;
}

/* Refuses any file but a file system's lost+found and what a failed restore left. */
static int refuse_content(void *context, const char *name)
{
	const struct restore *restore = context;
	char noted[PATH_MAX];

	snprintf(noted, sizeof(noted), "%s/%s/%s", draft_name, moved_name, name);
	if (words_contain("lost+found lock", name) || strcmp(name, draft_name) == 0)
		return 0;
	return faccessat(restore->target, noted, F_OK, 0) == 0 ? 0 : -ENOTEMPTY;
}

static int check_empty(struct restore *restore)
{
	int rc = files_each(restore->target, refuse_content, restore);

	if (rc == -ENOTEMPTY)
		return command_error(restore->arguments,
			"%s is not empty, and a restore replaces nothing: name a new folder with -d",
			restore->data_dir);
	return rc < 0 ? command_error(restore->arguments, "cannot read %s: %s", restore->data_dir, strerror(-rc))
		      : CLI_DONE;
}

/* Removes what an earlier restore had moved up, and only then the record of those names. */
static int empty_draft(struct restore *restore)
{
	int moved = files_open_folder(restore->draft, moved_name);
	int rc = moved < 0 ? 0 : files_each(moved, files_remove_entry, &restore->target);

	close_descriptor(&moved);
	if (rc == 0 && fsync(restore->target) < 0)
		rc = -errno;
	return rc < 0 ? rc : files_each(restore->draft, files_remove_entry, &restore->draft);
}

/* The lock keeps a gateway from starting an empty store here until the draft exists and blocks it. */
static int open_draft(struct restore *restore)
{
	char why[PATH_MAX];
	int rc, lock;

	restore->target = backup_open_target(restore->arguments, restore->data_dir);
	if (restore->target < 0 || check_empty(restore) != CLI_DONE)
		return CLI_FAILED;
	rc = lock = files_create(restore->target, "lock");
	close_descriptor(&lock);
	if (rc < 0 && rc != -EEXIST)
		return command_error(restore->arguments, "cannot write to %s: %s", restore->data_dir, strerror(-rc));
	if (disk_lock(&restore->lock, restore->data_dir, false, why, sizeof(why)) < 0)
		return command_error(restore->arguments, "%s", why);
	if (check_empty(restore) != CLI_DONE)
		return CLI_FAILED;
	rc = restore->draft = files_make_folder(restore->target, draft_name);
	if (rc == -EEXIST)
		rc = restore->draft = files_open_folder(restore->target, draft_name);
	if (rc >= 0)
		rc = empty_draft(restore);
	return rc < 0 ? command_error(restore->arguments, "cannot write to %s: %s", restore->data_dir, strerror(-rc))
		      : CLI_DONE;
}

static bool moves_up(const char *name)
{
	return strcmp(name, "lock") != 0 && strcmp(name, moved_name) != 0;
}

static int note_move(void *context, const char *name)
{
	const struct restore *restore = context;
	int note;

	if (!moves_up(name))
		return 0;
	note = files_create(restore->moved, name);
	if (note < 0)
		return note;
	close(note);
	return 0;
}

static int move_up(void *context, const char *name)
{
	const struct restore *restore = context;

	return !moves_up(name) || renameat(restore->draft, name, restore->target, name) == 0 ? 0 : -errno;
}

/* The store is complete on disk before one rename lets a gateway start. */
static int move_all_up(struct restore *restore)
{
	int rc = restore->moved = files_make_folder(restore->draft, moved_name);

	if (rc >= 0)
		rc = files_each(restore->draft, note_move, restore);
	if (rc == 0 && (fsync(restore->moved) < 0 || fsync(restore->draft) < 0))
		rc = -errno;
	if (rc == 0)
		rc = files_each(restore->draft, move_up, restore);
	if (rc < 0)
		return rc;
	if (fsync(restore->target) < 0 || renameat(restore->target, draft_name, restore->target, finished_name) < 0)
		return -errno;
	close_descriptor(&restore->draft);
	return fsync(restore->target) < 0 ? -errno : 0;
}

static int mark_as_restored(const struct restore *restore)
{
	const uint64_t id = REPLICA_NAMELESS;
	int file = files_create(restore->draft, REPLICA_ID_FILE), rc = 0;

	if (file < 0)
		return file;
	errno = ENOSPC; /* a short write sets none */
	if (write(file, &id, sizeof(id)) != sizeof(id) || fsync(file) < 0)
		rc = -errno;
	close(file);
	return rc;
}

static int keep_revocations(const struct restore *restore)
{
	char draft[PATH_MAX + sizeof(draft_name)];

	snprintf(draft, sizeof(draft), "%s/%s", restore->data_dir, draft_name);
	return revocations_keep(restore->arguments, restore->backup, draft);
}

static int publish(struct restore *restore)
{
	int rc = mark_as_restored(restore);

	if (rc == 0)
		rc = move_all_up(restore);
	if (rc < 0)
		return command_error(restore->arguments, "%s is incomplete: %s", restore->data_dir, strerror(-rc));
	files_remove_tree(restore->target, finished_name); /* leftovers are harmless */
	config_copy_tell(restore->target, restore->data_dir);
	printf("%s: restored from %s%s%s; verified\n", restore->data_dir, restore->arguments->operand,
		restore->name.text[0] ? "/" : "", restore->name.text);
	return CLI_DONE;
}

static int run_restore(const struct arguments *arguments)
{
	struct restore restore = {.arguments = arguments, .backup = -1, .target = -1, .draft = -1, .moved = -1};
	int status = data_dir_of(arguments, restore.data_dir);

	if (status == CLI_DONE)
		status = open_backup(&restore);
	if (status == CLI_DONE)
		status = open_draft(&restore);
	if (status == CLI_DONE)
		status = backup_verify_files(arguments, restore.backup, restore.draft);
	if (status == CLI_DONE)
		status = backup_verify_store(arguments, restore.data_dir, draft_name);
	if (status == CLI_DONE)
		status = keep_revocations(&restore);
	if (status == CLI_DONE)
		status = publish(&restore);
	if (restore.draft >= 0)
		empty_draft(&restore); /* frees the space; the next restore retries if this fails */
	if (restore.lock)
		disk_unlock(restore.lock);
	close_descriptor(&restore.moved);
	close_descriptor(&restore.draft);
	close_descriptor(&restore.target);
	close_descriptor(&restore.backup);
	return status;
}

static const struct command_option options[] = {
	DATA_DIR_OPTIONS,
	{"replaces", "DIR",
		.help = "the old data directory (default: the backup's source, and that of this folder's gateway)"},
	{0},
};

const struct command command_restore = {
	.name = "restore",
	.summary = "make a new data directory from a backup",
	.description =
		"Copies a backup into a data directory that is new or empty, and verifies it. It never replaces "
		"a store, so a gateway may go on running on its own.\n"
		"It keeps the later revocations, rotations and blocks of the old data directory, and lists them.\n"
		"DIR is one backup, or a folder of them, of which the newest is taken.",
	.examples = "tollgate restore /var/backups/tollgate -d /var/lib/tollgate-restored",
	.operand = "DIR",
	.options = options,
	.run = run_restore,
};
