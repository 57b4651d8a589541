/* A hash table with a chain in each bucket: see tally.h. */
#include "core/tally.h"

#include "core/seeded_hash.h"

#include <assert.h>
#include <stdlib.h>

struct tally_entry {
	struct tally_entry *next;
	uint64_t amount;
	size_t name_bytes;
	char name[];
};

static struct tally_entry **find(struct tally *tally, struct slice name)
{
	struct tally_entry **at = &tally->buckets[seeded_hash(tally->seed, name) % TALLY_BUCKETS];

	while (*at && !slice_equal(slice_of((*at)->name, (*at)->name_bytes), name))
		at = &(*at)->next;
	return at;
}

uint64_t tally_get(struct tally *tally, struct slice name)
{
	const struct tally_entry *entry = *find(tally, name);

	return entry ? entry->amount : 0;
}

bool tally_add(struct tally *tally, struct slice name, uint64_t amount)
{
	struct tally_entry **at = find(tally, name);

	assert(amount > 0);
	if (!*at) {
		*at = calloc(1, sizeof(**at) + name.size);
		if (!*at)
			return false;
		(*at)->name_bytes = name.size;
		memcpy((*at)->name, name.data, name.size);
	}
	(*at)->amount += amount;
	return true;
}

void tally_subtract(struct tally *tally, struct slice name, uint64_t amount)
{
	struct tally_entry **at = find(tally, name);
	struct tally_entry *entry = *at;

	assert(entry && entry->amount >= amount);
	entry->amount -= amount;
	if (entry->amount == 0) {
		*at = entry->next;
		free(entry);
	}
}

void tally_clear(struct tally *tally)
{
	for (struct tally_entry **bucket = tally->buckets; bucket < tally->buckets + TALLY_BUCKETS; bucket++) {
		while (*bucket) {
			struct tally_entry *entry = *bucket;

			*bucket = entry->next;
			free(entry);
		}
	}
}
