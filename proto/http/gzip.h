/* Inflates gzip (RFC 1952) that comes in pieces. All its memory, some 40 KiB, is an arena's: nothing is closed. */
#ifndef PROTO_HTTP_GZIP_H
#define PROTO_HTTP_GZIP_H

#include "core/arena.h"
#include "core/text.h"

struct gzip;

/* NULL: memory is out. */
struct gzip *gzip_open(struct arena *arena);
void gzip_reset(struct gzip *gzip); /* for input from its beginning */

/*
 * Takes from the front of *input and appends to *output, until the one is empty or the other at its capacity. In the
 * second case more may follow even of no input. 0; -EPROTO, with the output up to the damage; -ENOMEM.
 */
int gzip_inflate(struct gzip *gzip, struct slice *input, struct text *output);

/* Whether the input may end here: behind a checksum that was right, or before any byte. */
bool gzip_is_complete(const struct gzip *gzip);

#endif
