#include "route/content/semantic/installed.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { FLAGS = O_RDONLY | O_CLOEXEC | O_NONBLOCK }; /* a pipe in the file's place must not hold up the start */

int installed_open(const char *path, const char *name)
{
	char folder[PATH_MAX] = "", found[PATH_MAX];
	char *slash;
	int fd;

	if (path)
		return open(path, FLAGS);
	if (readlink("/proc/self/exe", folder, sizeof(folder) - 1) < 0)
		return -1;
	slash = strrchr(folder, '/');
	if (slash)
		*slash = 0;
	snprintf(found, sizeof(found), "%s/%s", folder, name);
	fd = open(found, FLAGS);
	if (fd >= 0 || errno != ENOENT)
		return fd;
	snprintf(found, sizeof(found), "%s/../share/tollgate/%s", folder, name);
	return open(found, FLAGS);
}
