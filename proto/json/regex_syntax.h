/* Rewrites a regular expression from the syntax of ECMA-262 into that of RE2, with the same meaning. Pure. */
#ifndef PROTO_JSON_REGEX_SYNTAX_H
#define PROTO_JSON_REGEX_SYNTAX_H

#include "core/text.h"

enum { REGEX_GROWTH_MAX = 128 }; /* bytes written for one byte read */

/* Returns the width (see regex.h), or 0 with the reason in `why`. RE2 finds the remaining faults of syntax. */
uint32_t regex_rewrite(struct slice pattern, struct text *out, struct text *why);

#endif
