/* Reads the stored update of prices (route/providers/catalog/price_update.h) into a catalog. */
#ifndef ROUTE_SETTINGS_PRICE_UPDATE_H
#define ROUTE_SETTINGS_PRICE_UPDATE_H

#include "route/providers/catalog/price_update.h"

#include <limits.h>

/* Returns `path`, which is "" if `data_dir` is NULL or too long. */
const char *price_update_path(const char *data_dir, char path[static PATH_MAX]);

/*
 * Returns `catalog` with the update at `path`, if there is one. An unreadable update is skipped with a warning: it is
 * not the operator's file, and the gateway must run for it to be replaced. NULL: out of memory.
 */
const struct catalog_source *settings_add_price_update(const struct catalog_source *catalog, const char *path,
	struct config_memory *memory, struct config_report *warnings);

#endif
