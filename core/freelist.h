/* A free list of same-sized allocations, so that a steady load needs no malloc. Starts zeroed. For one thread only. */
#ifndef CORE_FREELIST_H
#define CORE_FREELIST_H

#include "core/poison.h"

#include <stdint.h>
#include <stdlib.h>

enum { FREELIST_MAX = 1024 };

struct freelist {
	void *first; /* linked through the first bytes of each allocation */
	uint32_t count;
};

/* Returns memory that is not zeroed, or NULL if out of memory. */
[[nodiscard]] static inline void *freelist_take(struct freelist *list, size_t size_bytes)
{
	void *piece = list->first;

	if (!piece)
		return malloc(size_bytes);
	list->first = *(void **)piece;
	list->count--;
	return piece;
}

static inline void freelist_give(struct freelist *list, void *piece)
{
	if (!REUSE_MEMORY || list->count == FREELIST_MAX) {
		free(piece);
		return;
	}
	*(void **)piece = list->first;
	list->first = piece;
	list->count++;
}

static inline void freelist_fini(struct freelist *list)
{
	while (list->first)
		free(freelist_take(list, 0));
}

#endif
