/*
 * What a short text asks, without its wording. Polite frames and the passive voice are gone, and articles, pronouns and
 * prepositions have become marks on the ideas that they belong to. The reading is rough, and takes "book" for "reserve"
 * even in a library, so equal gists count only where a contextual model agrees. Pure.
 */
#ifndef ROUTE_CONTENT_SEMANTIC_GIST_H
#define ROUTE_CONTENT_SEMANTIC_GIST_H

#include "route/content/semantic/ideas.h"

enum tense { TENSE_PRESENT = 1, TENSE_PAST = 2 };

struct gist {
	enum language language;
	unsigned tenses;  /* of all its clauses */
	unsigned clauses; /* those with a SENSE_WORD */
	bool has_subject; /* "I", "you" or "one" */
	bool has_my, has_your;
	unsigned questions; /* question words */
	unsigned count;
	struct idea ideas[IDEAS_MAX];
};

/* False: the text is too long, or has no SENSE_WORD. */
bool gist_read(struct gist *gist, const struct lexicon *lexicon, struct slice text);

/* Whether one of the ideas has this sense, even as an optional one. */
bool gist_has(const struct gist *gist, const char *sense);

/* Whether it is as short and impersonal as "What is a PIN?" */
bool gist_asks_for_definition(const struct gist *gist);

#endif
