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
int files_open(int folder, const char *path); /* opens a regular file for reading */
int files_sum(int folder, const char *path, struct file_sum *sum);

/* These never replace an existing file. A new file gets the owner of the folder that it is made in. */
int files_make_folder(int parent, const char *name);                      /* also opens it */
int files_create(int folder, const char *path);                           /* opens for writing */
int files_copy(int from, int to, const char *path, struct file_sum *sum); /* syncs the file and its folder */
int files_link(int from, int to, const char *path);

/* Calls `each` for every name in the folder, until it returns nonzero. Returns that value. */
int files_each(int folder, int (*each)(void *context, const char *name), void *context);

int files_remove_tree(int parent, const char *name);    /* a missing name is no error */
int files_remove_entry(void *parent, const char *name); /* the same for files_each(); `parent` points to an int */

#endif
