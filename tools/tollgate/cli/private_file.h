/* Files that hold secrets: they have mode 0600 from their first byte on. */
#ifndef TOOLS_TOLLGATE_CLI_PRIVATE_FILE_H
#define TOOLS_TOLLGATE_CLI_PRIVATE_FILE_H

#include "tools/tollgate/cli/command.h"

int file_write_all(int fd, struct slice bytes); /* 0 or -errno */

/* Makes a new file. Returns 0 or -errno; a failure leaves nothing behind. */
int private_file_create(const char *path, struct slice content);
int private_file_replace(const char *path, struct slice content); /* the same, whether or not there is one */

/* Writes a command's result: "-" is standard output, and only --force replaces a file. Returns the exit status. */
int private_file_output(const struct arguments *arguments, const char *path, struct slice content);

#endif
