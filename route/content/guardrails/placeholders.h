/* Maps a conversation's placeholders to their values and back. All memory comes from an arena. */
#ifndef ROUTE_CONTENT_GUARDRAILS_PLACEHOLDERS_H
#define ROUTE_CONTENT_GUARDRAILS_PLACEHOLDERS_H

#include "core/arena_text.h"

enum placeholder_side { PLACEHOLDER_NAME /* <EMAIL_1> */, PLACEHOLDER_VALUE, PLACEHOLDER_SIDES };

struct placeholder {
	struct slice text[PLACEHOLDER_SIDES];
	struct placeholder *in_bucket[PLACEHOLDER_SIDES], *earlier;
	uint32_t hashes[PLACEHOLDER_SIDES];
	bool is_alias; /* of a deferred tool: its value may have another entry, and no row keeps it */
};

struct placeholders { /* Set the first two members and zero the rest. */
	struct arena *arena;
	uint64_t seed;
	size_t count, bucket_count;
	struct placeholder *(*buckets)[PLACEHOLDER_SIDES], *latest;
};

/* Returns an alias only if there is no other entry. */
const struct placeholder *placeholder_find(
	const struct placeholders *map, enum placeholder_side side, struct slice text);

/* Copies the name and the value. NULL: out of memory. */
struct placeholder *placeholder_add(struct placeholders *map, struct slice name, struct slice value);

/* Removes all but the oldest `count`. */
void placeholders_truncate(struct placeholders *map, size_t count);

enum { PLACEHOLDERS_ROW_BYTES_MAX = 65535 };

/* What a row adds to the numbers of later placeholders, so that those that do not fit it pass to no other value. */
uint32_t placeholders_row_offset(const struct placeholders *map);

/* Encodes a row: the newest 64 KiB of names and values, each after its size. NULL data: out of memory. */
struct slice placeholders_write(const struct placeholders *map);
int placeholders_read(struct placeholders *map, struct slice row); /* 0; -EBADMSG; -ENOMEM */

#endif
