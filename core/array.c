#include "core/array.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

enum { FIRST_CAPACITY = 16 };

bool array_grow(void *items_pointer, size_t *capacity, size_t needed, size_t item_bytes)
{
	size_t wanted = MAX(needed, MAX(2 * *capacity, FIRST_CAPACITY));
	void *items;

	memcpy(&items, items_pointer, sizeof(items));
	items = reallocarray(items, wanted, item_bytes);
	if (!items)
		return false;
	memcpy(items_pointer, &items, sizeof(items));
	*capacity = wanted;
	return true;
}
