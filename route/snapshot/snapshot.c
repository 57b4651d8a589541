/* See snapshot.h. */
#include "route/snapshot/snapshot.h"

#include "core/kconfig.h"
#include "route/endpoints/endpoint_table.h"
#include "route/snapshot/snapshot_tls.h"

#include <stdio.h>
#include <stdlib.h>

static void free_own(struct gateway_config *config)
{
	fleet_view_free(config->fleet);
	if (config->catalog)
		catalog_free(config->catalog);
	if (CONFIG(TLS))
		snapshot_tls_free(config->tls);
}

static void destroy(struct settings_ref *ref)
{
	struct gateway_config *c = gateway_config_of(ref);

	if (!c->base)
		free_own(c);
	else if (c->fleet != c->base->fleet)
		fleet_view_free(c->fleet);
	if (c->keys)
		key_index_free(c->keys);
	endpoint_table_free(c->endpoints);
	free(c->limits);
	c->settings_free(c->settings);
	gateway_config_give(&c->base);
	free(c);
}

struct gateway_config *gateway_config_make(
	struct settings *settings, struct fleet *fleet, const struct tls_tickets *tickets, char *why, size_t why_bytes)
{
	struct gateway_config *config = calloc(1, sizeof(*config));

	snprintf(why, why_bytes, "out of memory");
	if (!config) {
		settings_free(settings);
		return NULL;
	}
	config->settings = settings;
	config->settings_free = settings_free;
	config->ref = (struct settings_ref){settings, destroy, 1};
	config->keys = key_index_make(settings);
	config->endpoints = endpoint_table_make(settings);
	config->catalog = catalog_make(settings);
	config->fleet = fleet_view_make(fleet, settings);
	if (!config->keys || !config->endpoints || !config->catalog || !config->fleet ||
		(CONFIG(TLS) && snapshot_tls_make(&config->tls, settings, tickets, why, why_bytes) < 0))
		gateway_config_give(&config);
	return config;
}

struct gateway_config *gateway_config_make_over(struct gateway_config *base, struct fleet *fleet,
	struct settings *settings, void (*settings_free_over)(struct settings *settings))
{
	struct gateway_config *config = calloc(1, sizeof(*config));
	bool own_fleet = settings->providers != base->settings->providers;

	if (!config) {
		settings_free_over(settings);
		return NULL;
	}
	*config = (struct gateway_config){.settings = settings,
		.settings_free = settings_free_over,
		.base = gateway_config_borrow(base),
		.ref = {settings, destroy, 1},
		.keys = key_index_make(settings),
		.endpoints = endpoint_table_make(settings),
		.catalog = base->catalog,
		.fleet = own_fleet ? fleet_view_make(fleet, settings) : base->fleet,
		.tls = base->tls};
	if (!config->keys || !config->endpoints || !config->fleet)
		gateway_config_give(&config);
	return config;
}

struct gateway_config *gateway_config_borrow(struct gateway_config *config)
{
	settings_ref_borrow(&config->ref);
	return config;
}

void gateway_config_give(struct gateway_config **config)
{
	struct settings_ref *ref = *config ? &(*config)->ref : NULL;

	*config = NULL;
	settings_ref_give(&ref);
}
