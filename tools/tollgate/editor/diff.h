/* The difference between two texts in the unified format, as patch(1) takes it. Pure. */
#ifndef TOOLS_TOLLGATE_EDITOR_DIFF_H
#define TOOLS_TOLLGATE_EDITOR_DIFF_H

#include "core/config_memory.h"

/* Empty when they are equal, or when memory->failed. */
struct slice diff_unified(struct slice before, struct slice after, struct config_memory *memory);

#endif
