/*
 * What a short text asks, without its wording. Polite frames and the passive voice are gone, and articles, pronouns and
 * prepositions have become marks on the concepts that they belong to. The reading is rough, and takes "book" for
 * "reserve" even in a library, so equal parsed questions count only where a contextual model agrees. Pure.
 */
#ifndef ROUTE_CONTENT_SEMANTIC_PARSED_QUESTION_H
#define ROUTE_CONTENT_SEMANTIC_PARSED_QUESTION_H

#include "route/content/semantic/concepts.h"

enum tense { TENSE_PRESENT = 1, TENSE_PAST = 2 };

struct parsed_question {
	enum language language;
	unsigned tenses;  /* of all its clauses */
	unsigned clauses; /* those with a SENSE_WORD */
	bool has_subject; /* "I", "you" or "one" */
	bool has_my, has_your;
	unsigned questions; /* question words */
	unsigned count;
	struct concept_entry concepts[CONCEPTS_MAX];
};

/* False: the text is too long, or has no SENSE_WORD. */
bool parsed_question_read(struct parsed_question *question, const struct lexicon *lexicon, struct slice text);

/* Whether one of the concepts has this sense, even as an optional one. */
bool question_has(const struct parsed_question *question, const char *sense);

/* Whether it is as short and impersonal as "What is a PIN?" */
bool question_asks_for_definition(const struct parsed_question *question);

#endif
