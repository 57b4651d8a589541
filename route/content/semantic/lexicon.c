/* A hash table over the lists of lexicon_words.c. */
#include "route/content/semantic/lexicon.h"

#include "core/seeded_hash.h"
#include "route/content/semantic/letters.h"

#include <assert.h>
#include <stdlib.h>

enum { SLOTS = 4096 };

struct lexicon {
	unsigned count;
	struct lexeme slots[SLOTS];
};

uint64_t lexicon_hash(uint64_t phrase, struct slice word)
{
	uint64_t hash = seeded_hash(phrase, SLICE("_"));

	for (size_t i = 0; i < word.size; i++) {
		char byte = lower_byte(word, i);

		hash = seeded_hash(hash, slice_of(&byte, 1));
	}
	return hash;
}

static size_t slot_of(const struct lexicon *lexicon, uint64_t hash)
{
	size_t at = hash % SLOTS;

	while (lexicon->slots[at].hash && lexicon->slots[at].hash != hash)
		at = (at + 1) % SLOTS;
	return at;
}

const struct lexeme *lexicon_find(const struct lexicon *lexicon, uint64_t hash)
{
	return &lexicon->slots[slot_of(lexicon, hash)];
}

static struct lexeme *add_phrase(struct lexicon *lexicon, struct slice phrase)
{
	struct lexeme *lexeme;
	uint64_t hash = 0;

	do {
		hash = lexicon_hash(hash, slice_cut(&phrase, '_'));
		lexeme = &lexicon->slots[slot_of(lexicon, hash)];
		lexicon->count += !lexeme->hash;
		assert(lexicon->count < SLOTS * 3 / 4);
		lexeme->hash = hash;
		lexeme->begins_phrase |= phrase.size > 0;
	} while (phrase.size);
	return lexeme;
}

static void add_group(struct lexicon *lexicon, enum language language, enum term_kind kind, struct slice group)
{
	const char *first = group.data;

	while (group.size) {
		struct lexeme *lexeme = add_phrase(lexicon, slice_cut(&group, '='));

		assert(!lexeme->groups[language]); /* a language lists a word once */
		lexeme->groups[language] = first;
		lexeme->kinds[language] = (uint8_t)kind;
	}
}

struct lexicon *lexicon_open(void)
{
	struct lexicon *lexicon = calloc(1, sizeof(*lexicon));

	for (unsigned language = 0; lexicon && language < LANGUAGES; language++)
		for (unsigned kind = 0; kind < TERM_KINDS; kind++)
			for (struct slice list = slice_of_string(lexicon_words[language][kind]); list.size;)
				add_group(lexicon, language, kind, slice_cut(&list, ' '));
	return lexicon;
}

void lexicon_close(struct lexicon *lexicon)
{
	free(lexicon);
}
