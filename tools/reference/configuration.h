/* The page docs/configuration.md. */
#ifndef TOOLS_REFERENCE_CONFIGURATION_H
#define TOOLS_REFERENCE_CONFIGURATION_H

#include "core/text.h"

/* False: `problems` names the fields that lack a meaning. */
bool configuration_print(struct text *out, struct text *problems);

#endif
