/*
 * Whole bodies with a Content-Encoding. A body is read twice: the first time keeps nothing, and tells how much memory
 * the second needs. Both take time in proportion to the plain size, and zstd calls malloc(), so no shard should run
 * them.
 */
#ifndef PROTO_HTTP_CONTENT_CODING_H
#define PROTO_HTTP_CONTENT_CODING_H

#include "core/arena.h"
#include "core/text.h"

enum content_coding : uint8_t { CODING_IDENTITY, CODING_GZIP, CODING_ZSTD, CODING_UNKNOWN };

enum content_coding content_coding_of(struct slice header_value);

/*
 * For gzip and zstd. Returns 0; -EFBIG as soon as max_bytes are passed; -ERANGE if zstd asks for a window above the
 * 8 MiB of RFC 9659; -EDQUOT as soon as the blocks are out of proportion to their plain size; -EILSEQ if the input is
 * damaged or cut; or -ENOMEM.
 */
int content_measure(
	enum content_coding coding, struct slice input, struct arena *arena, size_t max_bytes, size_t *plain_bytes);

/* Fills `plain`, which is empty and has the capacity that was measured. False: out of memory. */
bool content_decode(enum content_coding coding, struct slice input, struct arena *arena, struct text *plain);

#endif
