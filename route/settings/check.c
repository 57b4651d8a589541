/* Checks across fields: references, uniqueness, exclusion. Every complaint points at the field that is to be changed.
 */
#include "core/kconfig.h"
#include "core/text.h"
#include "route/providers/dialects/dialect.h"
#include "route/providers/dialects/aws_region.h"
#include "route/settings/aws_regions.h"
#include "route/settings/rule_conditions.h"
#include "route/settings/callers.h"
#include "route/settings/declared.h"
#include "route/settings/identity.h"
#include "route/settings/model_index.h"
#include "route/settings/models.h"
#include "route/settings/sinks.h"

static const struct config_entry *next_entry(const struct config_entry *entry)
{
	return entry ? entry->next : NULL;
}

static const struct config_node *value_of(const struct config_entry *entry)
{
	return entry ? entry->value : NULL;
}

static void check_fixed_key(struct settings_load *load, const struct provider_settings *provider,
	const struct credential_settings *credential, const struct config_node *node)
{
	bool has_key = !config_is_null(config_member(node, "api_key"));
	bool aws = provider->kind->credential_fields & CREDENTIAL_AWS;

	if (!aws && !has_key)
		settings_error(load, node, NULL, "\"api_key\" is missing (it is required)");
	if (aws && !has_key && config_is_null(config_member(node, "access_key_id")))
		settings_error(
			load, node, NULL, "\"access_key_id\" is missing (it, or an api_key, is required for bedrock)");
	if (aws && !has_key && config_is_null(config_member(node, "secret_access_key")))
		settings_error(load, node, NULL, "\"secret_access_key\" is missing (it is required for bedrock)");
	if (has_key && credential->access_key_id)
		settings_error(
			load, node, "access_key_id", "access_key_id is given with api_key (expected one of them)");
	else if (!aws && credential->access_key_id)
		settings_error(load, node, "access_key_id", "access_key_id belongs to bedrock (expected api_key)");
}

static void check_from_caller(struct settings_load *load, const struct config_node *node)
{
	static const char *const others[] = {"api_key", "api_key_file", "identity", "access_key_id",
		"secret_access_key", "session_token", "organization"};

	for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
		if (!config_is_null(config_member(node, others[i])))
			settings_error(load, node, "from_caller", "from_caller is given with %s (expected one of them)",
				others[i]);
}

static void check_credential(struct settings_load *load, const struct provider_settings *provider,
	const struct credential_settings *credential, const struct config_node *node)
{
	if (credential->from_caller)
		check_from_caller(load, node);
	else if (credential_renews(credential))
		settings_check_renewing(load, provider, credential, node);
	else
		check_fixed_key(load, provider, credential, node);
	if (credential->disabled || !aws_region_objection(provider, credential->region))
		return;
	if (credential_signs(credential))
		settings_error(load, node, "region",
			"region is %s, but base_url serves one region (expected %s, or a provider for each region)",
			credential->region, provider->aws_region);
	else
		settings_warning(load, node, "region",
			"region %s has no effect: the calls of this API key go to base_url", credential->region);
}

static void check_credentials(
	struct settings_load *load, const struct provider_settings *provider, const struct config_node *node)
{
	const struct config_node *list = config_member(node, "credentials");
	const struct config_entry *entry = list && list->kind == CONFIG_LIST ? list->first : NULL;
	struct declared names = declared_make(load, "credential", provider->credential_count);
	unsigned i;

	for (i = 0; i < provider->credential_count; i++, entry = next_entry(entry)) {
		check_credential(load, provider, &provider->credentials[i], value_of(entry));
		declared_add(&names, provider->credentials[i].name, value_of(entry), "name");
	}
	declared_check_unique(load, &names, true);
	if (!list && !provider->kind->credentials_optional)
		settings_error(load, node, NULL, "\"credentials\" is missing (kind %s needs at least one)",
			provider->kind->name);
	else if (provider->credential_count == 0 && !provider->kind->credentials_optional)
		settings_error(load, node, "credentials", "credentials is empty (kind %s needs at least one)",
			provider->kind->name);
}

static void check_project(
	struct settings_load *load, const struct provider_settings *provider, const struct config_node *node)
{
	const char *given = provider->project ? "project" : provider->location ? "location" : NULL;

	if (provider->kind->extend_path && config_is_null(config_member(node, "project")))
		settings_error(load, node, NULL, "\"project\" is missing (kind %s needs it)", provider->kind->name);
	if (!provider->kind->extend_path && given)
		settings_error(load, node, given, "%s belongs to vertex (expected none for kind %s)", given,
			provider->kind->name);
}

static void check_claude_api(
	struct settings_load *load, const struct provider_settings *provider, const struct config_node *node)
{
	static const char *const names[] = {"claude_api", "extra_betas", "extra_fields", NULL};

	for (const char *const *name = names; *name && !provider->kind->dialect->for_messages; name++)
		if (!config_is_null(config_member(node, *name)))
			settings_error(load, node, *name, "%s belongs to bedrock (expected none for kind %s)", *name,
				provider->kind->name);
}

/* The default kind would send the key and the prompts of a provider such as "anthropic" to OpenAI. */
static void check_kind(struct settings_load *load, const struct provider_settings *provider, const struct config_node *node)
{
	const struct provider_kind *named = provider->name ? provider_kind_find(provider->name) : NULL;

	if (named && named != provider->kind && config_is_null(config_member(node, "kind")) &&
		config_is_null(config_member(node, "base_url")))
		settings_newer_error(load, node, NULL, "\"kind\" is missing (expected kind: %s, or kind: %s for calls to %s)",
			named->name, provider->kind->name, provider->host);
}

static void check_provider(
	struct settings_load *load, const struct provider_settings *provider, const struct config_node *node)
{
	if (!provider->base_url && config_is_null(config_member(node, "base_url")))
		settings_error(
			load, node, NULL, "\"base_url\" is missing (kind %s has no default)", provider->kind->name);
	if (provider->tls && !CONFIG(TLS))
		settings_warning(load, node, "base_url",
			"%s needs CONFIG_TLS, which is not in this build: calls to provider %s will fail",
			provider->base_url, provider->name ? provider->name : "");
	check_kind(load, provider, node);
	check_project(load, provider, node);
	check_claude_api(load, provider, node);
	check_credentials(load, provider, node);
	settings_check_aws_region(load, provider, node);
	settings_check_headers(load, provider->headers, provider->header_count, provider->credential_count > 0,
		config_member(node, "headers"));
}

static void check_providers(struct settings_load *load, struct declared *names)
{
	const struct settings *settings = load->settings;
	const struct config_entry *entry = settings_entries(load, "providers");
	unsigned i;

	*names = declared_make(load, "provider", settings->provider_count);
	for (i = 0; i < settings->provider_count; i++, entry = next_entry(entry)) {
		check_provider(load, &settings->providers[i], value_of(entry));
		declared_add(names, settings->providers[i].name, value_of(entry), "name");
	}
	declared_check_unique(load, names, true);
}

static void check_deployment(struct settings_load *load, const struct declared *providers,
	struct deployment_settings *deployment, const struct config_node *node)
{
	const struct provider_settings *provider;
	struct declared credentials;
	unsigned i;

	if (!deployment->provider_name || !declared_refer(load, providers, deployment->provider_name, node, "provider"))
		return;
	deployment->provider = declared_find(providers, deployment->provider_name)->index;
	if (!deployment->credential)
		return;
	provider = &load->settings->providers[deployment->provider];
	credentials = declared_make(load, "credential", provider->credential_count);
	for (i = 0; i < provider->credential_count; i++)
		declared_add(&credentials, provider->credentials[i].name, NULL, "name");
	declared_sort(&credentials);
	declared_refer(load, &credentials, deployment->credential, node, "credential");
}

static void check_empty_price(struct settings_load *load, const struct config_node *node)
{
	const struct config_node *price = config_member(node, "price");

	if (price && price->kind == CONFIG_MAP && price->count == 0)
		settings_error(
			load, price, NULL, "price is empty (expected at least input or output; null: the catalog's)");
}

static void check_deployments(struct settings_load *load, const struct declared *providers,
	struct model_settings *model, const struct config_node *node)
{
	const struct config_node *list = config_member(node, "deployments");
	const struct config_entry *entry = list && list->kind == CONFIG_LIST ? list->first : NULL;
	unsigned i;

	if (entry && model->provider_name)
		settings_error(
			load, node, "provider", "provider and deployments are both given (expected one of them)");
	if (model->deployment_count == 0)
		settings_error(load, node, NULL,
			"this model has neither \"provider\" nor \"deployments\" (expected one of them)");
	for (i = 0; i < model->deployment_count; i++, entry = next_entry(entry)) {
		check_deployment(load, providers, &model->deployments[i], entry ? entry->value : node);
		check_empty_price(load, entry ? entry->value : NULL);
	}
}

static bool costs_by_the_hour(const struct settings *settings, const struct model_settings *model)
{
	for (unsigned i = 0; i < model->deployment_count; i++) {
		unsigned provider = model->deployments[i].provider;

		if (provider >= settings->provider_count || !settings->providers[provider].gpu_price_per_hour_nusd)
			return false;
	}
	return model->deployment_count && !model->hosted;
}

static void check_price(struct settings_load *load, const struct model_settings *model, const struct config_node *node)
{
	check_empty_price(load, node);
	if (!model->price.known && model->id && !model->from_wildcard && !costs_by_the_hour(load->settings, model))
		settings_warning(load, node, NULL,
			"model %s has no price: its cost counts as 0, and keys with a budget cannot use it", model->id);
}

/* A workspace's balance pays for a hosted model, so its caller cannot. */
static void check_hosted(struct settings_load *load, const struct model_settings *model,
	const struct deployment_settings *deployment, const struct config_node *node)
{
	const struct provider_settings *provider = settings_provider_of(load->settings, deployment);

	for (unsigned i = 0; provider && i < provider->credential_count; i++) {
		const struct credential_settings *credential = &provider->credentials[i];

		if (!credential->from_caller || !credential->name ||
			(deployment->credential && strcmp(deployment->credential, credential->name) != 0))
			continue;
		if (credential_serves(credential, model, deployment))
			settings_error(load, node, "hosted",
				"a hosted model is served by the credential %s, which is from_caller (expected a "
				"deployment that names another credential)",
				credential->name);
	}
}

static void check_reserved(struct settings_load *load, const char *name, const struct config_node *node)
{
	if (name && (strcmp(name, "auto") == 0 || strncmp(name, "pr/", 3) == 0))
		settings_error(load, node, NULL, "\"%.128s\" is reserved (expected another name)", name);
}

/* Ids and aliases share one space of names. */
static void name_models(struct settings_load *load, struct declared *names)
{
	const struct settings *settings = load->settings;
	const struct config_entry *entry = settings_entries(load, "models");
	unsigned i, j, count = settings->model_count;

	for (i = 0; i < settings->model_count; i++)
		count += settings->models[i].aliases.count;
	*names = declared_make(load, "model", count);
	for (i = 0; i < settings->model_count; i++, entry = next_entry(entry)) {
		const struct model_settings *model = &settings->models[i];
		const struct config_node *aliases = config_member(value_of(entry), "aliases"),
					 *id = config_member(value_of(entry), "id");
		const struct config_entry *alias = aliases ? aliases->first : NULL;

		declared_add(names, model->id, value_of(entry), "id");
		check_reserved(load, model->id, id);
		for (j = 0; j < model->aliases.count; j++, alias = next_entry(alias)) {
			declared_add(names, model->aliases.list[j], value_of(alias), "");
			check_reserved(load, model->aliases.list[j], value_of(alias));
		}
	}
	declared_check_unique(load, names, true);
}

static void check_slugs(struct settings_load *load)
{
	const struct settings *settings = load->settings;
	const struct config_entry *entry = settings_entries(load, "models");
	struct declared slugs = declared_make(load, "slug", settings->model_count);
	unsigned i;

	for (i = 0; i < settings->model_count; i++, entry = next_entry(entry))
		if (settings->models[i].hosted)
			declared_add(&slugs, settings->models[i].slug, value_of(entry), "slug");
	declared_check_unique(load, &slugs, true);
}

/* A decision looks at each of them, and has a bound. */
static void check_model_count(struct settings_load *load)
{
	const struct config_entry *entry = settings_entries(load, "models");

	if (load->settings->model_count <= SETTINGS_MODELS_MAX)
		return;
	for (unsigned i = 0; i < SETTINGS_MODELS_MAX; i++)
		entry = next_entry(entry);
	settings_error(load, value_of(entry), NULL,
		"models has %u entries (expected at most %u); this is the first extra one", load->settings->model_count,
		(unsigned)SETTINGS_MODELS_MAX);
}

static void free_model_index(void *index)
{
	model_index_free(index);
}

/* False: out of memory. */
static bool index_models(struct settings_load *load)
{
	struct model_index *index = model_index_make(load->settings);

	if (!index || !config_hold(load->walk.memory, index, free_model_index)) {
		load->walk.memory->failed = true;
		return false;
	}
	load->settings->model_index = index;
	return true;
}

static void check_models(struct settings_load *load, const struct declared *providers, struct declared *models)
{
	struct settings *settings = load->settings;
	const struct config_entry *entry = settings_entries(load, "models");
	unsigned i, j;

	check_model_count(load);
	name_models(load, models);
	check_slugs(load);
	for (i = 0; i < settings->model_count; i++, entry = next_entry(entry)) {
		struct model_settings *model = &settings->models[i];
		const struct config_node *node = value_of(entry);

		check_deployments(load, providers, model, node);
		check_price(load, model, node);
		if (model->defaults.written)
			settings_read_defaults(load, &model->defaults, config_member(node, "defaults"));
		if (model->free_tokens_per_month && !model->hosted)
			settings_error(load, node, "free_tokens_per_month",
				"'free_tokens_per_month' is only for hosted models (expected hosted: true)");
		for (j = 0; model->hosted && j < model->deployment_count; j++)
			check_hosted(load, model, &model->deployments[j], node);
	}
}

/*
 * A wildcard may fall back to one of its own models. Elsewhere the model's id is an error, and another name of it
 * is skipped with a warning.
 */
static void drop_own_names(struct settings_load *load, struct model_settings *model, const struct declared *models,
	const struct config_node *node)
{
	const struct strings written = model->fallback;
	const struct named_place *id = declared_find(models, model->id);
	struct strings *kept = &model->fallback;

	*kept = (struct strings){.list = config_alloc(load->walk.memory, written.count, sizeof(*kept->list))};
	for (unsigned i = 0; kept->list && i < written.count; i++) {
		if (model_index_find(load->settings->model_index, slice_of_string(written.list[i])) != model)
			kept->list[kept->count++] = written.list[i];
		else if (!model->from_wildcard)
			(declared_find(models, written.list[i]) == id ? settings_error : settings_warning)(
				load, node, NULL, "model %.128s falls back to itself (expected another)", model->id);
	}
}

static void check_fallbacks(struct settings_load *load, const struct declared *models)
{
	const struct settings *settings = load->settings;
	const struct config_entry *entry = settings_entries(load, "models");

	for (unsigned i = 0; i < settings->model_count; i++, entry = next_entry(entry)) {
		struct model_settings *model = &settings->models[i];
		const struct config_node *fallback = config_member(value_of(entry), "fallback");

		declared_refer_each(load, models, &model->fallback, fallback);
		if (model->id && model->fallback.count)
			drop_own_names(load, model, models, fallback);
	}
}

static void check_workspaces(struct settings_load *load, struct declared *workspaces)
{
	const struct settings *settings = load->settings;
	const struct config_entry *entry = settings_entries(load, "workspaces");
	struct declared plans = declared_make(load, "plan", settings->plan_count);
	unsigned i, j;

	*workspaces = declared_make(load, "workspace", settings->workspace_count);
	for (i = 0; i < settings->plan_count; i++)
		declared_add(&plans, settings->plans[i].id, NULL, "");
	declared_sort(&plans);
	for (i = 0; i < settings->workspace_count; i++, entry = next_entry(entry)) {
		const struct workspace_settings *workspace = &settings->workspaces[i];
		bool served = !workspace->residency;

		declared_refer(load, &plans, workspace->plan, value_of(entry), "plan");
		declared_add(workspaces, workspace->id, value_of(entry), "id");
		for (j = 0; j < settings->provider_count && !served; j++)
			served = settings->providers[j].region &&
				 strcmp(settings->providers[j].region, workspace->residency) == 0;
		if (!served)
			settings_warning(load, value_of(entry), "residency",
				"no provider has the region %s: nothing can serve this workspace",
				workspace->residency);
		if (workspace->residency && settings->cluster.enabled && strcmp(settings->region, REGION_UNSPECIFIED) == 0)
			settings_warning(load, value_of(entry), "residency",
				"this node has no region, so it does not serve this workspace (expected a top-level line "
				"such as \"region: %s\", if it lies there)",
				workspace->residency);
	}
	declared_check_unique(load, workspaces, true);
}

static void check_teams(struct settings_load *load, const struct declared *workspaces, struct declared *teams)
{
	const struct settings *settings = load->settings;
	const struct config_entry *entry = settings_entries(load, "teams");
	unsigned i;

	*teams = declared_make(load, "team", settings->team_count);
	for (i = 0; i < settings->team_count; i++, entry = next_entry(entry)) {
		declared_refer(load, workspaces, settings->teams[i].workspace, value_of(entry), "workspace");
		declared_add(teams, settings->teams[i].id, value_of(entry), "id");
	}
	declared_check_unique(load, teams, true);
}

static void check_key_team(struct settings_load *load, const struct declared *teams, const struct key_settings *key,
	const struct config_node *node)
{
	const struct team_settings *team;

	if (!key->team || !key->workspace || !declared_refer(load, teams, key->team, node, "team"))
		return;
	team = &load->settings->teams[declared_find(teams, key->team)->index];
	if (team->workspace && strcmp(team->workspace, key->workspace) != 0)
		settings_error(load, node, "team", "team %s belongs to workspace %s (expected one of workspace %s)",
			team->id, team->workspace, key->workspace);
}

/* True when there is a digest to compare: exactly one of the two was given, and nothing was wrong with it. */
static bool check_key_secret(struct settings_load *load, const struct key_settings *key, const struct config_node *node)
{
	static const uint8_t none[sizeof(key->secret_sha256)];
	bool plain = !config_is_null(config_member(node, "secret")),
	     digest = !config_is_null(config_member(node, "secret_sha256"));

	if (plain && digest)
		settings_error(
			load, node, "secret_sha256", "secret and secret_sha256 are both given (expected one of them)");
	else if (!plain && !digest && memcmp(key->secret_sha256, none, sizeof(none)) == 0)
		settings_error(load, node, NULL,
			"this key has neither \"secret\" nor \"secret_sha256\" (expected one of them)");
	return plain != digest && memcmp(key->secret_sha256, none, sizeof(none)) != 0;
}

static const char *print_digest(struct settings_load *load, const uint8_t digest[static 32])
{
	char *hex = config_alloc(load->scratch, 65, 1);
	struct text text = text_over(hex, hex ? 64 : 0);

	text_hex(&text, digest, 32);
	return hex;
}

/* Returns the id that the key's name and workspace give, or NULL if it lacks one of them. */
static const char *derived_key_id(struct settings_load *load, const struct key_settings *key)
{
	struct key_settings derived = {.workspace = key->workspace};

	if (!key->id_written)
		return key->id[0] ? key->id : NULL;
	settings_derive_key_id(load, &derived, "key", key->name);
	return derived.id[0] ? config_copy(load->scratch, slice_of_string(derived.id)) : NULL;
}

static void check_keys(struct settings_load *load, const struct declared *workspaces, const struct declared *teams)
{
	const struct settings *settings = load->settings;
	const struct config_entry *entry = settings_entries(load, "keys");
	const struct caller_settings *callers = &settings->access.callers;
	struct declared ids = declared_make(load, "a key with this `id`", settings->key_count + callers->team_key_count);
	struct declared names = declared_make(load, "a key with this name and workspace", settings->key_count);
	struct declared secrets = declared_make(load, "a key with this secret", settings->key_count);
	unsigned i, errors;

	for (i = 0; i < settings->key_count; i++, entry = next_entry(entry)) {
		const struct key_settings *key = &settings->keys[i];
		const struct config_node *node = value_of(entry);

		declared_refer(load, workspaces, key->workspace, node, "workspace");
		check_key_team(load, teams, key, node);
		if (check_key_secret(load, key, node))
			declared_add(&secrets, print_digest(load, key->secret_sha256), node,
				!config_is_null(config_member(node, "secret")) ? "secret" : "secret_sha256");
		if (key->id[0])
			declared_add(&ids, key->id, node, "id");
		declared_add(&names, derived_key_id(load, key), node, "name");
	}
	for (i = 0; i < callers->team_key_count; i++)
		declared_add(&ids, callers->team_keys[i].id, load->root, "identity");
	errors = load->walk.errors->count;
	declared_check_unique(load, &names, false);
	if (load->walk.errors->count == errors) /* the same name gives the same id */
		declared_check_unique(load, &ids, false);
	declared_check_unique(load, &secrets, false);
}

static void check_rules(struct settings_load *load, const struct declared *models, const struct config_node *node)
{
	const struct routing_features *routing = &load->settings->routing.more;
	const struct config_node *list = config_member(node, "rules");
	const struct config_entry *entry = list ? list->first : NULL;
	unsigned shadowed_by, oversubscribed = rules_oversubscribed(models->models, routing->rules, routing->rule_count);

	for (unsigned i = 0; i < routing->rule_count; i++, entry = next_entry(entry)) {
		const char *model = routing->rules[i].use_model;

		if (model && strcmp(model, "auto") != 0)
			declared_refer(load, models, model, config_member(value_of(entry), "use"), "model");
		if (routing->rules[i].region && strcmp(load->settings->region, REGION_UNSPECIFIED) == 0)
			settings_warning(load, value_of(entry), NULL,
				"this node has no region, so rule %u does not match here (expected a top-level line such as "
				"\"region: %s\", if it lies there)",
				i + 1, routing->rules[i].region);
		if (i == oversubscribed)
			settings_error(load, config_member(value_of(entry), "when"), "percent",
				"with rule %u, the shares of one model exceed 100 (expected less, or no percent in a rule "
				"for all other callers)",
				i + 1);
		if (rules_unreachable(models->models, routing->rules, i + 1, i, &shadowed_by) > i)
			continue;
		if (shadowed_by == i)
			settings_warning(load, value_of(entry), NULL,
				"rule %u is never reached: its own conditions exclude each other", i + 1);
		else
			settings_warning(load, value_of(entry), NULL,
				"rule %u is never reached: rule %u matches all that it does", i + 1, shadowed_by + 1);
	}
}

static void check_routing(struct settings_load *load, const struct declared *providers, const struct declared *models)
{
	const struct settings *settings = load->settings;
	const struct config_node *node = config_member(load->root, "routing");

	check_rules(load, models, node);

	if (config_member(node, "default_model") && settings->routing.default_model &&
		strcmp(settings->routing.default_model, "auto") != 0)
		declared_refer(load, models, settings->routing.default_model, node, "default_model");
	if (config_member(node, "baseline_model") && settings->routing.baseline_model &&
		!model_index_find(models->models, slice_of_string(settings->routing.baseline_model)))
		settings_warning(load, node, "baseline_model", "there is no model %s here: savings are not computed",
			settings->routing.baseline_model);
	declared_refer_each(load, models, &settings->routing.fallback_chain, config_member(node, "fallback_chain"));
	declared_refer_each(
		load, providers, &settings->routing.more.allowed_providers, config_member(node, "allowed_providers"));
	declared_refer_each(
		load, providers, &settings->routing.more.blocked_providers, config_member(node, "blocked_providers"));
}

static void check_rest(struct settings_load *load, const struct declared *models, const struct declared *workspaces)
{
	const struct settings *settings = load->settings;
	const struct config_node *listen = config_member(load->root, "listen");
	const struct config_node *semantic = config_member(config_member(load->root, "cache"), "semantic");
	const struct config_entry *entry = settings_entries(load, "projects");
	struct declared projects = declared_make(load, "project", settings->project_count);
	unsigned i;

	if (listen && listen->kind == CONFIG_LIST && listen->count == 0)
		settings_error(load, listen, NULL, "listen is empty (expected at least one address)");
	declared_refer(load, models, settings->cache.embedding_model, semantic, "embedding_model");
	for (i = 0; i < settings->project_count; i++, entry = next_entry(entry)) {
		declared_refer(load, workspaces, settings->projects[i].workspace, value_of(entry), "workspace");
		declared_add(&projects, settings->projects[i].id, value_of(entry), "id");
	}
	declared_check_unique(load, &projects, true);
}

void settings_check(struct settings_load *load)
{
	struct declared providers, models, workspaces, teams;

	check_providers(load, &providers);
	check_models(load, &providers, &models);
	if (!index_models(load))
		return;
	models.models = load->settings->model_index;
	check_fallbacks(load, &models);
	check_workspaces(load, &workspaces);
	check_teams(load, &workspaces, &teams);
	settings_check_callers(load);
	check_keys(load, &workspaces, &teams);
	check_routing(load, &providers, &models);
	check_rest(load, &models, &workspaces);
	settings_check_addresses(load);
	settings_check_cluster(load);
	settings_check_projects(load);
	settings_check_sinks(load);
	settings_check_hooks(load);
}
