/*
 * Requests, errors and percentiles of times, for groups of receipts. A time is whole milliseconds, as in a receipt. It
 * counts in a bucket, of which each doubling has 32, and is reported as that bucket's middle. So a percentile is exact
 * below 64 ms and within 1.6 % above. Buckets add up without a further error, so a cluster merges those of its nodes.
 */
#ifndef STORE_SEARCH_TIMINGS_H
#define STORE_SEARCH_TIMINGS_H

#include "store/search/names.h"
#include "store/store.h"

enum timing { TIMING_LATENCY, TIMING_FIRST_TOKEN, TIMINGS };
enum { TIMING_STEP_BITS = 5, TIMING_STEPS = 1 << TIMING_STEP_BITS, TIMING_DOUBLINGS = 24 /* up to 74 hours */ };

extern const char *const timing_names[TIMINGS];

struct timing_row {
	uint64_t requests, errors;
	uint32_t doublings[TIMINGS][TIMING_DOUBLINGS]; /* numbers from 1 in `buckets`; 0: nothing has counted there */
};

/* Zeroed at first. A group's times lie in few doublings, so only those get memory. */
struct timings {
	struct timing_row *rows; /* the total, and then the groups by the numbers of their names */
	size_t row_count, row_capacity;
	uint32_t (*buckets)[TIMING_STEPS];
	size_t bucket_count, bucket_capacity;
};

/* These return 0, -ENOMEM, or -E2BIG if there are too many groups. */
[[nodiscard]] int timings_reserve(struct timings *timings, uint32_t group_count); /* makes the rows that are missing */
int timings_add(struct timings *timings, struct timing_row *row, enum timing timing, uint64_t ms, uint32_t count);

/* Writes the response into the query, the group with the most requests first. The names are those of groups.h. */
int timings_print(const struct timings *timings, const struct names *names, struct store_query *query);
void timings_clear(struct timings *timings);

#endif
