/* Arrays. One that grows on the heap is a pointer and a capacity, both zero at first. Its owner frees it. */
#ifndef CORE_ARRAY_H
#define CORE_ARRAY_H

#include <stddef.h>
#include <stdint.h>

/* Makes room for `needed` items, which may move them. False if out of memory: the array is then unchanged. */
#define ARRAY_RESERVE(items, capacity, needed)                                                                         \
	((needed) <= (capacity) || array_grow(&(items), &(capacity), needed, sizeof(*(items))))

[[nodiscard]] bool array_grow(void *items_pointer, size_t *capacity, size_t needed, size_t item_bytes);

bool array_has_u64(const uint64_t *items, size_t count, uint64_t wanted);
int array_compare_u64(const void *left, const void *right); /* for qsort() and bsearch() */

#endif
