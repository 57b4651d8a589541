/* See failover.h. */
#include "route/fleet/failover.h"

#include "route/catalog/model_names.h"
#include "route/fleet/allowed.h"
#include "route/fleet/catalog.h"
#include "route/settings/settings_catalog.h"

#include <stdlib.h>

static bool names_credential(
	const char *entry, const struct provider_settings *provider, const struct credential_settings *credential)
{
	struct slice rest = slice_of_string(entry);

	return credential && slice_equal(slice_cut(&rest, '/'), slice_of_string(provider->name)) &&
	       slice_equal(slice_cut(&rest, ':'), slice_of_string(credential->name));
}

bool failover_names(const char *entry, const struct fleet_option *option)
{
	const char *colon = strchr(entry, ':');

	return names_credential(entry, option->provider, option->credential) &&
	       (!colon || strcmp(colon + 1, option->deployment->upstream_model) == 0);
}

static const struct failover *find(const struct fleet_view *view, const char *entry, const struct model_settings *model)
{
	for (unsigned i = 0; i < view->failover_count; i++) {
		const struct failover *failover = &view->failovers[i];

		if (failover->replaces == model && strcmp(failover->entry, entry) == 0)
			return failover;
	}
	return NULL;
}

const struct fleet_option *failover_find(
	const struct fleet_view *view, const char *entry, const struct model_settings *model)
{
	const struct failover *failover = find(view, entry, model);

	return failover ? failover->option : NULL;
}

/* NULL: a reload has removed what a stored endpoint names. */
static const struct credential_settings *find_credential(
	const struct settings *settings, const char *entry, unsigned *provider_index)
{
	for (unsigned i = 0; i < settings->provider_count; i++) {
		const struct provider_settings *provider = &settings->providers[i];

		*provider_index = i;
		for (unsigned k = 0; k < provider->credential_count; k++)
			if (!provider->credentials[k].workspace &&
				names_credential(entry, provider, &provider->credentials[k]))
				return &provider->credentials[k];
	}
	return NULL;
}

/* Takes the model's deployment at this provider, of this upstream name unless that is NULL. False: it has none. */
static bool take_declared(
	struct failover *failover, const struct model_settings *model, unsigned provider, const char *upstream)
{
	for (unsigned i = 0; i < model->deployment_count; i++) {
		const struct deployment_settings *deployment = &model->deployments[i];

		if (deployment->provider != provider || (upstream && strcmp(upstream, deployment->upstream_model) != 0))
			continue;
		failover->model = model;
		failover->deployment = *deployment;
		return true;
	}
	return false;
}

/* Where memory is out, the model's traits stay unknown, and requests go to it as they were written. */
static struct deployment_settings from_catalog(const struct provider_settings *provider, char *upstream)
{
	enum { FACTS_BYTES_MAX = 1024 * 1024 };
	struct config_memory memory;
	struct config_report report;
	struct schema_walk walk = {.memory = &memory, .errors = &report, .warnings = &report};
	struct model_facts facts;

	config_memory_init(&memory, FACTS_BYTES_MAX);
	config_report_init(&report, &memory);
	settings_catalog_facts(&walk, catalog_built_in, catalog_provider_of(provider), upstream, &facts);
	config_memory_fini(&memory);
	return (struct deployment_settings){.upstream_model = upstream, .weight_milli = 1000, .traits = facts.traits};
}

/* A configured model that has the deployment knows its price best. False: the entry adds nothing. */
static bool resolve(const struct settings *settings, char *entry, struct failover *failover)
{
	const struct model_settings *replaces = failover->replaces;
	char *colon = strchr(entry, ':'), *upstream = colon ? colon + 1 : NULL;
	unsigned provider = 0;

	failover->credential = find_credential(settings, entry, &provider);
	if (!failover->credential)
		return false;
	if (replaces && take_declared(failover, replaces, provider, upstream))
		return failover->deployment.credential &&
		       strcmp(failover->deployment.credential, failover->credential->name) != 0;
	for (unsigned i = 0; upstream && i < settings->model_count; i++)
		if (take_declared(failover, &settings->models[i], provider, upstream))
			return true;
	if (!replaces)
		return false;
	failover->model = replaces;
	failover->deployment =
		upstream ? from_catalog(&settings->providers[provider], upstream) : replaces->deployments[0];
	failover->deployment.provider = provider;
	failover->deployment.provider_name = settings->providers[provider].name;
	return true;
}

static void add_entries(struct fleet_view *view, const struct strings *entries, const struct model_settings *model)
{
	for (unsigned i = 0; i < entries->count; i++) {
		struct failover failover = {.entry = entries->list[i], .replaces = model};

		if (!find(view, failover.entry, model) && resolve(view->settings, entries->list[i], &failover) &&
			credential_serves(failover.credential, failover.model, &failover.deployment))
			view->failovers[view->failover_count++] = failover;
	}
}

static void add_for_name(
	struct fleet_view *view, const struct catalog *catalog, const struct strings *entries, const char *name)
{
	if (name && entries->count)
		add_entries(view, entries, catalog_find(catalog, slice_of_string(name)));
}

static void add_endpoint(
	struct fleet_view *view, const struct catalog *catalog, const struct endpoint_settings *endpoint)
{
	add_for_name(view, catalog, &endpoint->failover,
		endpoint->model ? endpoint->model : view->settings->routing.default_model);
	for (unsigned i = 0; i < endpoint->rule_count; i++)
		add_for_name(view, catalog, &endpoint->failover, endpoint->rules[i].use_model);
}

static size_t failovers_max(const struct settings *settings)
{
	size_t count = 0;

	for (unsigned p = 0; p < settings->project_count; p++)
		for (unsigned e = 0; e < settings->projects[p].endpoint_count; e++) {
			const struct endpoint_settings *endpoint = &settings->projects[p].endpoints[e];

			count += (size_t)endpoint->failover.count * (1 + endpoint->rule_count);
		}
	return count;
}

bool failover_list(struct fleet_view *view)
{
	const struct settings *settings = view->settings;
	size_t most = failovers_max(settings);
	struct catalog *catalog;

	if (!most)
		return true;
	view->failovers = calloc(most, sizeof(*view->failovers));
	catalog = view->failovers ? catalog_make(settings) : NULL;
	if (!catalog)
		return false;
	for (unsigned p = 0; p < settings->project_count; p++)
		for (unsigned e = 0; e < settings->projects[p].endpoint_count; e++)
			add_endpoint(view, catalog, &settings->projects[p].endpoints[e]);
	catalog_free(catalog);
	return true;
}
