#include "core/array.h"

#include <stdint.h>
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
