#include "route/routing/deployments/allowed.h"

#include <stdio.h>

static bool passes_lists(const struct model_index *index, const struct strings *allowed, const struct strings *blocked,
	const struct model_settings *model)
{
	if (blocked->count && model_list_covers_all(index, blocked, model))
		return false;
	return !allowed->count || model_list_grants(index, allowed, model);
}

static inline bool preferences_allow_model(
	const struct model_index *index, const struct routing_preferences *routing, const struct model_settings *model)
{
	return !routing->given || passes_lists(index, &routing->allowed_models, &routing->blocked_models, model);
}

bool key_allows_model(
	const struct model_index *index, const struct key_settings *key, const struct model_settings *model)
{
	return preferences_allow_model(index, &key->routing, model) && model_list_grants(index, &key->models, model) &&
	       (!key->team_rules || (model_list_grants(index, &key->team_rules->models, model) &&
					    preferences_allow_model(index, &key->team_rules->routing, model)));
}

bool lists_allow_model(const struct model_index *index, const struct routing_features *routing,
	const struct workspace_settings *workspace, const struct key_settings *key, const struct model_settings *model)
{
	return (!key || key_allows_model(index, key, model)) &&
	       (!workspace || preferences_allow_model(index, &workspace->routing, model)) &&
	       (!routing || passes_lists(index, &routing->allowed_models, &routing->blocked_models, model));
}

bool lists_allow_deployment(const struct model_index *index, const struct routing_features *routing,
	const struct workspace_settings *workspace, const struct key_settings *key, const struct model_settings *model,
	const struct deployment_settings *deployment)
{
	const struct strings *const lists[] = {&routing->blocked_models, &key->routing.blocked_models,
		key->team_rules ? &key->team_rules->routing.blocked_models : NULL,
		workspace ? &workspace->routing.blocked_models : NULL};

	for (size_t i = 0; i < countof(lists); i++)
		if (lists[i] && lists[i]->count && model_list_covers(index, lists[i], model, deployment))
			return false;
	return true;
}

struct review {
	const struct model_index *index;
	void (*say)(void *context, const char *line);
	void *context;
	const char *owner_kind, *owner; /* of the lists that are being read */
	unsigned warnings;
};

static void review_entry(struct review *review, const char *field, const char *entry)
{
	enum { WARNINGS_MAX = 20 };
	char line[512];

	if (review->warnings == WARNINGS_MAX || !model_entry_is_idle(review->index, entry))
		return;
	snprintf(line, sizeof(line), "%s%.128s: \"%.256s\" in %s matches no model", review->owner_kind, review->owner,
		entry, field);
	review->say(review->context, line);
	review->warnings++;
}

static void review_list(struct review *review, const char *field, const struct strings *list)
{
	for (unsigned i = 0; i < list->count; i++)
		review_entry(review, field, list->list[i]);
}

static void review_bounds(struct review *review, const char *field, const struct budget_settings *budget)
{
	for (unsigned i = 0; i < budget->model_count; i++)
		review_entry(review, field, budget->models[i].match);
}

static void review_routing(struct review *review, const char *owner_kind, const char *owner,
	const struct strings *allowed, const struct strings *blocked)
{
	review->owner_kind = owner_kind;
	review->owner = owner;
	review_list(review, "allowed_models", allowed);
	review_list(review, "blocked_models", blocked);
}

void lists_review(const struct settings *settings, void (*say)(void *context, const char *line), void *context)
{
	const struct routing_features *routing = &settings->routing.more;
	struct review review = {.index = settings->model_index, .say = say, .context = context};

	review_routing(&review, "routing", "", &routing->allowed_models, &routing->blocked_models);
	for (unsigned i = 0; i < settings->workspace_count; i++) {
		const struct workspace_settings *own = &settings->workspaces[i];

		review_routing(
			&review, "workspace ", own->id, &own->routing.allowed_models, &own->routing.blocked_models);
		review_bounds(&review, "budget.models", &own->budget);
		review_bounds(&review, "users.budget.models", &own->users.budget);
	}
	for (unsigned i = 0; i < settings->team_count; i++) {
		const struct team_settings *own = &settings->teams[i];

		review_routing(&review, "team ", own->id, &own->routing.allowed_models, &own->routing.blocked_models);
		review_list(&review, "models", &own->models);
		review_bounds(&review, "budget.models", &own->budget);
		review_bounds(&review, "users.budget.models", &own->users.budget);
	}
	for (unsigned i = 0; i < settings->key_count; i++) {
		const struct key_settings *own = &settings->keys[i];

		review_routing(&review, "key ", own->name, &own->routing.allowed_models, &own->routing.blocked_models);
		review_list(&review, "models", &own->models);
		review_bounds(&review, "budget.models", &own->budget);
	}
}

bool key_allows_endpoint(const struct key_settings *key, struct slice name)
{
	return glob_match_any(&key->endpoints, name);
}

static bool lists_none(const struct strings *allowed, const struct strings *blocked)
{
	return !blocked->count && (!allowed->count || strings_contain(allowed, "*"));
}

bool lists_allow_every_model(
	const struct settings *settings, const struct workspace_settings *workspace, const struct key_settings *key)
{
	const struct team_settings *team = key->team_rules;

	return strings_contain(&key->models, "*") &&
	       (!team || (strings_contain(&team->models, "*") &&
				 lists_none(&team->routing.allowed_models, &team->routing.blocked_models))) &&
	       lists_none(&key->routing.allowed_models, &key->routing.blocked_models) &&
	       (!workspace || lists_none(&workspace->routing.allowed_models, &workspace->routing.blocked_models)) &&
	       lists_none(&settings->routing.more.allowed_models, &settings->routing.more.blocked_models);
}

static bool lists_admit(const struct strings *allowed, const struct strings *blocked, const char *name)
{
	return (!allowed->count || strings_contain(allowed, name)) && !strings_contain(blocked, name);
}

static bool preferences_allow_provider(const struct routing_preferences *routing, const char *name)
{
	return lists_admit(&routing->allowed_providers, &routing->blocked_providers, name);
}

enum receipt_verdict provider_verdict(const struct routing_features *routing,
	const struct workspace_settings *workspace, const struct key_settings *key,
	const struct provider_settings *provider)
{
	if ((routing && !lists_admit(&routing->allowed_providers, &routing->blocked_providers, provider->name)) ||
		(workspace && !preferences_allow_provider(&workspace->routing, provider->name)) ||
		(key && key->team_rules && !preferences_allow_provider(&key->team_rules->routing, provider->name)) ||
		(key && !preferences_allow_provider(&key->routing, provider->name)))
		return VERDICT_NOT_ALLOWED;
	return provider_is_resident(provider, workspace ? workspace->residency : NULL) ? VERDICT_CHOSEN
										       : VERDICT_RESIDENCY;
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
	if (key_team_routing(key))
		override(&defaults, key_team_routing(key));
	if (key->routing.given)
		override(&defaults, &key->routing);
	return defaults;
}
