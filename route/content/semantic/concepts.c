/* At each word, the longest phrase of the lexicon wins. A word that begins none is a concept by itself. */
#include "route/content/semantic/concepts.h"

#include "core/seeded_hash.h"
#include "route/content/semantic/terms.h"

enum { UNIT_BYTES_MAX = 4, VERB_BYTES_MIN = 5 };

/* What German puts before an infinitive, and at the end of the clause otherwise. */
static const char *const separable_prefixes[] = {"zurück", "herunter", "hinzu", "hoch", "weiter", "ab", "an", "auf",
	"aus", "ein", "mit", "um", "vor", "zu", NULL};

struct word {
	struct term term;
	struct stem stem;
	struct slice prefix; /* cut from a separable verb */
};

struct reader {
	const struct lexicon *lexicon;
	enum language language;
	struct concepts *concepts;
	bool begins_clause, overflowed;
	unsigned count;
	struct word words[CONCEPTS_MAX];
};

struct match {
	const struct lexeme *lexeme;
	unsigned words, forms;
};

/* Such a word is compared as it stands. */
static bool is_fixed(const struct term *term)
{
	return term->kind != TERM_WORD || term->acronym;
}

static bool is_phrase(const struct reader *reader, const struct term *term)
{
	return lexicon_find(reader->lexicon, LIST_PHRASES, reader->language, term->meaning)->head != NULL;
}

/* Fixes what only the term before explains: the case of a unit, as 5 Mb is not 5 MB, and the "I" of "Henry I". */
static struct term read_after(const struct reader *reader, const struct term *before, struct term term)
{
	if (term.begins_clause)
		return term;
	if (before->kind == TERM_NUMBER && term.name && term.text.size <= UNIT_BYTES_MAX) {
		term.kind = TERM_UNIT;
		term.meaning = seeded_hash(1, term.text);
	}
	term.acronym |= before->name && !is_phrase(reader, before) && slice_equal(term.text, SLICE("I"));
	return term;
}

/* Returns the prefix of a verb such as "zurücksetzen" or "zurückzusetzen", and leaves "setzen" in `term`. */
static struct slice cut_separable_prefix(struct term *term)
{
	if (term->kind != TERM_WORD || term->name || !slice_ends_with(term->text, SLICE("n")))
		return (struct slice){0};
	for (const char *const *at = separable_prefixes; *at; at++) {
		struct slice prefix = slice_of_string(*at);

		if (!slice_starts_with(term->text, prefix) || term->text.size < prefix.size + VERB_BYTES_MIN)
			continue;
		term->text = slice_after(term->text, prefix.size);
		if (slice_starts_with(term->text, SLICE("zu")))
			term->text = slice_after(term->text, SLICE("zu").size);
		term->meaning = word_hash(term->text);
		return prefix;
	}
	return (struct slice){0};
}

/* A name is no base form, so "Books" may be "book", but "Andreas" is not "Andrea". */
static struct stem stem_of_term(const struct reader *reader, const struct term *term)
{
	const struct lexeme *past = lexicon_find(reader->lexicon, LIST_PAST, reader->language, term->meaning);
	struct stem stem = {.hash = term->meaning, .singular = term->meaning};

	if (is_fixed(term) || (term->name && reader->language != LANGUAGE_ENGLISH))
		return stem;
	if (!term->name && !past->head)
		return stem_of(reader->language, term->text);
	stem.hash = stem_of(reader->language, term->name ? term->text : lexeme_head(past)).hash;
	stem.forms = term->name ? 0 : FORM_BASE | FORM_PARTICIPLE | FORM_PAST;
	return stem;
}

static void read_words(struct reader *reader, const struct terms *terms)
{
	for (; reader->count < terms->count; reader->count++) {
		const struct term *term = &terms->list[reader->count];
		struct word *word = &reader->words[reader->count];

		word->term = reader->count ? read_after(reader, term - 1, *term) : *term;
		if (reader->language == LANGUAGE_GERMAN)
			word->prefix = cut_separable_prefix(&word->term);
		word->stem = stem_of_term(reader, &word->term);
	}
}

/* German capitalises every noun. */
static bool is_name(const struct reader *reader, const struct word *word)
{
	return word->term.name && reader->language != LANGUAGE_GERMAN;
}

/* Keeps the match that it is given, unless this list has a longer phrase at `at`. */
static void find_longest(const struct reader *reader, enum lexicon_list list, unsigned at, struct match *match)
{
	bool by_stem = list == LIST_SYNONYMS;
	const struct lexeme *lexeme = NULL;

	for (unsigned i = at; i < reader->count; i++) {
		const struct word *word = &reader->words[i];
		uint64_t key = by_stem ? word->stem.hash : word->term.meaning;
		bool only_looks_alike = !by_stem && i == at && is_name(reader, word); /* "Will", "The Who" */

		if (is_fixed(&word->term) || (i > at && (word->term.begins_clause || word->prefix.size)))
			return;
		lexeme = lexeme ? lexicon_follow(reader->lexicon, lexeme, key)
				: lexicon_find(reader->lexicon, list, reader->language, key);
		if (lexeme->head && i - at >= match->words && !only_looks_alike)
			*match = (struct match){lexeme, i - at + 1, by_stem ? reader->words[at].stem.forms : 0};
		if (!lexeme->begins_phrase)
			return;
	}
}

static enum light_class light_class_of(const struct lexicon *lexicon, const struct concept_entry *entry)
{
	enum light_class class = lexicon_find(lexicon, LIST_LIGHT, LANGUAGE_ENGLISH, word_hash(entry->text))->kind;

	if (class != NOT_LIGHT)
		return class;
	class = lexicon_find(lexicon, LIST_LIGHT, LANGUAGE_ENGLISH, entry->sense)->kind;
	return class <= LIGHT_CATEGORY ? class : NOT_LIGHT;
}

static void add(struct reader *reader, struct concept_entry entry)
{
	struct concepts *concepts = reader->concepts;

	if (reader->language == LANGUAGE_ENGLISH && !entry.name)
		entry.light = light_class_of(reader->lexicon, &entry);
	entry.begins_clause = reader->begins_clause;
	reader->begins_clause = false;
	if (concepts->count < CONCEPTS_MAX)
		concepts->list[concepts->count++] = entry;
	else
		reader->overflowed = true;
}

static void add_sense(struct reader *reader, struct slice name, struct concept_entry entry)
{
	entry.optional = slice_ends_with(name, SLICE("?"));
	entry.text = slice_of(name.data, name.size - entry.optional);
	entry.sense = stem_of(LANGUAGE_ENGLISH, entry.text).hash;
	entry.kind = lexicon_find(reader->lexicon, LIST_SENSES, LANGUAGE_ENGLISH, word_hash(entry.text))->kind;
	add(reader, entry);
}

/* A word with one sense keeps its spelling, since the other text may have it in a phrase or as a name. */
static void add_match(struct reader *reader, const struct word *word, struct match match)
{
	struct slice senses = lexeme_head(match.lexeme);
	struct concept_entry entry = {.forms = match.forms | FORM_BASE};

	if (match.words == 1 && !slice_contains(senses, SLICE("+"))) {
		entry.spelling = word->stem.singular;
		entry.name = word->term.name;
		entry.ends_in_s = word->stem.singular != word->term.meaning;
		entry.forms = is_name(reader, word) ? 0 : entry.forms;
	}
	while (senses.size)
		add_sense(reader, slice_cut(&senses, '+'), entry);
}

static void add_word(struct reader *reader, const struct word *word)
{
	add(reader, (struct concept_entry){.text = word->term.text,
			    .spelling = word->stem.singular,
			    .sense = word->stem.hash,
			    .forms = word->stem.forms,
			    .name = word->term.name,
			    .ends_in_s = word->stem.singular != word->term.meaning,
			    .may_be_derived = reader->language == LANGUAGE_ENGLISH && word->stem.forms});
}

static void add_prefix(struct reader *reader, struct slice prefix)
{
	uint64_t spelling = word_hash(prefix);

	add(reader,
		(struct concept_entry){.text = prefix, .spelling = spelling, .sense = spelling, .kind = SENSE_MOVABLE});
}

bool concepts_read(struct concepts *concepts, const struct lexicon *lexicon, struct slice text)
{
	struct reader reader = {.lexicon = lexicon, .concepts = concepts};
	struct terms terms;

	if (!terms_split(&terms, lexicon, LIST_PHRASES, text) || terms.count > CONCEPTS_MAX)
		return false;
	concepts->count = 0;
	concepts->language = reader.language = terms.language;
	read_words(&reader, &terms);
	for (unsigned at = 0; at < reader.count;) {
		const struct word *word = &reader.words[at];
		struct match match = {0};

		reader.begins_clause |= word->term.begins_clause;
		if (word->prefix.size)
			add_prefix(&reader, word->prefix);
		find_longest(&reader, LIST_PHRASES, at, &match);
		find_longest(&reader, LIST_SYNONYMS, at, &match);
		if (match.words)
			add_match(&reader, word, match);
		else
			add_word(&reader, word);
		at += match.words ? match.words : 1;
	}
	return !reader.overflowed;
}
