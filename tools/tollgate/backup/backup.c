/*
 * `tollgate backup`. The source is a running gateway's checkpoint, or the files of a stopped one under its lock. The
 * copy gets its final name only after it has passed its checks.
 */
#include "route/providers/catalog/price_update.h"
#include "store/damage.h"
#include "store/disk.h"
#include "tools/tollgate/backup/config_copy.h"
#include "tools/tollgate/backup/files.h"
#include "tools/tollgate/backup/verify.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/cli/local_gateway.h"
#include "tools/tollgate/client/channel.h"
#include "tools/tollgate/config/basis.h"
#include "tools/tollgate/config/data_dir_option.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { CHECKPOINT_TIMEOUT_S = 600 };
/* A copy that has failed stays under this name until the next backup. */
static const char draft_name[] = "unfinished-backup";

struct backup {
	const struct arguments *arguments;
	char data_dir[PATH_MAX];
	struct disk_lock *lock; /* held if the gateway is stopped */
	/* Descriptors; negative: none. */
	int channel, data, databases, target, previous, draft, sums;
	const char *database; /* the database being copied */
	uint64_t bytes, written_bytes;
};

static int ask(const struct backup *backup, enum message_type type)
{
	struct message answer;
	char why[512];
	int rc;

	channel_send(backup->channel, type, SLICE_NONE, -1); /* a failure shows in the receive */
	rc = channel_expect(backup->channel, MESSAGE_OK, &answer, why, sizeof(why));
	message_fini(&answer);
	return rc < 0 ? command_error(backup->arguments, "no checkpoint from the gateway: %s", why) : CLI_DONE;
}

static int open_source(struct backup *backup)
{
	char why[PATH_MAX];
	int rc, run;

	/* The socket comes first, because the lock is free for a moment during a hand-over. */
	rc = backup->channel = channel_dial(backup->data_dir, CHECKPOINT_TIMEOUT_S, why, sizeof(why));
	if (rc == -ESRCH)
		rc = disk_lock(&backup->lock, backup->data_dir, false, why, sizeof(why));
	if (rc >= 0 && backup->lock)
		rc = damage_check_restore(backup->data_dir, why, sizeof(why));
	if (rc < 0)
		return command_error(backup->arguments, "%s", why);
	if (!backup->lock && ask(backup, MESSAGE_CHECKPOINT) != CLI_DONE)
		return CLI_FAILED;
	backup->data = open(backup->data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	run = files_open_folder(backup->data, "run");
	backup->databases = backup->lock ? files_open_folder(backup->data, ".") : files_open_folder(run, "checkpoint");
	close_descriptor(&run);
	if (backup->databases < 0)
		return command_error(
			backup->arguments, "cannot read %s: %s", backup->data_dir, strerror(-backup->databases));
	return CLI_DONE;
}

static int open_draft(struct backup *backup)
{
	const char *path = backup->arguments->operand;
	struct backup_name newest;
	int rc;

	backup->target = backup_open_target(backup->arguments, path);
	if (backup->target < 0)
		return CLI_FAILED;
	rc = backup_find_newest(backup->target, &newest);
	if (rc == 0)
		rc = files_remove_tree(backup->target, draft_name);
	if (rc == 0)
		rc = backup->draft = files_make_folder(backup->target, draft_name);
	if (rc >= 0)
		rc = backup->sums = files_create(backup->draft, BACKUP_SUMS);
	if (rc < 0)
		return command_error(backup->arguments, "cannot write to %s: %s", path, strerror(-rc));
	backup->previous = files_open_folder(backup->target, newest.text);
	return CLI_DONE;
}

/* Links a table to the previous backup if the sums match: a restored store reuses names, and old copies can decay. */
static bool share_with_previous(const struct backup *backup, int from, const char *path, struct file_sum *sum)
{
	struct file_sum before;

	return fnmatch("*.sst", path, 0) == 0 && backup->previous >= 0 &&
	       files_sum(backup->previous, path, &before) == 0 && files_sum(from, path, sum) == 0 &&
	       strcmp(before.sha256, sum->sha256) == 0 && files_link(backup->previous, backup->draft, path) == 0;
}

static int add_file(struct backup *backup, int from, const char *path)
{
	struct file_sum sum;
	bool shared = share_with_previous(backup, from, path, &sum);
	int rc = shared ? 0 : files_copy(from, backup->draft, path, &sum);

	if (rc < 0 || dprintf(backup->sums, "%s  %s\n", sum.sha256, path) < 0)
		return command_error(backup->arguments, "cannot copy %s: %s", path, strerror(rc < 0 ? -rc : errno));
	backup->bytes += sum.bytes;
	backup->written_bytes += shared ? 0 : sum.bytes;
	return CLI_DONE;
}

static int add_database_file(void *context, const char *name)
{
	struct backup *backup = context;
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", backup->database, name);
	return add_file(backup, backup->databases, path);
}

static int add_if_database(void *context, const char *name)
{
	struct backup *backup = context;
	int folder, rc;

	if (!words_contain("db kept", name))
		return CLI_DONE;
	backup->database = name;
	folder = files_open_folder(backup->databases, name);
	rc = folder < 0 ? folder : files_each(folder, add_database_file, backup);
	close_descriptor(&folder);
	return rc;
}

/*
 * A killed gateway leaves receipts in its journals; a running one has them in the checkpoint. A stopped gateway's marks
 * are copied too, so that the copy of a store that has lost writes fails its checks.
 */
static int add_if_needed(void *context, const char *name)
{
	struct backup *backup = context;
	bool left_behind = fnmatch("journal-*[0-9]", name, 0) == 0 || fnmatch("interim-*[0-9]", name, 0) == 0 ||
			   fnmatch("reservations.*[0-9]", name, 0) == 0 ||
			   words_contain("reservations db.mark kept.mark journals.mark", name);

	return words_contain("kek master.key app.key config.yaml setup.yaml " PRICE_UPDATE_FILE, name) ||
			       words_contain(BASIS_VERSION_FILE " " BASIS_SECRETS_FILE, name) ||
			       (backup->lock && left_behind)
		       ? add_file(backup, backup->data, name)
		       : CLI_DONE;
}

static int add_configuration(struct backup *backup)
{
	struct file_sum sum;
	int rc = config_copy_write(backup->arguments, backup->data_dir, backup->draft);

	if (rc == -ENOENT)
		return CLI_DONE;
	if (rc == 0)
		rc = files_sum(backup->draft, CONFIGURATION_HERE, &sum);
	if (rc < 0 || dprintf(backup->sums, "%s  " CONFIGURATION_HERE "\n", sum.sha256) < 0)
		return command_error(
			backup->arguments, "cannot copy the configuration: %s", strerror(rc < 0 ? -rc : errno));
	backup->bytes += sum.bytes;
	backup->written_bytes += sum.bytes;
	return CLI_DONE;
}

/* A restore looks there for later revocations. */
static int note_source(const struct backup *backup)
{
	char path[PATH_MAX];
	int file = realpath(backup->data_dir, path) ? files_create(backup->draft, BACKUP_SOURCE) : -errno;
	int rc = file < 0 ? file : dprintf(file, "%s", path) < 0 || fsync(file) < 0 ? -errno : 0;

	close_descriptor(&file);
	return rc < 0 ? command_error(backup->arguments, "cannot write " BACKUP_SOURCE ": %s", strerror(-rc))
		      : CLI_DONE;
}

static int copy(struct backup *backup)
{
	int rc = files_each(backup->databases, add_if_database, backup);

	if (rc == CLI_DONE)
		rc = files_each(backup->data, add_if_needed, backup);
	if (rc < 0)
		return command_error(backup->arguments, "cannot read %s: %s", backup->data_dir, strerror(-rc));
	if (rc == CLI_DONE)
		rc = add_configuration(backup);
	if (rc == CLI_DONE)
		rc = note_source(backup);
	if (rc == CLI_DONE)
		rc = add_file(backup, backup->data, "lock");
	return rc == CLI_DONE && !backup->lock ? ask(backup, MESSAGE_OK) : rc;
}

static int publish(const struct backup *backup, struct backup_name name)
{
	const char *path = backup->arguments->operand;
	char whole[PATH_MAX];

	if (fsync(backup->sums) < 0 || fsync(backup->draft) < 0 ||
		renameat(backup->target, draft_name, backup->target, name.text) < 0 || fsync(backup->target) < 0)
		return command_error(backup->arguments, "cannot finish %s/%s: %s", path, name.text, strerror(errno));
	if (faccessat(backup->draft, "kek", F_OK, 0) < 0)
		puts("The backup holds no key: its encrypted content needs the gateway's TOLLGATE_KEK.");
	snprintf(whole, sizeof(whole), "%s/%s", path, name.text);
	if (!config_copy_tell(backup->draft, whole) && faccessat(backup->draft, "master.key", F_OK, 0) < 0)
		puts("The backup holds no configuration file: name yours with -c, or save it yourself.");
	printf("%s/%s: %" PRIu64 " bytes, %" PRIu64 " of them new; verified\n", path, name.text, backup->bytes,
		backup->written_bytes);
	return CLI_DONE;
}

static int run_backup(const struct arguments *arguments)
{
	struct backup backup = {.arguments = arguments};
	int *const descriptors[] = {&backup.channel, &backup.data, &backup.databases, &backup.target, &backup.previous,
		&backup.draft, &backup.sums, NULL};
	struct backup_name name = backup_name_now();
	int status = data_dir_of(arguments, backup.data_dir);

	for (int *const *fd = descriptors; *fd; fd++)
		**fd = -1;
	if (status == CLI_DONE)
		status = open_source(&backup);
	if (status == CLI_DONE)
		status = open_draft(&backup);
	if (status == CLI_DONE)
		status = copy(&backup);
	if (backup.lock)
		disk_unlock(backup.lock);
	if (status == CLI_DONE)
		status = backup_verify_files(arguments, backup.draft, -1);
	if (status == CLI_DONE)
		status = backup_verify_store(arguments, arguments->operand, draft_name);
	if (status == CLI_DONE)
		status = publish(&backup, name);
	for (int *const *fd = descriptors; *fd; fd++)
		close_descriptor(*fd);
	return status;
}

const struct command command_backup = {
	.name = "backup",
	.summary = "copy a store while its gateway runs, and verify the copy",
	.description =
		"Adds a backup to DIR, in a folder named by the time: both databases, the generated "
		"encryption key, and the configuration file with variables in place of its secrets. The gateway may be running or stopped.\n"
		"Tables that the previous backup has are linked and not copied, and any backup may be deleted "
		"by itself. Run it as root or as the gateway's user.",
	.examples = "tollgate backup /var/backups/tollgate -d /var/lib/tollgate",
	.operand = "DIR",
	.options = data_dir_options,
	.run = run_backup,
};
