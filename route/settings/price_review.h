/* Refuses prices that would make tokens free by omission. Warns of doubtful prices, and of idle entries in a catalog
 * file. */
#ifndef ROUTE_SETTINGS_PRICE_REVIEW_H
#define ROUTE_SETTINGS_PRICE_REVIEW_H

#include "route/settings/catalog.h"
#include "route/settings/models.h"

/* Reviews the prices that the model and its deployments have written, before they are completed. One that leaves
 * tokens unpriced loads only from a cluster's stored configuration, and is marked incomplete. */
void price_review_model(struct settings_load *load, struct model_settings *model, const struct config_node *node,
	const struct deployment_listing *listings);

/* Call before the wildcard becomes models. A provider's list may change, and must then not make the file invalid. */
void price_review_wildcard(
	struct settings_load *load, const struct model_settings *model, const struct config_node *node);

/* Reviews `catalog.file`, which is the first source of `catalog`, once the wildcards have become models. */
void price_review_file(struct settings_load *load, const struct catalog_source *catalog);

#endif
