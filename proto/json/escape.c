/* Escapes in strings (RFC 8259 section 7): whether they are right, and what they stand for. */
#include "proto/json/escape.h"

#include "core/hex.h"
#include "core/simd.h"
#include "core/utf8.h"
#include "proto/json/view.h"

/* What the byte behind a backslash stands for; 0: none. `u` has its own way. */
static const char simple[256] = {
	['"'] = '"',
	['\\'] = '\\',
	['/'] = '/',
	['b'] = '\b',
	['f'] = '\f',
	['n'] = '\n',
	['r'] = '\r',
	['t'] = '\t',
};

enum { UNIT_BYTES = 6, PAIR_BYTES = 12 };

/* The four digits behind \u; -1 when they are not. */
static int32_t read_unit(const char *escape)
{
	return hex_number(escape + 2, UNIT_BYTES - 2);
}

static bool is_unit(const char *escape, const char *end, int32_t least, int32_t most)
{
	int32_t unit;

	if (end - escape < UNIT_BYTES || escape[0] != '\\' || escape[1] != 'u')
		return false;
	unit = read_unit(escape);
	return unit >= least && unit <= most;
}

static size_t unit_bytes(const char *escape, const char *end)
{
	if (is_unit(escape, end, 0, 0xd7ff) || is_unit(escape, end, 0xe000, 0xffff))
		return UNIT_BYTES;
	if (is_unit(escape, end, 0xd800, 0xdbff) && is_unit(escape + UNIT_BYTES, end, 0xdc00, 0xdfff))
		return PAIR_BYTES;
	return 0;
}

/* Of the escape at a backslash before `end`: how many bytes it has, or 0 when it is wrong. */
static inline size_t escape_bytes(const char *escape, const char *end)
{
	if (end - escape < 2)
		return 0;
	return simple[(unsigned char)escape[1]] ? 2 : unit_bytes(escape, end);
}

bool json_check_escapes_plain(const char *from, const char *end)
{
	for (size_t size; (from = json_find_escape(from, end)) < end; from += size) {
		size = escape_bytes(from, end);
		if (!size)
			return false;
	}
	return true;
}

#if SIMD_BUILT
/* The backslashes among 32 bytes that stand before a byte with which no usual escape ends. */
SIMD static inline __m256i find_doubts(const char *bytes)
{
	static const char usual_but_r[16] = {
		1, ['"' % 16] = '"', ['t' % 16] = 't', ['\\' % 16] = '\\', ['n' % 16] = 'n', ['/' % 16] = '/'};
	const __m256i table = _mm256_broadcastsi128_si256(_mm_loadu_si128((const void *)usual_but_r));
	const __m256i next = _mm256_loadu_si256((const void *)(bytes + 1));
	const __m256i usual = _mm256_cmpeq_epi8(next, _mm256_shuffle_epi8(table, next)) |
			      _mm256_cmpeq_epi8(next, _mm256_set1_epi8('r'));

	return _mm256_cmpeq_epi8(_mm256_loadu_si256((const void *)bytes), _mm256_set1_epi8('\\')) & ~usual;
}

/* The second, fourth and so on of a row of backslashes begin none. No escape is under way at `from`. */
static bool begins_escape(const char *from, const char *backslash)
{
	const char *first = backslash;

	while (first > from && first[-1] == '\\')
		first--;
	return (backslash - first) % 2 == 0;
}

/* Only the last backslash of a row can be doubtful, so the time is linear. The final block overlaps the one before. */
SIMD static bool check_blocks(const char *from, const char *end)
{
	const char *final;

	if (end - from <= SIMD_BYTES)
		return json_check_escapes_plain(from, end);
	final = end - 1 - SIMD_BYTES;
	for (const char *next = from, *block = NULL; block != final; next += SIMD_BYTES) {
		__m256i low, high;

		block = next < final ? next : final;
		low = find_doubts(block);
		high = find_doubts(block + SIMD_BYTES / 2);
		if (!_mm256_movemask_epi8(low | high))
			continue;
		for (uint64_t doubts = simd_mask(low, high); doubts; doubts &= doubts - 1) {
			const char *backslash = block + _tzcnt_u64(doubts);

			if (backslash < from || !begins_escape(from, backslash))
				continue;
			from = backslash + escape_bytes(backslash, end);
			if (from == backslash)
				return false;
		}
	}
	return end[-1] != '\\' || !begins_escape(from, end - 1);
}
#endif

bool json_check_escapes(const char *from, const char *end)
{
	return SIMD_OR(check_blocks(from, end), json_check_escapes_plain(from, end));
}

static uint32_t read_character(const char *escape)
{
	uint32_t unit = (uint32_t)read_unit(escape);

	if (unit < 0xd800 || unit > 0xdbff)
		return unit;
	return 0x10000 + ((unit - 0xd800) << 10) + ((uint32_t)read_unit(escape + UNIT_BYTES) - 0xdc00);
}

/* Writes what the escape at *at stands for, and moves behind it. Returns the bytes written. */
static inline size_t take_escape(const char **at, char *text)
{
	const char *escape = *at;
	uint32_t c;

	if (escape[1] != 'u') {
		*text = simple[(unsigned char)escape[1]];
		*at += 2;
		return 1;
	}
	c = read_character(escape);
	*at += c > 0xffff ? PAIR_BYTES : UNIT_BYTES;
	return utf8_write(c, text);
}

size_t json_unescape_plain(struct slice string, char *text)
{
	const char *at = string.data, *end = string.data + string.size;
	size_t size = 0;

	while (at < end) {
		const char *escape = json_find_escape(at, end);

		memcpy(text + size, at, (size_t)(escape - at));
		size += (size_t)(escape - at);
		at = escape;
		if (at < end)
			size += take_escape(&at, text + size);
	}
	return size;
}

#if SIMD_BUILT
/* The text never gets ahead of the string, so a whole block fits wherever a whole block is left. */
SIMD static size_t unescape_blocks(struct slice string, char *text)
{
	const char *at = string.data, *end = string.data + string.size;
	size_t size = 0;

	while (end - at >= SIMD_BYTES) {
		struct simd_block block = simd_load(at);
		size_t plain = _tzcnt_u64(simd_equal(block, '\\'));

		simd_store(text + size, block);
		at += plain;
		size += plain;
		if (plain < SIMD_BYTES)
			size += take_escape(&at, text + size);
	}
	return size + json_unescape_plain(slice_of(at, (size_t)(end - at)), text + size);
}
#endif

size_t json_unescape(struct slice string, char *text)
{
	return SIMD_OR(unescape_blocks(string, text), json_unescape_plain(string, text));
}

static inline uint8_t growth_of(uint8_t c)
{
	return (uint8_t)((c == '"') + (c == '\\') + (c < ' ') + (c < ' ' && c != '\n' ? UNIT_BYTES - 2 : 0));
}

/* A block's sum fits a byte, so that the compiler makes vector code of it. */
size_t json_escape_growth(struct slice text)
{
	enum { BLOCK_BYTES = 48 };
	size_t growth = 0, at = 0;

	for (; text.size - at >= BLOCK_BYTES; at += BLOCK_BYTES) {
		uint8_t sum = 0;

		for (size_t i = 0; i < BLOCK_BYTES; i++)
			sum += growth_of((uint8_t)text.data[at + i]);
		growth += sum;
	}
	for (; at < text.size; at++)
		growth += growth_of((uint8_t)text.data[at]);
	return growth;
}
