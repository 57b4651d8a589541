/* See models.h. The configuration overrides the catalog, field by field. */
#include "route/settings/models.h"

#include "route/providers/catalog/model_names.h"
#include "route/providers/dialects/dialect.h"
#include "route/settings/catalog.h"
#include "route/settings/meaning.h"
#include "route/settings/model_index.h"
#include "route/settings/price_review.h"
#include "route/settings/price_update.h"
#include "route/settings/relatives.h"

const struct provider_settings *settings_provider_of(
	const struct settings *settings, const struct deployment_settings *deployment)
{
	for (unsigned i = 0; deployment->provider_name && i < settings->provider_count; i++)
		if (settings->providers[i].name && strcmp(settings->providers[i].name, deployment->provider_name) == 0)
			return &settings->providers[i];
	return NULL;
}

static void complain_of_file(void *context, unsigned line, unsigned column, const char *message)
{
	const struct settings_load *load = context;
	const struct config_node *node = config_member(load->root, "catalog");

	if (line)
		settings_error(
			load, node, "file", "%.200s:%u:%u: %s", load->settings->catalog_file, line, column, message);
	else
		settings_error(load, node, "file", "%.200s: %s", load->settings->catalog_file, message);
}

static const struct catalog_source *load_catalog(struct settings_load *load)
{
	const char *path = load->settings->catalog_file;
	const struct catalog_source *catalog =
		path ? settings_catalog_load(path, load->scratch, complain_of_file, load) : NULL;
	const char *update = load->lister ? load->lister->price_update : NULL;
	char in_data_dir[PATH_MAX];

	catalog = settings_add_price_update(catalog ? catalog : catalog_built_in,
		update ? update : price_update_path(load->settings->data_dir, in_data_dir), load->scratch,
		load->walk.warnings);
	return catalog ? catalog : catalog_built_in;
}

/* Returns the id without its prefix "PROVIDER/". A wildcard loses its first part, whatever that is. */
static char *default_upstream_model(char *id, const char *provider_name)
{
	char *slash = strchr(id, '/');

	if (!slash)
		return id;
	if (is_wildcard(id) && id[0] != '@')
		return slash + 1;
	return slice_equal(slice_of(id, (size_t)(slash - id)), slice_of_string(provider_name)) ? slash + 1 : id;
}

static void inherit(struct deployment_settings *deployment, const struct model_settings *model)
{
	struct catalog_hint *hint = &deployment->catalog;

	if (!deployment->upstream_model)
		deployment->upstream_model = model->upstream_model;
	if (!deployment->upstream_model && model->id && deployment->provider_name)
		deployment->upstream_model = default_upstream_model(model->id, deployment->provider_name);
	if (!hint->provider)
		hint->provider = model->catalog.provider;
	if (!hint->model)
		hint->model = model->catalog.model;
	if (!hint->vendor)
		hint->vendor = model->catalog.vendor;
	if (!deployment->bedrock.claude_api.given)
		deployment->bedrock.claude_api = model->bedrock.claude_api;
	if (!deployment->bedrock.plain_model)
		deployment->bedrock.plain_model = model->bedrock.plain_model;
	if (!deployment->written_price.known) /* as in the short form, so that a cluster finds the two forms equal */
		deployment->written_price = (struct price_settings){0};
}

static void derive_deployments(struct settings_load *load, const struct catalog_source *catalog,
	struct model_settings *model, const struct config_node *node)
{
	if (model->provider_name && model->deployment_count == 0) {
		model->deployments = config_alloc(load->walk.memory, 1, sizeof(*model->deployments));
		if (!model->deployments)
			return;
		model->deployment_count = 1;
		model->deployments[0] =
			(struct deployment_settings){.provider_name = model->provider_name, .weight_milli = 1000};
	}
	for (unsigned i = 0; i < model->deployment_count; i++) {
		struct deployment_settings *deployment = &model->deployments[i];
		const struct provider_settings *provider = settings_provider_of(load->settings, deployment);
		struct catalog_hint *hint = &deployment->catalog;

		inherit(deployment, model);
		if (provider && !provider->kind->dialect->for_messages &&
			(deployment->bedrock.claude_api.given || deployment->bedrock.plain_model))
			settings_error(load, node, NULL, "%s belongs to bedrock (expected none for kind %s)",
				deployment->bedrock.plain_model ? "plain_model" : "claude_api", provider->kind->name);
		if (hint->provider && !catalog_has_provider(catalog, hint->provider))
			settings_error(load, node, "catalog_provider",
				"the catalog has no provider \"%s\" (expected one that `tollgate catalog` lists)",
				hint->provider);
		if (!hint->provider && provider)
			hint->provider = config_copy(load->walk.memory, slice_of_string(catalog_provider_of(provider)));
	}
}

static void derive_capabilities(struct settings_load *load, struct model_settings *model,
	const struct catalog_model *facts, const struct provider_kind *kind)
{
	struct strings *capabilities = &model->capabilities;
	size_t count = 0;

	model->has_catalog_capabilities = true;
	while (capability_names[count])
		count++;
	capabilities->list = config_alloc(load->walk.memory, count, sizeof(*capabilities->list));
	for (size_t i = 0; capabilities->list && i < count; i++)
		if (catalog_model_allow(facts, kind, capability_names[i])) /* settings are never written to */
			capabilities->list[capabilities->count++] = (char *)(uintptr_t)capability_names[i];
}

static void fill_model(struct settings_load *load, struct model_settings *model, const struct catalog_model *facts,
	const struct provider_kind *kind)
{
	if (!model->context_window)
		model->context_window = facts->context_window;
	if (!model->max_output_tokens)
		model->max_output_tokens = facts->traits.max_output_tokens;
	if (!model->has_quality && facts->quality_milli) {
		model->quality_milli = facts->quality_milli;
		model->has_catalog_quality = true;
		model->by_name_only = false;
	}
	if (model->capabilities.count == 0 && facts->use)
		derive_capabilities(load, model, facts, kind);
}

static void fill_traits(struct deployment_settings *deployment, const struct model_settings *configured,
	const struct catalog_model *facts, const struct provider_kind *kind)
{
	struct model_traits *traits = &deployment->traits;
	bool is_converse = kind->dialect == &dialect_bedrock;

	*traits = facts->traits;
	traits->refuses_stop |= is_converse && facts->converse_refuses_stop;
	if (is_converse && facts->converse_refuses_sampling)
		traits->sampling = SAMPLING_NEVER;
	if (deployment->catalog.vendor)
		traits->vendor = deployment->catalog.vendor;
	if (configured->max_output_tokens)
		traits->max_output_tokens = configured->max_output_tokens;
	if (configured->capabilities.count == 0)
		return;
	if (dialect_model_lists(configured, "sampling"))
		traits->sampling = SAMPLING_ALWAYS;
	if (dialect_model_lists(configured, "reasoning") && traits->thinking == THINKING_NEVER)
		traits->thinking = THINKING_UNKNOWN;
}

static const char *catalog_name(const struct deployment_settings *deployment)
{
	return deployment->catalog.model ? deployment->catalog.model : deployment->upstream_model;
}

static bool shares_catalog_entry(const struct deployment_settings *one, const struct deployment_settings *other)
{
	return strcmp(one->catalog.provider, other->catalog.provider) == 0 &&
	       strcmp(catalog_name(one), catalog_name(other)) == 0;
}

/* The first deployment gives the rates that the catalog lacks for another: its lists of the clouds have few tiers. */
static struct deployment_listing listing_of(struct settings_load *load, const struct model_settings *model,
	const struct deployment_settings *deployment, const struct catalog_model *facts,
	const struct catalog_model *first)
{
	struct deployment_listing listing = {.is_listed = facts->served && facts->price.known};

	listing.price = listing.is_listed ? facts->price : first->price;
	listing.differs =
		listing.is_listed && first->price.known && !shares_catalog_entry(deployment, model->deployments);
	if (listing.differs && facts->traits.vendor == first->traits.vendor)
		rates_borrow(&listing.price, &first->price, load->walk.memory);
	return listing;
}

static void find_nodes(
	const struct model_settings *model, const struct config_node *node, struct deployment_listing *listings)
{
	const struct config_node *list = config_member(node, "deployments");
	const struct config_entry *entry = list && list->kind == CONFIG_LIST ? list->first : NULL;

	for (unsigned i = 0; entry && i < model->deployment_count; i++, entry = entry->next)
		listings[i].node = entry->value;
}

/* Any written price is better than a guess, and a balance pays only known prices. */
static bool may_guess_price(const struct settings *settings, const struct model_settings *model)
{
	for (unsigned i = 0; i < model->deployment_count; i++)
		if (model->deployments[i].written_price.known)
			return false;
	return settings_estimate(settings) && !model->price.known && !model->hosted;
}

/* Each deployment has its own traits and list price. The first deployment determines the model's capabilities. */
static void apply_catalog(struct settings_load *load, const struct catalog_source *catalog,
	struct model_settings *model, const struct config_node *node)
{
	const struct model_settings configured = *model;
	struct deployment_listing *listings =
		config_alloc(load->scratch, model->deployment_count + 1, sizeof(*listings));
	struct catalog_model first = {0};

	if (!listings)
		return;
	for (unsigned i = 0; i < model->deployment_count; i++) {
		struct deployment_settings *deployment = &model->deployments[i];
		const struct provider_settings *provider = settings_provider_of(load->settings, deployment);
		const struct catalog_hint *hint = &deployment->catalog;
		const char *name = catalog_name(deployment);
		struct catalog_model facts;

		if (!provider || !hint->provider || !name)
			continue;
		settings_catalog_model(&load->walk, catalog, hint->provider, name, &facts);
		if (hint->model && !facts.served)
			settings_warning(load, node, "catalog_model", "the catalog has no model \"%s\" at %s", name,
				hint->provider);
		fill_traits(deployment, &configured, &facts, provider->kind);
		if (i == 0 && facts.served)
			fill_model(load, model, &facts, provider_kind_of(provider, deployment));
		if (!facts.price.known && (i == 0 || first.price.relative) && may_guess_price(load->settings, model))
			relatives_lend_price(&load->walk, catalog, hint->provider, name, &facts);
		if (i == 0 && facts.served)
			first = facts;
		listings[i] = listing_of(load, model, deployment, &facts, &first);
		listings[i].factors = price_factors_of(provider, facts.regional_surcharge_percent);
	}
	find_nodes(model, node, listings);
	if (model->id)
		price_review_model(load, model, node, listings);
	settings_price_model(load, model, node, listings);
}

/* Quotes the name at load time, so that no call has to. */
static struct slice quote_name(struct settings_load *load, const char *name)
{
	LOCAL_TEXT(quoted, 256);

	text_json(&quoted, slice_of_string(name));
	return quoted.full ? SLICE_NONE : slice_of_string(config_copy(load->walk.memory, text_slice(&quoted)));
}

static void check_public_name(
	struct settings_load *load, const struct model_settings *model, const struct config_node *node)
{
	const struct settings *settings = load->settings;
	const char *name = model->public_name;
	bool taken = strcmp(name, "auto") == 0 || strncmp(name, "pr/", 3) == 0;

	for (const struct model_settings *other = settings->models; other < settings->models + settings->model_count;
		other++)
		taken |= other != model && model_is_called(other, name);
	if (taken)
		settings_error(load, node, "public_name",
			"\"%s\" is reserved or names another model (expected a name of its own)", name);
}

static void derive_model(struct settings_load *load, const struct catalog_source *catalog, struct model_settings *model,
	const struct config_node *node)
{
	char *slash = model->id ? strrchr(model->id, '/') : NULL;

	if (!model->slug)
		model->slug = slash ? slash + 1 : model->id;
	if (model->public_name)
		check_public_name(load, model, node);
	if (model->price.variant_count && !model->price.known)
		settings_error(load, node, "price_variants", "price_variants has no base price (expected a price too)");
	model->by_name_only = (model->from_wildcard || config_member(node, "quality")) && !model->has_quality;
	if (!model->context_window)
		model->context_window = model->listed_context_window;
	apply_catalog(load, catalog, model, node);
	model->id_json = quote_name(load, model->id);
	for (unsigned i = 0; i < model->deployment_count; i++)
		model->deployments[i].upstream_json = quote_name(load, model->deployments[i].upstream_model);
}

void settings_derive_models(struct settings_load *load)
{
	const struct catalog_source *catalog = load_catalog(load);
	const struct config_entry *entry = settings_entries(load, "models");
	struct settings *settings = load->settings;

	for (unsigned i = 0; i < settings->model_count; i++, entry = entry->next) {
		derive_deployments(load, catalog, &settings->models[i], entry->value);
		if (is_wildcard(settings->models[i].id))
			price_review_wildcard(load, &settings->models[i], entry->value);
	}
	if (settings->cluster.enabled && !load->walk.errors->count && !load->walk.memory->failed)
		*load->meaning = settings_meaning_make(load, catalog);
	if (load->lister)
		load->lister->data_dir = settings->data_dir;
	settings_expand_wildcards(load, catalog);
	if (load->lister)
		load->lister->data_dir = nullptr;
	entry = settings_entries(load, "models");
	for (unsigned i = 0; i < settings->model_count; i++, entry = entry->next)
		derive_model(load, catalog, &settings->models[i], entry->value);
	settings_list_prices(load, catalog);
	price_review_file(load, catalog);
}
