/*
 * Writes and reads the binary forms of stored rows and of messages between nodes: little-endian integers and varints
 * for values, and big-endian integers for keys, so that keys sort as their numbers do. A packer that runs out of room
 * and an unpacker that runs out of bytes set a flag, which the caller checks once at the end.
 */
#ifndef CORE_PACK_H
#define CORE_PACK_H

#include <endian.h>

#include "core/slice.h"

enum { PACK_VARINT_BYTES_MAX = 10 };

struct packer {
	char *start, *at, *end;
	bool full; /* Something did not fit, and nothing more is written. */
};

struct unpacker {
	const char *at, *end;
	bool bad; /* The bytes ended early, or held a value that no packer writes. */
};

static inline struct packer packer_over(void *memory, size_t capacity)
{
	return (struct packer){memory, memory, memory ? (char *)memory + capacity : NULL, false};
}

#define PACKER(array) packer_over(array, sizeof(array))

static inline size_t packed_bytes(const struct packer *p)
{
	return (size_t)(p->at - p->start);
}

static inline struct slice packed(const struct packer *p)
{
	return slice_of(p->start, packed_bytes(p));
}

static inline void pack_bytes(struct packer *p, const void *bytes, size_t size)
{
	if ((size_t)(p->end - p->at) < size) {
		p->full = true;
		p->end = p->at;
		return;
	}
	if (size) {
		memcpy(p->at, bytes, size);
		p->at += size;
	}
}

static inline void pack_slice(struct packer *p, struct slice bytes)
{
	pack_bytes(p, bytes.data, bytes.size);
}

/* Writes the lowest `bytes` bytes of the value. */
static inline void pack_fixed(struct packer *p, uint64_t value, size_t bytes)
{
	value = htole64(value);
	pack_bytes(p, &value, bytes);
}

static inline void pack_u8(struct packer *p, uint8_t value)
{
	pack_bytes(p, &value, 1);
}

static inline void pack_u32(struct packer *p, uint32_t value)
{
	pack_fixed(p, value, sizeof(value));
}

static inline void pack_u64(struct packer *p, uint64_t value)
{
	pack_fixed(p, value, sizeof(value));
}

static inline void pack_be32(struct packer *p, uint32_t value)
{
	value = htobe32(value);
	pack_bytes(p, &value, sizeof(value));
}

static inline void pack_be64(struct packer *p, uint64_t value)
{
	value = htobe64(value);
	pack_bytes(p, &value, sizeof(value));
}

/* Seven bits a byte, least significant first: at most ten bytes. */
static inline void pack_varint(struct packer *p, uint64_t value)
{
	for (; value >= 0x80; value >>= 7)
		pack_u8(p, (uint8_t)(value | 0x80));
	pack_u8(p, (uint8_t)value);
}

/* Signed as zigzag, so that small amounts of either sign are short. */
static inline void pack_signed(struct packer *p, int64_t value)
{
	pack_varint(p, ((uint64_t)value << 1) ^ (value < 0 ? UINT64_MAX : 0));
}

/* Writes the length as a varint, and then the bytes. */
static inline void pack_string(struct packer *p, struct slice string)
{
	pack_varint(p, string.size);
	pack_slice(p, string);
}

static inline struct unpacker unpacker_over(struct slice bytes)
{
	const char *at = bytes.data ? bytes.data : "";

	return (struct unpacker){at, at + bytes.size, false};
}

/* The bytes that were not read yet. */
static inline struct slice unpack_rest(const struct unpacker *u)
{
	return slice_of(u->at, (size_t)(u->end - u->at));
}

static inline bool unpack_has_more(const struct unpacker *u)
{
	return u->at < u->end;
}

static inline const char *unpack_bytes(struct unpacker *u, size_t size)
{
	const char *bytes = u->at;

	if ((size_t)(u->end - u->at) < size) {
		u->bad = true;
		u->at = u->end;
		return NULL;
	}
	u->at += size;
	return bytes;
}

static inline uint8_t unpack_u8(struct unpacker *u)
{
	const char *bytes = unpack_bytes(u, 1);

	return bytes ? (uint8_t)*bytes : 0;
}

/* Empty if the bytes end early. */
static inline struct slice unpack_slice(struct unpacker *u, size_t size)
{
	const char *bytes = unpack_bytes(u, size);

	return bytes ? slice_of(bytes, size) : SLICE("");
}

static inline uint64_t unpack_fixed(struct unpacker *u, size_t size)
{
	const char *bytes = unpack_bytes(u, size);
	uint64_t value = 0;

	if (bytes)
		memcpy(&value, bytes, size);
	return le64toh(value);
}

static inline uint32_t unpack_u32(struct unpacker *u)
{
	return (uint32_t)unpack_fixed(u, sizeof(uint32_t));
}

static inline uint64_t unpack_u64(struct unpacker *u)
{
	return unpack_fixed(u, sizeof(uint64_t));
}

static inline uint64_t unpack_be64(struct unpacker *u)
{
	return be64toh(htole64(unpack_u64(u)));
}

static inline uint64_t unpack_varint(struct unpacker *u)
{
	uint64_t value = 0;

	if (__builtin_expect(u->at < u->end && !(*u->at & 0x80), 1))
		return (uint8_t)*u->at++;
	for (unsigned shift = 0; shift < 64; shift += 7) {
		uint8_t byte = unpack_u8(u);

		if (u->bad || (shift == 63 && byte > 1))
			break;
		value |= (uint64_t)(byte & 0x7f) << shift;
		if (!(byte & 0x80))
			return value;
	}
	u->bad = true;
	return 0;
}

static inline int64_t unpack_signed(struct unpacker *u)
{
	uint64_t value = unpack_varint(u);

	return (int64_t)((value >> 1) ^ (value & 1 ? UINT64_MAX : 0));
}

static inline struct slice unpack_string(struct unpacker *u)
{
	return unpack_slice(u, unpack_varint(u));
}

#endif
