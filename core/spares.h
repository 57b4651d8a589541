/* Allocations of one size that are kept for reuse, so that a steady load needs no malloc. Zeroed: none. For one thread.
 */
#ifndef CORE_SPARES_H
#define CORE_SPARES_H

#include <stdint.h>
#include <stdlib.h>

enum { SPARES_MAX = 1024 };

struct spares {
	void *first; /* a list through the pieces' first bytes */
	uint32_t count;
};

/* Not zeroed. NULL: memory is out. */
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
