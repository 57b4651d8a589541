/* An embedder's table with a few pieces and random vectors. The caller frees it. */
#ifndef ROUTE_CONTENT_SEMANTIC_TESTS_SMALL_TABLE_H
#define ROUTE_CONTENT_SEMANTIC_TESTS_SMALL_TABLE_H

#include "core/rand.h"
#include "core/seeded_hash.h"
#include "route/content/semantic/embedder.h"

#include <assert.h>
#include <stdlib.h>

enum {
	PIECE_BC = EMBEDDER_FIRST_BYTE + 256,
	PIECE_AB,
	PIECE_SPACE_A,
	PIECE_BCD,
	PIECE_THE,
	PIECE_E_ACUTE,
	PIECE_COUNT
};
enum { SMALL_TABLE_BYTES = sizeof(struct embedder) + PIECE_COUNT * sizeof(struct embedder_row) };

static inline struct embedder *small_table(void)
{
	static const char *const pieces[] = {"bc", "ab", " a", "bcd", " the", "é"};
	struct embedder *table = calloc(1, SMALL_TABLE_BYTES);
	struct rand rand;

	assert(table);
	rand_seed(&rand, 1);
	memcpy(table->magic, EMBEDDER_MAGIC, sizeof(table->magic));
	table->piece_count = PIECE_COUNT;
	for (unsigned piece = PIECE_BC; piece < PIECE_COUNT; piece++) {
		uint64_t hash = seeded_hash(1, slice_of_string(pieces[piece - PIECE_BC]));

		table->slots[hash % EMBEDDER_SLOTS] = hash - hash % EMBEDDER_SLOTS + piece;
	}
	for (unsigned piece = 0; piece < PIECE_COUNT; piece++) {
		table->rows[piece].scale = (float)(1 + piece % 3);
		for (unsigned i = 0; i < EMBEDDER_DIMENSIONS; i++)
			table->rows[piece].values[i] = (int8_t)rand_u64(&rand);
	}
	return table;
}

#endif
