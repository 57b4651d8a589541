/*
 * A folder of backups, and their verification. A backup is a data_dir named by its time, with a list of its files in
 * the format of sha256sum(1). Calls that take `arguments` return CLI_DONE, or CLI_FAILED after a line on stderr.
 */
#ifndef TOOLS_TOLLGATE_BACKUP_VERIFY_H
#define TOOLS_TOLLGATE_BACKUP_VERIFY_H

#include "tools/tollgate/cli/command.h"

#define BACKUP_SUMS "SHA256SUMS"
#define BACKUP_SOURCE "source" /* has the path of the data_dir; it is not listed, since no store has it */

struct backup_name {
	char text[sizeof("20260131T235959.999Z")]; /* empty: none */
};

struct backup_name backup_name_now(void);
int backup_find_newest(int folder, struct backup_name *newest); /* 0 or -errno */

/* Compares each listed file with its sum, while it copies the file to `copy_to` unless that is -1. */
int backup_verify_files(const struct arguments *arguments, int backup, int copy_to);

/* Runs the checks of `check --receipts` and `check --ledger`, and prints their output. */
int backup_verify_store(const struct arguments *arguments, const char *parent, const char *name);

/* Opens or creates the user's folder, and locks out other backups and restores. Returns -1 after printing an error. */
int backup_open_target(const struct arguments *arguments, const char *path);

#endif
