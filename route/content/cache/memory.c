#include "route/content/cache/memory.h"

#include "core/heap.h"
#include "core/poison.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

struct record {
	struct cache_key key;
	uint32_t version, size;
};

int cache_memory_init(struct cache_memory *memory)
{
	*memory = (struct cache_memory){.ring = malloc(CACHE_MEMORY_BYTES),
		.bytes = CACHE_MEMORY_BYTES,
		.slots = heap_table(CACHE_MEMORY_SLOTS * sizeof(*memory->slots))};
	return memory->ring && memory->slots ? 0 : -ENOMEM;
}

void cache_memory_fini(struct cache_memory *memory)
{
	free(memory->ring);
	free(memory->slots);
}

void cache_memory_shrink(struct cache_memory *memory, unsigned shift)
{
	memory->bytes >>= shift;
	assert(memory->head == 0);
	assert(memory->bytes >= sizeof(struct record) + CACHE_MEMORY_ENTRY_BYTES_MAX);
}

static size_t offset_of(const struct cache_memory *memory, uint64_t position)
{
	return position & (memory->bytes - 1);
}

static uint64_t *slot_of(const struct cache_memory *memory, const struct cache_key *key)
{
	return &memory->slots[cache_key_word(key, KEY_WORD_MEMORY) % CACHE_MEMORY_SLOTS];
}

void cache_memory_put(struct cache_memory *memory, const struct cache_key *key, uint32_t version, struct slice value)
{
	const struct record record = {*key, version, (uint32_t)value.size};
	size_t room = memory->bytes - offset_of(memory, memory->head);
	char *at;

	if (value.size > CACHE_MEMORY_ENTRY_BYTES_MAX)
		return;
	if (room < sizeof(record) + value.size)
		memory->head += room;
	at = memory->ring + offset_of(memory, memory->head);
	POISON(memory->ring, memory->bytes); /* what cache_memory_get() has returned is no longer valid */
	UNPOISON(at, sizeof(record) + value.size);
	memcpy(at, &record, sizeof(record));
	memcpy(at + sizeof(record), value.data, value.size);
	*slot_of(memory, key) = 1 + memory->head;
	memory->head += sizeof(record) + value.size;
}

struct slice cache_memory_get(
	const struct cache_memory *memory, const struct cache_key *key, uint32_t version, uint64_t window_bytes)
{
	uint64_t slot = *slot_of(memory, key), since_bytes = memory->head + 1 - slot;
	struct record record;
	const char *at;

	if (!slot || since_bytes > memory->bytes || since_bytes > window_bytes)
		return SLICE_NONE;
	at = memory->ring + offset_of(memory, slot - 1);
	UNPOISON(at, sizeof(record));
	memcpy(&record, at, sizeof(record));
	if (!cache_key_equal(&record.key, key) || record.version != version)
		return SLICE_NONE;
	UNPOISON(at + sizeof(record), record.size);
	return slice_of(at + sizeof(record), record.size);
}
