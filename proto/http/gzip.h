/* Inflates a gzip stream (RFC 1952). All its memory, about 40 KiB, comes from an arena, so it needs no closing. */
#ifndef PROTO_HTTP_GZIP_H
#define PROTO_HTTP_GZIP_H

#include "core/arena.h"
#include "core/text.h"

struct gzip;

/* Returns NULL if out of memory. */
struct gzip *gzip_open(struct arena *arena);
void gzip_reset(struct gzip *gzip); /* prepares for a new stream */

/*
 * Consumes *input and appends to *output until the input is empty or the output is full. A full output may have more to
 * follow, even without input. Returns 0, -ENOMEM, or -EPROTO with the output up to the corrupt data.
 */
int gzip_inflate(struct gzip *gzip, struct slice *input, struct text *output);
int gzip_inflate_block(struct gzip *gzip, struct slice *input, struct text *output); /* also stops at a block's end */

/* Whether the input may end here: after a correct checksum, or before any byte. */
bool gzip_is_complete(const struct gzip *gzip);

#endif
