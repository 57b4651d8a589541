/*
 * The prices that `tollgate catalog update` stores: a catalog file whose `source` ends in the day of its data. They
 * take the place of the built-in prices unless those are newer, and what only the older of the two has still holds.
 */
#ifndef ROUTE_PROVIDERS_CATALOG_PRICE_UPDATE_H
#define ROUTE_PROVIDERS_CATALOG_PRICE_UPDATE_H

#include "route/providers/catalog/model_catalog.h"

#define PRICE_UPDATE_FILE "prices.yaml" /* in data_dir */
#define PRICE_SOURCE "genai-prices"     /* how the name of the built-in prices begins */

const struct catalog_source *catalog_built_in_prices(void);

/* The YYYY-MM-DD at the end of its name; NULL: it has none. */
const char *catalog_source_day(const struct catalog_source *source);

/* An update without a day counts as outdated. */
bool price_update_is_outdated(const struct catalog_source *update);

/* Adds the update to `catalog`, which has the built-in sources. NULL: out of memory. */
const struct catalog_source *catalog_with_update(
	const struct catalog_source *catalog, const struct catalog_source *update, struct config_memory *memory);

#endif
