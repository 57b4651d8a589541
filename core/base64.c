#include "core/base64.h"

#define FIRST_DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

/* Appends `size` characters: digits while there are bits, and then padding. */
static void encode(struct text *code, struct slice bytes, const char *digits, size_t size)
{
	const uint8_t *in = (const uint8_t *)bytes.data;
	unsigned pending = 0, pending_bits = 0;
	char *out;

	code->full |= code->capacity - code->size < size;
	if (code->full || !size)
		return;
	out = code->data + code->size;
	code->size += size;
	for (size_t i = 0; i < bytes.size; i++) {
		pending = (pending & 63) << 8 | in[i];
		for (pending_bits += 8; pending_bits >= 6; pending_bits -= 6)
			*out++ = digits[pending >> (pending_bits - 6) & 63];
	}
	if (pending_bits)
		*out++ = digits[pending << (6 - pending_bits) & 63];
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

/* -1: it is no digit. */
static inline int digit_value(char c, bool strict_url)
{
	if (c >= 'A' && c <= 'Z')
		return c - 'A';
	if (c >= 'a' && c <= 'z')
		return c - 'a' + 26;
	if (c >= '0' && c <= '9')
		return c - '0' + 52;
	if (c == '-' || (c == '+' && !strict_url))
		return 62;
	return c == '_' || (c == '/' && !strict_url) ? 63 : -1;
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
