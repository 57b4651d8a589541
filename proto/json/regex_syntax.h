/* Rewrites a regular expression from the syntax of ECMA-262 into that of RE2, with the same meaning. Pure. */
#ifndef PROTO_JSON_REGEX_SYNTAX_H
#define PROTO_JSON_REGEX_SYNTAX_H

#include "core/text.h"

enum { REGEX_GROWTH_MAX = 128 }; /* bytes written for one byte read */

/* Returns the width (see regex.h), or 0 with the reason in `why`. RE2 finds the remaining faults of syntax. */
uint32_t regex_rewrite(struct slice pattern, struct text *out, struct text *why);

/*
 * `rest` is what follows the "^" at the start of an expression. If a lookahead comes next that holds for every match,
 * takes it off, and returns its content. NULL data: there is none.
 */
struct slice regex_take_lookahead(struct slice *rest, bool *negated);

#endif
