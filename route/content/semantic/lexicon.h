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

/* What a sense does in a sentence. */
enum sense_kind {
	SENSE_WORD,     /* any sense that lexicon_senses does not list */
	SENSE_MOVABLE,  /* means the same wherever it stands */
	SENSE_QUESTION, /* begins a clause */
	SENSE_MODAL,
	SENSE_NEGATION,
	SENSE_LINK, /* joins clauses or words */
	SENSE_ROLE, /* a preposition: says what part the next words play */
	SENSE_SUBJECT,
	SENSE_OWNER,
	SENSE_ARTICLE,
	SENSE_AUXILIARY,
	SENSE_KINDS
};

/* Senses that say so little that one text may add them: "places to visit", "the main reason", "easily". */
enum light_class {
	NOT_LIGHT,
	LIGHT_VERB,
	LIGHT_HELPER, /* a verb that leaves the action to the next word: "make a call", "try to call" */
	LIGHT_NOUN,
	LIGHT_CATEGORY, /* says what a name is: "the Turkish language" */
	LIGHT_MODAL,    /* From here on they are found as they are written: "personally" is light, "personal" is not. */
	LIGHT_QUESTION,
	LIGHT_QUANTITY,
	LIGHT_ADJECTIVE,
	LIGHT_EMPHASIS, /* adjectives that also make terms: "the real reason", but "the real interest rate" */
	LIGHT_PRAISE,
	LIGHT_ADVERB,
	LIGHT_PERSON,
	LIGHT_CLASSES
};

enum lexicon_list {
	LIST_TERMS,    /* lexicon_words, for terms.h. The others are for parsed_question.h. */
	LIST_PHRASES,  /* found as they are written */
	LIST_SYNONYMS, /* found by their stems */
	LIST_PAST,     /* irregular past forms and participles, under their verb */
	LIST_SENSES,   /* lexicon_senses, which all languages share under LANGUAGE_ENGLISH */
	LIST_LIGHT,    /* lexicon_light, likewise */
};

/*
 * The format of all lists. Groups are separated by spaces, the phrases of a group by "=", and the words of a phrase by
 * "_". Apostrophes and hyphens separate words too, so "don't" is don_t. "{a,b}" is either word, and "{,a}" is that word
 * or none. A group's head is its first phrase, or what stands before a colon.
 *
 * For a parsed question, the head lists the senses of the group's phrases, joined by "+". A sense that ends in "?" may
 * be missing from the other text, and an empty head marks fillers. Senses have English names in every language.
 */
extern const char *const lexicon_words[LANGUAGES][TERM_KINDS];
extern const char *const lexicon_senses[SENSE_KINDS];
extern const char *const lexicon_light[LIGHT_CLASSES];

/* NULL ends each array. */
struct lexicon_lists {
	const char *const *phrases, *const *synonyms, *const *past;
};
extern const struct lexicon_lists lexicon_english, lexicon_german, lexicon_french, lexicon_spanish;

struct lexeme {
	uint64_t hash;
	const char *head; /* NULL: no phrase ends here */
	uint8_t head_bytes;
	uint8_t kind; /* a term_kind, sense_kind or light_class */
	bool begins_phrase;
};

struct lexicon *lexicon_open(void); /* NULL: out of memory */
void lexicon_close(struct lexicon *lexicon);

/* `word` is a hash from word_hash(), or a stem's in LIST_SYNONYMS. An unknown word has a lexeme of zeros. */
const struct lexeme *lexicon_find(
	const struct lexicon *lexicon, enum lexicon_list list, enum language language, uint64_t word);

/* The same for the next word of a phrase. */
const struct lexeme *lexicon_follow(const struct lexicon *lexicon, const struct lexeme *phrase, uint64_t word);

static inline struct slice lexeme_head(const struct lexeme *lexeme)
{
	return slice_of(lexeme->head, lexeme->head_bytes);
}

#endif
