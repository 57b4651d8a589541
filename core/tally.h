/*
 * Amounts by name, such as the bytes that each address is sending. A name takes memory only while its amount is above
 * 0. The hash is seeded, since clients choose the names. For one thread at a time.
 */
#ifndef CORE_TALLY_H
#define CORE_TALLY_H

#include "core/slice.h"

enum { TALLY_BUCKETS = 8192 }; /* chains stay short up to some ten thousand names */

/* Start with a zeroed struct and a random seed. An empty tally owns no memory. */
struct tally {
	uint64_t seed;
	struct tally_entry *buckets[TALLY_BUCKETS];
};

uint64_t tally_get(struct tally *tally, struct slice name);
bool tally_add(struct tally *tally, struct slice name, uint64_t amount); /* false if out of memory */
void tally_subtract(struct tally *tally, struct slice name, uint64_t amount);
void tally_clear(struct tally *tally);

#endif
