/* Reads a file that settings or variables name, such as a token or AWS's shared files. Not for a shard. */
#ifndef ROUTE_SETTINGS_SMALL_FILE_H
#define ROUTE_SETTINGS_SMALL_FILE_H

#include "core/config_memory.h"

enum { SMALL_FILE_BYTES_MAX = 1 << 20 };

/* Puts a regular file into `memory`. 0 or -errno; -ESPIPE: it is no regular file, -EAGAIN: it changed meanwhile. */
int small_file_read(const char *path, struct config_memory *memory, struct slice *content);

/* Whether that result means that there is no such file for this process. */
bool small_file_is_absent(int rc);

struct slice small_file_without_mark(struct slice content); /* the byte order mark of UTF-8 */

#endif
