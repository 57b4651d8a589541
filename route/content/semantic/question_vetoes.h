/*
 * Compares two parsed questions of one language in two steps. Each returns the name of the veto that objects, or NULL.
 * Pure.
 */
#ifndef ROUTE_CONTENT_SEMANTIC_QUESTION_VETOES_H
#define ROUTE_CONTENT_SEMANTIC_QUESTION_VETOES_H

#include "route/content/semantic/parsed_question.h"

/* Objects if one has a concept that matters, and the other lacks it. */
const char *question_concepts_objection(const struct parsed_question *a, const struct parsed_question *b);

/* Objects if the concepts that they share differ in tense, order, role or person. */
const char *question_relations_objection(const struct parsed_question *a, const struct parsed_question *b);

bool concepts_agree(const struct concept_entry *a, const struct concept_entry *b);

/* Whether a preposition says too much to be left out, as "without" does. */
bool is_lasting_role(struct slice role);

static inline bool both_have(const struct parsed_question *a, const struct parsed_question *b, const char *sense)
{
	return question_has(a, sense) && question_has(b, sense);
}

static inline bool either_has(const struct parsed_question *a, const struct parsed_question *b, const char *sense)
{
	return question_has(a, sense) || question_has(b, sense);
}

#endif
