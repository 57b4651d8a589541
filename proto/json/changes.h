/* A copy of a parsed document in which only some strings were replaced has the same structure, and needs no parsing. */
#ifndef PROTO_JSON_CHANGES_H
#define PROTO_JSON_CHANGES_H

#include "proto/json/json.h"

/* The document's bytes from `begin` up to `end` were replaced by bytes that end at `copy_end` in the copy. */
struct json_change {
	uint32_t begin, end, copy_end;
};

/* Outside its changes, which are in the document's order, the copy has the document's bytes. */
struct json_copy {
	struct slice bytes; /* padded */
	const struct json_change *changes;
	size_t count;
};

/* How far the bytes behind the first `count` changes have moved, modulo 2^32. */
static inline uint32_t json_copy_shift(const struct json_copy *copy, size_t count)
{
	return count ? copy->changes[count - 1].copy_end - copy->changes[count - 1].end : 0;
}

/*
 * Has the effect of parsing the copy of the view's document. It checks the new strings itself. False: the view is
 * unchanged, and the caller has to parse the copy.
 */
bool json_view_copy(struct json_parser *p, const struct json_copy *copy);

#endif
