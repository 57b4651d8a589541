/*
 * See held_bytes.h. A slot changes its owner only while it has no bytes, so a holding may keep a pointer to it. Bytes are
 * added first and taken out again if they do not fit: two threads may both be refused, but never both pass a share.
 */
#include "core/held_bytes.h"

#include <sys/param.h>

enum {
	AMOUNT_BITS = 40,
	ARRIVING_TIMES_FREE = 2,
	BEGUN_TIMES_FREE = 3,
	ADDRESS_PARTS_OF_FREE = 4,
	OVERDRAFT_PARTS = 4, /* a lone holding may pass the bound, and must not shut out the next workspace's by that */
};

#define AMOUNT_MASK ((UINT64_C(1) << AMOUNT_BITS) - 1)

/* Never 0, which an unused slot has. */
static uint64_t tag_of(uint64_t id)
{
	return (id & ~AMOUNT_MASK) | UINT64_C(1) << AMOUNT_BITS;
}

void held_bytes_set_bound(struct held_bytes *table, uint64_t max_bytes)
{
	atomic_store(&table->max_bytes, MIN(MAX(max_bytes, 1), HELD_TOTAL_BYTES_MAX));
}

/* Two threads that race for a new owner's slot may each get one. */
bool held_bytes_get(const struct held_bytes *table, uint64_t id, uint64_t *bytes)
{
	bool found = false;

	*bytes = 0;
	for (unsigned way = 0; way < HELD_WAYS; way++) {
		uint64_t word = atomic_load(&table->slots[id % HELD_BUCKETS][way]);

		if ((word & ~AMOUNT_MASK) != tag_of(id))
			continue;
		found = true;
		*bytes += word & AMOUNT_MASK;
	}
	return found;
}

/* ---- slots ---- */

/* The owner's slot, else an unused one, else the one with the fewest bytes, which is shared if it has any. */
static _Atomic uint64_t *choose_slot(_Atomic uint64_t *bucket, uint64_t tag, uint64_t *word)
{
	_Atomic uint64_t *best = NULL;

	for (_Atomic uint64_t *slot = bucket; slot < bucket + HELD_WAYS; slot++) {
		uint64_t seen = atomic_load(slot);
		bool is_own = (seen & ~AMOUNT_MASK) == tag;

		if (is_own || !best || (seen & AMOUNT_MASK) < (*word & AMOUNT_MASK) || (!seen && *word)) {
			best = slot;
			*word = seen;
		}
		if (is_own)
			break;
	}
	return best;
}

static _Atomic uint64_t *enter_slot(const struct held_owner *owner, uint64_t bytes)
{
	uint64_t tag = tag_of(owner->id), word = 0;
	_Atomic uint64_t *slot;

	do
		slot = choose_slot(owner->table->slots[owner->id % HELD_BUCKETS], tag, &word);
	while (!atomic_compare_exchange_weak(slot, &word, (word & AMOUNT_MASK ? word : tag) + bytes));
	return slot;
}

static void set_count(struct holding *holding, size_t bytes)
{
	uint64_t change = (uint64_t)bytes - holding->counted_bytes; /* a decrease wraps round */

	if (!change)
		return;
	if (holding->counted_bytes)
		atomic_fetch_add(holding->slot, change);
	else
		holding->slot = enter_slot(&holding->owner, bytes);
	atomic_fetch_add(&holding->owner.table->total_bytes, change);
	holding->covered_bytes += change;
	holding->counted_bytes = bytes;
}

/* ---- holdings ---- */

/* False: the holding has never had an owner. */
static bool follow_owner(struct holding *holding)
{
	const struct held_owner owner = holding->find_owner(holding);

	if (owner.table && (owner.table != holding->owner.table || owner.id != holding->owner.id)) {
		set_count(holding, 0);
		holding->owner = owner;
	}
	return holding->owner.table != NULL;
}

static void count(struct holding *holding, size_t bytes)
{
	size_t allowance_bytes = holding->covered_bytes - holding->counted_bytes;

	set_count(holding, bytes > allowance_bytes ? roundup(bytes - allowance_bytes, HELD_GRAIN_BYTES) : 0);
}

void holding_recount(struct holding *holding)
{
	if (holding->bytes <= holding->covered_bytes || follow_owner(holding))
		count(holding, holding->bytes);
}

static bool is_within_share(const struct holding *holding, enum held_purpose purpose)
{
	const struct held_bytes *table = holding->owner.table;
	uint64_t own_bytes = atomic_load(holding->slot) & AMOUNT_MASK, total_bytes = atomic_load(&table->total_bytes);
	uint64_t max_bytes = atomic_load(&table->max_bytes), free_bytes = max_bytes - MIN(total_bytes, max_bytes);

	if (!max_bytes)
		return true;
	if (holding->owner.is_address)
		return own_bytes <= free_bytes / ADDRESS_PARTS_OF_FREE;
	if (own_bytes == holding->counted_bytes)
		return total_bytes - own_bytes < max_bytes + max_bytes / OVERDRAFT_PARTS;
	return own_bytes <= free_bytes * (purpose == HELD_BEGUN ? BEGUN_TIMES_FREE : ARRIVING_TIMES_FREE);
}

bool holding_count_if_room(struct holding *holding, size_t more_bytes, enum held_purpose purpose)
{
	if (!follow_owner(holding))
		return true;
	if (more_bytes < HELD_TOTAL_BYTES_MAX) {
		count(holding, holding->bytes + more_bytes);
		if (is_within_share(holding, purpose))
			return true;
	}
	count(holding, holding->bytes);
	holding->refusal = holding->owner.is_address ? HELD_PER_ADDRESS : HELD_PER_WORKSPACE;
	return false;
}
