/* Finds short words in a long text, several times faster than memmem(), and where two texts differ. */
#ifndef CORE_SEARCH_H
#define CORE_SEARCH_H

#include "core/slice.h"

enum { SEARCH_WORDS_MAX = 16, SEARCH_LEAD_BYTES = 4 };

/* The first place of `word`, which is not empty, or NULL. At worst, the time is the product of the two sizes. */
const char *search_word(struct slice text, struct slice word);

/* Searches for all words in one pass. Each begins with SEARCH_LEAD_BYTES of ASCII. Bit N is set if word N occurs. */
unsigned search_words(struct slice text, const struct slice *words, unsigned count);

/* How many bytes the two have in common at their start. */
size_t search_difference(struct slice a, struct slice b);

#endif
