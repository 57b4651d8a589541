#include "store/cost_items.h"

#include "core/clock.h"

#include <sys/param.h>

enum {
	MILLION = 1000000,
	ROUNDING_NUSD_MAX = 100, /* each charge of a call is rounded up, and so far they may add up */
};

const struct cost_terms cost_terms[COST_KINDS] = {
	[COST_INPUT... COST_CHARACTERS] = {.per = MILLION},
	[COST_IMAGES... COST_CALLS] = {.per = 1},
	[COST_AUDIO_MINUTES] = {.per = 60000, .in_parts = true},
	[COST_GPU_HOURS] = {.per = 3600 * NS_PER_S, .in_parts = true},
	[COST_FREE_TOKENS... COST_CAPPED] = {.lowers = true},
};

void cost_items_add(struct cost_items *items, enum cost_kind kind, uint64_t quantity, uint64_t rate_nusd)
{
	if (!items || !quantity)
		return;
	for (struct cost_item *item = items->list + items->kept_count; item < items->list + items->count; item++) {
		if (item->kind != kind || (cost_terms[kind].per && item->rate_nusd != rate_nusd))
			continue;
		item->quantity += quantity;
		item->rate_nusd += cost_terms[kind].per ? 0 : rate_nusd;
		return;
	}
	if (items->count < COST_ITEMS_MAX)
		items->list[items->count++] = (struct cost_item){quantity, rate_nusd, (uint8_t)kind};
}

void cost_items_keep(struct cost_items *items)
{
	const struct cost_item *end = items->list + items->count;

	items->count = items->kept_count = 0;
	for (const struct cost_item *item = items->list; item < end; item++)
		cost_items_add(items, item->kind, item->quantity, item->rate_nusd);
	items->kept_count = items->count;
}

/* A record may hold any numbers. The bound leaves room for the sum of all items. */
static int64_t amount_nusd(const struct cost_item *item)
{
	const struct cost_terms *terms = &cost_terms[item->kind];
	unsigned __int128 nusd = item->rate_nusd;

	if (terms->per)
		nusd = (nusd * item->quantity + terms->per / 2) / terms->per;
	nusd = MIN(nusd, INT64_MAX / (2 * COST_ITEMS_MAX));
	return terms->lowers ? -(int64_t)nusd : (int64_t)nusd;
}

unsigned cost_items_lines(
	const struct cost_items *items, int64_t total_nusd, struct cost_line lines[static COST_ITEMS_MAX + 1])
{
	unsigned count = items->count, largest = 0;
	uint64_t rest_nusd = (uint64_t)total_nusd;

	for (unsigned i = 0; i < count; i++) {
		lines[i] = (struct cost_line){items->list[i], amount_nusd(&items->list[i])};
		rest_nusd -= (uint64_t)lines[i].nusd;
		largest = lines[i].nusd > lines[largest].nusd ? i : largest;
	}
	if (count && rest_nusd + ROUNDING_NUSD_MAX <= 2 * ROUNDING_NUSD_MAX)
		lines[largest].nusd += (int64_t)rest_nusd;
	else if (rest_nusd)
		lines[count++] = (struct cost_line){{.quantity = 1, .kind = COST_OTHER}, (int64_t)rest_nusd};
	return count;
}
