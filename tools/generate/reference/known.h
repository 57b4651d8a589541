/* The tables of proto/llm/known/, for the test that compares them with the providers' SDKs. */
#ifndef TOOLS_GENERATE_REFERENCE_KNOWN_H
#define TOOLS_GENERATE_REFERENCE_KNOWN_H

#include "core/text.h"

/* One line for each thing: `member API NAME`, `usage API PATH`, `tool TYPE` or `part TYPE`. */
void known_print(struct text *page);

#endif
