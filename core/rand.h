/*
 * Randomness. rand_system() asks the kernel and is for start-up and keys. A `struct rand` is a seeded generator
 * (xoshiro256**), whose state follows from a few of its numbers. So a shard whose ids callers see attaches a pool to its
 * own: see tls/rand_pool.h.
 */
#ifndef CORE_RAND_H
#define CORE_RAND_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { RAND_POOL_WORDS = 256 };

struct rand_pool {
	uint64_t words[RAND_POOL_WORDS];
	unsigned left;
	void (*refill)(struct rand_pool *pool);
};

struct rand {
	uint64_t state[4];
	struct rand_pool *pool; /* NULL: the numbers come from `state` */
};

/* Fills from the kernel's generator; blocks only before the machine's entropy is ready. Never on a shard. */
void rand_system(void *bytes, size_t size);

/* The same seed gives the same sequence. */
void rand_seed(struct rand *rand, uint64_t seed);

uint64_t rand_u64(struct rand *rand);

/* Uniform in [0, bound); bound > 0. */
uint64_t rand_below(struct rand *rand, uint64_t bound);

#endif
