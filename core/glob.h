/* Matches names against patterns with * and ?. */
#ifndef CORE_GLOB_H
#define CORE_GLOB_H

#include "core/config_values.h"
#include "core/slice.h"

bool glob_match(const char *pattern, struct slice text);
bool glob_match_any(const struct strings *patterns, struct slice text);

#endif
