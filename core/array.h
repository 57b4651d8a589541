/* Growing arrays on the heap. An array is a pointer and a capacity, both zero at first. Its owner frees it. */
#ifndef CORE_ARRAY_H
#define CORE_ARRAY_H

#include <stdbool.h>
#include <stddef.h>

/* Makes room for `needed` items, which may move them. False if out of memory: the array is then unchanged. */
#define ARRAY_RESERVE(items, capacity, needed)                                                                         \
	((needed) <= (capacity) || array_grow(&(items), &(capacity), needed, sizeof(*(items))))

bool array_grow(void *items_pointer, size_t *capacity, size_t needed, size_t item_bytes);

#endif
