/*
 * See restored.h. A value of the memo is a list of hashes, so a mix of two that are written at once is one too.
 *
 * Each running node stores the keyed hashes. With `retention.conversation_store: false`, only the process that restored
 * the values has them. A word of fewer than 12 letters is left out.
 */
#include "route/content/guardrails/restored.h"

#include "core/seeded_hash.h"

#include <sys/param.h>

enum { IDLE_S = 7 * 86400 };

static uint64_t hash_of(const struct restored *restored, enum pii_kind kind, struct slice value)
{
	return seeded_hash(restored->seed + kind, value);
}

static bool has_hash(const struct restored *restored, uint64_t hash)
{
	for (size_t i = 0; i < restored->count; i++)
		if (restored->hashes[i] == hash)
			return true;
	return false;
}

/* A miss changes nothing, since it may only mean that another thread was at the same bucket. */
static void read_hashes(struct restored *restored)
{
	char memory[MEMO_VALUE_BYTES_MAX];
	const struct slice kept = memo_get(&restored->name, memory);

	if (!kept.data)
		return;
	restored->is_known = true;
	restored->count = MIN(kept.size / sizeof(*restored->hashes), RESTORED_VALUES_MAX);
	memcpy(restored->hashes, kept.data, restored_bytes(restored).size);
}

void restored_open(struct restored *restored, struct memo_name workspace, const char *master_key, const char *key_id,
	struct slice user)
{
	const struct slice caller[] = {slice_of(key_id, strlen(key_id) + 1), user.size ? user : SLICE("")};

	restored->name = workspace;
	restored->name.longer_s = IDLE_S - MEMO_IDLE_S;
	restored->seed = seeded_hash(seeded_hash(0, slice_of_string(master_key)), caller[0]);
	restored->row_id = seeded_hash(restored->seed, user);
	restored->is_known = restored->has_grown = false;
	restored->count = 0;
	memo_name_add_joined(&restored->name, caller, 2);
	read_hashes(restored);
}

bool restored_has(const struct restored *restored, enum pii_kind kind, struct slice value)
{
	return has_hash(restored, hash_of(restored, kind, value));
}

/* False: it is there already. */
static bool add_hash(struct restored *restored, uint64_t hash)
{
	if (has_hash(restored, hash))
		return false;
	if (restored->count == RESTORED_VALUES_MAX)
		memmove(restored->hashes, restored->hashes + 1, --restored->count * sizeof(hash));
	restored->hashes[restored->count++] = hash;
	return true;
}

void restored_add_row(struct restored *restored, struct slice row)
{
	bool has_changed = false;
	uint64_t hash;

	read_hashes(restored);
	for (; row.size >= sizeof(hash); row = slice_after(row, sizeof(hash))) {
		memcpy(&hash, row.data, sizeof(hash));
		has_changed |= add_hash(restored, hash);
	}
	if (has_changed || !restored->is_known)
		memo_put(&restored->name, restored_bytes(restored));
}

void restored_add(struct restored *restored, enum pii_kind kind, struct slice value)
{
	const uint64_t hash = hash_of(restored, kind, value);

	if (has_hash(restored, hash))
		return;
	read_hashes(restored); /* The caller's other calls may have added some. */
	if (!add_hash(restored, hash))
		return;
	restored->has_grown = true;
	memo_put(&restored->name, restored_bytes(restored));
}
