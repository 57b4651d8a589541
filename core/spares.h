/* A free list of same-sized allocations, so that a steady load needs no malloc. Starts zeroed. For one thread only. */
#ifndef CORE_SPARES_H
#define CORE_SPARES_H

#include <stdint.h>
#include <stdlib.h>

enum { SPARES_MAX = 1024 };

struct spares {
	void *first; /* linked through the first bytes of each allocation */
	uint32_t count;
};

/* Returns memory that is not zeroed, or NULL if out of memory. */
static inline void *spares_take(struct spares *spares, size_t size_bytes)
{
	void *piece = spares->first;

	if (!piece)
		return malloc(size_bytes);
	spares->first = *(void **)piece;
	spares->count--;
	return piece;
}

static inline void spares_give(struct spares *spares, void *piece)
{
	if (spares->count == SPARES_MAX) {
		free(piece);
		return;
	}
	*(void **)piece = spares->first;
	spares->first = piece;
	spares->count++;
}

static inline void spares_fini(struct spares *spares)
{
	while (spares->first)
		free(spares_take(spares, 0));
}

#endif
