/* The help texts, and the parts of them that the man pages share. */
#ifndef TOOLS_TOLLGATE_COMMANDS_HELP_H
#define TOOLS_TOLLGATE_COMMANDS_HELP_H

#include "tools/tollgate/cli/command.h"

#include <stdio.h>

enum { HELP_LINE_BYTES = 1024 };

void help_print_commands(FILE *to);
void help_print(const struct command *command);

/* Each fills `line` and returns it. */
const char *help_synopsis(const struct command *command, char line[static HELP_LINE_BYTES]);
const char *help_verb_label(const struct command_verb *verb, char line[static HELP_LINE_BYTES]);
const char *help_option_label(const struct command_option *option, char line[static HELP_LINE_BYTES]);
const char *help_option_text(const struct command_option *option, char line[static HELP_LINE_BYTES]);

#endif
