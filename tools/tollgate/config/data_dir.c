#include "tools/tollgate/config/data_dir.h"

#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

enum { NOT_OWNER = S_IRWXG | S_IRWXO, LINE_BYTES = PATH_MAX + 128 };

/* Returns the mode if others have access. Otherwise 0, also for a non-directory, which the store reports. */
static mode_t open_mode(const char *path)
{
	struct stat status;

	if (stat(path, &status) < 0 || !S_ISDIR(status.st_mode))
		return 0;
	return status.st_mode & NOT_OWNER ? status.st_mode & ALLPERMS : 0;
}

void data_dir_review(const char *path, exposure_tell *tell, void *context)
{
	mode_t mode = open_mode(path);
	char line[LINE_BYTES];

	if (!mode)
		return;
	snprintf(line, sizeof(line),
		"open: data_dir %s has mode %04o: other users have access (use a directory with mode 0700)", path,
		mode);
	tell(context, line);
}

/* A folder with the sticky bit, or whose mode may not be changed, only gets a warning. */
void data_dir_close(const char *path, exposure_tell *tell, void *context)
{
	mode_t mode = open_mode(path);
	bool shared = mode & S_ISVTX; /* like /tmp: closing it would break other programs */
	char line[LINE_BYTES];

	if (mode && !shared && chmod(path, mode & ~NOT_OWNER) == 0) {
		snprintf(line, sizeof(line), "data_dir %s had mode %04o and is now closed to other users", path, mode);
		tell(context, line);
	}
	data_dir_review(path, tell, context);
}
