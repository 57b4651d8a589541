/* Inspects a regular expression without compiling it. Pure, and accepts any text. */
#ifndef PROTO_PII_PATTERN_TEXT_H
#define PROTO_PII_PATTERN_TEXT_H

#include "proto/pii/patterns.h"

enum { PATTERN_WEIGHT_LIGHT = 600, PATTERN_WEIGHT_MAX = 1200, PATTERNS_HEAVIEST_MAX = 10 };

/*
 * Estimates the automaton's size, with counted repeats expanded. Compile time grows with at least the square of this
 * weight. The result is capped just above PATTERN_WEIGHT_MAX.
 */
unsigned pattern_weight(const char *expression);

/* True if a weight exceeds PATTERN_WEIGHT_MAX, or the sum of squares exceeds PATTERNS_HEAVIEST_MAX such patterns. */
bool pattern_list_is_costly(const char *const *expressions, unsigned count, struct pattern_problem *problem);

/* A light list weighs no more than one pattern of PATTERN_WEIGHT_LIGHT. A heavy one is between that and costly. */
enum pattern_cost { PATTERN_COST_LIGHT, PATTERN_COST_HEAVY, PATTERN_COST_COSTLY, PATTERN_COSTS };
enum pattern_cost pattern_list_cost(const char *const *expressions, unsigned count);

/* Whether \b or \B is next to a non-ASCII character, which Hyperscan never treats as part of a word. */
bool pattern_has_blind_boundary(const char *expression);

#endif
