/* Derives the configured models' deployments, expands wildcards, and fills in what the catalog knows. */
#ifndef ROUTE_SETTINGS_MODELS_H
#define ROUTE_SETTINGS_MODELS_H

#include "route/providers/catalog/model_catalog.h"
#include "route/settings/load.h"
#include "route/settings/rates.h"

/* `context_window` is 0 if the provider does not report it. */
typedef void model_lister_visit(void *context, struct slice name, uint32_t context_window);

/* What a running gateway knows of models beyond its configuration. */
struct model_lister {
	/* Asks a provider, which may block, and reports its own failures. `credential` is NULL if there is none. */
	void (*list)(struct model_lister *lister, const struct provider_settings *provider,
		const struct credential_settings *credential, model_lister_visit *visit, void *context);
	const char *price_update; /* the path of the stored update; "": there is none; NULL: the one in data_dir */
	const char *data_dir;     /* for list(): that of the settings which are being loaded; else NULL */
};

/* Call after the providers are derived. This also runs after validation errors, so any string may be missing. */
void settings_derive_models(struct settings_load *load);

/* Replaces each wildcard with its models, in the settings and in the tree, where they all have the wildcard's node. */
void settings_expand_wildcards(struct settings_load *load, const struct catalog_source *catalog);

/* Fills in the rates that a price leaves out. */
void settings_derive_price(struct price_settings *price);

/* What the catalog says of one deployment's price. */
struct deployment_listing {
	struct price_settings price; /* the first deployment's, unless `is_listed` */
	struct price_factors factors;
	bool is_listed;
	bool differs;                   /* it has another entry than the first deployment, and both have a price */
	const struct config_node *node; /* of the deployment; NULL: the model has the short form */
};

/* Gives the model and its deployments their prices. `listings` has one item for each deployment, and at least one. */
void settings_price_model(struct settings_load *load, struct model_settings *model, const struct config_node *node,
	const struct deployment_listing *listings);

/* Makes the settings' price_lists, once every deployment has its catalog provider. */
void settings_list_prices(struct settings_load *load, const struct catalog_source *catalog);

/* The catalog's prices under that name, as the provider charges them. NULL: they were not listed. */
const struct price_list *settings_price_list(
	const struct settings *settings, const char *catalog_provider, const struct provider_settings *provider);

/* NULL: no provider has the name that the deployment gives. */
const struct provider_settings *settings_provider_of(
	const struct settings *settings, const struct deployment_settings *deployment);

static inline bool is_wildcard(const char *name)
{
	return slice_ends_with(slice_of_string(name), SLICE("*"));
}

#endif
