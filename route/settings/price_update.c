#include "route/settings/price_update.h"

#include "route/settings/catalog.h"

#include <stdio.h>
#include <unistd.h>

#define REMEDY "run `tollgate catalog update` or `tollgate catalog reset`"

const char *price_update_path(const char *data_dir, char path[static PATH_MAX])
{
	if (!data_dir || snprintf(path, PATH_MAX, "%s/" PRICE_UPDATE_FILE, data_dir) >= PATH_MAX)
		*path = '\0';
	return path;
}

static void keep_first(void *context, unsigned line, unsigned, const char *message)
{
	char *first = context;

	if (!*first && line)
		snprintf(first, CONFIG_COMPLAINT_BYTES, "line %u: %.200s", line, message);
	else if (!*first)
		snprintf(first, CONFIG_COMPLAINT_BYTES, "%.200s", message);
}

const struct catalog_source *settings_add_price_update(const struct catalog_source *catalog, const char *path,
	struct config_memory *memory, struct config_report *warnings)
{
	char error[CONFIG_COMPLAINT_BYTES] = "";
	const struct catalog_source *update;

	if (access(path, F_OK) < 0)
		return catalog;
	update = settings_catalog_load(path, memory, keep_first, error);
	if (!update) {
		config_complain(warnings, 0, 0, "the prices in %.150s are not used (%s): " REMEDY, path, error);
		return catalog;
	}
	if (price_update_is_outdated(update))
		config_complain(warnings, 0, 0,
			"the built-in prices (%s) are newer than the update (%.100s), and win: " REMEDY,
			catalog_built_in_prices()->name, update->name);
	return catalog_with_update(catalog, update, memory);
}
