/* All texts go into one context, in turn, and are repeated where there are too few. */
#include "bench/pairs/speed.h"

#include "route/content/semantic/index.h"

#include <err.h>
#include <stdio.h>
#include <time.h>

enum { ROUNDS = 1000, ENTRIES_MAX = 100000 };
enum depth { READ, EMBED, SEARCH, ADD };

struct bench {
	const struct vetoes *vetoes;
	char *const *texts;
	size_t count, next;
	struct semantic_index index;
};

static void take_text(struct bench *bench, enum depth depth)
{
	struct question question = {.text = slice_of_string(bench->texts[bench->next++ % bench->count])};
	struct terms terms;
	struct semantic_search search = {&question, &terms, *bench->vetoes, 0.95f, 0, false};
	struct semantic_match match = {.answer.expires_ns = UINT64_MAX};
	int8_t memory[EMBEDDER_DIMENSIONS];

	if (!terms_read(&terms, bench->vetoes->lexicon, question.text) || depth == READ)
		return;
	if (!embedder_embed_terms(bench->vetoes->embedder, &terms, &question.vector, memory) || depth == EMBED)
		return;
	if (depth == SEARCH)
		semantic_index_find(&bench->index, &search, &match);
	else if (!semantic_index_add(&bench->index, &search, &match.answer))
		errx(1, "out of memory");
}

static double mean_us(struct bench *bench, enum depth depth, size_t rounds)
{
	clock_t began = clock();

	for (size_t i = 0; i < rounds; i++)
		take_text(bench, depth);
	return (double)(clock() - began) * 1e6 / CLOCKS_PER_SEC / (double)rounds;
}

void speed_print(const struct vetoes *vetoes, char *const *texts, size_t count)
{
	struct bench bench = {.vetoes = vetoes, .texts = texts, .count = count};

	puts("| Entries | Read | Read, embed | Read, embed, add | Read, embed, search |\n|---|---|---|---|---|");
	for (size_t entries = 1000; entries <= ENTRIES_MAX; entries *= 10) {
		double add_us = mean_us(&bench, ADD, entries - bench.index.count);
		double embed_us = mean_us(&bench, EMBED, ROUNDS), read_us = mean_us(&bench, READ, ROUNDS);

		printf("| %zu | %.1f us | %.1f us | %.1f us | %.1f us |\n", bench.index.count, read_us, embed_us,
			add_us, mean_us(&bench, SEARCH, ROUNDS));
	}
	semantic_index_clear(&bench.index);
}
