/* Carries into a restored store what the store that it replaces has shut out since the backup. */
#ifndef TOOLS_TOLLGATE_BACKUP_REVOCATIONS_H
#define TOOLS_TOLLGATE_BACKUP_REVOCATIONS_H

#include "tools/tollgate/cli/command.h"

/*
 * `backup` is the backup's open folder, and `draft` the path of its verified copy. Prints what it has kept, or that it
 * could not. Returns CLI_FAILED only if the copy cannot be changed, or the directory of --replaces cannot be read.
 */
int revocations_keep(const struct arguments *arguments, int backup, const char *draft);

#endif
