/* Warnings of prices that cannot be meant, and of entries in a catalog file that match nothing. */
#ifndef ROUTE_SETTINGS_PRICE_REVIEW_H
#define ROUTE_SETTINGS_PRICE_REVIEW_H

#include "route/settings/catalog.h"
#include "route/settings/load.h"

/* Reviews the price that the model has written, before it is completed. `facts` are the catalog's for that model. */
void price_review_model(struct settings_load *load, const struct model_settings *model, const struct config_node *node,
	const struct catalog_model *facts);

/* Reviews `catalog.file`, which is the first source of `catalog`, once the wildcards have become models. */
void price_review_file(struct settings_load *load, const struct catalog_source *catalog);

#endif
