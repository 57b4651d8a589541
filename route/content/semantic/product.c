/* An input becomes least + spacing * level. Levels have 7 bits, so that a sum of two products fits into 16: see
 * product.h.
 */
#include "route/content/semantic/product.h"

#ifdef __x86_64__
#include <immintrin.h>

#define AVX2 __attribute__((target("avx2,fma,f16c")))
#define INLINE AVX2 static inline __attribute__((always_inline))

enum { LEVEL_MAX = 127, LANES = 8, INPUTS_AT_ONCE = 2 };

struct levels {
	float least, spacing;
	char unused[PRODUCT_BLOCK - 2 * sizeof(float)]; /* so that no block straddles two cache lines */
	uint8_t values[];
};

INLINE struct levels *levels_of(const struct product *product, size_t input)
{
	return (void *)((char *)product->scratch + product_scratch_bytes(input, product->columns));
}

AVX2 static void quantise(const float *input, size_t columns, struct levels *levels)
{
	__m256 lows = _mm256_loadu_ps(input), highs = lows, factor;
	float least = lows[0], most = least;

	for (size_t at = LANES; at < columns; at += LANES) {
		lows = _mm256_min_ps(lows, _mm256_loadu_ps(input + at));
		highs = _mm256_max_ps(highs, _mm256_loadu_ps(input + at));
	}
	for (unsigned i = 0; i < LANES; i++) {
		least = lows[i] < least ? lows[i] : least;
		most = highs[i] > most ? highs[i] : most;
	}
	levels->least = least;
	levels->spacing = (most - least) / LEVEL_MAX;
	factor = _mm256_set1_ps(most > least ? LEVEL_MAX / (most - least) : 0);
	for (size_t at = 0; at < columns; at += LANES) {
		__m256i whole = _mm256_cvtps_epi32((_mm256_loadu_ps(input + at) - least) * factor);
		__m128i words = _mm_packs_epi32(_mm256_castsi256_si128(whole), _mm256_extracti128_si256(whole, 1));

		_mm_storel_epi64((void *)(levels->values + at), _mm_packus_epi16(words, words));
	}
}

INLINE __m128 add_lanes(const __m256i sums[static PRODUCT_ROWS])
{
	__m256i halves = _mm256_hadd_epi32(_mm256_hadd_epi32(sums[0], sums[1]), _mm256_hadd_epi32(sums[2], sums[3]));

	return _mm_cvtepi32_ps(_mm_add_epi32(_mm256_castsi256_si128(halves), _mm256_extracti128_si256(halves, 1)));
}

/* `count` is a constant, so that the sums stay in registers. */
INLINE void compute_tile(const struct product *product, size_t row, size_t input, unsigned count, __m128 scales)
{
	size_t blocks = product->columns / PRODUCT_BLOCK;
	const struct product_block *matrix = product->matrix + row * blocks;
	__m256i sums[INPUTS_AT_ONCE][PRODUCT_ROWS] = {0}, ones = _mm256_set1_epi16(1);

	for (size_t block = 0; block < blocks; block++) {
		for (unsigned r = 0; r < PRODUCT_ROWS; r++) {
			__m256i weights = _mm256_loadu_si256((const void *)matrix[r * blocks + block].weights);

			for (unsigned i = 0; i < count; i++) {
				const void *values = levels_of(product, input + i)->values + block * PRODUCT_BLOCK;
				__m256i pairs = _mm256_maddubs_epi16(_mm256_loadu_si256(values), weights);

				sums[i][r] = _mm256_add_epi32(sums[i][r], _mm256_madd_epi16(pairs, ones));
			}
		}
	}
	for (unsigned i = 0; i < count; i++) {
		const struct levels *levels = levels_of(product, input + i);

		_mm_storeu_ps(product->outputs + (input + i) * product->rows + row,
			add_lanes(sums[i]) * scales * levels->spacing +
				_mm_loadu_ps(product->row_sums + row) * levels->least);
	}
}

AVX2 void product_compute(const struct product *given)
{
	const struct product product = *given; /* a copy that no store can change */
	size_t blocks = product.columns / PRODUCT_BLOCK;

	for (size_t input = 0; input < product.count; input++)
		quantise(product.inputs + input * product.columns, product.columns, levels_of(&product, input));
	for (size_t row = 0; row < product.rows; row += PRODUCT_ROWS) {
		size_t input = 0;
		__m128 scales = {0};

		for (unsigned r = 0; r < PRODUCT_ROWS; r++)
			scales[r] = _cvtsh_ss(product.matrix[(row + r) * blocks].scale);
		for (; input + INPUTS_AT_ONCE <= product.count; input += INPUTS_AT_ONCE)
			compute_tile(&product, row, input, INPUTS_AT_ONCE, scales);
		if (input < product.count)
			compute_tile(&product, row, input, 1, scales);
	}
}
#endif
