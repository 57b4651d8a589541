/* `tollgate restore`. It writes only into an empty folder, and the store appears there only after its checks. */
#include "store/disk.h"
#include "tools/backup/files.h"
#include "tools/backup/verify.h"
#include "tools/cli/commands.h"
#include "tools/control/channel.h"
#include "tools/data_dir_option.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

static const char draft_name[] = "unfinished-restore";

struct restore {
	const struct arguments *arguments;
	char data_dir[PATH_MAX];
	struct backup_name name; /* empty: the operand is the backup itself */
	struct disk_lock *lock;
	int backup, target, draft; /* negative: not open */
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
		return command_error(restore->arguments, "%s holds no backup", path);
	return CLI_DONE;
}

/* A file system's root has lost+found, and a restore that failed has left the other two. */
static int refuse_content(void *context, const char *name)
{
	(void)context;
	return words_contain("lost+found lock", name) || strcmp(name, draft_name) == 0 ? 0 : -ENOTEMPTY;
}

static int check_empty(const struct restore *restore)
{
	int rc = files_each(restore->target, refuse_content, NULL);

	if (rc == -ENOTEMPTY)
		return command_error(restore->arguments,
			"%s is not empty, and a restore replaces nothing: name a new folder with -d",
			restore->data_dir);
	return rc < 0 ? command_error(restore->arguments, "cannot read %s: %s", restore->data_dir, strerror(-rc))
		      : CLI_DONE;
}

/* The lock keeps a gateway from starting an empty store here meanwhile. */
static int open_draft(struct restore *restore)
{
	char why[PATH_MAX];
	int rc, lock;

	restore->target = backup_open_target(restore->arguments, restore->data_dir);
	if (restore->target < 0 || check_empty(restore) != CLI_DONE)
		return CLI_FAILED;
	rc = lock = files_create(restore->target, "lock");
	close_descriptor(&lock);
	if (rc >= 0 || rc == -EEXIST)
		rc = files_remove_tree(restore->target, draft_name);
	if (rc == 0)
		rc = restore->draft = files_make_folder(restore->target, draft_name);
	if (rc < 0)
		return command_error(restore->arguments, "cannot write to %s: %s", restore->data_dir, strerror(-rc));
	if (disk_lock(&restore->lock, restore->data_dir, false, why, sizeof(why)) < 0)
		return command_error(restore->arguments, "%s", why);
	return check_empty(restore);
}

static int move_up(void *context, const char *name)
{
	const struct restore *restore = context;

	return strcmp(name, "lock") == 0 || renameat(restore->draft, name, restore->target, name) == 0 ? 0 : -errno;
}

static int publish(struct restore *restore)
{
	int rc = files_each(restore->draft, move_up, restore);

	if (rc < 0 || fsync(restore->target) < 0)
		return command_error(
			restore->arguments, "%s is incomplete: %s", restore->data_dir, strerror(rc < 0 ? -rc : errno));
	printf("%s: restored from %s%s%s; verified\n", restore->data_dir, restore->arguments->operand,
		restore->name.text[0] ? "/" : "", restore->name.text);
	return CLI_DONE;
}

static int run_restore(const struct arguments *arguments)
{
	struct restore restore = {.arguments = arguments, .backup = -1, .target = -1, .draft = -1};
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
		status = publish(&restore);
	if (restore.draft >= 0)
		files_remove_tree(restore.target, draft_name); /* what stays does no harm */
	if (restore.lock)
		disk_unlock(restore.lock);
	close_descriptor(&restore.draft);
	close_descriptor(&restore.target);
	close_descriptor(&restore.backup);
	return status;
}

const struct command command_restore = {
	.name = "restore",
	.summary = "make a new data directory from a backup",
	.description = "Copies a backup into a data directory that is new or empty, and verifies it. It never replaces "
		       "a store, so a gateway may go on running on its own.\n"
		       "DIR is one backup, or a folder of them, of which the newest is taken.",
	.examples = "tollgate restore /var/backups/tollgate -d /var/lib/tollgate-restored",
	.operand = "DIR",
	.options = data_dir_options,
	.run = run_restore,
};
