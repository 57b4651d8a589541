#include "core/array.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

enum { FIRST_CAPACITY = 16 };

bool array_grow(void *items_pointer, size_t *capacity, size_t needed, size_t item_bytes)
{
	size_t wanted = MAX(needed, MAX(2 * *capacity, FIRST_CAPACITY));
	void *items, *grown;

	memcpy(&items, items_pointer, sizeof(items));
	grown = wanted <= SIZE_MAX / item_bytes ? realloc(items, wanted * item_bytes) : NULL;
	if (!grown)
		return false;
	memcpy(items_pointer, &grown, sizeof(grown));
	*capacity = wanted;
	/* cppcheck-suppress memleak ; memcpy() stored the pointer. */
	return true;
}

bool array_has_u64(const uint64_t *items, size_t count, uint64_t wanted)
{
	for (size_t i = 0; i < count; i++)
		if (items[i] == wanted)
			return true;
	return false;
}

int array_compare_u64(const void *left, const void *right)
{
	uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;

	return (a > b) - (a < b);
}
