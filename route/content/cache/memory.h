/*
 * One shard's copies of entries, in front of the vault. Entries are appended to a ring buffer, so the oldest are
 * overwritten and nothing is allocated after startup. An overwritten entry is read from the vault again.
 */
#ifndef ROUTE_CONTENT_CACHE_MEMORY_H
#define ROUTE_CONTENT_CACHE_MEMORY_H

#include "route/content/cache/key.h"

enum { CACHE_MEMORY_BYTES = 16 << 20, CACHE_MEMORY_ENTRY_BYTES_MAX = 512 * 1024, CACHE_MEMORY_SLOTS = 32768 };

struct cache_memory {
	char *ring;
	uint64_t *slots; /* 1 + the position of a record; 0: none */
	size_t bytes;    /* of the ring that are in use; a power of two */
	uint64_t head;   /* the next record's position, which never wraps */
};

int cache_memory_init(struct cache_memory *memory); /* After -ENOMEM, still call cache_memory_fini(). */
void cache_memory_fini(struct cache_memory *memory);

/* Halves the ring `shift` times. Call it before the first put. */
void cache_memory_shrink(struct cache_memory *memory, unsigned shift);

void cache_memory_put(struct cache_memory *memory, const struct cache_key *key, uint32_t version, struct slice value);

/* Searches the last `window_bytes` written. The result is valid until the next put; NULL data: none of this version. */
struct slice cache_memory_get(
	const struct cache_memory *memory, const struct cache_key *key, uint32_t version, uint64_t window_bytes);

#endif
