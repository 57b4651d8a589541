/* The options by which `upgrade`, `backup` and `restore` find the data directory. */
#ifndef TOOLS_TOLLGATE_CONFIG_DATA_DIR_OPTION_H
#define TOOLS_TOLLGATE_CONFIG_DATA_DIR_OPTION_H

#include "tools/tollgate/cli/command.h"

#include <limits.h>

#define DATA_DIR_OPTIONS                                                                                               \
	{"data-dir", "DIR", "the data directory (default: that of this folder's gateway)", .letter = 'd',              \
		.excludes = "config"},                                                                                 \
		{"config", "FILE", "take data_dir from this configuration", .letter = 'c'}

extern const struct command_option data_dir_options[];

/* Returns CLI_DONE, or another status after a line on stderr. */
int data_dir_of(const struct arguments *arguments, char data_dir[static PATH_MAX]);

#endif
