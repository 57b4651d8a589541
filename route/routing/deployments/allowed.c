#include "route/routing/deployments/allowed.h"

#include "route/routing/deployments/long_list.h"

#include <stdio.h>

static bool matches_an_id(const struct model_index *index, const char *entry)
{
	const struct settings *settings = model_index_settings(index);

	for (unsigned i = 0; i < settings->model_count; i++)
		if (glob_match(entry, slice_of_string(settings->models[i].id)))
			return true;
	return false;
}

/*
 * A glob that matches ids means those alone, so no alias of another model widens it. Finding that out takes a pass over
 * the models, and a list that needs too many passes for one model does not allow it.
 */
static bool allows_by_other_name(
	const struct model_index *index, const struct strings *list, const struct model_settings *model)
{
	enum { PASSES_MAX = 8 };
	unsigned passes = 0;

	for (unsigned i = 0; i < list->count; i++) {
		const char *entry = list->list[i];

		if (!model_index_entry_reaches(index, entry, model))
			continue;
		if (!strpbrk(entry, "*?") || (passes++ < PASSES_MAX && !matches_an_id(index, entry)))
			return true;
	}
	return false;
}

static bool allows(const struct model_index *index, const struct strings *list, const struct model_settings *model)
{
	if (list->compiled && long_list_can_judge(index, model))
		return long_list_has(index, list, LIST_ALLOWS, model);
	return glob_match_any(list, slice_of_string(model->id)) || allows_by_other_name(index, list, model);
}

bool list_entry_covers(const struct model_index *index, const char *entry, const struct model_settings *model)
{
	return glob_match(entry, slice_of_string(model->id)) || model_index_entry_covers(index, entry, model);
}

static bool blocks(const struct model_index *index, const struct strings *list, const struct model_settings *model)
{
	if (list->compiled && long_list_can_judge(index, model))
		return long_list_has(index, list, LIST_BLOCKS, model);
	for (unsigned i = 0; i < list->count; i++)
		if (list_entry_covers(index, list->list[i], model))
			return true;
	return false;
}

static bool passes_lists(const struct model_index *index, const struct strings *allowed, const struct strings *blocked,
	const struct model_settings *model)
{
	if (blocked->count && blocks(index, blocked, model))
		return false;
	return !allowed->count || allows(index, allowed, model);
}

static inline bool preferences_allow_model(
	const struct model_index *index, const struct routing_preferences *routing, const struct model_settings *model)
{
	return !routing->given || passes_lists(index, &routing->allowed_models, &routing->blocked_models, model);
}

bool key_allows_model(
	const struct model_index *index, const struct key_settings *key, const struct model_settings *model)
{
	return preferences_allow_model(index, &key->routing, model) && allows(index, &key->models, model) &&
	       (!key->team_rules || (allows(index, &key->team_rules->models, model) &&
					    preferences_allow_model(index, &key->team_rules->routing, model)));
}

bool lists_allow_model(const struct model_index *index, const struct routing_features *routing,
	const struct workspace_settings *workspace, const struct key_settings *key, const struct model_settings *model)
{
	return (!key || key_allows_model(index, key, model)) &&
	       (!workspace || preferences_allow_model(index, &workspace->routing, model)) &&
	       (!routing || passes_lists(index, &routing->allowed_models, &routing->blocked_models, model));
}

bool list_entry_is_idle(const struct model_index *index, const char *entry)
{
	const struct settings *settings = model_index_settings(index);

	if (strcmp(entry, "*") == 0 || model_index_find(index, slice_of_string(entry)))
		return false;
	for (unsigned i = 0; i < settings->model_count; i++)
		if (list_entry_covers(index, entry, &settings->models[i]))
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

	if (review->warnings == WARNINGS_MAX || !list_entry_is_idle(review->index, entry))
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
	struct model_index *index = model_index_make(settings);
	struct review review = {.index = index, .say = say, .context = context};

	if (!index) {
		say(context, "out of memory, so the lists of models were not checked");
		return;
	}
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
	model_index_free(index);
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
