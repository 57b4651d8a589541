/* A table of endings for each language, and the spelling rules of English. */
#include "route/content/semantic/stems.h"

#include "core/seeded_hash.h"
#include "route/content/semantic/letters.h"

enum {
	WORD_BYTES_MAX = 48,
	STEM_BYTES_MIN = 2,
	ROOT_BYTES_MIN = 4,
	DERIVED_BYTES_MIN = 7,
	FORM_ED = FORM_PARTICIPLE | FORM_PAST
};

/* The first ending that fits applies. No replacement is longer than its ending. */
struct ending {
	const char *ending, *replacement;
	unsigned forms;
};

static const struct ending english_plurals[] = {
	{"ies", "y", 0}, {"ss", "ss", 0}, {"us", "us", 0}, {"is", "is", 0}, {"news", "news", 0}, {"s", "", 0}, {0}};

/* After the inflection: "procrastination" and "procrastinate", "optimise" and "optimize". */
static const struct ending english_derivations[] = {{"ational", "", 0}, {"ation", "", 0}, {"at", "", 0},
	{"ction", "ct", 0}, {"ssion", "s", 0}, {"ical", "ic", 0}, {0}};

static const struct ending *const endings[LANGUAGES] = {
	[LANGUAGE_ENGLISH] = (const struct ending[]){{"ied", "y", FORM_ED}, {"eed", "eed", 0}, {"ed", "", FORM_ED},
		{"ing", "", FORM_GERUND}, {"ically", "ic", 0}, {"ally", "al", 0}, {"ntly", "nt", 0}, {"ctly", "ct", 0},
		{"ously", "ous", 0}, {"fully", "ful", 0}, {"ely", "e", 0}, {"wly", "w", 0}, {"ily", "y", 0}, {0}},
	[LANGUAGE_GERMAN] = (const struct ending[]){{"ern", "er", FORM_BASE}, {"eln", "el", FORM_BASE},
		{"en", "", FORM_BASE | FORM_PARTICIPLE}, {"ete", "", FORM_PAST}, {"et", "", FORM_PARTICIPLE},
		{"t", "", FORM_PARTICIPLE}, {"e", "", FORM_BASE}, {0}},
	[LANGUAGE_FRENCH] = (const struct ending[]){{"er", "", FORM_BASE}, {"ir", "", FORM_BASE}, {"ez", "", 0},
		{"ées", "", FORM_PARTICIPLE}, {"ée", "", FORM_PARTICIPLE}, {"és", "", FORM_PARTICIPLE},
		{"é", "", FORM_PARTICIPLE}, {"it", "", FORM_PARTICIPLE}, {"u", "", FORM_PARTICIPLE},
		{"i", "", FORM_PARTICIPLE}, {"e", "", 0}, {0}},
	[LANGUAGE_SPANISH] = (const struct ending[]){{"ar", "", FORM_BASE}, {"er", "", FORM_BASE},
		{"ir", "", FORM_BASE}, {"ado", "", FORM_PARTICIPLE}, {"ada", "", FORM_PARTICIPLE},
		{"ido", "", FORM_PARTICIPLE}, {"ida", "", FORM_PARTICIPLE}, {"ió", "", FORM_PAST}, {"ó", "", FORM_PAST},
		{"aron", "", FORM_PAST}, {"ieron", "", FORM_PAST}, {"an", "", 0}, {"en", "", 0}, {"o", "", 0},
		{"a", "", 0}, {"e", "", 0}, {0}},
};

/* None of these makes a person ("-er", "-ee"), a degree ("-est") or an opposite ("-less"). */
static const char *const suffixes[] = {"", "e", "y", "ing", "ed", "ion", "ions", "ation", "ations", "ment", "ments",
	"ance", "ence", "ent", "al", "ial", "ic", "ical", "ity", "ive", "th", "ness", "ous", "ure", "ly", "age", NULL};

struct letters {
	char data[WORD_BYTES_MAX + 1]; /* English may add an "e" */
	size_t size;
};

uint64_t word_hash(struct slice word)
{
	char lower[WORD_BYTES_MAX];
	uint64_t hash = seeded_hash(0, SLICE("_")); /* unlike the seeds of literals and heads */

	for (size_t at = 0, size; at < word.size; at += size) {
		for (size = 0; size < sizeof(lower) && at + size < word.size; size++)
			lower[size] = lower_byte(word, at + size);
		hash = seeded_hash(hash, slice_of(lower, size));
	}
	return hash;
}

static bool is_vowel(const struct letters *word, size_t at)
{
	char letter = word->data[at];

	return (letter && strchr("aeiou", letter)) || (letter == 'y' && at) || (letter & 0x80);
}

static unsigned count_vowels(const struct letters *word, size_t size)
{
	unsigned count = 0;

	for (size_t at = 0; at < size; at++)
		count += is_vowel(word, at);
	return count;
}

/* A stem keeps a vowel, so "bed" and "thing" have no ending. */
static unsigned cut_ending(struct letters *word, const struct ending *table)
{
	for (; table->ending; table++) {
		struct slice ending = slice_of_string(table->ending), replacement = slice_of_string(table->replacement);
		struct letters cut = *word;

		if (!slice_ends_with(slice_of(word->data, word->size), ending))
			continue;
		cut.size -= ending.size;
		memcpy(cut.data + cut.size, replacement.data, replacement.size);
		cut.size += replacement.size;
		if (cut.size < STEM_BYTES_MIN || !count_vowels(&cut, cut.size))
			continue;
		*word = cut;
		return table->forms;
	}
	return 0;
}

/* After such a beginning an "e" makes another word: "car" and "care", "plan" and "plane". */
static bool is_short_syllable(const struct letters *word, size_t size)
{
	return size >= 2 && count_vowels(word, size) == 1 && is_vowel(word, size - 2) &&
	       !strchr("wx", word->data[size - 1]);
}

/* Gives "make" and "making", "change" and "changed", "stop" and "stopped" one spelling each. */
static void respell_english(struct letters *word, bool had_ending)
{
	if (had_ending && is_short_syllable(word, word->size))
		word->data[word->size++] = 'e';
	else if (word->size > 2 && word->data[word->size - 1] == 'e' && !is_short_syllable(word, word->size - 1))
		word->size--;
	else if (word->size > 2 && word->data[word->size - 1] == 'y')
		word->data[word->size - 1] = 'i';
	if (word->size > 3 && word->data[word->size - 1] == word->data[word->size - 2])
		word->size--;
}

static uint64_t hash_of(const struct letters *word, size_t from)
{
	return word_hash(slice_of(word->data + from, word->size - from));
}

static struct stem english_stem(struct letters *word)
{
	struct stem stem;

	cut_ending(word, english_plurals);
	stem.singular = hash_of(word, 0);
	stem.forms = cut_ending(word, endings[LANGUAGE_ENGLISH]);
	respell_english(word, stem.forms != 0);
	if (word->size >= DERIVED_BYTES_MIN)
		cut_ending(word, english_derivations);
	if (word->size >= DERIVED_BYTES_MIN - 1 && memcmp(word->data + word->size - 2, "is", 2) == 0)
		word->data[word->size - 1] = 'z';
	stem.forms |= FORM_BASE;
	stem.hash = hash_of(word, 0);
	return stem;
}

struct stem stem_of(enum language language, struct slice word)
{
	struct stem stem = {.hash = word_hash(word)};
	struct letters letters = {.size = word.size};
	bool has_ge;

	stem.singular = stem.hash;
	if (word.size > WORD_BYTES_MAX)
		return stem;
	for (size_t at = 0; at < word.size; at++)
		letters.data[at] = lower_byte(word, at);
	if (language == LANGUAGE_ENGLISH)
		return english_stem(&letters);
	stem.forms = cut_ending(&letters, endings[language]);
	has_ge = language == LANGUAGE_GERMAN && letters.size > 4 && memcmp(letters.data, "ge", 2) == 0;
	stem.hash = hash_of(&letters, has_ge ? 2 : 0); /* "gekauft" and "kaufen" */
	return stem;
}

static bool is_suffix(struct slice text)
{
	for (const char *const *suffix = suffixes; *suffix; suffix++)
		if (slice_equal_nocase(text, slice_of_string(*suffix)))
			return true;
	return false;
}

bool share_a_root(struct slice a, struct slice b)
{
	for (size_t size = 1; size <= a.size && size <= b.size; size++) {
		if (lower_byte(a, size - 1) != lower_byte(b, size - 1))
			return false;
		if (size >= ROOT_BYTES_MIN && is_suffix(slice_after(a, size)) && is_suffix(slice_after(b, size)))
			return true;
	}
	return false;
}
