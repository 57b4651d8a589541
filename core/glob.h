/* Patterns of names, with * and ?. */
#ifndef CORE_GLOB_H
#define CORE_GLOB_H

#include "core/slice.h"

bool glob_match(const char *pattern, struct slice text);

#endif
