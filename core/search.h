/* Finds short words in a long text, several times faster than memmem(), and where two texts differ. */
#ifndef CORE_SEARCH_H
#define CORE_SEARCH_H

#include "core/slice.h"

enum { SEARCH_WORDS_MAX = 16, SEARCH_LEAD_BYTES = 4, SEARCH_GROUPS = 8 };

/* The first place of `word`, which is not empty, or NULL. At worst, the time is the product of the two sizes. */
const char *search_word(struct slice text, struct slice word);

/* Words form groups by their number. A table says which groups have a byte with these low four bits at its place. */
struct search_leads {
	uint8_t tables[SEARCH_LEAD_BYTES][16];
};

unsigned search_by_leads(
	struct slice text, const struct slice *words, unsigned count, const struct search_leads *leads);

/*
 * Searches for all words in one pass. Each begins with SEARCH_LEAD_BYTES of ASCII. Bit N is set if word N occurs. It is
 * inline so that the compiler makes the tables of constant words.
 */
static inline unsigned search_words(struct slice text, const struct slice *words, unsigned count)
{
	struct search_leads leads = {0};

#pragma GCC unroll 16
	for (unsigned i = 0; i < count; i++)
		for (unsigned at = 0; at < SEARCH_LEAD_BYTES; at++)
			leads.tables[at][words[i].data[at] & 15] |= (uint8_t)(1 << i % SEARCH_GROUPS);
	return search_by_leads(text, words, count, &leads);
}

/* How many bytes the two have in common at their start. */
size_t search_difference(struct slice a, struct slice b);

#endif
