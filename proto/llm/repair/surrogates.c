/* Half an emoji: see surrogates.h. */
#include "proto/llm/repair/surrogates.h"

#include "core/hex.h"

#include <string.h>

enum { ESCAPE_BYTES = 6 };
enum half { HALF_NONE, HALF_HIGH, HALF_LOW };

static enum half half_at(const char *at, size_t left)
{
	if (left < ESCAPE_BYTES || at[0] != '\\' || at[1] != 'u' || (at[2] | 0x20) != 'd' || at[3] < '8')
		return HALF_NONE;
	if (hex_number(at + 3, 3) < 0)
		return HALF_NONE;
	return (at[3] | 0x20) < 'c' ? HALF_HIGH : HALF_LOW;
}

void repair_surrogates(char *json, size_t size)
{
	for (size_t at = 0; at < size;) {
		enum half half = half_at(json + at, size - at);

		if (half == HALF_NONE) {
			at += json[at] == '\\' ? 2 : 1;
		} else if (half == HALF_HIGH &&
			   half_at(json + at + ESCAPE_BYTES, size - at - ESCAPE_BYTES) == HALF_LOW) {
			at += 2 * (size_t)ESCAPE_BYTES;
		} else {
			memcpy(json + at, "\\ufffd", ESCAPE_BYTES);
			at += ESCAPE_BYTES;
		}
	}
}
