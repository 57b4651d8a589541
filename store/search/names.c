#include "store/search/names.h"

#include "core/array.h"

#include <errno.h>
#include <stdlib.h>
#include <xxhash.h>

enum { SLOTS_FIRST = 64 };

/* Clients choose some names. They do not know the table's address, so they cannot aim at a slot. */
static uint32_t *find_slot(const struct names *names, struct slice name)
{
	for (uint64_t at = XXH3_64bits_withSeed(name.data, name.size, (uintptr_t)names);; at++) {
		uint32_t *slot = &names->slots[at & (names->slot_count - 1)];

		if (!*slot || slice_equal(names_at(names, *slot), name))
			return slot;
	}
}

static bool grow_slots(struct names *names)
{
	uint32_t count = names->slot_count ? 4 * names->slot_count : SLOTS_FIRST;
	uint32_t *ends = reallocarray(names->ends, count / 2 + 1, sizeof(*ends)), *slots;

	if (!ends)
		return false;
	ends[0] = 0;
	names->ends = ends;
	slots = calloc(count, sizeof(*slots));
	if (!slots)
		return false;
	free(names->slots);
	names->slots = slots;
	names->slot_count = count;
	for (uint32_t number = 1; number <= names->count; number++)
		*find_slot(names, names_at(names, number)) = number;
	return true;
}

static bool append(struct names *names, struct slice name)
{
	size_t size = names->size + name.size;

	if (!ARRAY_RESERVE(names->bytes, names->capacity, size))
		return false;
	memcpy(names->bytes + names->size, name.data, name.size);
	names->size = size;
	names->ends[++names->count] = (uint32_t)size;
	return true;
}

int names_add(struct names *names, struct slice name)
{
	uint32_t *slot;

	if (!name.size)
		return 0;
	if (slice_equal(name, names_at(names, names->latest)))
		return (int)names->latest;
	if (names->count == names->slot_count / 2 && !grow_slots(names))
		return -ENOMEM;
	slot = find_slot(names, name);
	if (!*slot) {
		if (!append(names, name))
			return -ENOMEM;
		*slot = names->count;
	}
	names->latest = *slot;
	return (int)*slot;
}

uint32_t names_find(const struct names *names, struct slice name)
{
	return names->count ? *find_slot(names, name) : 0;
}

bool names_have(const struct names *names, struct slice name)
{
	return names_find(names, name) != 0;
}

void names_clear(struct names *names)
{
	free(names->bytes);
	free(names->ends);
	free(names->slots);
	*names = (struct names){0};
}
