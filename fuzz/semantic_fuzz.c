/* Fuzzes tokenizer and vetoes with two texts, separated by a NUL: each matches itself, and their order is no matter. */
#include "fuzz/input.h"
#include "route/content/semantic/vetoes.h"
#include "route/content/semantic/tests/small_table.h"

static bool read_text(const struct vetoes *vetoes, struct slice text, struct terms *terms)
{
	int8_t memory[EMBEDDER_DIMENSIONS];
	struct vector vector;

	if (!terms_read(terms, vetoes->lexicon, text))
		return false;
	if (embedder_embed_terms(vetoes->embedder, terms, &vector, memory))
		assert(vector_cosine(&vector, &vector) == 1);
	assert(!vetoes_objection(vetoes, terms, terms));
	return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct vetoes vetoes;
	struct slice b = slice_of(data, size), a = slice_cut(&b, 0);
	char *first = copy_of(a), *second = copy_of(b);
	struct terms left, right;

	if (!vetoes.lexicon)
		vetoes = (struct vetoes){.lexicon = lexicon_open(), .embedder = small_table()};
	vetoes.contextual = size % 2;
	a.data = first;
	b.data = second;
	if (read_text(&vetoes, a, &left) && read_text(&vetoes, b, &right))
		assert(vetoes_objection(&vetoes, &left, &right) == vetoes_objection(&vetoes, &right, &left));
	assert(vetoes_answers_agree(&vetoes, a, b) == vetoes_answers_agree(&vetoes, b, a));
	free(first);
	free(second);
	return 0;
}
