/* Reads and checks the hooks of guardrails. */
#ifndef ROUTE_SETTINGS_HOOKS_H
#define ROUTE_SETTINGS_HOOKS_H

#include "route/settings/load.h"

extern const struct schema hook_schema;
schema_finish hook_finish;

/* Counts through the file's levels of guardrails. NULL: there are no more. */
const struct guardrails *settings_guardrails(const struct settings *settings, unsigned index);

#endif
