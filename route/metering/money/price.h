/* What a request cost, and the most that it can cost. Summed in pico-USD, rounded up once to nano-USD. Pure. */
#ifndef ROUTE_METERING_MONEY_PRICE_H
#define ROUTE_METERING_MONEY_PRICE_H

#include "proto/llm/chat/usage.h"
#include "route/settings/settings.h"
#include "store/receipt.h"

struct cost {
	int64_t provider_nusd, fee_nusd, total_nusd;
	bool incomplete; /* something that was used has no price */
	uint8_t source; /* enum cost_source */
};

/* The sum has the source of its last part that has one. */
static inline void cost_add(struct cost *sum, struct cost more)
{
	sum->provider_nusd = add_nusd(sum->provider_nusd, more.provider_nusd);
	sum->fee_nusd = add_nusd(sum->fee_nusd, more.fee_nusd);
	sum->total_nusd = add_nusd(sum->total_nusd, more.total_nusd);
	sum->incomplete |= more.incomplete;
	if (more.source)
		sum->source = more.source;
}

/* At exactly these rates. Price unknown: zero and incomplete. Never negative; saturates at INT64_MAX. */
struct cost price_cost_itemized(const struct price_settings *price, const struct usage *usage, uint32_t fee_ppm,
	struct cost_items *items); /* gets what is billed; it may always be NULL */

static inline struct cost price_cost(const struct price_settings *price, const struct usage *usage, uint32_t fee_ppm)
{
	return price_cost_itemized(price, usage, fee_ppm, NULL);
}

/* What the provider charges, with the fee. */
struct cost price_with_fee(int64_t provider_nusd, uint32_t fee_ppm);

/* The standard rates at that time. */
const struct price_settings *price_at(const struct price_settings *price, uint64_t wall_ns);

/* At the rates of that time and of the usage's way. What no variant names of that way is charged as the standard. */
struct cost price_charge_itemized(const struct price_settings *price, const struct usage *usage, uint64_t wall_ns,
	uint32_t fee_ppm, struct cost_items *items);

static inline struct cost price_charge(
	const struct price_settings *price, const struct usage *usage, uint64_t wall_ns, uint32_t fee_ppm)
{
	return price_charge_itemized(price, usage, wall_ns, fee_ppm, NULL);
}

struct slice price_tier_name(const struct price_settings *price, uint16_t tier); /* "other" if no variant names it */

/*
 * The rates of a batch at that time, and at the speed and place of `way`: the price's variant for batches, or else half
 * of all that is not a search.
 */
struct price_settings price_of_batch(const struct price_settings *price, struct way way, uint64_t wall_ns);

/* For how long a request asks OpenAI to keep what it writes to its cache. */
enum cache_time { CACHE_TIME_USUAL, CACHE_TIME_12H, CACHE_TIME_UNKNOWN };

/* What may cost more than a price says, since the catalog has no rate for it. A configured price has no gaps. */
enum price_gap {
	PRICE_GAP_NONE,
	PRICE_GAP_TIER,
	PRICE_GAP_SPEED,
	PRICE_GAP_PLACE,
	PRICE_GAP_CACHE_12H,
	PRICE_GAP_CACHE
};

enum price_gap price_gap_of_way(const struct price_settings *price, struct way way, uint64_t wall_ns);
enum price_gap price_gap_of_cache_time(const struct price_settings *price, enum cache_time time);

/* Dearer rates that only a request that asks for them can incur. */
enum price_extra {
	PRICE_EXTRA_CACHE_1H = 1,
	PRICE_EXTRA_PRIORITY = 2,
	PRICE_EXTRA_AUDIO = 4,
	PRICE_EXTRA_CACHE_12H = 8
};

struct price_bound {
	uint64_t prompt_tokens, completion_tokens;
	uint64_t wall_ns;
	uint32_t extras; /* enum price_extra */
	struct way way;  /* the provider may serve in all of it, or in any part */
};

/* False: a bound's extras make no difference, so a request need not be searched for them. */
static inline bool price_has_extras(const struct price_settings *price)
{
	return price->variant_count || price->cache_write_1h_pusd || price->above_cache_write_1h_pusd ||
	       price->cache_write_12h_pusd || price->above_cache_write_12h_pusd || price->audio.input_pusd ||
	       price->audio.output_pusd;
}

/* The most that so many tokens can cost, of whichever sort they are. Saturates at INT64_MAX. The price is known. */
int64_t price_bound_nusd(const struct price_settings *price, const struct price_bound *bound, uint32_t fee_ppm);

#endif
