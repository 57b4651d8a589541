#include "tools/tollgate/cli/private_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

int file_write_all(int fd, struct slice bytes)
{
	while (bytes.size) {
		ssize_t written = write(fd, bytes.data, bytes.size);

		if (written < 0)
			return -errno;
		bytes = slice_after(bytes, (size_t)written);
	}
	return 0;
}

int private_file_create(const char *path, struct slice content)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600), rc;

	if (fd < 0)
		return -errno;
	rc = file_write_all(fd, content);
	if (rc == 0 && fsync(fd) < 0)
		rc = -errno;
	close(fd);
	if (rc < 0)
		unlink(path);
	return rc;
}

int private_file_replace(const char *path, struct slice content)
{
	char draft[PATH_MAX + 32];
	int rc;

	snprintf(draft, sizeof(draft), "%s.%d.new", path, (int)getpid());
	rc = private_file_create(draft, content);
	if (rc == 0 && rename(draft, path) < 0) {
		rc = -errno;
		unlink(draft);
	}
	return rc;
}

int private_file_output(const struct arguments *arguments, const char *path, struct slice content)
{
	struct stat status;
	int rc;

	if (strcmp(path, "-") == 0) {
		fwrite(content.data, 1, content.size, stdout);
		return CLI_DONE;
	}
	if (lstat(path, &status) == 0 && !S_ISREG(status.st_mode))
		return command_error(arguments, "%s is not a regular file (- is standard output)", path);
	rc = argument(arguments, "force") ? private_file_replace(path, content) : private_file_create(path, content);
	if (rc == -EEXIST)
		return command_error(arguments, "%s exists (--force replaces it)", path);
	return rc < 0 ? command_error(arguments, "%s cannot be written: %s", path, strerror(-rc)) : CLI_DONE;
}
