/* Folded lists of numbers: see vectors.h. The engine indexes a copy of the document without them. */
#include "proto/json/vectors.h"

#include "core/array.h"
#include "core/buffer.h"
#include "proto/json/view.h"

#include <stdlib.h>

enum { LIST_BYTES_MIN = 256 };

/* ---- checking a list ---- */

/*
 * A state machine that takes one shift for each byte. A state is the place of its six bits in a byte's row, and those
 * bits are the next state. The last state has only four bits, so it must lead to one of the first three.
 */
enum state {
	WRONG = 0,
	IN_EXPONENT = 6,
	BEFORE_NUMBER = 12,
	AFTER_MINUS = 18,
	AFTER_ZERO = 24,
	IN_INTEGER = 30,
	AFTER_POINT = 36,
	IN_FRACTION = 42,
	AFTER_E = 48,
	AFTER_NUMBER = 54,
	AFTER_SIGN = 60,
	STATE_MASK = 63
};

#define STEP(from, to) ((uint64_t)(to) << (from))
#define END_TO(to)                                                                                                     \
	(STEP(AFTER_ZERO, to) | STEP(IN_INTEGER, to) | STEP(IN_FRACTION, to) | STEP(IN_EXPONENT, to) |                 \
		STEP(AFTER_NUMBER, to))
#define DIGIT(first)                                                                                                   \
	(STEP(BEFORE_NUMBER, first) | STEP(AFTER_MINUS, first) | STEP(IN_INTEGER, IN_INTEGER) |                        \
		STEP(AFTER_POINT, IN_FRACTION) | STEP(IN_FRACTION, IN_FRACTION) | STEP(AFTER_E, IN_EXPONENT) |         \
		STEP(AFTER_SIGN, IN_EXPONENT) | STEP(IN_EXPONENT, IN_EXPONENT))
#define NONZERO DIGIT(IN_INTEGER)
#define LETTER_E (STEP(AFTER_ZERO, AFTER_E) | STEP(IN_INTEGER, AFTER_E) | STEP(IN_FRACTION, AFTER_E))
#define SPACE (STEP(BEFORE_NUMBER, BEFORE_NUMBER) | END_TO(AFTER_NUMBER))

/* clang-format off */
static const uint64_t rows[256] = {
	['0'] = DIGIT(AFTER_ZERO), ['1'] = NONZERO, ['2'] = NONZERO, ['3'] = NONZERO, ['4'] = NONZERO,
	['5'] = NONZERO, ['6'] = NONZERO, ['7'] = NONZERO, ['8'] = NONZERO, ['9'] = NONZERO,
	[' '] = SPACE, ['\t'] = SPACE, ['\n'] = SPACE, ['\r'] = SPACE,
	['e'] = LETTER_E, ['E'] = LETTER_E,
	['-'] = STEP(BEFORE_NUMBER, AFTER_MINUS) | STEP(AFTER_E, AFTER_SIGN),
	['+'] = STEP(AFTER_E, AFTER_SIGN),
	['.'] = STEP(AFTER_ZERO, AFTER_POINT) | STEP(IN_INTEGER, AFTER_POINT),
	[','] = END_TO(BEFORE_NUMBER),
};
/* clang-format on */

/* Whether the text is one number or more, with commas between them. */
static bool is_list(struct slice text)
{
	uint64_t state = BEFORE_NUMBER;

#pragma GCC unroll 8
	for (size_t i = 0; i < text.size; i++)
		state = rows[(uint8_t)text.data[i]] >> (state & STATE_MASK);
	return rows[','] >> (state & STATE_MASK) & STATE_MASK;
}

/* ---- the index ---- */

struct lists {
	struct slice *each; /* without their brackets */
	size_t count, capacity, bytes;
};

/* A list may turn out to lie in a string. */
static void find_lists(struct slice rest, struct lists *lists)
{
	for (const char *closing; (closing = memchr(rest.data, ']', rest.size));) {
		const size_t size = (size_t)(closing - rest.data);
		const char *opening = memrchr(rest.data, '[', size);
		const struct slice list = opening ? slice_of(opening + 1, (size_t)(closing - opening) - 1) : SLICE_NONE;

		if (list.size >= LIST_BYTES_MIN && is_list(list) &&
			ARRAY_RESERVE(lists->each, lists->capacity, lists->count + 1)) {
			lists->each[lists->count++] = list;
			lists->bytes += list.size;
		}
		rest = slice_after(rest, size + 1);
	}
}

static bool index_without(struct json_parser *p, const struct lists *lists)
{
	const char *from = p->document.data, *end = from + p->document.size;
	char *copy = calloc(1, p->document.size - lists->bytes + BUFFER_PADDING_BYTES), *to = copy;
	int err;

	if (!copy)
		return false;
	for (const struct slice *list = lists->each; list < lists->each + lists->count; list++) {
		to = mempcpy(to, from, (size_t)(list->data - from));
		from = list->data + list->size;
	}
	to = mempcpy(to, from, (size_t)(end - from));
	err = json_engine_index(p->engine, slice_of(copy, (size_t)(to - copy)), &p->tokens, &p->token_count);
	free(copy);
	return !err;
}

/* Moves the tokens to their places in the document. False: some list's bracket is no token, so it lies in a string. */
static bool move_tokens(struct json_parser *p, const struct lists *lists)
{
	size_t passed = 0;
	uint32_t shift = 0;

	for (uint32_t i = 0; i < p->token_count; i++) {
		p->tokens[i] += shift;
		if (passed < lists->count && p->document.data + p->tokens[i] + 1 == lists->each[passed].data)
			shift += (uint32_t)lists->each[passed++].size;
	}
	return passed == lists->count;
}

bool json_index_folded(struct json_parser *p)
{
	struct lists lists = {0};
	bool is_folded;

	find_lists(p->document, &lists);
	is_folded = lists.bytes > p->document.size / 2 && index_without(p, &lists) && move_tokens(p, &lists);
	free(lists.each);
	return is_folded;
}

int json_parse_vectors(struct json_parser *p, struct slice document, uint32_t values_max, struct json_error *error)
{
	int err;

	p->folds = true;
	err = json_parse_bounded(p, document, values_max, error);
	p->folds = false;
	return err;
}

/* ---- reading ---- */

struct slice json_numbers(const struct json_parser *p, json_ref value)
{
	struct slice raw;

	if (!json_is(p, value, JSON_ARRAY))
		return SLICE_NONE;
	for (json_ref element = value + 1; element < p->nodes[value].after; element++)
		if (p->nodes[element].type != JSON_NUMBER)
			return SLICE_NONE;
	raw = json_raw(p, value);
	return slice_of(raw.data + 1, raw.size - 2);
}

size_t json_cut_numbers(struct slice *numbers, double *values, size_t most)
{
	return json_engine_doubles(numbers, values, most);
}
