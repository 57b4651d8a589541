#include "route/admin/recommendations/shelf.h"

#include "core/clock.h"
#include "route/admin/what_if/rows.h"

#define LIFETIME_NS (3600 * NS_PER_S)

struct shelved {
	struct snapshot *snapshot; /* a reference */
	struct traffic traffic;
	struct trie all; /* The applied recommendations among them have counted the same receipts. */
	struct review_reading reading;
	uint64_t applied_hash;
};

static void free_sums(struct shelved *sums)
{
	if (!sums)
		return;
	traffic_fini(&sums->traffic);
	trie_fini(&sums->all);
	snapshot_give(&sums->snapshot);
	free(sums);
}

static bool is_fresh(const struct shelved *sums, const struct snapshot *snapshot, uint64_t now_ns)
{
	return sums && sums->snapshot == snapshot &&
	       now_ns - (sums->reading.since_ns + TRAFFIC_DAYS * NS_PER_DAY) < LIFETIME_NS;
}

/* Retention moves the first block. New receipts have no bound on their number, so they must be fewer than the old. */
static bool has_same_blocks(const struct shelved *sums, const struct store *store, struct scan *now)
{
	const struct review_reading *then = &sums->reading;

	return scan_open(now, store, then->since_ns, UINT64_MAX) == 0 && now->first_block == then->first_block &&
	       now->end_block - then->end_block <= then->block_count;
}

bool shelf_take(struct shelf *shelf, struct review *review, struct scan *scan)
{
	struct shelved *sums = atomic_exchange(&shelf->sums, NULL);
	struct scan now;
	const bool suits = is_fresh(sums, review->traffic.snapshot, review->coverage.until_ns) &&
			   sums->applied_hash == review->applied_hash && has_same_blocks(sums, review->store, &now);

	if (suits) {
		for (const struct trie_entry *at = NULL; row_next(&review->applied, &at);) {
			struct recommendation *applied = at->value;

			*applied = *(const struct recommendation *)trie_get(&sums->all, slice_of_string(applied->id));
		}
		review->traffic = sums->traffic;
		sums->traffic = (struct traffic){0};
		review->reading = sums->reading;
		*scan = (struct scan){review->store, sums->reading.end_block, now.end_block};
	}
	free_sums(sums);
	return suits;
}

void shelf_put(struct shelf *shelf, struct review *review)
{
	struct snapshot *snapshot = (struct snapshot *)(uintptr_t)review->traffic.snapshot;
	/* A full table would not take the keys that were used last. */
	struct shelved *sums = review->traffic.keys.count < TRAFFIC_ROWS_MAX ? malloc(sizeof(*sums)) : NULL;

	if (!sums)
		return;
	*sums = (struct shelved){snapshot_borrow(snapshot), review->traffic, trie_share(&review->all), review->reading,
		review->applied_hash};
	review->traffic = (struct traffic){.snapshot = snapshot};
	free_sums(atomic_exchange(&shelf->sums, sums));
}

void shelf_tidy(struct shelf *shelf, const struct snapshot *snapshot, uint64_t now_ns)
{
	struct shelved *sums = atomic_exchange(&shelf->sums, NULL), *none = NULL;

	if (!is_fresh(sums, snapshot, now_ns) || !atomic_compare_exchange_strong(&shelf->sums, &none, sums))
		free_sums(sums);
}
