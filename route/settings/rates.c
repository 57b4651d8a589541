/* See rates.h. The tables of table_prices.c say which rates there are, so a new rate needs nothing here. */
#include "route/settings/rates.h"

#include "route/providers/catalog/model_names.h"
#include "route/settings/catalog.h"

#include <sys/param.h>

enum { RATE_FREE = -2 }; /* -1 is a rate that is absent */
enum { WHOLE_PPM = 1000000, WHOLE_FACTOR = 100 * WHOLE_PPM, TOKEN_DIGITS = 6 };

/* ---- one rate ---- */

static const struct schema *table_of(const struct rate *rate)
{
	return rate->above ? schema_find(&price_schema, SLICE("above"))->object : &price_schema;
}

bool rate_next(struct rate *rate)
{
	const struct schema *table = table_of(rate);

	rate->field = rate->field ? rate->field + 1 : table->fields;
	for (; rate->field < table->fields + table->count; rate->field++)
		if (rate->field->type == SCHEMA_DECIMAL)
			return true;
	if (rate->above)
		return false;
	*rate = (struct rate){.above = true};
	return rate_next(rate);
}

bool rate_is_for_tokens(struct rate rate)
{
	return rate.field->digits == TOKEN_DIGITS;
}

static int64_t get(const struct price_settings *price, struct rate rate)
{
	int64_t value;

	memcpy(&value, (const char *)price + rate.field->offset, sizeof(value));
	return value;
}

static void set(struct price_settings *price, struct rate rate, int64_t value, bool stated)
{
	memcpy((char *)price + rate.field->offset, &value, sizeof(value));
	if (rate.field->present_at)
		memcpy((char *)price + rate.field->present_at - 1, &stated, sizeof(stated));
}

bool rate_is_stated(const struct price_settings *price, struct rate rate)
{
	if (rate.field->present_at)
		return ((const char *)price)[rate.field->present_at - 1];
	return (get(price, rate) > 0 || get(price, rate) == RATE_FREE) && (!rate.above || price->above_tokens);
}

static bool has_member(const struct config_node *map, const char *name)
{
	return !config_is_null(config_member(map, name));
}

bool rate_is_written(const struct config_node *price, struct rate rate)
{
	return has_member(rate.above ? config_member(price, "above") : price, rate.field->name);
}

int64_t rate_nusd(const struct price_settings *price, struct rate rate)
{
	return MAX(get(price, rate), 0) * (rate_is_for_tokens(rate) ? 1000 : 1);
}

void rate_print_name(struct rate rate, struct text *text)
{
	text_append(text, rate.above ? "above." : "", rate.field->name);
}

bool rates_exceed(const struct price_settings *price, const struct price_settings *other)
{
	for (struct rate rate = {0}; rate_next(&rate);)
		if (get(price, rate) > get(other, rate))
			return true;
	return false;
}

/* Rounded up, so that a rate does not become 0, which would mean that there is none. */
static int64_t in_ratio(const struct price_settings *price, struct rate rate, int64_t times, int64_t per)
{
	__int128 value = per > 0 ? ((__int128)get(price, rate) * times + per - 1) / per : get(price, rate);

	return (int64_t)MIN(value, rate.field->max);
}

/* ---- a provider's factors ---- */

struct price_factors price_factors_of(const struct provider_settings *provider, uint32_t surcharge_percent)
{
	int64_t paid_ppm = WHOLE_PPM - (int64_t)provider->discount_ppm;

	return (struct price_factors){
		.tokens = paid_ppm * (100 + (catalog_provider_is_regional(provider) ? surcharge_percent : 0)),
		.pieces = paid_ppm * 100};
}

bool price_factors_are_whole(struct price_factors factors)
{
	return factors.tokens == WHOLE_FACTOR && factors.pieces == WHOLE_FACTOR;
}

bool provider_adjusts_prices(const struct provider_settings *provider)
{
	return provider->discount_ppm || catalog_provider_is_regional(provider);
}

/* Gives the price variants of its own, which may then be changed. */
static void copy_variants(struct price_settings *price, const struct price_settings *from, struct config_memory *memory)
{
	struct price_variant *variants =
		from->variant_count ? config_alloc(memory, from->variant_count, sizeof(*variants)) : NULL;

	if (variants)
		memcpy(variants, from->variants, from->variant_count * sizeof(*variants));
	price->variant_count = variants ? from->variant_count : 0;
	price->variants = variants;
}

struct price_settings rates_scale(
	const struct price_settings *price, struct price_factors factors, struct config_memory *memory)
{
	struct price_settings scaled = *price;

	if (price_factors_are_whole(factors))
		return scaled;
	for (struct rate rate = {0}; rate_next(&rate);)
		if (get(price, rate) > 0)
			set(&scaled, rate,
				in_ratio(price, rate, rate_is_for_tokens(rate) ? factors.tokens : factors.pieces,
					WHOLE_FACTOR),
				rate_is_stated(price, rate));
	copy_variants(&scaled, price, memory);
	for (unsigned i = 0; i < scaled.variant_count; i++)
		scaled.variants[i].price = rates_scale(&price->variants[i].price, factors, memory);
	return scaled;
}

/* ---- what a price leaves out ---- */

/*
 * A price that has `image`, `per_minute`, `per_million_chars` or `per_search` but neither `input` nor `output` is not
 * filled in.
 */
bool rates_are_by_the_piece(const struct config_node *price)
{
	return !has_member(price, "input") && !has_member(price, "output") &&
	       (has_member(price, "image") || has_member(price, "per_minute") ||
		       has_member(price, "per_million_chars") || has_member(price, "per_search"));
}

static int64_t missing_rate(const struct price_settings *price, const struct config_node *node,
	const struct price_settings *catalog, bool is_free, struct rate rate)
{
	size_t offset = rate.field->offset;
	int64_t value = in_ratio(catalog, rate, price->input_pusd, catalog->input_pusd);

	if (offset == offsetof(struct price_settings, input_pusd) ||
		offset == offsetof(struct price_settings, output_pusd))
		return is_free ? 0 : get(catalog, rate);
	if (has_member(node, "input") && !price->input_pusd)
		return 0;
	if (is_free && !catalog->input_pusd) /* there is no ratio */
		value = 0;
	if (offset == offsetof(struct price_settings, above_output_pusd)) /* a long prompt never makes output cheaper */
		return price->output_pusd ? MAX(value, price->output_pusd) : 0;
	return value;
}

/* `node` is the YAML of `price`. The table has `input` and `output` before the rates that depend on them. */
static void fill(struct price_settings *price, const struct config_node *node, const struct price_settings *catalog,
	bool is_free, struct text *added)
{
	if (!price->has_above) {
		price->has_above = catalog->has_above;
		price->above_tokens = catalog->above_tokens;
	}
	if (!has_member(node, "min_audio_s"))
		price->min_audio_s = catalog->min_audio_s;
	for (struct rate rate = {0}; rate_next(&rate);) {
		if (rate_is_written(node, rate) || !rate_is_stated(catalog, rate))
			continue;
		set(price, rate, missing_rate(price, node, catalog, is_free, rate), true);
		text_string(added, added->size ? ", " : "");
		rate_print_name(rate, added);
		text_char(added, ' ');
		text_usd(added, rate_nusd(price, rate));
	}
}

/* Returns `own`, changed as the catalog changes its `standard` price for a tier, a speed or a place. */
static struct price_settings at_tier(
	const struct price_settings *own, const struct price_settings *standard, const struct price_settings *tier)
{
	struct price_settings price = *own;

	price.variant_count = 0;
	for (struct rate rate = {0}; rate_next(&rate);) {
		bool in_standard = rate_is_stated(standard, rate), in_tier = rate_is_stated(tier, rate);

		if (in_standard && in_tier)
			set(&price, rate, in_ratio(own, rate, get(tier, rate), get(standard, rate)), true);
		else if (in_standard)
			set(&price, rate, rate.field->absent, false);
		else if (rate_is_stated(own, rate) && rate_is_for_tokens(rate))
			set(&price, rate, in_ratio(own, rate, tier->input_pusd, standard->input_pusd), true);
		else if (in_tier && !rate_is_stated(own, rate))
			set(&price, rate, in_ratio(tier, rate, own->input_pusd, standard->input_pusd), true);
	}
	return price;
}

/* The price of a way on the first day of a variant. */
static const struct price_settings *price_beside(
	const struct price_settings *price, struct way way, const struct price_variant *of)
{
	for (unsigned i = price->variant_count; i-- > 0;) {
		const struct price_variant *variant = &price->variants[i];

		if (way_pack(price_variant_way(variant)) == way_pack(way) && variant->since_s <= of->since_s &&
			variant->hours.from_minute == variant->hours.until_minute)
			return &variant->price;
	}
	return price;
}

/* Names a variant's way, unless it is a combination, or an earlier variant has it too. */
static void name_way(const struct price_settings *price, const struct price_variant *variant, struct text *added)
{
	const struct way way = price_variant_way(variant);

	for (const struct price_variant *earlier = price->variants; earlier < variant; earlier++)
		if (way_pack(price_variant_way(earlier)) == way_pack(way))
			return;
	if (!!way.tier + !!way.speed + !!way.place > 1)
		return;
	text_string(added, added->size ? ", " : "");
	if (way.tier)
		text_format(added, "the %s tier", variant->tier.text);
	else
		text_format(added, way.speed ? "the speed %s" : "the place %s",
			way.speed ? variant->speed.text : variant->place.text);
}

/* The written variant that takes the place of the catalog's for a way, or NULL. One by date or hour alone takes all. */
static const struct price_variant *written_for(const struct price_settings *written, struct way way)
{
	const struct price_variant *found = NULL;

	for (unsigned i = 0; i < written->variant_count; i++) {
		const struct price_variant *own = &written->variants[i];
		const struct way named = price_variant_way(own);
		bool is_always = !own->since_s && own->hours.from_minute == own->hours.until_minute;

		if (!way_pack(named) || !way_pack(way) || (is_always && way_pack(named) == way_pack(way)))
			return own;
		if (is_always && way_is_part_of(named, way))
			found = own;
	}
	return found;
}

/* Adds the catalog's combination of which `own` names only a part: that price, with the catalog's ratio for the rest.
 */
static void add_combination(struct price_settings *price, const struct price_variant *own,
	const struct price_settings *catalog, const struct price_variant *listed)
{
	const struct way named = price_variant_way(own), way = price_variant_way(listed);
	int64_t part_pusd = price_beside(catalog, named, listed)->input_pusd;
	struct price_variant *variant = &price->variants[price->variant_count];
	struct price_factors factors = {.pieces = WHOLE_FACTOR};

	if (!way_pack(named) || !way_is_part_of(named, way) || way_pack(named) == way_pack(way) || part_pusd <= 0)
		return;
	factors.tokens = (int64_t)((__int128)listed->price.input_pusd * WHOLE_FACTOR / part_pusd);
	*variant = *listed;
	variant->price = rates_scale(&own->price, factors, NULL); /* a variant's price has no variants to copy */
	price->variant_count++;
}

/* The written rates hold on every day. What was filled in follows the catalog's changes, and so do its other ways. */
static void take_variants(struct price_settings *price, const struct price_settings *written,
	const struct config_node *node, const struct price_settings *catalog, bool is_free, struct text *added)
{
	struct text nowhere = {.full = true};

	for (unsigned i = 0; i < catalog->variant_count; i++) {
		const struct price_variant *listed = &catalog->variants[i];
		const struct way way = price_variant_way(listed);
		const struct price_settings *standard =
			way_pack(way) ? price_beside(catalog, (struct way){0}, listed) : &listed->price;
		const struct price_variant *own = written_for(written, way);
		struct price_variant *variant = &price->variants[price->variant_count];

		if (own) {
			add_combination(price, own, catalog, listed);
			continue;
		}
		price->variant_count++;
		*variant = *listed;
		variant->price = *written;
		variant->price.variant_count = 0;
		fill(&variant->price, node, standard, is_free, &nowhere);
		if (!way_pack(way))
			continue;
		variant->price = at_tier(&variant->price, standard, &listed->price);
		name_way(price, variant, added);
	}
	for (unsigned i = 0; i < written->variant_count; i++) /* the last of equals decides */
		price->variants[price->variant_count++] = written->variants[i];
}

static struct price_settings complete_from_catalog(const struct price_settings *written, const struct config_node *node,
	const struct price_settings *listed, struct price_factors factors, struct config_memory *memory,
	struct text *added)
{
	bool is_free = !factors.tokens; /* rates of 0 have no ratios, so those of the list are taken */
	const struct price_settings catalog = is_free ? *listed : rates_scale(listed, factors, memory);
	const struct config_node *rates = config_member(node, "price");
	struct price_settings price = *written;

	if (!catalog.known || rates_are_by_the_piece(rates))
		return price;
	fill(&price, rates, &catalog, is_free, added);
	price.flex_as_batch = catalog.flex_as_batch && !written_for(written, (struct way){.tier = WAY_TIER_FLEX});
	if (!catalog.variant_count)
		return price;
	price.variants = config_alloc(memory, catalog.variant_count + written->variant_count, sizeof(*price.variants));
	price.variant_count = 0;
	if (price.variants)
		take_variants(&price, written, rates, &catalog, is_free, added);
	return price;
}

/* Fills each written variant from the rates that would apply without it. `list` is their YAML. */
static void fill_variants(
	struct price_settings *written, const struct config_node *list, const struct price_settings *without)
{
	const struct config_entry *entry = list && list->kind == CONFIG_LIST ? list->first : NULL;
	struct text nowhere = {.full = true};

	for (unsigned i = 0; entry && i < written->variant_count; i++, entry = entry->next) {
		struct price_variant *variant = &written->variants[i];
		const struct config_node *rates = config_member(entry->value, "price");

		if (!rates_are_by_the_piece(rates))
			fill(&variant->price, rates, price_beside(without, price_variant_way(variant), variant), false,
				&nowhere);
	}
}

struct price_settings rates_complete(const struct price_settings *written, const struct config_node *node,
	const struct price_settings *listed, struct price_factors factors, struct config_memory *memory,
	struct text *added)
{
	struct price_settings own = *written, without;
	struct text nowhere = {.full = true};

	if (written->variant_count) {
		own.variant_count = 0;
		without = complete_from_catalog(&own, node, listed, factors, memory, &nowhere);
		copy_variants(&own, written, memory);
		fill_variants(&own, config_member(node, "price_variants"), &without);
	}
	return complete_from_catalog(&own, node, listed, factors, memory, added);
}

/* Whether a 0 in this rate would leave the charge to another rate, or to a usual fee. */
static bool falls_back(const struct price_settings *price, struct rate rate)
{
	size_t offset = rate.field->offset;

	if (offset == offsetof(struct price_settings, per_search_nusd))
		return price->output_pusd > 0;
	return rate_is_for_tokens(rate) && !rate.field->present_at && (price->input_pusd || price->output_pusd) &&
	       offset != offsetof(struct price_settings, input_pusd) &&
	       offset != offsetof(struct price_settings, output_pusd);
}

static void keep_zeros(struct price_settings *price, const struct config_node *rates)
{
	for (struct rate rate = {0}; rate_next(&rate);)
		if (rate_is_written(rates, rate) && !get(price, rate) && falls_back(price, rate))
			set(price, rate, RATE_FREE, true);
}

/* The written variants are the last ones. */
void rates_keep_zeros(struct price_settings *price, const struct config_node *node)
{
	const struct config_node *list = config_member(node, "price_variants");
	const struct config_entry *entry = list && list->kind == CONFIG_LIST ? list->first : NULL;

	keep_zeros(price, config_member(node, "price"));
	for (unsigned i = 0; i < price->variant_count; i++) {
		keep_zeros(&price->variants[i].price, config_member(node, "price"));
		if (entry && i + list->count >= price->variant_count) {
			keep_zeros(&price->variants[i].price, config_member(entry->value, "price"));
			entry = entry->next;
		}
	}
}

void rates_add_batch(struct price_settings *price, const struct price_settings *listed, struct config_memory *memory)
{
	const struct price_variant always = {.tier = {"batch", WAY_TIER_BATCH}, .price = *price};
	const struct price_settings *batch = price_beside(listed, price_variant_way(&always), &always);
	struct price_variant *variant = batch == listed ? NULL : config_alloc(memory, 1, sizeof(*variant));

	if (!variant)
		return;
	*variant = always;
	for (struct rate rate = {0}; rate_next(&rate);) {
		if (!rate_is_stated(price, rate))
			continue;
		if (rate_is_stated(listed, rate) && rate_is_stated(batch, rate))
			set(&variant->price, rate, in_ratio(price, rate, get(batch, rate), get(listed, rate)), true);
		else if (rate_is_for_tokens(rate))
			set(&variant->price, rate, in_ratio(price, rate, batch->input_pusd, listed->input_pusd), true);
	}
	price->variants = variant;
	price->variant_count = 1;
}

/* ---- one model at several providers ---- */

static void borrow_long_writes(struct price_settings *price, const struct price_settings *other)
{
	for (struct rate rate = {0}; price->has_cache_write && rate_next(&rate);)
		if (slice_starts_with(slice_of_string(rate.field->name), SLICE("cache_write_")) &&
			rate_is_stated(other, rate) && !rate_is_stated(price, rate))
			set(price, rate, in_ratio(other, rate, price->input_pusd, other->input_pusd), true);
}

static bool has_way(const struct price_settings *price, struct way way)
{
	for (unsigned i = 0; i < price->variant_count; i++)
		if (way_pack(price_variant_way(&price->variants[i])) == way_pack(way))
			return true;
	return !way_pack(way);
}

/* Gives the price an empty list of variants. False: it needs none, or memory is out. */
static bool make_room(struct price_settings *price, unsigned count, struct config_memory *memory)
{
	price->variants = count ? config_alloc(memory, count, sizeof(*price->variants)) : NULL;
	price->variant_count = 0;
	return price->variants != NULL;
}

void rates_borrow(struct price_settings *price, const struct price_settings *other, struct config_memory *memory)
{
	struct price_settings own;

	price->flex_as_batch |= other->flex_as_batch;
	borrow_long_writes(price, other);
	own = *price;
	if (!make_room(price, own.variant_count + other->variant_count, memory))
		return;
	for (unsigned i = 0; i < own.variant_count; i++) {
		borrow_long_writes(&own.variants[i].price, other);
		price->variants[price->variant_count++] = own.variants[i];
	}
	for (unsigned i = 0; i < other->variant_count; i++) {
		struct price_variant variant = other->variants[i];
		struct price_settings standard = *price_beside(&own, (struct way){0}, &variant);
		int64_t other_pusd = price_beside(other, (struct way){0}, &variant)->input_pusd;
		struct price_factors factors = {.pieces = WHOLE_FACTOR};

		if (has_way(&own, price_variant_way(&variant)) || other_pusd <= 0)
			continue;
		factors.tokens = (int64_t)((__int128)variant.price.input_pusd * WHOLE_FACTOR / other_pusd);
		standard.variant_count = 0;
		variant.price = rates_scale(&standard, factors, memory);
		price->variants[price->variant_count++] = variant;
	}
}

static void raise_rates(struct price_settings *price, const struct price_settings *other)
{
	if (other->above_tokens && (!price->above_tokens || other->above_tokens < price->above_tokens))
		price->above_tokens = other->above_tokens;
	price->has_above |= other->has_above;
	price->min_audio_s = MAX(price->min_audio_s, other->min_audio_s);
	for (struct rate rate = {0}; rate_next(&rate);)
		if (get(other, rate) > get(price, rate))
			set(price, rate, get(other, rate), true);
}

/* A reservation also covers each part of its way, so only the rates of the same way matter here. */
static void raise_variant(struct price_variant *variant, const struct price_settings *price)
{
	const uint64_t way = way_pack(price_variant_way(variant));

	if (!way)
		raise_rates(&variant->price, price);
	for (unsigned i = 0; i < price->variant_count; i++)
		if (way_pack(price_variant_way(&price->variants[i])) == way &&
			price->variants[i].since_s <= variant->since_s)
			raise_rates(&variant->price, &price->variants[i].price);
}

/* Keeps one variant for each way and first day, for all hours. The last that applies decides, so they go by date. */
static void insert_variant(struct price_settings *price, struct price_variant variant)
{
	unsigned at = 0;

	for (; at < price->variant_count && price->variants[at].since_s <= variant.since_s; at++)
		if (price->variants[at].since_s == variant.since_s &&
			way_pack(price_variant_way(&price->variants[at])) == way_pack(price_variant_way(&variant)))
			return;
	memmove(price->variants + at + 1, price->variants + at, (price->variant_count - at) * sizeof(variant));
	variant.hours = (struct daily_hours){0};
	price->variants[at] = variant;
	price->variant_count++;
}

struct price_settings rates_cover(
	const struct price_settings *one, const struct price_settings *other, struct config_memory *memory)
{
	struct price_settings price = *one;

	raise_rates(&price, other);
	if (!make_room(&price, one->variant_count + other->variant_count, memory))
		return price;
	for (unsigned i = 0; i < one->variant_count; i++)
		insert_variant(&price, one->variants[i]);
	for (unsigned i = 0; i < other->variant_count; i++)
		insert_variant(&price, other->variants[i]);
	for (unsigned i = 0; i < price.variant_count; i++) {
		raise_variant(&price.variants[i], one);
		raise_variant(&price.variants[i], other);
	}
	return price;
}
