/* See search.h. Where a text does not fill its final block, that block overlaps the one before. */
#include "core/search.h"

#include "core/simd.h"

#include <assert.h>

static const char *search_plain(struct slice text, struct slice word)
{
	return text.size >= word.size ? memmem(text.data, text.size, word.data, word.size) : NULL;
}

static unsigned words_plain(struct slice text, const struct slice *words, unsigned count)
{
	unsigned found = 0;

	for (unsigned i = 0; i < count; i++)
		found |= search_plain(text, words[i]) ? 1u << i : 0;
	return found;
}

static size_t difference_plain(const char *a, const char *b, size_t size)
{
	size_t at = 0;

	while (size - at >= sizeof(uint64_t) && memcmp(a + at, b + at, sizeof(uint64_t)) == 0)
		at += sizeof(uint64_t);
	while (at < size && a[at] == b[at])
		at++;
	return at;
}

#if SIMD_BUILT
enum { HALF_BYTES = SIMD_BYTES / 2 };

SIMD static inline __m256i load_half(const char *bytes)
{
	return _mm256_loadu_si256((const void *)bytes);
}

SIMD static inline bool is_zero(__m256i bytes)
{
	return _mm256_testz_si256(bytes, bytes);
}

/* The places at which the word's first, middle and last bytes are right. */
SIMD static inline __m256i likely_places(const char *half, struct slice word)
{
	const size_t middle = word.size / 2, last = word.size - 1;

	return _mm256_cmpeq_epi8(load_half(half), _mm256_set1_epi8(word.data[0])) &
	       _mm256_cmpeq_epi8(load_half(half + middle), _mm256_set1_epi8(word.data[middle])) &
	       _mm256_cmpeq_epi8(load_half(half + last), _mm256_set1_epi8(word.data[last]));
}

/* Moves to the first block that has a likely place, or to `final`. It calls nothing, so its vectors stay in registers.
 */
SIMD static inline uint64_t next_places(const char **block, const char *final, struct slice word)
{
	for (; *block < final; *block += SIMD_BYTES) {
		const __m256i low = likely_places(*block, word), high = likely_places(*block + HALF_BYTES, word);

		if (_mm256_movemask_epi8(low | high))
			return simd_mask(low, high);
	}
	*block = final;
	return simd_mask(likely_places(final, word), likely_places(final + HALF_BYTES, word));
}

SIMD static const char *search_blocks(struct slice text, struct slice word)
{
	const char *final;

	if (text.size < SIMD_BYTES + word.size - 1)
		return search_plain(text, word);
	final = text.data + text.size - (word.size - 1) - SIMD_BYTES;
	for (const char *block = text.data;; block = final - block > SIMD_BYTES ? block + SIMD_BYTES : final) {
		for (uint64_t places = next_places(&block, final, word); places; places &= places - 1)
			if (word.size <= 3 || memcmp(block + _tzcnt_u64(places), word.data, word.size) == 0)
				return block + _tzcnt_u64(places);
		if (block == final)
			return NULL;
	}
}

/* For each byte, the groups whose words may begin there. */
SIMD static inline __m256i likely_groups(const char *half, const __m256i tables[static SEARCH_LEAD_BYTES])
{
	__m256i groups = _mm256_shuffle_epi8(tables[0], load_half(half));

	for (unsigned at = 1; at < SEARCH_LEAD_BYTES; at++)
		groups &= _mm256_shuffle_epi8(tables[at], load_half(half + at));
	return groups;
}

/* Which of the `wanted` words begin in the half block at the start of `text`. */
SIMD static inline unsigned check_places(struct slice text, __m256i likely, const struct slice *words, unsigned wanted)
{
	uint32_t places = ~(uint32_t)_mm256_movemask_epi8(_mm256_cmpeq_epi8(likely, _mm256_setzero_si256()));
	uint8_t groups[HALF_BYTES];
	unsigned found = 0;

	memcpy(groups, &likely, sizeof(groups));
	for (; places; places &= places - 1) {
		const unsigned at = _tzcnt_u32(places), members = groups[at] | (unsigned)groups[at] << SEARCH_GROUPS;

		for (unsigned left = members & wanted; left; left &= left - 1)
			if (slice_starts_with(slice_after(text, at), words[_tzcnt_u32(left)]))
				found |= 1u << _tzcnt_u32(left);
	}
	return found;
}

SIMD static unsigned words_in_blocks(
	struct slice text, const struct slice *words, unsigned count, const struct search_leads *leads)
{
	const unsigned all = (1u << count) - 1;
	unsigned found = 0;
	__m256i tables[SEARCH_LEAD_BYTES];
	size_t final;

	if (text.size < HALF_BYTES + SEARCH_LEAD_BYTES - 1)
		return words_plain(text, words, count);
	for (unsigned at = 0; at < SEARCH_LEAD_BYTES; at++)
		tables[at] = _mm256_broadcastsi128_si256(_mm_loadu_si128((const void *)leads->tables[at]));
	final = text.size - (SEARCH_LEAD_BYTES - 1) - HALF_BYTES;
	for (size_t at = 0; at < final + HALF_BYTES; at += HALF_BYTES) {
		while (at < final && is_zero(likely_groups(text.data + at, tables)))
			at += HALF_BYTES;
		at = at < final ? at : final;
		found |=
			check_places(slice_after(text, at), likely_groups(text.data + at, tables), words, all & ~found);
	}
	return found;
}

SIMD static size_t difference_in_blocks(const char *a, const char *b, size_t size)
{
	size_t at = 0;

	for (; size - at >= HALF_BYTES; at += HALF_BYTES) {
		uint32_t same = (uint32_t)_mm256_movemask_epi8(_mm256_cmpeq_epi8(load_half(a + at), load_half(b + at)));

		if (~same)
			return at + _tzcnt_u32(~same);
	}
	return at + difference_plain(a + at, b + at, size - at);
}
#endif

const char *search_word(struct slice text, struct slice word)
{
	return SIMD_OR(search_blocks(text, word), search_plain(text, word));
}

unsigned search_by_leads(struct slice text, const struct slice *words, unsigned count, const struct search_leads *leads)
{
	(void)leads; /* only the vector code reads them */
	assert(count <= SEARCH_WORDS_MAX);
	return SIMD_OR(words_in_blocks(text, words, count, leads), words_plain(text, words, count));
}

size_t search_difference(struct slice a, struct slice b)
{
	const size_t size = a.size < b.size ? a.size : b.size;

	return SIMD_OR(difference_in_blocks(a.data, b.data, size), difference_plain(a.data, b.data, size));
}
