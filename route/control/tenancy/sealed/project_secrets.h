/*
 * The values of a stored project's headers. Its row has SCHEMA_HIDDEN_SECRET in their place, and they lie sealed beside
 * it, as one text. That text binds each value to the name and the URLs of its server or route, so no edit, crash or
 * merge of two nodes' changes sends a value anywhere else. Pure.
 */
#ifndef ROUTE_CONTROL_TENANCY_SEALED_PROJECT_SECRETS_H
#define ROUTE_CONTROL_TENANCY_SEALED_PROJECT_SECRETS_H

#include "core/config_memory.h"
#include "route/settings/settings.h"

#define PROJECT_NO_SECRETS "\n" /* the sealed text of a project whose secrets have not arrived */

bool project_has_headers(const struct project_settings *project);

/* Replaces the hidden values by those of `sealed`, and sets `lacks_secrets` where one stays hidden. 0, -ENOMEM. */
int project_unseal(struct project_settings *project, struct slice sealed, struct config_memory *memory);

/* Sets project->sealed from its headers, none of which is hidden. 0, -ENOMEM. */
int project_seal(struct project_settings *project, struct config_memory *memory);

#endif
