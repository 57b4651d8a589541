/* Embeddings as the index keeps them: a byte for each dimension, and 256 sign bits for the first pass. Pure. */
#ifndef ROUTE_CONTENT_SEMANTIC_VECTOR_H
#define ROUTE_CONTENT_SEMANTIC_VECTOR_H

#include "core/slice.h"

enum { VECTOR_DIMENSIONS_MAX = 4096, SIGN_BITS = 256, SIGN_WORDS = SIGN_BITS / 64 };

struct vector {
	const int8_t *values; /* borrowed */
	uint32_t dimensions;
	float length;
};

struct signs {
	uint64_t words[SIGN_WORDS];
};

struct vector vector_over(const int8_t *values, uint32_t count); /* values from vector_make() */

/* `memory` has a byte for each number. False: the numbers are all zero, or one is not finite. */
bool vector_make(struct vector *vector, int8_t *memory, const float *numbers, uint32_t count);

/* 0 for vectors of different dimensions. */
float vector_cosine(const struct vector *a, const struct vector *b);

void vector_add_scaled(float *sum, const int8_t *values, float scale, uint32_t count);

struct signs vector_signs(const struct vector *vector);

/* Returns the number of differing sign bits that two vectors with this cosine almost never exceed. */
unsigned signs_distance_max(float cosine);
unsigned signs_distance(const struct signs *a, const struct signs *b);

struct signs_query {
	struct signs signs;
	uint8_t tag;    /* must be equal; lets a scan skip most signs */
	unsigned below; /* fewer bits than this may differ */
};

/* Returns the first index in [from, count) that matches the query, or `count`. */
size_t signs_find(
	const struct signs *list, const uint8_t *tags, size_t from, size_t count, const struct signs_query *query);

#endif
