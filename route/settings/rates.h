/* Arithmetic over all the rates of a price: a provider's discount and surcharge, and what a written price leaves out.
 */
#ifndef ROUTE_SETTINGS_RATES_H
#define ROUTE_SETTINGS_RATES_H

#include "core/schema.h"
#include "core/text.h"
#include "route/settings/settings.h"

/* A rate of a price, as the configuration names it. Zeroed, it stands before the first. */
struct rate {
	const struct schema_field *field;
	bool above; /* it is a member of `above` */
};

/* False: there is no more. */
bool rate_next(struct rate *rate);

bool rate_is_for_tokens(struct rate rate);

/* Whether the price states this rate, as opposed to falling back on another. */
bool rate_is_stated(const struct price_settings *price, struct rate rate);

/* Whether the YAML of a price has this rate. */
bool rate_is_written(const struct config_node *price, struct rate rate);

/* In the configuration's unit: nano-USD for a million tokens, or for a piece. */
int64_t rate_nusd(const struct price_settings *price, struct rate rate);

/* Appends a name such as above.input. */
void rate_print_name(struct rate rate, struct text *text);

/* Whether this YAML prices images, minutes or the like, and no tokens. A rate for tokens would take its place. */
bool rates_are_by_the_piece(const struct config_node *price);

/* Whether any standard rate of `price` is higher than that of `other`. */
bool rates_exceed(const struct price_settings *price, const struct price_settings *other);

/* What a provider charges, in hundred-millionths of the catalog's rates. A surcharge is on tokens only. */
struct price_factors {
	int64_t tokens, pieces;
};

struct price_factors price_factors_of(const struct provider_settings *provider, uint32_t surcharge_percent);

bool price_factors_are_whole(struct price_factors factors);

/* Whether the provider charges anything but list prices. */
bool provider_adjusts_prices(const struct provider_settings *provider);

/* The variants of the result lie in `memory` if they differ. */
struct price_settings rates_scale(
	const struct price_settings *price, struct price_factors factors, struct config_memory *memory);

/*
 * The price that the model `node` has written, with the rates that only the catalog's price `listed` has, at a
 * provider's `factors`. Neither price has been through settings_derive_price(). The variants of the result lie in
 * `memory`. What was added is appended to `added`. A written variant gets what it leaves out from that price.
 */
struct price_settings rates_complete(const struct price_settings *written, const struct config_node *node,
	const struct price_settings *listed, struct price_factors factors, struct config_memory *memory,
	struct text *added);

/*
 * For many rates, 0 means that another one applies. This makes those free that the model `node` has written as 0.
 * `price` is the result of rates_complete(), and has been through settings_derive_price().
 */
void rates_keep_zeros(struct price_settings *price, const struct config_node *node);

/* Google does not halve every rate. This gives a price without variants one for batches, in the ratios of `listed`. */
void rates_add_batch(struct price_settings *price, const struct price_settings *listed, struct config_memory *memory);

/*
 * Adds the tiers, speeds, places and longer cache writes that only `other` has, in the ratios of `other`. Neither price
 * has been through settings_derive_price(), and the variants of `price` must be its own.
 */
void rates_borrow(struct price_settings *price, const struct price_settings *other, struct config_memory *memory);

/* A price whose reservations cover a call at either of these two. Its variants lie in `memory`. */
struct price_settings rates_cover(
	const struct price_settings *one, const struct price_settings *other, struct config_memory *memory);

#endif
