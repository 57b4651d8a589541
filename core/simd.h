/*
 * Scans over 64 bytes at a time. Each test gives a mask whose bit N stands for byte N. Functions that use these are
 * marked SIMD, stand behind `#if SIMD_BUILT`, and have a plain twin; SIMD_OR() chooses between the two at run time.
 */
#ifndef CORE_SIMD_H
#define CORE_SIMD_H

#include <stddef.h>
#include <stdint.h>

enum { SIMD_BYTES = 64 };

#if defined(__x86_64__) && !defined(SIMD_OFF) /* `make plain-twins` sets it */
#include <immintrin.h>

#define SIMD_BUILT 1
#define SIMD __attribute__((target("avx2,bmi,bmi2,popcnt")))
#define SIMD_OR(call, plain) (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("bmi2") ? (call) : (plain))

struct simd_block {
	__m256i low, high;
};

SIMD static inline struct simd_block simd_load(const char *bytes)
{
	return (struct simd_block){
		_mm256_loadu_si256((const void *)bytes), _mm256_loadu_si256((const void *)(bytes + SIMD_BYTES / 2))};
}

SIMD static inline void simd_store(char *bytes, struct simd_block block)
{
	_mm256_storeu_si256((void *)bytes, block.low);
	_mm256_storeu_si256((void *)(bytes + SIMD_BYTES / 2), block.high);
}

SIMD static inline uint64_t simd_mask(__m256i low, __m256i high)
{
	return (uint32_t)_mm256_movemask_epi8(low) | (uint64_t)(uint32_t)_mm256_movemask_epi8(high) << SIMD_BYTES / 2;
}

SIMD static inline uint64_t simd_equal(struct simd_block block, char c)
{
	__m256i all = _mm256_set1_epi8(c);

	return simd_mask(_mm256_cmpeq_epi8(block.low, all), _mm256_cmpeq_epi8(block.high, all));
}

/* The ASCII bytes that `table` has at the index of their low four bits. Its first entry is not NUL. */
SIMD static inline uint64_t simd_one_of(struct simd_block block, const char table[static 16])
{
	__m256i both = _mm256_broadcastsi128_si256(_mm_loadu_si128((const void *)table));

	return simd_mask(_mm256_cmpeq_epi8(block.low, _mm256_shuffle_epi8(both, block.low)),
		_mm256_cmpeq_epi8(block.high, _mm256_shuffle_epi8(both, block.high)));
}

/* The ASCII bytes that are greater than `c`. */
SIMD static inline uint64_t simd_above(struct simd_block block, char c)
{
	__m256i all = _mm256_set1_epi8(c);

	return simd_mask(_mm256_cmpgt_epi8(block.low, all), _mm256_cmpgt_epi8(block.high, all));
}

SIMD static inline uint64_t simd_between(struct simd_block block, char first, char last)
{
	return simd_above(block, (char)(first - 1)) & ~simd_above(block, last);
}

/* The mask of the first `count` bytes. */
static inline uint64_t simd_first(size_t count)
{
	return count < SIMD_BYTES ? (UINT64_C(1) << count) - 1 : UINT64_MAX;
}

/*
 * The backslashes that begin an escape: the first, third and so on of each row of them. The subtraction carries through
 * a row, and leaves it with the parity of its first byte (the method of simdjson's escape scanner).
 */
static inline uint64_t simd_escapes(uint64_t backslashes)
{
	const uint64_t odd = UINT64_C(0xaaaaaaaaaaaaaaaa);

	return (((backslashes << 1 | odd) - backslashes) ^ odd) & backslashes;
}

#else
#define SIMD_BUILT 0
#define SIMD_OR(call, plain) (plain)
#endif

#endif
