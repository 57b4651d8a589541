/* What a key may call, and the routing settings that hold for it: its own and those above it. */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_ALLOWED_H
#define ROUTE_ROUTING_DEPLOYMENTS_ALLOWED_H

#include "core/glob.h"
#include "core/slice.h"
#include "route/settings/model_index.h"
#include "store/receipt.h"

/* Checks the `models` and the preferences of the key and its team. A list may use any of a model's names. */
bool key_allows_model(
	const struct model_index *index, const struct key_settings *key, const struct model_settings *model);
bool key_allows_endpoint(const struct key_settings *key, struct slice name); /* project/slug */

/*
 * Checks the lists of the gateway, the workspace and the key, if not NULL. `routing` must be the current one,
 * since a catalog outlives changes through the admin API. Below too, `workspace` may be NULL.
 */
bool lists_allow_model(const struct model_index *index, const struct routing_features *routing,
	const struct workspace_settings *workspace, const struct key_settings *key, const struct model_settings *model);

/* For a model that the lists allow: whether they leave this deployment of it. Only `workspace` may be NULL. */
bool lists_allow_deployment(const struct model_index *index, const struct routing_features *routing,
	const struct workspace_settings *workspace, const struct key_settings *key, const struct model_settings *model,
	const struct deployment_settings *deployment);

/* Reports each entry of a configuration that matches no model, at most 20. */
void lists_review(const struct settings *settings, void (*say)(void *context, const char *line), void *context);

/*
 * Whether a caller may use a provider: VERDICT_CHOSEN, VERDICT_NOT_ALLOWED by a list, or else VERDICT_RESIDENCY. Each
 * of the first three that is NULL restricts nothing.
 */
enum receipt_verdict provider_verdict(const struct routing_features *routing,
	const struct workspace_settings *workspace, const struct key_settings *key,
	const struct provider_settings *provider);

static inline bool provider_is_resident(const struct provider_settings *provider, const char *residency /* or NULL */)
{
	return !residency || (provider->region && strcmp(residency, provider->region) == 0);
}

/* Whether no list of the key, its workspace or the gateway could keep it from a model. */
bool lists_allow_every_model(
	const struct settings *settings, const struct workspace_settings *workspace, const struct key_settings *key);

static inline bool key_has_preferences(const struct workspace_settings *workspace, const struct key_settings *key)
{
	return key->routing.given || key_team_routing(key) || (workspace && workspace->routing.given);
}

/* The values that preferences can replace. */
struct routing_defaults {
	const char *model;
	enum route_priority priority;
	uint32_t quality_threshold_milli, max_latency_ms;
	bool fallback_enabled;
	const struct strings *fallback_chain;
};
struct routing_defaults routing_defaults(
	const struct settings *settings, const struct workspace_settings *workspace, const struct key_settings *key);

static inline const char *routing_default_model(
	const struct settings *settings, const struct workspace_settings *workspace, const struct key_settings *key)
{
	return routing_defaults(settings, workspace, key).model;
}

#endif
