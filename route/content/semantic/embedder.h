/*
 * The built-in embedder: a text's vector is the mean of the vectors of its word pieces. It is blind to case,
 * punctuation and word order, which are left to the vetoes. The table is read-only, so any thread may use it.
 */
#ifndef ROUTE_CONTENT_SEMANTIC_EMBEDDER_H
#define ROUTE_CONTENT_SEMANTIC_EMBEDDER_H

#include "route/content/semantic/terms.h"
#include "route/content/semantic/vector.h"

#define EMBEDDER_MAGIC "tollvec1"

enum {
	EMBEDDER_DIMENSIONS = 256,
	EMBEDDER_SLOTS = 65536,
	EMBEDDER_FIRST_BYTE = 3, /* the first of 256 pieces that stand for single bytes */
	EMBEDDER_WORD_BYTES_MAX = 47,
	EMBEDDER_PIECES_MAX = EMBEDDER_WORD_BYTES_MAX + 1, /* per word */
};

/* The file as tools/build/embedder/fetch writes it, little-endian. */
struct embedder {
	char magic[8];
	uint64_t piece_count;
	/* Linear probing by seeded_hash(1, piece): the hash's upper 48 bits, then the piece's number. 0: free. */
	uint64_t slots[EMBEDDER_SLOTS];
	struct embedder_row {
		float scale;
		int8_t values[EMBEDDER_DIMENSIONS];
	} rows[];
};

/* A NULL path looks beside the program, then in ../share/tollgate. 0, or -errno; -EINVAL: the file is not a table. */
int embedder_open(const struct embedder **embedder, const char *path);
void embedder_close(const struct embedder *embedder);

/* Returns the number of pieces. Only the first EMBEDDER_WORD_BYTES_MAX bytes of the word count. */
unsigned embedder_tokenize(
	const struct embedder *embedder, struct slice word, uint16_t pieces[static EMBEDDER_PIECES_MAX]);

/* False: the text has no word. */
bool embedder_embed(const struct embedder *embedder, struct slice text, struct vector *vector,
	int8_t memory[static EMBEDDER_DIMENSIONS]);

/* The same for a question, whose fillers do not count. */
bool embedder_embed_terms(const struct embedder *embedder, const struct terms *terms, struct vector *vector,
	int8_t memory[static EMBEDDER_DIMENSIONS]);

#endif
