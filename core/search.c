/* See search.h. */
#include "core/search.h"

#include "core/simd.h"

static const char *search_plain(struct slice text, struct slice word)
{
	return text.size ? memmem(text.data, text.size, word.data, word.size) : NULL;
}

#if SIMD_BUILT
/* The word is compared only where its first, middle and last bytes are right. The final block may overlap. */
SIMD static const char *search_blocks(struct slice text, struct slice word)
{
	const size_t middle = word.size / 2, last = word.size - 1;
	const char *final;

	if (text.size < SIMD_BYTES + last)
		return search_plain(text, word);
	final = text.data + text.size - last - SIMD_BYTES;
	for (const char *block = text.data;; block = final - block > SIMD_BYTES ? block + SIMD_BYTES : final) {
		uint64_t places = simd_equal(simd_load(block), word.data[0]) &
				  simd_equal(simd_load(block + middle), word.data[middle]) &
				  simd_equal(simd_load(block + last), word.data[last]);

		for (; places; places &= places - 1)
			if (memcmp(block + _tzcnt_u64(places), word.data, word.size) == 0)
				return block + _tzcnt_u64(places);
		if (block == final)
			return NULL;
	}
}
#endif

const char *search_word(struct slice text, struct slice word)
{
	return SIMD_OR(search_blocks(text, word), search_plain(text, word));
}
