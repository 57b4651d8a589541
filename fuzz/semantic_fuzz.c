/* Fuzzes tokenizer and guards with two texts, separated by a NUL: each matches itself, and their order is no matter. */
#include "fuzz/input.h"
#include "route/content/semantic/vetoes.h"
#include "route/content/semantic/tests/small_table.h"

static bool read_text(const struct guards *guards, struct slice text, struct terms *terms)
{
	int8_t memory[EMBEDDER_DIMENSIONS];
	struct vector vector;

	if (!terms_read(terms, guards->lexicon, text))
		return false;
	if (embedder_embed_terms(guards->embedder, terms, &vector, memory))
		assert(vector_cosine(&vector, &vector) == 1);
	assert(!guards_objection(guards, terms, terms));
	return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct guards guards;
	struct slice b = slice_of(data, size), a = slice_cut(&b, 0);
	char *first = copy_of(a), *second = copy_of(b);
	struct terms left, right;

	if (!guards.lexicon)
		guards = (struct guards){.lexicon = lexicon_open(), .embedder = small_table()};
	guards.contextual = size % 2;
	a.data = first;
	b.data = second;
	if (read_text(&guards, a, &left) && read_text(&guards, b, &right))
		assert(guards_objection(&guards, &left, &right) == guards_objection(&guards, &right, &left));
	assert(guards_answers_agree(&guards, a, b) == guards_answers_agree(&guards, b, a));
	free(first);
	free(second);
	return 0;
}
