/* See search.h. */
#include "core/search.h"

#include "core/simd.h"

static const char *search_plain(struct slice text, struct slice word)
{
	return text.size ? memmem(text.data, text.size, word.data, word.size) : NULL;
}

#if SIMD_BUILT
/* The word is compared only where its first, middle and last bytes are right. */
SIMD static const char *search_blocks(struct slice text, struct slice word)
{
	const size_t middle = word.size / 2, last = word.size - 1;
	size_t at = 0;

	for (; text.size - at >= SIMD_BYTES + last; at += SIMD_BYTES) {
		const char *block = text.data + at;
		uint64_t places = simd_equal(simd_load(block), word.data[0]) &
				  simd_equal(simd_load(block + middle), word.data[middle]) &
				  simd_equal(simd_load(block + last), word.data[last]);

		for (; places; places &= places - 1)
			if (memcmp(block + _tzcnt_u64(places), word.data, word.size) == 0)
				return block + _tzcnt_u64(places);
	}
	return search_plain(slice_after(text, at), word);
}
#endif

const char *search_word(struct slice text, struct slice word)
{
	return SIMD_OR(search_blocks(text, word), search_plain(text, word));
}
