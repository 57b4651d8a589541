/*
 * The shape of a small document: its bytes, with holes where a few of its values stand. A later document has that shape
 * if it differs only in those values, and in the white space before its last byte. It is then valid JSON with the same
 * members, which takes no view to know. The events of a stream mostly have the shape of the one before.
 */
#ifndef PROTO_JSON_SHAPE_H
#define PROTO_JSON_SHAPE_H

#include "core/arena.h"
#include "proto/json/json.h"

enum {
	JSON_SHAPE_BYTES_MAX = 1024, /* of the document that a shape is taken from */
	JSON_SHAPE_VALUES_MAX = 3,
	JSON_SHAPE_HOLES_MAX = JSON_SHAPE_VALUES_MAX + 1,
};

struct json_hole {
	uint16_t begin, end; /* in the shape's bytes; of a string, between its quotes */
	uint8_t kind;
	uint8_t value; /* which of those given to json_shape_take() */
};

/* Zeroed, it is ready for json_shape_take(). */
struct json_shape {
	char *bytes;
	uint16_t size, capacity;
	uint16_t hole_count;
	struct json_hole holes[JSON_SHAPE_HOLES_MAX]; /* in the document's order */
};

/* What a document has in the holes, by the order of the values: a string as it is written, without quotes, or digits.
 */
struct json_filling {
	struct slice values[JSON_SHAPE_HOLES_MAX];
	unsigned escaped; /* a bit for each string that has an escape */
};

/*
 * Takes the shape of the object in the view. Each value is JSON_NONE or becomes a hole. False, and the shape is of no
 * use: one of them is no string or natural number, the document is too large or repeats a name, or memory is out.
 */
bool json_shape_take(struct json_shape *shape, struct json_parser *p, const json_ref values[JSON_SHAPE_VALUES_MAX],
	struct arena *arena);

/*
 * `document` has BUFFER_PADDING_BYTES readable bytes behind it. False says nothing about its validity: numbers of more
 * than 18 digits and escaped surrogates are left to the view.
 */
bool json_shape_match(const struct json_shape *shape, struct slice document, struct json_filling *filling);

/* Where a byte of the shape, outside the holes or at the start of one, lies in the document that has this filling. */
static inline size_t json_shape_offset(
	const struct json_shape *shape, const struct json_filling *filling, size_t offset)
{
	size_t moved = offset;

	for (const struct json_hole *hole = shape->holes;
		hole < shape->holes + shape->hole_count && hole->begin < offset; hole++)
		moved = moved + filling->values[hole->value].size - (size_t)(hole->end - hole->begin);
	return moved;
}

/* The text of a string in a hole. `memory` has room for as many bytes as the document; the text may lie in either. */
struct slice json_filling_string(const struct json_filling *filling, unsigned value, char *memory);
uint64_t json_filling_number(const struct json_filling *filling, unsigned value);

#endif
