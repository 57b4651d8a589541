/* The verbs of `tollgate catalog` that import or remove the data of genai-prices. Each returns the exit status. */
#ifndef TOOLS_TOLLGATE_COMMANDS_CATALOG_UPDATE_H
#define TOOLS_TOLLGATE_COMMANDS_CATALOG_UPDATE_H

#include "tools/tollgate/cli/command.h"

int catalog_import(const struct arguments *arguments); /* `update` and `convert` */
int catalog_reset(const struct arguments *arguments);

#endif
