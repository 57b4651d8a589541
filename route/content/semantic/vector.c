/* The AVX2 loops take whole blocks. The plain loops take the rest, or everything on other processors. */
#include "route/content/semantic/vector.h"

#include <math.h>

static inline __attribute__((always_inline)) unsigned distance(const struct signs *a, const struct signs *b)
{
	unsigned bits = 0;

	for (unsigned i = 0; i < SIGN_WORDS; i++)
		bits += (unsigned)__builtin_popcountll(a->words[i] ^ b->words[i]);
	return bits;
}

#ifdef __x86_64__
#include <immintrin.h>

#define AVX2 __attribute__((target("avx2,popcnt")))
#define WITH_AVX2(call, otherwise) (__builtin_cpu_supports("avx2") ? (call) : (otherwise))

/* Each of these returns the index at which it stopped. */
AVX2 static uint32_t add_blocks(float *sum, const int8_t *values, float scale, uint32_t count)
{
	uint32_t at = 0;

	for (; at + 8 <= count; at += 8) {
		__m256 row = _mm256_cvtepi32_ps(_mm256_cvtepi8_epi32(_mm_loadl_epi64((const void *)(values + at))));

		_mm256_storeu_ps(sum + at, _mm256_loadu_ps(sum + at) + row * _mm256_set1_ps(scale));
	}
	return at;
}

AVX2 static uint32_t dot_blocks(const int8_t *a, const int8_t *b, uint32_t count, int32_t *sum)
{
	__m256i sums = _mm256_setzero_si256();
	int32_t lanes[8];
	uint32_t at = 0;

	for (; at + 16 <= count; at += 16) {
		__m256i left = _mm256_cvtepi8_epi16(_mm_loadu_si128((const void *)(a + at)));
		__m256i right = _mm256_cvtepi8_epi16(_mm_loadu_si128((const void *)(b + at)));

		sums = _mm256_add_epi32(sums, _mm256_madd_epi16(left, right));
	}
	_mm256_storeu_si256((void *)lanes, sums);
	for (unsigned i = 0; i < 8; i++)
		*sum += lanes[i];
	return at;
}

AVX2 static size_t skip_far(
	const struct signs *list, const uint8_t *tags, size_t at, size_t count, struct signs_query query)
{
	for (; at + 32 <= count; at += 32) {
		__m256i block = _mm256_loadu_si256((const void *)(tags + at));
		unsigned equal = _mm256_movemask_epi8(_mm256_cmpeq_epi8(block, _mm256_set1_epi8((char)query.tag)));

		for (; equal; equal &= equal - 1)
			if (distance(&list[at + __builtin_ctz(equal)], &query.signs) < query.below)
				return at + __builtin_ctz(equal);
	}
	return at;
}
#else
#define WITH_AVX2(call, otherwise) (otherwise)
#endif

void vector_add_scaled(float *sum, const int8_t *values, float scale, uint32_t count)
{
	for (uint32_t at = WITH_AVX2(add_blocks(sum, values, scale, count), 0); at < count; at++)
		sum[at] += scale * values[at];
}

static float dot(const int8_t *a, const int8_t *b, uint32_t count)
{
	int32_t sum = 0;

	for (uint32_t at = WITH_AVX2(dot_blocks(a, b, count, &sum), 0); at < count; at++)
		sum += a[at] * b[at];
	return (float)sum;
}

struct vector vector_over(const int8_t *values, uint32_t count)
{
	return (struct vector){values, count, sqrtf(dot(values, values, count))};
}

bool vector_make(struct vector *vector, int8_t *memory, const float *numbers, uint32_t count)
{
	float largest = 0;

	for (uint32_t i = 0; i < count; i++) {
		if (!isfinite(numbers[i]))
			return false;
		largest = fabsf(numbers[i]) > largest ? fabsf(numbers[i]) : largest;
	}
	if (largest == 0)
		return false;
	for (uint32_t i = 0; i < count; i++)
		memory[i] = (int8_t)(numbers[i] / largest * INT8_MAX + copysignf(0.5f, numbers[i]));
	*vector = vector_over(memory, count);
	return true;
}

float vector_cosine(const struct vector *a, const struct vector *b)
{
	float cosine;

	if (a->dimensions != b->dimensions)
		return 0;
	cosine = dot(a->values, b->values, a->dimensions) / (a->length * b->length);
	return cosine > 0.999999f ? 1 : cosine; /* equal vectors reach a threshold of 1 despite rounding */
}

/* A longer vector is folded, so that every dimension counts. */
struct signs vector_signs(const struct vector *vector)
{
	int folded[SIGN_BITS] = {0};
	struct signs signs = {{0}};

	for (uint32_t i = 0; i < vector->dimensions; i++)
		folded[i % SIGN_BITS] += vector->values[i];
	for (unsigned i = 0; i < SIGN_BITS; i++)
		signs.words[i / 64] |= (uint64_t)(folded[i] > 0) << i % 64;
	return signs;
}

/* A bit differs with the probability angle / pi. The bound is four standard deviations above the mean. */
unsigned signs_distance_max(float cosine)
{
	float share = acosf(cosine) / (float)M_PI;

	return (unsigned)ceilf(SIGN_BITS * share + 4 * sqrtf(SIGN_BITS * share * (1 - share)));
}

unsigned signs_distance(const struct signs *a, const struct signs *b)
{
	return distance(a, b);
}

size_t signs_find(
	const struct signs *list, const uint8_t *tags, size_t from, size_t count, const struct signs_query *query)
{
	size_t at = WITH_AVX2(skip_far(list, tags, from, count, *query), from);

	while (at < count && (tags[at] != query->tag || distance(&list[at], &query->signs) >= query->below))
		at++;
	return at;
}
