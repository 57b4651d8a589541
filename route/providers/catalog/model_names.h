/* How the names of providers and models find their rows in the catalog. Pure. */
#ifndef ROUTE_PROVIDERS_CATALOG_MODEL_NAMES_H
#define ROUTE_PROVIDERS_CATALOG_MODEL_NAMES_H

#include "core/slice.h"
#include "route/types/provider.h"

enum { MODEL_NAME_BYTES_MAX = 256, MODEL_SPELLINGS_MAX = 9 };

/* The ways to write one model's name, the most exact first. */
struct model_spellings {
	unsigned count;
	char list[MODEL_SPELLINGS_MAX][MODEL_NAME_BYTES_MAX + 1];
};

/* A name that is too long has no spellings. */
void model_spellings_of(const char *name, struct model_spellings *spellings);

/* Returns the name without a date or "-latest" at its end. */
struct slice model_name_without_date(struct slice name);

/*
 * `patterns` are shell patterns with spaces between them, in which case does not matter. The first that matches
 * decides, and one that begins with "!" excludes the name.
 */
bool model_patterns_match(const char *patterns, const char *name);

/* False for a name that finds a price in the catalog, but that this provider cannot have. */
bool model_name_is_callable(const struct provider_settings *provider, struct slice name);

/* Whether a server of one's own passes the calls of this model on to its maker's cloud, which bills them. */
bool model_name_is_remote(const struct provider_settings *provider, const char *name);

/* Whether the pattern matches only itself. */
bool model_pattern_is_name(struct slice pattern);

/* The catalog's name of the provider: by its host where that is a well-known one, otherwise its kind's. */
const char *catalog_provider_of(const struct provider_settings *provider);

/* Whether it keeps data in a region, by its location, its host or `regional_pricing`. Some models cost more there. */
bool catalog_provider_is_regional(const struct provider_settings *provider);

#endif
