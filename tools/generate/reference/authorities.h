/* On whose authority the gateway gives each error and each verdict on a candidate: see `enum authority`. */
#ifndef TOOLS_GENERATE_REFERENCE_AUTHORITIES_H
#define TOOLS_GENERATE_REFERENCE_AUTHORITIES_H

#include "core/text.h"

/* One line for each, with tabs between `error` or `verdict`, its name, its authority, and a sentence. */
void authorities_print(struct text *page);

#endif
