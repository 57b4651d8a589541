#include "tools/tollgate/backup/verify.h"

#include "core/clock.h"
#include "store/ledger.h"
#include "tools/tollgate/backup/files.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

struct backup_name backup_name_now(void)
{
	uint64_t now_ns = clock_wall_ns();
	time_t now_s = (time_t)(now_ns / NS_PER_S);
	struct backup_name name;
	struct tm parts;
	size_t size = strftime(name.text, sizeof(name.text), "%Y%m%dT%H%M%S", gmtime_r(&now_s, &parts));

	snprintf(name.text + size, sizeof(name.text) - size, ".%03uZ", (unsigned)(now_ns / NS_PER_MS % 1000));
	return name;
}

static int keep_newer(void *context, const char *name)
{
	struct backup_name *newest = context;

	if (fnmatch("[0-9]???????T??????.???Z", name, 0) == 0 && strcmp(name, newest->text) > 0)
		memcpy(newest->text, name, sizeof(newest->text) - 1);
	return 0;
}

int backup_find_newest(int folder, struct backup_name *newest)
{
	*newest = (struct backup_name){""};
	return files_each(folder, keep_newer, newest);
}

static int verify_line(const struct arguments *arguments, const char *line, int backup, int copy_to)
{
	struct file_sum listed, found;
	char path[256];
	int rc;

	if (sscanf(line, "%64[0-9a-f] %255s", listed.sha256, path) != 2)
		return command_error(
			arguments, "the backup is damaged: " BACKUP_SUMS " has a line that is not a checksum and name");
	rc = copy_to >= 0 ? files_copy(backup, copy_to, path, &found) : files_sum(backup, path, &found);
	if (rc < 0)
		return command_error(arguments, "cannot %s the backup's %s: %s", copy_to >= 0 ? "copy" : "read", path,
			strerror(-rc));
	if (strcmp(listed.sha256, found.sha256) != 0)
		return command_error(arguments, "the backup is damaged: %s differs from its checksum", path);
	return CLI_DONE;
}

/* `lock` is listed last, so a truncated list is detected. */
int backup_verify_files(const struct arguments *arguments, int backup, int copy_to)
{
	int fd = files_open(backup, BACKUP_SUMS), status = CLI_DONE;
	FILE *sums = fd < 0 ? NULL : fdopen(fd, "r");
	bool whole = false;
	char line[512];

	if (!sums)
		return command_error(
			arguments, "cannot read the backup's " BACKUP_SUMS ": %s", strerror(fd < 0 ? -fd : errno));
	while (status == CLI_DONE && fgets(line, sizeof(line), sums)) {
		status = verify_line(arguments, line, backup, copy_to);
		whole = strstr(line, "  lock\n") != NULL;
	}
	fclose(sums);
	if (status == CLI_DONE && !whole)
		return command_error(arguments, "the backup is damaged: " BACKUP_SUMS " is cut short");
	return status;
}

static void say(void *, const char *line)
{
	puts(line);
}

int backup_verify_store(const struct arguments *arguments, const char *parent, const char *name)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", parent, name);
	if (store_check(path, say, NULL) == 0 && ledger_check(path, say, NULL) == 0)
		return CLI_DONE;
	return command_error(arguments, "the copy does not pass the checks of receipts and ledger");
}

int backup_open_target(const struct arguments *arguments, const char *path)
{
	int folder = mkdir(path, 0700) == 0 || errno == EEXIST ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;

	if (folder < 0) {
		command_error(arguments, "cannot make or open %s: %s", path, strerror(errno));
		return -1;
	}
	/* NFS cannot lock a folder, so go on without the lock there. */
	if (flock(folder, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK)
		return folder;
	command_error(arguments, "another backup or restore is writing to %s", path);
	close(folder);
	return -1;
}
