/*
 * Which of several upstreams a call is given to: of those that are not far behind the cheapest, two are drawn by
 * weight, and the second is taken only where it is clearly cheaper than the first. So upstreams of one speed share by
 * weight, and a slow or busy one is left alone. What an upstream costs is its usual time to the first answer, and more
 * for each call in hand beyond its weight's share. Neither may depend on how many calls it gets, or the weights would
 * stop holding under load.
 */
#ifndef ROUTE_ROUTING_HEALTH_BALANCE_H
#define ROUTE_ROUTING_HEALTH_BALANCE_H

#include "core/rand.h"

#include <stdbool.h>

enum balance_kind { BALANCE_UNARY, BALANCE_STREAM, BALANCE_KINDS }; /* a whole answer takes longer than its begin */

#define BALANCE_HALF_LIFE_NS UINT64_C(6931471806) /* exp(-t / 10 s) */
#define BALANCE_FORGET_NS (UINT64_C(10) * 1000000000)
#define BALANCE_SLOW_START_NS (UINT64_C(30) * 1000000000)

struct latency_ewma { /* zeroed: no sample yet */
	uint64_t usual_ns, sampled_ns;
	uint64_t peak_ns; /* jumps up to a sample above it, and eases down; so it grows with the number of calls */
	uint32_t jitter_percent; /* how far a sample usually lies from usual_ns */
	uint32_t count;          /* of the samples that usual_ns stands for */
};

void latency_ewma_add(struct latency_ewma *ewma, uint64_t sample_ns, uint64_t now_ns);

/* A larger request takes longer, so a caller may keep one latency for each class of size. */
enum { BALANCE_CLASSES = 4 };

/* What is known of a class; where nothing is, what is known of the nearest one below, else above. */
const struct latency_ewma *balance_ewma(const struct latency_ewma classes[BALANCE_CLASSES], unsigned class);
/* What was sampled last, of whichever class. */
const struct latency_ewma *balance_latest(const struct latency_ewma classes[BALANCE_CLASSES]);

/* A failure that took so long, which is worse than any answer: at least twice what is known. */
void latency_ewma_add_failure(struct latency_ewma *ewma, uint64_t took_ns, uint64_t now_ns);

struct balance_option {
	uint64_t weight; /* below 2^40; 0: only where no other has any */
	struct latency_ewma ewma;
	uint32_t in_flight;
	uint32_t warm_percent; /* 100: warm; see balance_warm_percent() */
};

/* The share of its weight that an upstream has, since `back_ns` (0: always there): from 10 up to 100 in 30 s. */
uint32_t balance_warm_percent(uint64_t back_ns, uint64_t now_ns);

/* With so many calls in hand an upstream counts as twice as dear: what it can do at once is not known. */
enum { BALANCE_OPTIONS_MAX = 16, BALANCE_CALLS_AT_ONCE = 4 };

/* The index of one of `count` options, 1 to BALANCE_OPTIONS_MAX. */
unsigned balance_choose(const struct balance_option *options, unsigned count, struct rand *rand, uint64_t now_ns);

#endif
