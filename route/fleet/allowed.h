/* What a key may call, and the routing settings that hold for it: its own, its workspace's and the gateway's. */
#ifndef ROUTE_ALLOWED_H
#define ROUTE_ALLOWED_H

#include "core/glob.h"
#include "core/slice.h"
#include "route/settings/settings.h"

bool key_allows_model(const struct key_settings *key, struct slice model_id); /* by `models` and preferences */
bool key_allows_endpoint(const struct key_settings *key, struct slice name);  /* project/slug */

/* Here and below, `workspace` is the key's, or NULL. */
bool workspace_allows_model(const struct workspace_settings *workspace, struct slice model_id);
bool key_allows_provider(const struct workspace_settings *workspace, const struct key_settings *key, const char *name);
bool workspace_allows_provider(const struct workspace_settings *workspace, const struct provider_settings *provider);

/* What routing.allowed_* and routing.blocked_* leave in use; models by globs, providers by name. */
bool routing_allows_model(const struct settings *settings, struct slice model_id);
bool routing_allows_provider(const struct settings *settings, const char *name);

/* Whether no list of the key, its workspace or the gateway could keep it from a model. */
bool lists_allow_every_model(
	const struct settings *settings, const struct workspace_settings *workspace, const struct key_settings *key);

static inline bool key_has_preferences(const struct workspace_settings *workspace, const struct key_settings *key)
{
	return key->routing.given || (workspace && workspace->routing.given);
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

/* Whether it is switched on, and its `models` have this one. */
bool credential_serves(const struct credential_settings *credential, const struct model_settings *model,
	const struct deployment_settings *deployment);

#endif
