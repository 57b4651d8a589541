/*
 * What a configuration means, as hashes that the nodes of a cluster compare. They are taken from the structs, so
 * layout, defaults and the order of providers and models do not count. Secrets, the models that providers list and the
 * built-in catalog are left out.
 *
 * Structs differ between releases, so all shared sections are also hashed as they are written, with their variables
 * filled in. There, layout, the order of a map or of a section's list, and the providers' secrets do not count.
 */
#ifndef ROUTE_SETTINGS_MEANING_H
#define ROUTE_SETTINGS_MEANING_H

#include "core/slice.h"

#include <stdint.h>

struct catalog_source;
struct settings;
struct settings_load;

enum meaning_part { MEANING_PROVIDERS, MEANING_MODELS, MEANING_PRICES, MEANING_PARTS };
enum written_part { WRITTEN_MODELS /* with providers and prices */, WRITTEN_KEYS, WRITTEN_OTHERS, WRITTEN_PARTS };

struct settings_meaning {
	uint64_t of[MEANING_PARTS];
	uint64_t tables; /* of the settings that this release has; `of` compares only where it is equal */
	bool estimates;  /* `reservations`, which compares between all releases */
	uint64_t written[WRITTEN_PARTS]; /* 0: it is not compared */
};

/* Whether a section stays each node's own, and is neither shared nor compared. */
bool settings_section_is_own(struct slice section);

/* Call once the deployments are derived, and before wildcards are expanded. */
struct settings_meaning settings_meaning_make(const struct settings_load *load, const struct catalog_source *catalog);

/* `settings` must come from settings_load() or settings_parse(). Zeros without cluster.enabled. */
const struct settings_meaning *settings_meaning(const struct settings *settings);

#endif
