/* The manual's table of routes by kind of provider, from the tables that route a request. */
#ifndef TOOLS_GENERATE_REFERENCE_ROUTES_H
#define TOOLS_GENERATE_REFERENCE_ROUTES_H

#include "core/text.h"

void routes_print(struct text *page);

#endif
