/*
 * Files of a store and of its backups. Root may work here in folders that the gateway's user can write, so every name
 * is relative to an open folder, and no symbolic link is followed. Calls return -errno on failure.
 */
#ifndef TOOLS_TOLLGATE_BACKUP_FILES_H
#define TOOLS_TOLLGATE_BACKUP_FILES_H

#include <stdint.h>

struct file_sum {
	char sha256[65]; /* hexadecimal */
	uint64_t bytes;
};

/* A `path` is "NAME" or "FOLDER/NAME". */
int files_open_folder(int parent, const char *name);
int files_open(int folder, const char *path); /* a regular file, to read */
int files_sum(int folder, const char *path, struct file_sum *sum);

/* These never replace anything. What they make belongs to the owner of the folder that it is made in. */
int files_make_folder(int parent, const char *name);                      /* and opens it */
int files_create(int folder, const char *path);                           /* to write */
int files_copy(int from, int to, const char *path, struct file_sum *sum); /* synced, with its name */
int files_link(int from, int to, const char *path);

/* Until `each` returns other than 0, which is returned. */
int files_each(int folder, int (*each)(void *context, const char *name), void *context);

int files_remove_tree(int parent, const char *name); /* it need not be there */

#endif
