/* Requests and errors over time. Buckets begin at multiples of the step, so those of several nodes can be added. */
#ifndef STORE_SEARCH_HISTOGRAM_H
#define STORE_SEARCH_HISTOGRAM_H

#include "store/store.h"

struct buckets { /* zeroed at first */
	struct {
		uint64_t requests, errors;
	} at[STORE_BUCKETS_MAX];
};

/* 0; -EBADMSG: the time is in none of the query's buckets. */
int histogram_add(
	struct buckets *buckets, const struct store_query *query, uint64_t wall_ns, uint64_t requests, uint64_t errors);
int histogram_print(const struct buckets *buckets, struct store_query *query); /* 0, -ENOMEM */

#endif
