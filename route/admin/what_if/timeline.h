/* A binary heap of items ordered by time, and by insertion among equal times. */
#ifndef ROUTE_ADMIN_WHAT_IF_TIMELINE_H
#define ROUTE_ADMIN_WHAT_IF_TIMELINE_H

#include "core/slice.h"

struct timeline { /* zeroed: empty */
	struct moment {
		uint64_t at_ns, number;
		void *item;
	} *moments;
	size_t count, capacity;
	uint64_t added;
};

bool timeline_add(struct timeline *timeline, uint64_t at_ns, void *item); /* false if out of memory */
void *timeline_take(struct timeline *timeline, uint64_t until_ns);        /* NULL if none is due by then */
void timeline_fini(struct timeline *timeline, void (*release)(void *item));

#endif
