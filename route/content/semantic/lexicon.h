/* The words and phrases that the vetoes know, by language. Read-only once it is open. */
#ifndef ROUTE_CONTENT_SEMANTIC_LEXICON_H
#define ROUTE_CONTENT_SEMANTIC_LEXICON_H

#include "core/slice.h"

enum language { LANGUAGE_ENGLISH, LANGUAGE_GERMAN, LANGUAGE_FRENCH, LANGUAGE_SPANISH, LANGUAGES };

/* The kinds before TERM_WORD are strict: two texts must have the same terms of each, in the same order. */
enum term_kind {
	TERM_QUOTE, /* in the lexicon: a word that makes the wording the subject, so the whole text is a quotation */
	TERM_URL,
	TERM_CODE, /* also symbols, and other scripts than Latin */
	TERM_NUMBER,
	TERM_UNIT,
	TERM_NEGATION,
	TERM_QUESTION,
	TERM_CONTRAST, /* one of a set whose members exclude each other: opposites, persons, tenses, weekdays */
	TERM_DIRECTION,
	TERM_WORD,
	TERM_FILLER,
	TERM_KINDS
};

struct lexeme {
	uint64_t hash;
	const char *groups[LANGUAGES]; /* where its synonyms begin in lexicon_words; NULL: not in that language */
	uint8_t kinds[LANGUAGES];
	bool begins_phrase;
};

/* Groups are separated by spaces, synonyms in a group by "=", and the words of a phrase by "_". */
extern const char *const lexicon_words[LANGUAGES][TERM_KINDS];

struct lexicon *lexicon_open(void); /* NULL: out of memory */
void lexicon_close(struct lexicon *lexicon);

/* Hashes a word regardless of case. `phrase` is the hash of the words before it, or 0. */
uint64_t lexicon_hash(uint64_t phrase, struct slice word);

/* An unknown word has a lexeme of zeros. */
const struct lexeme *lexicon_find(const struct lexicon *lexicon, uint64_t hash);

#endif
