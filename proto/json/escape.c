/* Escapes in strings (RFC 8259 section 7): whether they are right, and what they stand for. */
#include "proto/json/view.h"

#include "core/hex.h"
#include "core/simd.h"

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
/* The usual escapes are checked by masks, and the others one by one. */
SIMD static bool check_blocks(const char *from, const char *end)
{
	static const char usual_but_r[16] = {
		1, ['"' % 16] = '"', ['t' % 16] = 't', ['\\' % 16] = '\\', ['n' % 16] = 'n', ['/' % 16] = '/'};
	size_t taken = 0; /* bytes of this block that belong to escapes which are checked */

	for (; end - from > SIMD_BYTES; from += SIMD_BYTES) {
		struct simd_block behind = simd_load(from + 1);
		uint64_t escapes = simd_escapes(simd_equal(simd_load(from), '\\') & ~simd_first(taken));
		uint64_t usual = simd_one_of(behind, usual_but_r) | simd_equal(behind, 'r');

		for (uint64_t others = escapes & ~usual; others; others &= ~simd_first(taken)) {
			size_t at = _tzcnt_u64(others), size = escape_bytes(from + at, end);

			if (!size)
				return false;
			taken = at + size;
		}
		taken = taken > SIMD_BYTES ? taken - SIMD_BYTES : escapes >> (SIMD_BYTES - 1);
	}
	return json_check_escapes_plain(from + taken, end);
}
#endif

bool json_check_escapes(const char *from, const char *end)
{
	return SIMD_OR(check_blocks(from, end), json_check_escapes_plain(from, end));
}

/* RFC 3629 section 3. */
static size_t write_utf8(uint32_t c, char *text)
{
	unsigned more = c < 0x80 ? 0 : c < 0x800 ? 1 : c < 0x10000 ? 2 : 3;
	static const unsigned char leads[] = {0, 0xc0, 0xe0, 0xf0};

	text[0] = (char)(leads[more] | c >> 6 * more);
	for (unsigned i = 1; i <= more; i++)
		text[i] = (char)(0x80 | (c >> 6 * (more - i) & 0x3f));
	return more + 1;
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
	return write_utf8(c, text);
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
