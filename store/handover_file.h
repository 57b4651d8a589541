/* Bytes that a process leaves in data_dir for its successor (store/succession.h). For the control thread. */
#ifndef STORE_HANDOVER_FILE_H
#define STORE_HANDOVER_FILE_H

#include "core/slice.h"

struct store;

int handover_file_leave(const struct store *store, const char *name, struct slice content); /* 0 or -errno */

/*
 * Reads and removes the file. The caller frees `*content`. Returns -ENOENT if there is no file, and -ESTALE if it is
 * from an earlier hand-over or of another version.
 */
int handover_file_take(const struct store *store, const char *name, void **content, size_t *bytes);

#endif
