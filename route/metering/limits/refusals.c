#include "route/metering/limits/refusals.h"

#include "core/latest.h"
#include "route/metering/limits/limits.h"

#include <xxhash.h>

constexpr unsigned KEY_SHIFT = 32;

static uint64_t hash_key(const char *key)
{
	return XXH3_64bits(key, strlen(key));
}

static uint64_t name_of(uint64_t key_hash, const struct budget_meter *meter)
{
	const uint64_t mixed = (key_hash ^ (uintptr_t)meter) * UINT64_C(0x9e3779b97f4a7c15);

	return (key_hash | UINT64_C(1) << 63) >> KEY_SHIFT << KEY_SHIFT | mixed >> KEY_SHIFT;
}

static struct refusal_set *set_of(struct refusals *refusals, uint64_t name)
{
	return &refusals->sets[(uint32_t)name / (UINT32_MAX / REFUSAL_SETS + 1)];
}

/* A full set gives up one of the same key before another key's, so a key with many users pushes out few others. */
static unsigned choose_way(const struct refusal_set *set, uint64_t name)
{
	enum { SAME, FREE, SAME_KEY, OTHER } best = OTHER, rank;
	unsigned chosen = 0;

	for (unsigned way = 0; way < REFUSAL_WAYS; way++) {
		const uint64_t held = set->names[way];

		rank = held == name ? SAME : !held ? FREE : held >> KEY_SHIFT == name >> KEY_SHIFT ? SAME_KEY : OTHER;
		if (rank < best || (rank == best && set->ways[way].last_ns < set->ways[chosen].last_ns)) {
			best = rank;
			chosen = way;
		}
	}
	return chosen;
}

void refusals_note(struct refusals *refusals, const struct kept_refusal *refusal)
{
	const uint64_t name = name_of(hash_key(refusal->key), refusal->meter);
	struct refusal_set *set = set_of(refusals, name);
	uint64_t first_ns;
	unsigned way;

	if (atomic_exchange_explicit(&set->busy, true, memory_order_acquire))
		return;
	way = choose_way(set, name);
	first_ns = set->names[way] == name ? set->ways[way].first_ns : refusal->last_ns;
	set->ways[way] = *refusal;
	set->ways[way].first_ns = first_ns;
	set->names[way] = name;
	atomic_store_explicit(&set->busy, false, memory_order_release);
	if (!refusals->is_used)
		refusals->is_used = true;
}

static void end_one(struct refusals *refusals, uint64_t name)
{
	struct refusal_set *set = set_of(refusals, name);

	for (unsigned way = 0; way < REFUSAL_WAYS; way++) {
		uint64_t held = atomic_load_explicit(&set->names[way], memory_order_relaxed);

		if (held == name)
			atomic_compare_exchange_strong(&set->names[way], &held, 0);
	}
}

void refusals_end(struct refusals *refusals, const char *key, const struct limit_subject *admitted)
{
	uint64_t key_hash;

	if (!atomic_load_explicit(&refusals->is_used, memory_order_relaxed))
		return;
	key_hash = hash_key(key);
	end_one(refusals, name_of(key_hash, nullptr));
	for (unsigned i = 0; i < admitted->budget_count; i++)
		end_one(refusals, name_of(key_hash, admitted->budgets[i].meter));
}

bool refusals_next(struct refusals *refusals, unsigned *at, struct kept_refusal *refusal)
{
	while (*at < REFUSAL_SETS * REFUSAL_WAYS) {
		struct refusal_set *set = &refusals->sets[*at / REFUSAL_WAYS];
		const unsigned way = (*at)++ % REFUSAL_WAYS;

		if (!set->names[way])
			continue;
		latest_read(&set->busy, &set->ways[way], refusal, sizeof(*refusal));
		return true;
	}
	return false;
}
