/* The tables below "Errors" in docs/reference/api.md. */
#ifndef TOOLS_GENERATE_REFERENCE_ERRORS_H
#define TOOLS_GENERATE_REFERENCE_ERRORS_H

#include "core/text.h"

void errors_print(struct text *page);

#endif
