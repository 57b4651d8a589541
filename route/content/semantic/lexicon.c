/* One hash table over all lists. A phrase has a slot for each of its words, whose hash covers the words before it. */
#include "route/content/semantic/lexicon.h"

#include "core/seeded_hash.h"
#include "route/content/semantic/stems.h"

#include <assert.h>
#include <stdlib.h>

enum { SLOTS = 16384 };

struct lexicon {
	unsigned count;
	struct lexeme slots[SLOTS];
};

static const struct lexicon_lists *const lists[LANGUAGES] = {
	[LANGUAGE_ENGLISH] = &lexicon_english,
	[LANGUAGE_GERMAN] = &lexicon_german,
	[LANGUAGE_FRENCH] = &lexicon_french,
	[LANGUAGE_SPANISH] = &lexicon_spanish,
};

struct group {
	enum lexicon_list list;
	enum language language;
	unsigned kind;
	struct slice head;
};

static uint64_t root_of(enum lexicon_list list, enum language language)
{
	return list * LANGUAGES + language;
}

static size_t slot_of(const struct lexicon *lexicon, uint64_t hash)
{
	size_t at = hash % SLOTS;

	while (lexicon->slots[at].hash && lexicon->slots[at].hash != hash)
		at = (at + 1) % SLOTS;
	return at;
}

const struct lexeme *lexicon_find(
	const struct lexicon *lexicon, enum lexicon_list list, enum language language, uint64_t word)
{
	return &lexicon->slots[slot_of(lexicon, seeded_hash_u64(root_of(list, language), word))];
}

const struct lexeme *lexicon_follow(const struct lexicon *lexicon, const struct lexeme *phrase, uint64_t word)
{
	return &lexicon->slots[slot_of(lexicon, seeded_hash_u64(phrase->hash, word))];
}

static struct lexeme *add_word(
	struct lexicon *lexicon, const struct group *group, struct lexeme *before, struct slice word)
{
	bool by_stem = group->list == LIST_SYNONYMS || (group->list == LIST_LIGHT && group->kind <= LIGHT_CATEGORY);
	uint64_t key = by_stem ? stem_of(group->language, word).hash : word_hash(word);
	uint64_t hash = seeded_hash_u64(before->hash, key);
	struct lexeme *lexeme = &lexicon->slots[slot_of(lexicon, hash)];

	lexicon->count += !lexeme->hash;
	assert(lexicon->count < SLOTS * 3 / 4);
	lexeme->hash = hash;
	before->begins_phrase = true;
	return lexeme;
}

/* Adds every phrase that `words` stands for. Recurses once for each word. */
static void add_phrases(struct lexicon *lexicon, const struct group *group, struct lexeme *before, struct slice words)
{
	struct slice choices = slice_cut(&words, '_');

	if (!choices.size) {
		assert(!before->head || before->head == group->head.data); /* a list has a phrase in one group */
		before->head = group->head.data;
		before->head_bytes = (uint8_t)group->head.size;
		before->kind = (uint8_t)group->kind;
		return;
	}
	if (choices.data[0] == '{')
		choices = slice_of(choices.data + 1, choices.size - 2);
	while (choices.size) {
		struct slice word = slice_cut(&choices, ',');

		add_phrases(lexicon, group, word.size ? add_word(lexicon, group, before, word) : before, words);
	}
}

static void add_groups(struct lexicon *lexicon, struct group group, const char *text)
{
	struct lexeme root = {.hash = root_of(group.list, group.language)};

	for (struct slice groups = slice_of_string(text); groups.size;) {
		struct slice phrases = slice_cut(&groups, ' '), rest = phrases;

		group.head = slice_contains(phrases, SLICE(":")) ? slice_cut(&phrases, ':') : slice_cut(&rest, '=');
		while (phrases.size)
			add_phrases(lexicon, &group, &root, slice_cut(&phrases, '='));
	}
}

static void add_list(struct lexicon *lexicon, enum lexicon_list list, enum language language, const char *const *texts)
{
	for (; *texts; texts++)
		add_groups(lexicon, (struct group){.list = list, .language = language}, *texts);
}

/* A sense is looked up by its whole name, "_" included. */
static void add_senses(struct lexicon *lexicon, enum lexicon_list list, unsigned kind, const char *text)
{
	struct group group = {.list = list, .language = LANGUAGE_ENGLISH, .kind = kind};
	struct lexeme root = {.hash = root_of(group.list, group.language)};

	for (struct slice names = slice_of_string(text); names.size;)
		add_word(lexicon, &group, &root, slice_cut(&names, ' '))->kind = (uint8_t)kind;
}

struct lexicon *lexicon_open(void)
{
	struct lexicon *lexicon = calloc(1, sizeof(*lexicon));

	if (!lexicon)
		return NULL;
	for (unsigned language = 0; language < LANGUAGES; language++) {
		for (unsigned kind = 0; kind < TERM_KINDS; kind++)
			add_groups(lexicon, (struct group){.list = LIST_TERMS, .language = language, .kind = kind},
				lexicon_words[language][kind]);
		add_list(lexicon, LIST_PHRASES, language, lists[language]->phrases);
		add_list(lexicon, LIST_SYNONYMS, language, lists[language]->synonyms);
		add_list(lexicon, LIST_PAST, language, lists[language]->past);
	}
	for (unsigned kind = SENSE_WORD + 1; kind < SENSE_KINDS; kind++)
		add_senses(lexicon, LIST_SENSES, kind, lexicon_senses[kind]);
	for (unsigned kind = NOT_LIGHT + 1; kind < LIGHT_CLASSES; kind++)
		add_senses(lexicon, LIST_LIGHT, kind, lexicon_light[kind]);
	return lexicon;
}

void lexicon_close(struct lexicon *lexicon)
{
	free(lexicon);
}
