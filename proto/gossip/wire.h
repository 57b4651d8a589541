/*
 * Little-endian numbers, varints (unsigned LEB128) and strings, for messages and the values of records. A read or write
 * beyond the end sets `failed` and does nothing, so callers check once, after the last one.
 */
#ifndef PROTO_GOSSIP_WIRE_H
#define PROTO_GOSSIP_WIRE_H

#include "core/slice.h"

enum { GOSSIP_VARINT_BYTES_MAX = 10 };

struct gossip_writer {
	uint8_t *data;
	size_t capacity, size;
	bool failed;
};

struct gossip_reader {
	struct slice rest;
	bool failed;
};

#define GOSSIP_WRITER(array) ((struct gossip_writer){.data = (array), .capacity = sizeof(array)})

static inline struct slice gossip_written(const struct gossip_writer *writer)
{
	return slice_of(writer->data, writer->size);
}

void gossip_put_bytes(struct gossip_writer *writer, struct slice bytes);
void gossip_put_fixed(struct gossip_writer *writer, uint64_t number, size_t bytes);
void gossip_put_varint(struct gossip_writer *writer, uint64_t number);
void gossip_put_string(struct gossip_writer *writer, struct slice string);

struct slice gossip_take_bytes(struct gossip_reader *reader, size_t bytes);
uint64_t gossip_take_fixed(struct gossip_reader *reader, size_t bytes);
uint64_t gossip_take_varint(struct gossip_reader *reader);
struct slice gossip_take_string(struct gossip_reader *reader);

#endif
