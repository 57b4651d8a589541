/*
 * Each page is an object with `/Type /Page`, but a file may compress its objects. It cannot hide its streams, and each
 * page has one. So those streams that are no image, font or part of the file's structure then stand for the pages.
 */
#include "proto/llm/chat/pdf.h"

#include "core/base64.h"

#include <ctype.h>
#include <sys/param.h>

enum { PIECE_DIGITS = 4096, NAME_BYTES_MAX = 16 }; /* the first are whole groups of four */

struct census {
	uint64_t pages, streams, other_streams;
};

/*
 * Takes up to PIECE_DIGITS of base64 off a JSON string. Encoders write `/` as `\/` and `+` as `\u002B`, and may break
 * lines.
 */
static struct slice take_digits(struct slice *code, char memory[static PIECE_DIGITS])
{
	struct text digits = text_over(memory, PIECE_DIGITS);

	while (code->size && digits.size < PIECE_DIGITS) {
		size_t size = MIN(code->size, PIECE_DIGITS - digits.size);
		const char *escape = memchr(code->data, '\\', size);

		if (escape != code->data) {
			size = escape ? (size_t)(escape - code->data) : size;
			text_add(&digits, slice_of(code->data, size));
		} else {
			size = MIN(
				slice_starts_with(*code, SLICE("\\u")) ? strlen("\\u002B") : strlen("\\n"), code->size);
			if (slice_starts_with(*code, SLICE("\\/")))
				text_char(&digits, '/');
			else if (slice_equal_nocase(slice_of(code->data, size), SLICE("\\u002B")))
				text_char(&digits, '+');
		}
		*code = slice_after(*code, size);
	}
	return slice_of(memory, digits.size);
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
	char digits[PIECE_DIGITS], piece[PIECE_DIGITS + 2 * NAME_BYTES_MAX];
	struct census census = {0};
	size_t size = 0;

	while (code.size) {
		const char *end;

		size += base64_decode_lenient(take_digits(&code, digits), piece + size).size;
		memset(piece + size, 0, NAME_BYTES_MAX);
		end = piece + size -
		      (code.size ? MIN(size, NAME_BYTES_MAX) : 0); /* a name may go on in the next piece */
		for (const char *at = piece; (at = memchr(at, '/', (size_t)(end - at)));)
			count_name(++at, &census);
		size -= (size_t)(end - piece);
		memmove(piece, end, size);
	}
	return census.pages ? census.pages : census.streams - MIN(census.other_streams, census.streams);
}
