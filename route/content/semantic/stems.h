/*
 * Takes the inflection off a word, and says which it was. A search engine's stemmer would not do: it drops what the
 * vetoes must keep, such as the tense of "pagó", the gender of "hermana" and the "-er" of "employer". Pure.
 */
#ifndef ROUTE_CONTENT_SEMANTIC_STEMS_H
#define ROUTE_CONTENT_SEMANTIC_STEMS_H

#include "route/content/semantic/lexicon.h"

/* What an ending may be. The sentence decides which of these it is. */
enum stem_form {
	FORM_BASE = 1, /* stands for all words with its stem: an infinitive, or any English word */
	FORM_PARTICIPLE = 2,
	FORM_PAST = 4,
	FORM_GERUND = 8,
};

struct stem {
	uint64_t hash;
	uint64_t singular; /* the hash of the whole word, in English without the ending of a plural */
	unsigned forms;
};

uint64_t word_hash(struct slice word); /* regardless of case */
struct stem stem_of(enum language language, struct slice word);

/* Whether two English words differ only in suffixes that keep the meaning: "growing" and "growth". */
bool share_a_root(struct slice a, struct slice b);

#endif
