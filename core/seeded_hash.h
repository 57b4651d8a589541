/* A hash for tables whose keys clients choose. Without the seed, a client cannot target a bucket. Not a MAC. */
#ifndef CORE_SEEDED_HASH_H
#define CORE_SEEDED_HASH_H

#include "core/slice.h"

static inline uint64_t seeded_hash(uint64_t seed, struct slice name)
{
	uint64_t hash = seed;

	for (size_t i = 0; i < name.size; i++) {
		hash = (hash ^ (unsigned char)name.data[i]) * 0x9e3779b97f4a7c15ull;
		hash ^= hash >> 32;
	}
	return hash;
}

static inline uint64_t seeded_hash_u64(uint64_t seed, uint64_t number)
{
	return seeded_hash(seed, slice_of(&number, sizeof(number)));
}

#endif
