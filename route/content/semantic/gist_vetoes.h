/*
 * Compares two gists of one language in two steps. Each returns the name of the veto that objects, or NULL. Pure.
 */
#ifndef ROUTE_CONTENT_SEMANTIC_GIST_VETOES_H
#define ROUTE_CONTENT_SEMANTIC_GIST_VETOES_H

#include "route/content/semantic/gist.h"

/* Objects if one has an idea that matters, and the other lacks it. */
const char *gist_ideas_objection(const struct gist *a, const struct gist *b);

/* Objects if the ideas that they share differ in tense, order, role or person. */
const char *gist_relations_objection(const struct gist *a, const struct gist *b);

bool ideas_agree(const struct idea *a, const struct idea *b);

/* Whether a preposition says too much to be left out, as "without" does. */
bool is_lasting_role(struct slice role);

static inline bool both_have(const struct gist *a, const struct gist *b, const char *sense)
{
	return gist_has(a, sense) && gist_has(b, sense);
}

static inline bool either_has(const struct gist *a, const struct gist *b, const char *sense)
{
	return gist_has(a, sense) || gist_has(b, sense);
}

#endif
