/* Counting cache entries by slot: see presence.h. */
#include "store/vault/presence.h"

#include <limits.h>

enum { PURPOSE_AT = 1, ID_AT = SEALED_KEY_BYTES - SEALED_HASH_BYTES };

static size_t slot_of(const char id_hash[static SEALED_HASH_BYTES])
{
	uint32_t word;

	memcpy(&word, id_hash, sizeof(word));
	return word % PRESENCE_SLOTS;
}

/* A slot that has saturated no longer knows its count, and stays saturated. */
static void add(struct presence *presence, const char key[static SEALED_KEY_BYTES], int rows)
{
	atomic_uchar *count = &presence->counts[slot_of(key + ID_AT)];

	if (atomic_load(count) != UCHAR_MAX)
		atomic_fetch_add(count, (unsigned char)rows);
}

void presence_count(struct presence *presence, const char key[static SEALED_KEY_BYTES], int rows)
{
	if (key[PURPOSE_AT] != SEALED_CACHE)
		return;
	if (atomic_load(&presence->complete) || memcmp(key, presence->next, SEALED_KEY_BYTES) < 0)
		add(presence, key, rows);
}

/* A row is counted once the walk has moved past it, so `next` stays correct if the walk fails. */
static void count_next_rows(struct presence *presence, struct kv_walk *walk)
{
	bool uncounted = false;

	kv_walk_seek(walk, slice_of(presence->next, SEALED_KEY_BYTES));
	for (unsigned i = 0; i <= PRESENCE_ROWS_A_STEP && kv_walk_error(walk) == 0; i++, kv_walk_next(walk)) {
		struct slice key = kv_walk_valid(walk) ? kv_walk_key(walk) : SLICE_NONE;

		if (uncounted)
			add(presence, presence->next, 1);
		if (key.size < SEALED_KEY_BYTES || key.data[PURPOSE_AT] != SEALED_CACHE) {
			atomic_store(&presence->complete, true);
			return;
		}
		memcpy(presence->next, key.data, SEALED_KEY_BYTES);
		uncounted = true;
	}
}

/* A shard whose lookup began before the database closed may get a miss, as it would from that closed database. */
static void begin(struct presence *presence)
{
	for (size_t i = 0; presence->stale && i < PRESENCE_SLOTS; i++)
		atomic_store_explicit(&presence->counts[i], 0, memory_order_relaxed);
	presence->stale = false;
	sealed_key(&(struct sealed_name){SEALED_CACHE, SLICE(""), SLICE("")}, presence->next);
	memset(presence->next + PURPOSE_AT + 1, 0, 2 * SEALED_HASH_BYTES);
}

void presence_catch_up(struct presence *presence, struct kv *kv)
{
	struct kv_walk *walk = atomic_load(&presence->complete) ? NULL : kv_walk_open(kv, KV_RECORDS);

	if (!walk)
		return;
	if (!presence->next[0])
		begin(presence);
	count_next_rows(presence, walk);
	kv_walk_close(walk);
}

void presence_forget(struct presence *presence)
{
	atomic_store(&presence->complete, false);
	presence->stale |= presence->next[0] != 0;
	memset(presence->next, 0, sizeof(presence->next));
}

static bool lacks(const struct presence *presence, const char id_hash[static SEALED_HASH_BYTES])
{
	return atomic_load(&presence->complete) && atomic_load(&presence->counts[slot_of(id_hash)]) == 0;
}

bool presence_lacks_key(const struct presence *presence, const char key[static SEALED_KEY_BYTES])
{
	return key[PURPOSE_AT] == SEALED_CACHE && lacks(presence, key + ID_AT);
}

bool presence_lacks_id(const struct presence *presence, struct slice id)
{
	char hash[SEALED_HASH_BYTES];

	sealed_hash(id, hash);
	return lacks(presence, hash);
}
