/* The options of `tollgate keys`, `teams` and `people` as the members of a JSON body. The gateway checks the values. */
#ifndef TOOLS_TOLLGATE_COMMANDS_TENANT_BODY_H
#define TOOLS_TOLLGATE_COMMANDS_TENANT_BODY_H

#include "tools/tollgate/cli/client.h"

/* PATCHes, and prints the result: on a terminal, only what has changed. */
bool tenant_update(struct client *client, const struct arguments *arguments, const char *path);

bool tenant_options_given(const struct arguments *arguments);

/* Asks, with that body if the method has one. `id` is its member of that name, or NULL. False after a line on stderr.
 */
bool tenant_ask(
	struct client *client, const struct arguments *arguments, const char *method, const char *path, const char *id);

#endif
