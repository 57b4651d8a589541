/* What the text of a regular expression tells before it is compiled. Pure, and content with any text. */
#ifndef PROTO_PII_PATTERN_TEXT_H
#define PROTO_PII_PATTERN_TEXT_H

#include "proto/pii/patterns.h"

enum { PATTERN_WEIGHT_LIGHT = 600, PATTERN_WEIGHT_MAX = 1200, PATTERNS_HEAVIEST_MAX = 10 };

/*
 * An estimate of the automaton's size, with counted repeats written out. The time to compile grows with at least its
 * square. It stops a little above PATTERN_WEIGHT_MAX.
 */
unsigned pattern_weight(const char *expression);

/* One is above PATTERN_WEIGHT_MAX, or all squares add up to more than those of PATTERNS_HEAVIEST_MAX such patterns. */
bool pattern_list_is_costly(const char *const *expressions, unsigned count, struct pattern_problem *problem);

/* A light list weighs no more than one pattern of PATTERN_WEIGHT_LIGHT. A heavy one is not costly yet. */
enum pattern_cost { PATTERN_COST_LIGHT, PATTERN_COST_HEAVY, PATTERN_COST_COSTLY, PATTERN_COSTS };
enum pattern_cost pattern_list_cost(const char *const *expressions, unsigned count);

/* Whether \b or \B stands beside a character beyond ASCII, which Hyperscan never takes for part of a word. */
bool pattern_has_blind_boundary(const char *expression);

#endif
