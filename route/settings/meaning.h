/*
 * What a configuration means, as hashes that the nodes of a cluster compare. They are taken from the structs, so
 * layout, defaults and the order of providers and models do not count. Secrets, the models that providers list and the
 * built-in catalog are left out.
 */
#ifndef ROUTE_SETTINGS_MEANING_H
#define ROUTE_SETTINGS_MEANING_H

#include <stdint.h>

struct catalog_source;
struct settings;
struct settings_load;

enum meaning_part { MEANING_PROVIDERS, MEANING_MODELS, MEANING_PRICES, MEANING_PARTS };

struct settings_meaning {
	uint64_t of[MEANING_PARTS];
	uint64_t tables; /* of the settings that this release has; the others compare only where it is equal */
	bool estimates;  /* `reservations`, which compares between all releases */
};

/* Call once the deployments are derived, and before wildcards are expanded. */
struct settings_meaning settings_meaning_make(const struct settings_load *load, const struct catalog_source *catalog);

/* `settings` must come from settings_load() or settings_parse(). Zeros without cluster.enabled. */
const struct settings_meaning *settings_meaning(const struct settings *settings);

#endif
