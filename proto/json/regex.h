/*
 * Regular expressions as JSON Schema writes them (ECMA-262, by code points), matched by RE2 in time that is linear in
 * the text. Backreferences, and lookaround but for lookahead at the start, have no such matcher and are refused.
 *
 * Any thread may match. RE2 builds its automaton as it goes, under a lock of the expression and within regex_bytes().
 */
#ifndef PROTO_JSON_REGEX_H
#define PROTO_JSON_REGEX_H

#include "core/text.h"

struct regex;

/* NULL: `why` says what is not supported or wrong, or that memory ran out. */
struct regex *regex_compile(struct slice pattern, struct text *why);
void regex_free(struct regex *regex);

/* Whether it matches anywhere in `text`. Out of memory counts as no match, and sets *failed. */
bool regex_search(const struct regex *regex, struct slice text, bool *failed);

size_t regex_bytes(const struct regex *regex); /* the most memory that it takes */

/* How many places of the expression one byte of a text can be at. The slowest match takes this work for each byte. */
uint32_t regex_width(const struct regex *regex);

#endif
