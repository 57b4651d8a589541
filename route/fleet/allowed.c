/* See allowed.h. */
#include "route/fleet/allowed.h"

static bool matches_any(const struct strings *patterns, struct slice text)
{
	for (unsigned i = 0; i < patterns->count; i++)
		if (glob_match(patterns->list[i], text))
			return true;
	return false;
}

static bool preferences_allow_model(const struct routing_preferences *routing, struct slice model_id)
{
	return (!routing->allowed_models.count || matches_any(&routing->allowed_models, model_id)) &&
	       !matches_any(&routing->blocked_models, model_id);
}

bool key_allows_model(const struct key_settings *key, struct slice model_id)
{
	if (key->routing.given && !preferences_allow_model(&key->routing, model_id))
		return false;
	return matches_any(&key->models, model_id);
}

bool workspace_allows_model(const struct workspace_settings *workspace, struct slice model_id)
{
	return !workspace || !workspace->routing.given || preferences_allow_model(&workspace->routing, model_id);
}

bool key_allows_endpoint(const struct key_settings *key, struct slice name)
{
	return matches_any(&key->endpoints, name);
}

bool routing_allows_model(const struct settings *settings, struct slice model_id)
{
	const struct routing_features *routing = &settings->routing.more;

	return (!routing->allowed_models.count || matches_any(&routing->allowed_models, model_id)) &&
	       !matches_any(&routing->blocked_models, model_id);
}

static bool is_among(const struct strings *names, const char *name)
{
	for (unsigned i = 0; i < names->count; i++)
		if (strcmp(names->list[i], name) == 0)
			return true;
	return false;
}

static bool lists_none(const struct strings *allowed, const struct strings *blocked)
{
	return !blocked->count && (!allowed->count || is_among(allowed, "*"));
}

bool lists_allow_every_model(
	const struct settings *settings, const struct workspace_settings *workspace, const struct key_settings *key)
{
	return is_among(&key->models, "*") && lists_none(&key->routing.allowed_models, &key->routing.blocked_models) &&
	       (!workspace || lists_none(&workspace->routing.allowed_models, &workspace->routing.blocked_models)) &&
	       lists_none(&settings->routing.more.allowed_models, &settings->routing.more.blocked_models);
}

bool routing_allows_provider(const struct settings *settings, const char *name)
{
	const struct routing_features *routing = &settings->routing.more;

	return (!routing->allowed_providers.count || is_among(&routing->allowed_providers, name)) &&
	       !is_among(&routing->blocked_providers, name);
}

static bool preferences_allow_provider(const struct routing_preferences *routing, const char *name)
{
	return (!routing->allowed_providers.count || is_among(&routing->allowed_providers, name)) &&
	       !is_among(&routing->blocked_providers, name);
}

bool key_allows_provider(const struct workspace_settings *workspace, const struct key_settings *key, const char *name)
{
	return preferences_allow_provider(&key->routing, name) &&
	       (!workspace || preferences_allow_provider(&workspace->routing, name));
}

bool workspace_allows_provider(const struct workspace_settings *workspace, const struct provider_settings *provider)
{
	if (!workspace)
		return true;
	if (workspace->residency && (!provider->region || strcmp(workspace->residency, provider->region) != 0))
		return false;
	return preferences_allow_provider(&workspace->routing, provider->name);
}

static void override(struct routing_defaults *defaults, const struct routing_preferences *own)
{
	if (own->default_model)
		defaults->model = own->default_model;
	if (own->default_priority >= 0)
		defaults->priority = (enum route_priority)own->default_priority;
	if (own->quality_threshold_milli >= 0)
		defaults->quality_threshold_milli = (uint32_t)own->quality_threshold_milli;
	if (own->max_latency_ms >= 0)
		defaults->max_latency_ms = (uint32_t)own->max_latency_ms;
	if (own->fallback_enabled >= 0)
		defaults->fallback_enabled = own->fallback_enabled;
	if (own->fallback_chain.count)
		defaults->fallback_chain = &own->fallback_chain;
}

struct routing_defaults routing_defaults(
	const struct settings *settings, const struct workspace_settings *workspace, const struct key_settings *key)
{
	const struct routing_settings *routing = &settings->routing;
	struct routing_defaults defaults = {.model = routing->default_model,
		.priority = routing->more.default_priority,
		.quality_threshold_milli = routing->more.quality_threshold_milli,
		.max_latency_ms = routing->more.max_latency_ms,
		.fallback_enabled = routing->fallback_enabled,
		.fallback_chain = &routing->fallback_chain};

	if (workspace && workspace->routing.given)
		override(&defaults, &workspace->routing);
	if (key->routing.given)
		override(&defaults, &key->routing);
	return defaults;
}

bool credential_serves(const struct credential_settings *credential, const struct model_settings *model,
	const struct deployment_settings *deployment)
{
	bool listed = credential->models.count == 0;

	for (unsigned i = 0; i < credential->models.count && !listed; i++)
		listed = glob_match(credential->models.list[i], slice_of_string(model->id)) ||
			 glob_match(credential->models.list[i], slice_of_string(deployment->upstream_model));
	return listed && !credential->disabled;
}
