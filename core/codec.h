/*
 * Defines a binary format once for both directions. A function names each field with CODE(), and its codec says whether
 * the fields are written or read. Writing changes no field.
 */
#ifndef CORE_CODEC_H
#define CORE_CODEC_H

#include "core/pack.h"

struct codec { /* one of the two is set */
	struct packer *out;
	struct unpacker *in;
};

/* `form` names a pair of functions, as `varint` names pack_varint() and unpack_varint(). Both get the rest too. */
#define CODE(codec, form, field, ...)                                                                                  \
	((codec).in ? (void)((field) = (typeof(field))unpack_##form((codec).in, ##__VA_ARGS__))                        \
		    : pack_##form((codec).out, field, ##__VA_ARGS__))

static inline struct codec codec_writing(struct packer *out)
{
	return (struct codec){.out = out};
}

static inline struct codec codec_reading(struct unpacker *in)
{
	return (struct codec){.in = in};
}

/* Whether the optional fields at a format's end follow. A writer says so by `is_written`. */
static inline bool codec_has_more(struct codec codec, bool is_written)
{
	return codec.in ? unpack_has_more(codec.in) : is_written;
}

/* Makes a reader fail unless what it has read is valid. Returns `is_valid`. */
static inline bool codec_require(struct codec codec, bool is_valid)
{
	if (codec.in && !is_valid)
		codec.in->bad = true;
	return is_valid;
}

#endif
