/*
 * Each page is an object with `/Type /Page`, but a file may compress its objects. It cannot hide its streams, and each
 * page has one. So those streams that are no image, font or part of the file's structure then stand for the pages.
 */
#include "proto/llm/chat/pdf.h"

#include <ctype.h>
#include <sys/param.h>

enum { PIECE_BYTES = 4096, NAME_BYTES_MAX = 16 };

struct census {
	uint64_t pages, streams, other_streams;
};

/* A digit's value plus one, so that 0 stands for any other byte. */
#define EIGHT(c, n)                                                                                                    \
	[c] = (n), [(c) + 1] = (n) + 1, [(c) + 2] = (n) + 2, [(c) + 3] = (n) + 3, [(c) + 4] = (n) + 4,                 \
	[(c) + 5] = (n) + 5, [(c) + 6] = (n) + 6, [(c) + 7] = (n) + 7
static const uint8_t digits[256] = {EIGHT('A', 1), EIGHT('I', 9), EIGHT('Q', 17), ['Y'] = 25, ['Z'] = 26,
	EIGHT('a', 27), EIGHT('i', 35), EIGHT('q', 43), ['y'] = 51, ['z'] = 52,
	EIGHT('0', 53), ['8'] = 61, ['9'] = 62, ['+'] = 63, ['-'] = 63, ['/'] = 64, ['_'] = 64};

/* Takes the next digit off. Encoders write `/` as `\/`, `+` as `\u002B`, and may break lines. */
static unsigned take_digit(struct slice *code)
{
	while (code->size) {
		unsigned digit = digits[(uint8_t)code->data[0]];
		size_t size = 1;

		if (code->data[0] == '\\' && code->size >= 2 && code->data[1] != '/') {
			size = MIN(code->data[1] == 'u' ? strlen("\\u002B") : strlen("\\n"), code->size);
			digit = slice_equal_nocase(slice_of(code->data, size), SLICE("\\u002B")) ? digits['+'] : 0;
		}
		*code = slice_after(*code, size);
		if (digit)
			return digit - 1;
	}
	return 0;
}

/* Takes four digits off, and returns their 24 bits. */
static uint32_t take_group(struct slice *code)
{
	const uint8_t *at = (const uint8_t *)code->data;
	uint32_t bits = 0;

	if (code->size >= 4 && digits[at[0]] && digits[at[1]] && digits[at[2]] && digits[at[3]]) {
		*code = slice_after(*code, 4);
		return (digits[at[0]] - 1u) << 18 | (digits[at[1]] - 1u) << 12 | (digits[at[2]] - 1u) << 6 |
		       (digits[at[3]] - 1u);
	}
	for (unsigned i = 0; i < 4; i++)
		bits = bits << 6 | take_digit(code);
	return bits;
}

/* `at` follows a slash, and has NAME_BYTES_MAX bytes. */
static void count_name(const char *at, struct census *census)
{
	static const struct slice others[] = {
		SLICE_INIT("Subtype"), SLICE_INIT("Length1"), SLICE_INIT("ObjStm"), SLICE_INIT("XRef")};
	struct slice name = slice_of(at, 0);

	while (name.size < NAME_BYTES_MAX - 1 && isalnum((uint8_t)at[name.size]))
		name.size++;
	census->pages += slice_equal(name, SLICE("Page"));
	census->streams += slice_equal(name, SLICE("Length"));
	census->other_streams += slices_contain(others, sizeof(others) / sizeof(others[0]), name);
}

uint64_t pdf_count_pages(struct slice code)
{
	char piece[PIECE_BYTES + 2 * NAME_BYTES_MAX];
	struct census census = {0};
	size_t size = 0;

	while (code.size) {
		const char *end;

		while (code.size && size < PIECE_BYTES) {
			uint32_t bits = take_group(&code);

			piece[size++] = (char)(bits >> 16);
			piece[size++] = (char)(bits >> 8);
			piece[size++] = (char)bits;
		}
		memset(piece + size, 0, NAME_BYTES_MAX);
		end = piece + size - (code.size ? NAME_BYTES_MAX : 0); /* a name there may go on in the next piece */
		for (const char *at = piece; (at = memchr(at, '/', (size_t)(end - at)));)
			count_name(++at, &census);
		size -= (size_t)(end - piece);
		memmove(piece, end, size);
	}
	return census.pages ? census.pages : census.streams - MIN(census.other_streams, census.streams);
}
