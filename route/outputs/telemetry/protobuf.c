#include "route/outputs/telemetry/protobuf.h"

#include <endian.h>

enum wire_type { WIRE_VARINT, WIRE_FIXED64, WIRE_LENGTH, WIRE_FIXED32 = 5 };

static inline void add_varint(struct text *out, uint64_t value)
{
	do {
		uint8_t byte = (uint8_t)(value < 0x80 ? value : value | 0x80);

		text_add(out, slice_of(&byte, 1));
	} while (value >>= 7);
}

static void add_tag(struct text *out, unsigned field, enum wire_type type)
{
	if (field != PB_PACKED)
		add_varint(out, field << 3 | type);
}

void pb_varint(struct text *out, unsigned field, uint64_t value)
{
	add_tag(out, field, WIRE_VARINT);
	add_varint(out, value);
}

void pb_fixed64(struct text *out, unsigned field, uint64_t value)
{
	value = htole64(value);
	add_tag(out, field, WIRE_FIXED64);
	text_add(out, slice_of(&value, sizeof(value)));
}

void pb_double(struct text *out, unsigned field, double value)
{
	uint64_t bits;

	memcpy(&bits, &value, sizeof(bits));
	pb_fixed64(out, field, bits);
}

void pb_bytes(struct text *out, unsigned field, const void *bytes, size_t size)
{
	add_tag(out, field, WIRE_LENGTH);
	add_varint(out, size);
	text_add(out, slice_of(bytes, size));
}

void pb_string(struct text *out, unsigned field, struct slice value)
{
	size_t begun = pb_begin(out, field);

	while (value.size) {
		size_t bytes = 0;

		while (bytes < value.size && (unsigned char)value.data[bytes] < 0x80)
			bytes++;
		if (!bytes)
			bytes = text_utf8_bytes(value.data, value.size);
		text_add(out, bytes ? slice_of(value.data, bytes) : SLICE("\uFFFD"));
		value = slice_after(value, bytes ? bytes : 1);
	}
	pb_end(out, begun);
}

size_t pb_begin(struct text *out, unsigned field)
{
	add_tag(out, field, WIRE_LENGTH);
	add_varint(out, 0);
	return out->size;
}

/* The length is known only now. Most fit the byte that pb_begin() has left; else the content moves to make room. */
void pb_end(struct text *out, size_t begun)
{
	size_t size = out->size - begun;
	struct text length;

	if (size >= 0x80)
		add_varint(out, size >> 7);
	if (out->full)
		return;
	length = text_over(out->data + begun - 1, out->size - begun - size + 1);
	if (size >= 0x80)
		memmove(length.data + length.capacity, out->data + begun, size);
	add_varint(&length, size);
}

static bool take_varint(struct slice *rest, uint64_t *value)
{
	*value = 0;
	for (unsigned shift = 0; rest->size && shift < 64; shift += 7) {
		unsigned char byte = (unsigned char)rest->data[0];

		*rest = slice_after(*rest, 1);
		*value |= (uint64_t)(byte & 0x7f) << shift;
		if (byte < 0x80)
			return true;
	}
	return false;
}

static bool take_value(struct slice *rest, enum wire_type type, struct pb_value *value)
{
	uint64_t size = type == WIRE_FIXED64 ? 8 : 4;

	if (type == WIRE_VARINT)
		return take_varint(rest, &value->varint);
	if (type == WIRE_LENGTH ? !take_varint(rest, &size) : type != WIRE_FIXED64 && type != WIRE_FIXED32)
		return false;
	if (size > rest->size)
		return false;
	value->bytes = slice_of(rest->data, size);
	*rest = slice_after(*rest, size);
	return true;
}

struct pb_value pb_find(struct slice message, unsigned field)
{
	for (uint64_t tag; take_varint(&message, &tag);) {
		struct pb_value value = {0};

		if (!take_value(&message, tag & 7, &value))
			break;
		if (tag >> 3 == field)
			return value;
	}
	return (struct pb_value){0};
}
