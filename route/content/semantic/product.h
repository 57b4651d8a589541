/*
 * Multiplies vectors by a matrix in ggml's Q8_0 whose blocks share one scale in each row. The encoder spends most of
 * its time here. ggml's own product converts to floating point after each block, and takes more than twice as long with
 * AVX2.
 */
#ifndef ROUTE_CONTENT_SEMANTIC_PRODUCT_H
#define ROUTE_CONTENT_SEMANTIC_PRODUCT_H

#include <stddef.h>
#include <stdint.h>

enum { PRODUCT_BLOCK = 32, PRODUCT_ROWS = 4 };

struct product_block {
	uint16_t scale; /* a half-precision float */
	int8_t weights[PRODUCT_BLOCK];
};

struct product {
	const struct product_block *matrix;
	const float *row_sums;
	size_t rows, columns; /* multiples of PRODUCT_ROWS and of PRODUCT_BLOCK */
	size_t count;
	const float *inputs; /* [count][columns] */
	float *outputs;      /* [count][rows] */
	void *scratch;       /* aligned for floats */
};

static inline size_t product_scratch_bytes(size_t count, size_t columns)
{
	return count * (PRODUCT_BLOCK + columns);
}

/* Only on x86-64 with AVX2, FMA and F16C. */
void product_compute(const struct product *product);

#endif
