#include "core/base64.h"

#define FIRST_DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

/* Writes the first `count` digits of 24 bits. */
static inline char *put_digits(char *out, unsigned bits, size_t count, const char *digits)
{
#pragma GCC unroll 4
	for (size_t i = 0; i < count; i++)
		*out++ = digits[bits >> (18 - 6 * i) & 63];
	return out;
}

/* Appends `size` characters: digits while there are bits, and then padding. */
static void encode(struct text *code, struct slice bytes, const char *digits, size_t size)
{
	const uint8_t *in = (const uint8_t *)bytes.data;
	size_t left = bytes.size;
	char *out;

	code->full |= code->capacity - code->size < size;
	if (code->full || !size)
		return;
	out = code->data + code->size;
	code->size += size;
	for (; left >= 3; left -= 3, in += 3)
		out = put_digits(out, (unsigned)(in[0] << 16 | in[1] << 8 | in[2]), 4, digits);
	if (left)
		out = put_digits(out, (unsigned)(in[0] << 16 | (left > 1 ? in[1] << 8 : 0)), left + 1, digits);
	memset(out, '=', (size_t)(code->data + code->size - out));
}

void base64_encode(struct text *code, struct slice bytes)
{
	encode(code, bytes, FIRST_DIGITS "+/", BASE64_BYTES(bytes.size));
}

void base64_encode_url(struct text *code, struct slice bytes)
{
	encode(code, bytes, FIRST_DIGITS "-_", (bytes.size * 4 + 2) / 3);
}

#define EIGHT(c, n)                                                                                                    \
	[c] = (n), [(c) + 1] = (n) + 1, [(c) + 2] = (n) + 2, [(c) + 3] = (n) + 3, [(c) + 4] = (n) + 4,                 \
	[(c) + 5] = (n) + 5, [(c) + 6] = (n) + 6, [(c) + 7] = (n) + 7

/* -1: it is no digit. Comparing ranges would mispredict at most digits of a compressed file. */
static inline int digit_value(char c, bool strict_url)
{
	static const uint8_t values_plus_one[256] = {EIGHT('A', 1), EIGHT('I', 9), EIGHT('Q', 17), ['Y'] = 25,
		['Z'] = 26, EIGHT('a', 27), EIGHT('i', 35), EIGHT('q', 43), ['y'] = 51, ['z'] = 52, EIGHT('0', 53),
		['8'] = 61, ['9'] = 62, ['+'] = 63, ['-'] = 63, ['/'] = 64, ['_'] = 64};

	return strict_url && (c == '+' || c == '/') ? -1 : values_plus_one[(uint8_t)c] - 1;
}

static inline struct slice decode(struct slice code, uint8_t *bytes, bool strict_url)
{
	unsigned pending = 0, pending_bits = 0;
	size_t size = 0, at = 0;

	for (int value; at < code.size && (value = digit_value(code.data[at], strict_url)) >= 0; at++) {
		pending = pending << 6 | (unsigned)value;
		pending_bits += 6;
		if (pending_bits < 8)
			continue;
		pending_bits -= 8;
		bytes[size++] = (uint8_t)(pending >> pending_bits);
		pending &= (1u << pending_bits) - 1;
	}
	return strict_url && (at < code.size || pending) ? SLICE_NONE : slice_of(bytes, size);
}

struct slice base64_decode_url(struct slice code, void *memory, size_t capacity)
{
	if (!code.size || code.size % 4 == 1 || code.size * 3 / 4 > capacity)
		return SLICE_NONE;
	return decode(code, memory, true);
}

struct slice base64_decode_lenient(struct slice code, void *memory)
{
	return decode(code, memory, false);
}
