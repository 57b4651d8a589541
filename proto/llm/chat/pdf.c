/*
 * Each page is an object with `/Type /Page`. A file may keep its objects in compressed streams of the type `/ObjStm`.
 * Its other streams say nothing about its pages, since a chart may have one for each letter.
 */
#include "proto/llm/chat/pdf.h"

#include "core/base64.h"

#include <ctype.h>
#include <sys/param.h>

#define ZLIB_CONST
#include <zlib.h>

enum {
	PIECE_DIGITS = 4096,          /* whole groups of four */
	ZLIB_BYTES = 48 * 1024,       /* its window and its state */
	INFLATED_BYTES_PER_DIGIT = 4, /* these two bound the work that a file can cause */
	INFLATED_BYTES_MAX = 16 << 20,
};

/* These stand in this order before the first byte of an object stream. */
static const struct slice openings[] = {SLICE_INIT("/ObjStm"), SLICE_INIT("stream"), SLICE_INIT("\n")};
enum { OPENING_COUNT = countof(openings) };

struct census {
	uint64_t page_count;
	size_t plain_matched, inflated_matched, opening_matched; /* see skip_word() */
	unsigned opening_count;                                  /* that were found; all: an object stream is open */
	size_t inflatable_bytes;
	z_stream zlib;
	char *memory; /* the rest of ZLIB_BYTES */
	size_t memory_bytes;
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

/*
 * Takes `bytes` off up to the end of `word`, whose first byte occurs in it only once. False: they end before that, and
 * `matched` keeps for the next piece how much of the word they had.
 */
static bool skip_word(struct slice *bytes, struct slice word, size_t *matched)
{
	while (bytes->size && *matched < word.size) {
		const char *at = *matched ? bytes->data : memchr(bytes->data, word.data[0], bytes->size);

		*matched = at && *at == word.data[*matched] ? *matched + 1 : 0;
		*bytes = slice_after(*bytes, at ? (size_t)(at - bytes->data) + (*matched > 0) : bytes->size);
	}
	if (!bytes->size) /* the caller may want the byte that follows */
		return false;
	*matched = 0;
	return true;
}

static void count_pages(struct census *census, struct slice bytes, size_t *matched)
{
	while (skip_word(&bytes, SLICE("/Page"), matched))
		census->page_count += !isalnum((uint8_t)bytes.data[0]);
}

/* Takes what belongs to the open object stream off `bytes`. An encrypted one ends at once, with an error. */
static void inflate_objects(struct census *census, struct slice *bytes)
{
	char objects[PIECE_DIGITS];
	z_stream *zlib = &census->zlib;
	int result;

	zlib->next_in = (const Bytef *)bytes->data;
	zlib->avail_in = (unsigned)bytes->size;
	do {
		size_t size = MIN(sizeof(objects), census->inflatable_bytes);

		zlib->next_out = (Bytef *)objects;
		zlib->avail_out = (unsigned)size;
		result = inflate(zlib, Z_NO_FLUSH);
		size -= zlib->avail_out;
		census->inflatable_bytes -= size;
		count_pages(census, slice_of(objects, size), &census->inflated_matched);
	} while (result == Z_OK);
	*bytes = slice_of(zlib->next_in, zlib->avail_in);
	if (result != Z_BUF_ERROR) {
		inflateReset(zlib);
		census->opening_count = 0;
	}
}

static void count_compressed_pages(struct census *census, struct slice bytes)
{
	while (bytes.size && census->inflatable_bytes)
		if (census->opening_count == OPENING_COUNT)
			inflate_objects(census, &bytes);
		else
			census->opening_count +=
				skip_word(&bytes, openings[census->opening_count], &census->opening_matched);
}

static void *allocate(void *context, unsigned count, unsigned size)
{
	struct census *census = context;
	size_t bytes = roundup((size_t)count * size, alignof(max_align_t));

	return bytes <= census->memory_bytes ? census->memory + (census->memory_bytes -= bytes) : NULL;
}

static void leave_on_stack(void *, void *)
{
}

uint64_t pdf_count_pages(struct slice code)
{
	alignas(max_align_t) char memory[ZLIB_BYTES];
	char digits[PIECE_DIGITS], piece[PIECE_DIGITS];
	struct census census = {.zlib = {.zalloc = allocate, .zfree = leave_on_stack, .opaque = &census},
		.memory = memory,
		.memory_bytes = sizeof(memory)};

	if (inflateInit(&census.zlib) == Z_OK)
		census.inflatable_bytes = MIN(code.size * INFLATED_BYTES_PER_DIGIT, INFLATED_BYTES_MAX);
	while (code.size) {
		struct slice bytes = base64_decode_lenient(take_digits(&code, digits), piece);

		count_pages(&census, bytes, &census.plain_matched);
		count_compressed_pages(&census, bytes);
	}
	return census.page_count;
}
