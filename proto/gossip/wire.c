#include "proto/gossip/wire.h"

#include <assert.h>

void gossip_put_bytes(struct gossip_writer *writer, struct slice bytes)
{
	if (bytes.size > writer->capacity - writer->size)
		writer->failed = true;
	if (writer->failed || !bytes.size)
		return;
	memcpy(writer->data + writer->size, bytes.data, bytes.size);
	writer->size += bytes.size;
}

void gossip_put_fixed(struct gossip_writer *writer, uint64_t number, size_t bytes)
{
	uint8_t *at;

	assert(bytes <= sizeof(number));
	writer->failed |= bytes > writer->capacity - writer->size;
	if (writer->failed)
		return;
	at = writer->data + writer->size;
	writer->size += bytes;
	for (size_t i = 0; i < bytes; i++)
		at[i] = (uint8_t)(number >> 8 * i);
}

void gossip_put_varint(struct gossip_writer *writer, uint64_t number)
{
	size_t start = writer->size;

	for (; number >= 0x80; number >>= 7)
		gossip_put_fixed(writer, number | 0x80, 1);
	gossip_put_fixed(writer, number, 1);
	if (writer->failed)
		writer->size = start;
}

void gossip_put_string(struct gossip_writer *writer, struct slice string)
{
	gossip_put_varint(writer, string.size);
	gossip_put_bytes(writer, string);
}

struct slice gossip_take_bytes(struct gossip_reader *reader, size_t bytes)
{
	struct slice taken = slice_of(reader->rest.data, bytes);

	if (bytes > reader->rest.size)
		reader->failed = true;
	if (reader->failed || !bytes)
		return SLICE("");
	reader->rest = slice_after(reader->rest, bytes);
	return taken;
}

uint64_t gossip_take_fixed(struct gossip_reader *reader, size_t bytes)
{
	struct slice taken = gossip_take_bytes(reader, bytes);
	uint64_t number = 0;

	assert(bytes <= sizeof(number));
	for (size_t i = 0; i < taken.size; i++)
		number |= (uint64_t)(uint8_t)taken.data[i] << 8 * i;
	return number;
}

uint64_t gossip_take_varint(struct gossip_reader *reader)
{
	uint64_t number = 0;

	for (unsigned shift = 0; shift < 64; shift += 7) {
		uint64_t byte = gossip_take_fixed(reader, 1);

		if (reader->failed || (shift == 63 && byte > 1))
			break;
		number |= (byte & 0x7f) << shift;
		if (byte < 0x80)
			return number;
	}
	reader->failed = true;
	return 0;
}

struct slice gossip_take_string(struct gossip_reader *reader)
{
	return gossip_take_bytes(reader, gossip_take_varint(reader));
}
