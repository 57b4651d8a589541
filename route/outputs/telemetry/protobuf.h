/* The wire format of Protocol Buffers: appends fields to a text, which may come out full, and finds them again. */
#ifndef ROUTE_OUTPUTS_TELEMETRY_PROTOBUF_H
#define ROUTE_OUTPUTS_TELEMETRY_PROTOBUF_H

#include "core/text.h"

void pb_varint(struct text *out, unsigned field, uint64_t value);
void pb_fixed64(struct text *out, unsigned field, uint64_t value);
void pb_double(struct text *out, unsigned field, double value);
void pb_bytes(struct text *out, unsigned field, const void *bytes, size_t size);
void pb_string(struct text *out, unsigned field, struct slice value); /* invalid UTF-8 becomes U+FFFD */

/* What is appended between these two is a nested message, or the items of a packed list, whose field is PB_PACKED. */
enum { PB_PACKED = 0 };
size_t pb_begin(struct text *out, unsigned field);
void pb_end(struct text *out, size_t begun);

/* The value is all zero if the field is absent or follows malformed data. */
struct pb_value {
	uint64_t varint;
	struct slice bytes;
};
struct pb_value pb_find(struct slice message, unsigned field);

#endif
