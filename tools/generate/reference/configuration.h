/* The page docs/reference/configuration.md. */
#ifndef TOOLS_GENERATE_REFERENCE_CONFIGURATION_H
#define TOOLS_GENERATE_REFERENCE_CONFIGURATION_H

#include "core/text.h"

/* False: `problems` names the fields that lack a meaning. */
bool configuration_print(struct text *out, struct text *problems);

#endif
