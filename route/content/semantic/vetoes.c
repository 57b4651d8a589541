/*
 * Strict terms must be equal, shared terms in the same order, and the remaining words harmless.
 *
 * With a provider's model, or with the encoder in English, questions of up to 48 words may also differ in their
 * phrasing, as "How do I cancel?" and "I'd like to cancel" do.
 */
#include "route/content/semantic/vetoes.h"

#include "route/content/semantic/question_vetoes.h"
#include "route/routing/auto/agreement.h"

enum {
	STEM_BYTES_MIN = 4,
	PREFIX_BYTES_MAX = 5,
	SHORT_ANSWER_BYTES = 200,
	ANSWER_PERMILLE_MIN = 400,
};

#define SYNONYM_COSINE_MIN 0.75f /* "movie" and "film" have 0.84, "husband" and "wife" 0.70 */
#define ANSWER_COSINE_MIN 0.8f

static const char *const kind_names[TERM_WORD] = {
	[TERM_QUOTE] = "quote",
	[TERM_URL] = "url",
	[TERM_CODE] = "code",
	[TERM_NUMBER] = "number",
	[TERM_UNIT] = "unit",
	[TERM_NEGATION] = "negation",
	[TERM_QUESTION] = "question",
	[TERM_CONTRAST] = "antonym",
	[TERM_DIRECTION] = "direction",
};

/* Neighbouring terms that the other text lacks. */
struct gap {
	const struct term *terms;
	unsigned count;
};

static bool contains(const struct terms *terms, const struct term *term)
{
	for (unsigned i = 0; i < terms->count; i++)
		if (terms->list[i].meaning == term->meaning)
			return true;
	return false;
}

static bool has_other_name(const struct terms *terms, const struct terms *other)
{
	for (const struct term *term = terms->list; term < terms->list + terms->count; term++)
		if (term->name && !contains(other, term))
			return true;
	return false;
}

static struct gap take_gap(const struct terms *terms, unsigned *at, const struct terms *other)
{
	struct gap gap = {terms->list + *at, 0};

	for (; *at < terms->count && !contains(other, &terms->list[*at]); ++*at)
		gap.count++;
	return gap;
}

/* True for pairs such as "lock" and "unlock", "import" and "export", or "einschalten" and "ausschalten". */
static bool differ_in_prefix(struct slice a, struct slice b)
{
	size_t stem = 0;

	while (stem < a.size && stem < b.size && (a.data[a.size - 1 - stem] | 32) == (b.data[b.size - 1 - stem] | 32))
		stem++;
	return stem >= STEM_BYTES_MIN && a.size - stem <= PREFIX_BYTES_MAX && b.size - stem <= PREFIX_BYTES_MAX;
}

static bool is_plural_of(struct slice plural, struct slice word)
{
	return word.size > STEM_BYTES_MIN && slice_ends_with(plural, SLICE("s")) &&
	       slice_equal_nocase(slice_of(plural.data, plural.size - 1), word);
}

/* Accepts only one-piece words: others are near when merely spelled alike, as "prednisone" and "prednisolone" are. */
static bool embed_whole_word(const struct embedder *embedder, struct slice word, struct vector *vector, int8_t *memory)
{
	uint16_t pieces[EMBEDDER_PIECES_MAX];

	return embedder_tokenize(embedder, word, pieces) == 1 && embedder_embed(embedder, word, vector, memory);
}

static bool are_synonyms(const struct embedder *embedder, struct slice a, struct slice b)
{
	int8_t memory[2][EMBEDDER_DIMENSIONS];
	struct vector left, right;

	if (is_plural_of(a, b) || is_plural_of(b, a))
		return true;
	return embedder && embed_whole_word(embedder, a, &left, memory[0]) &&
	       embed_whole_word(embedder, b, &right, memory[1]) && vector_cosine(&left, &right) >= SYNONYM_COSINE_MIN;
}

static bool any_pair(struct gap a, struct gap b, bool (*holds)(struct slice a, struct slice b))
{
	for (unsigned i = 0; i < a.count; i++)
		for (unsigned j = 0; j < b.count; j++)
			if (holds(a.terms[i].text, b.terms[j].text))
				return true;
	return false;
}

/* The table was trained on English alone. */
static bool says_the_same(const struct vetoes *vetoes, enum language language, struct gap a, struct gap b)
{
	if (a.count != b.count)
		return false;
	for (unsigned i = 0; i < a.count; i++)
		if (language != LANGUAGE_ENGLISH || !are_synonyms(vetoes->embedder, a.terms[i].text, b.terms[i].text))
			return false;
	return true;
}

static const char *align(const struct vetoes *vetoes, const struct terms *a, const struct terms *b)
{
	for (unsigned i = 0, j = 0;; i++, j++) {
		struct gap left = take_gap(a, &i, b), right = take_gap(b, &j, a);

		if (any_pair(left, right, differ_in_prefix))
			return kind_names[TERM_CONTRAST];
		if (!says_the_same(vetoes, a->language, left, right))
			return "word";
		if (i == a->count && j == b->count)
			return NULL;
		if (i == a->count || j == b->count || a->list[i].meaning != b->list[j].meaning)
			return "order";
	}
}

static const char *terms_objection(const struct vetoes *vetoes, const struct terms *a, const struct terms *b)
{
	if (a->language != b->language)
		return "language";
	for (unsigned kind = 0; kind < TERM_WORD; kind++)
		if (a->digests[kind] != b->digests[kind])
			return kind_names[kind];
	if (has_other_name(a, b) || has_other_name(b, a))
		return "name";
	return align(vetoes, a, b);
}

/* No rewording changes a literal, or a text that is about its own wording. */
static bool may_be_reworded(const struct terms *a, const struct terms *b)
{
	return a->literals == b->literals && a->digests[TERM_QUOTE] == b->digests[TERM_QUOTE];
}

const char *vetoes_objection(const struct vetoes *vetoes, const struct terms *a, const struct terms *b)
{
	const char *objection = terms_objection(vetoes, a, b);
	struct parsed_question left, right;

	if (!objection || !vetoes->contextual || !may_be_reworded(a, b))
		return objection;
	if (!parsed_question_read(&left, vetoes->lexicon, a->text) ||
		!parsed_question_read(&right, vetoes->lexicon, b->text))
		return objection;
	if (left.language != right.language || (vetoes->english_only && left.language != LANGUAGE_ENGLISH))
		return objection;
	objection = question_concepts_objection(&left, &right);
	if (objection)
		return objection;
	/* Repeated words are paired from one side, so the texts' order must not choose the side. */
	if (slice_compare(a->text, b->text) < 0)
		return question_relations_objection(&left, &right);
	return question_relations_objection(&right, &left);
}

static bool facts_differ(const struct lexicon *lexicon, struct slice a, struct slice b)
{
	struct terms left, right;

	if (!terms_read(&left, lexicon, a) || !terms_read(&right, lexicon, b))
		return false;
	return left.digests[TERM_NUMBER] != right.digests[TERM_NUMBER] ||
	       left.digests[TERM_NEGATION] != right.digests[TERM_NEGATION] ||
	       left.digests[TERM_CODE] != right.digests[TERM_CODE] ||
	       (has_other_name(&left, &right) && has_other_name(&right, &left));
}

/* A model words a long response differently each time, so facts are compared only in short ones. */
bool vetoes_answers_agree(const struct vetoes *vetoes, struct slice a, struct slice b)
{
	int8_t memory[2][EMBEDDER_DIMENSIONS];
	struct vector left, right;

	if (a.size <= SHORT_ANSWER_BYTES && b.size <= SHORT_ANSWER_BYTES && facts_differ(vetoes->lexicon, a, b))
		return false;
	if (vetoes->embedder && embedder_embed(vetoes->embedder, a, &left, memory[0]) &&
		embedder_embed(vetoes->embedder, b, &right, memory[1]))
		return vector_cosine(&left, &right) >= ANSWER_COSINE_MIN;
	return agreement_permille(a, b) >= ANSWER_PERMILLE_MIN;
}
