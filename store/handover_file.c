#include "store/handover_file.h"

#include "core/clock.h"
#include "store/disk.h"
#include "store/store_internal.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#define MAGIC "TGHAND1"
#define AGE_MAX_NS (120 * NS_PER_S) /* longer than any hand-over takes */

struct header {
	char magic[8];
	uint64_t written_ns; /* monotonic */
	uint64_t content_bytes;
};

static bool path_of(const struct store *store, const char *name, char path[static PATH_MAX])
{
	return snprintf(path, PATH_MAX, "%s/handover-%s", store->data_dir, name) < PATH_MAX;
}

int handover_file_leave(const struct store *store, const char *name, struct slice content)
{
	size_t bytes = sizeof(struct header) + content.size;
	char path[PATH_MAX];
	struct header *file;
	int rc;

	if (!path_of(store, name, path))
		return -ENAMETOOLONG;
	file = malloc(bytes);
	if (!file)
		return -ENOMEM;
	*file = (struct header){MAGIC, clock_monotonic_ns(), content.size};
	if (content.size)
		memcpy(file + 1, content.data, content.size);
	rc = disk_make(path, bytes, file, bytes);
	free(file);
	return rc;
}

static int read_content(const char *path, void **content, size_t *bytes)
{
	struct header header, *file;
	uint64_t file_bytes;
	int rc = disk_read_head(path, &header, sizeof(header), &file_bytes);

	if (rc < 0)
		return rc;
	if (memcmp(header.magic, MAGIC, sizeof(MAGIC)) != 0 || clock_monotonic_ns() - header.written_ns > AGE_MAX_NS)
		return -ESTALE;
	if (header.content_bytes != file_bytes - sizeof(header))
		return -EBADMSG;
	file = malloc(file_bytes);
	rc = file ? disk_read_head(path, file, file_bytes, &file_bytes) : -ENOMEM;
	if (rc < 0) {
		free(file);
		return rc;
	}
	*bytes = header.content_bytes;
	*content = memmove(file, file + 1, *bytes);
	return 0;
}

int handover_file_take(const struct store *store, const char *name, void **content, size_t *bytes)
{
	char path[PATH_MAX];
	int rc;

	if (!path_of(store, name, path))
		return -ENAMETOOLONG;
	rc = read_content(path, content, bytes);
	if (rc != -ENOENT)
		disk_remove(path); /* If this fails, the file goes stale. */
	return rc;
}
