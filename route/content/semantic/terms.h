/* A text as the vetoes see it: its language, and its terms without fillers and punctuation. Pure. */
#ifndef ROUTE_CONTENT_SEMANTIC_TERMS_H
#define ROUTE_CONTENT_SEMANTIC_TERMS_H

#include "route/content/semantic/lexicon.h"

enum { TERMS_TEXT_BYTES_MAX = 2048, TERMS_MAX = 512 };

struct term {
	struct slice text; /* borrowed; for a lexicon word, its first synonym */
	uint64_t meaning;
	enum term_kind kind;
	bool name;    /* The word has a capital that the start of a sentence does not explain. */
	bool acronym; /* As in "US" or "vitamin A"; not looked up in the lexicon. */
	bool begins_clause;
};

struct terms {
	struct slice text; /* borrowed */
	enum language language;
	unsigned count;
	uint64_t literals;           /* a hash of the digits, quotations, addresses and code: no rewording changes it */
	uint64_t digests[TERM_WORD]; /* one hash per strict kind, over its terms */
	struct term list[TERMS_MAX];
};

/* False: the text is too long, or has nothing but fillers. */
bool terms_read(struct terms *terms, const struct lexicon *lexicon, struct slice text);

/* Only cuts the text into words and literals, and guesses its language, also by the words of `list`. False: too long.
 */
bool terms_split(struct terms *terms, const struct lexicon *lexicon, enum lexicon_list list, struct slice text);

#endif
