/* Reads the stored update of prices (route/providers/catalog/price_update.h) into a catalog. */
#ifndef ROUTE_SETTINGS_PRICE_UPDATE_H
#define ROUTE_SETTINGS_PRICE_UPDATE_H

#include "route/providers/catalog/price_update.h"

#include <limits.h>

/* "" where `data_dir` is NULL or too long. Returns `path`. */
const char *price_update_path(const char *data_dir, char path[static PATH_MAX]);

/*
 * `catalog` with the update at `path`, if one is there. An update that cannot be read is left out with a warning: it is
 * not the operator's file, and the gateway has to run for it to be replaced. NULL when memory is out.
 */
const struct catalog_source *settings_add_price_update(const struct catalog_source *catalog, const char *path,
	struct config_memory *memory, struct config_report *warnings);

#endif
