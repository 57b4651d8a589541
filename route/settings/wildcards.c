/*
 * A model whose id ends in "*" becomes ordinary models while the configuration is read, one for each name that the
 * catalog or the provider lists. So a request never creates a model, and their number has the usual bound.
 */

#include "route/providers/catalog/model_names.h"
#include "route/settings/model_index.h"
#include "route/settings/models.h"
#include "route/settings/text.h"

/* A model of the new list, in scratch memory. */
struct listed {
	struct config_entry entry; /* first: the list is linked through it */
	struct model_settings model;
};

struct expansion {
	struct settings_load *load;
	struct config_node list; /* of struct listed */
	unsigned room;           /* how many more models wildcards may add */
	/* The current wildcard. */
	const struct model_settings *wildcard;
	const struct provider_settings *provider;
	struct config_node *node;
	bool overflowed;
};

static const struct model_settings *model_of(const struct config_entry *entry)
{
	return &((const struct listed *)entry)->model;
}

static void append(struct expansion *expansion, const struct model_settings *model)
{
	struct listed *listed = config_alloc(expansion->load->scratch, 1, sizeof(*listed));
	struct config_node *list = &expansion->list;

	if (!listed)
		return;
	*listed = (struct listed){.entry.value = expansion->node, .model = *model};
	*(list->last ? &list->last->next : &list->first) = &listed->entry;
	list->last = &listed->entry;
	list->count++;
}

static bool is_free_id(const struct expansion *expansion, const char *id)
{
	const struct settings *declared = expansion->load->settings;

	if (!check_model_id(slice_of_string(id)) || strcmp(id, "auto") == 0 || strncmp(id, "pr/", 3) == 0)
		return false;
	for (unsigned i = 0; i < declared->model_count; i++)
		if (model_is_called(&declared->models[i], id))
			return false;
	for (const struct config_entry *entry = expansion->list.first; entry; entry = entry->next)
		if (model_is_called(model_of(entry), id))
			return false;
	return true;
}

static struct slice before_star(const char *pattern)
{
	return slice_of(pattern, strlen(pattern) - 1);
}

/* NULL: out of memory. */
static char *fill_star(struct config_memory *memory, const char *pattern, struct slice rest)
{
	struct slice prefix = before_star(pattern);
	char *name = config_alloc(memory, prefix.size + rest.size + 1, 1);

	if (name)
		memcpy(mempcpy(name, prefix.data, prefix.size), rest.data, rest.size);
	return name;
}

static void add_model(struct expansion *expansion, const char *id, struct slice rest)
{
	const struct model_settings *wildcard = expansion->wildcard;
	struct config_memory *memory = expansion->load->walk.memory;
	struct model_settings model = *wildcard;

	model.id = config_copy(memory, slice_of_string(id));
	model.from_wildcard = model.guessed = true; /* until offer_listed() knows better */
	model.deployments = config_alloc(memory, model.deployment_count, sizeof(*model.deployments));
	if (memory->failed)
		return;
	for (unsigned i = 0; i < model.deployment_count; i++) {
		model.deployments[i] = wildcard->deployments[i];
		model.deployments[i].upstream_model = fill_star(memory, wildcard->deployments[i].upstream_model, rest);
	}
	if (memory->failed)
		return;
	/* A name that the provider cannot have stays known, since a fallback, a rule or a caller may use it. */
	model.unlisted =
		!model_name_is_callable(expansion->provider, slice_of_string(model.deployments[0].upstream_model));
	/* The price 0 stands for one's own machine. A cloud's model would escape every budget with it. */
	if (!model.price.input_pusd && !model.price.output_pusd &&
		model_name_is_remote(expansion->provider, model.deployments[0].upstream_model))
		model.price = (struct price_settings){};
	append(expansion, &model);
	expansion->room--;
}

/* Returns the id that the wildcard gives `name`, or NULL. Names are checked, as they go into paths and headers. */
static const char *id_for(const struct expansion *expansion, struct slice name, struct slice *rest)
{
	struct slice prefix = before_star(expansion->wildcard->deployments[0].upstream_model);

	if (!check_model_id(name) || memchr(name.data, '\0', name.size) || !slice_starts_with(name, prefix))
		return NULL;
	*rest = slice_after(name, prefix.size);
	return fill_star(expansion->load->scratch, expansion->wildcard->id, *rest);
}

static void offer_name(void *context, struct slice name)
{
	struct expansion *expansion = context;
	struct slice rest;
	const char *id = expansion->overflowed ? NULL : id_for(expansion, name, &rest);

	if (!id || !is_free_id(expansion, id))
		return;
	if (expansion->room)
		add_model(expansion, id, rest);
	else
		expansion->overflowed = true;
}

/* The catalog may have offered the name already. The context window that an engine lists overrides the catalog's. */
static void offer_listed(void *context, struct slice name, uint32_t context_window)
{
	struct expansion *expansion = context;
	struct slice rest;
	const char *id = id_for(expansion, name, &rest);

	offer_name(expansion, name);
	for (struct config_entry *entry = expansion->list.first; id && entry; entry = entry->next) {
		struct model_settings *model = &container_of(entry, struct listed, entry)->model;

		if (entry->value != expansion->node || strcmp(model->id, id) != 0)
			continue;
		model->guessed = false;
		if (context_window)
			model->listed_context_window = context_window;
	}
}

/* Returns the deployment's credential, or else the provider's first enabled one with a secret. NULL: there is none. */
static const struct credential_settings *credential_of(
	const struct provider_settings *provider, const struct deployment_settings *deployment)
{
	for (unsigned i = 0; i < provider->credential_count; i++)
		if (deployment->credential
				? strcmp(provider->credentials[i].name, deployment->credential) == 0
				: !provider->credentials[i].disabled && !provider->credentials[i].from_caller)
			return &provider->credentials[i];
	return NULL;
}

/* False: the wildcard has an error, which was reported here or will be by settings_check(). */
static bool check_wildcard(
	struct settings_load *load, const struct model_settings *model, const struct config_node *node)
{
	if (model->public_name) {
		settings_error(
			load, node, "public_name", "a wildcard has a public_name (expected it on a model of its own)");
		return false;
	}
	if (model->aliases.count || model->slug || model->hosted) {
		settings_error(load, node, "id",
			"a wildcard has aliases, slug or hosted (expected these on a model of its own)");
		return false;
	}
	for (unsigned i = 0; i < model->deployment_count; i++) {
		const struct deployment_settings *deployment = &model->deployments[i];
		const struct provider_settings *provider = settings_provider_of(load->settings, deployment);

		if (!provider || (deployment->credential && !credential_of(provider, deployment)))
			return false;
		if (!is_wildcard(deployment->upstream_model)) {
			settings_error(load, node, "upstream_model",
				"upstream_model names one model (expected it to end in \"*\", as the id does)");
			return false;
		}
	}
	return model->deployment_count > 0;
}

/* A provider that has given no list leaves the catalog's as the best guess. */
static void hide_guesses(struct expansion *expansion)
{
	bool has_listed = false;

	for (const struct config_entry *entry = expansion->list.first; entry; entry = entry->next)
		has_listed |= entry->value == expansion->node && !model_of(entry)->guessed;
	for (struct config_entry *entry = expansion->list.first; has_listed && entry; entry = entry->next)
		if (entry->value == expansion->node)
			container_of(entry, struct listed, entry)->model.unlisted = model_of(entry)->guessed;
}

/* Notes each form in which a request may name the wildcard's models: see model_index.c. */
static void note_listable_names(struct expansion *expansion, const struct provider_settings *provider)
{
	struct config_memory *memory = expansion->load->walk.memory;
	struct strings *names = &expansion->load->settings->routing.listable_names;
	char *id = expansion->wildcard->id, *upstream = expansion->wildcard->deployments[0].upstream_model;
	char *slash = strrchr(id, '/'),
	     *of_provider = config_alloc(memory, strlen(provider->name) + strlen(upstream) + 2, 1);
	char *const forms[] = {id, slash ? slash + 1 : id, upstream, of_provider};
	const unsigned form_count = countof(forms);

	if (!names->list)
		names->list = config_alloc(memory, expansion->load->settings->model_count, sizeof(forms));
	if (memory->failed)
		return;
	memcpy(mempcpy(mempcpy(of_provider, provider->name, strlen(provider->name)), "/", 1), upstream,
		strlen(upstream));
	memcpy(names->list + names->count, forms, sizeof(forms));
	names->count += form_count;
}

static void expand(
	struct expansion *expansion, const struct catalog_source *catalog, const struct model_settings *wildcard)
{
	struct settings_load *load = expansion->load;
	const struct deployment_settings *first = wildcard->deployments;
	const struct provider_settings *provider = settings_provider_of(load->settings, first);
	unsigned count_before = expansion->list.count;

	expansion->wildcard = wildcard;
	expansion->provider = provider;
	expansion->overflowed = false;
	catalog_each_name(catalog, first->catalog.provider, offer_name, expansion);
	if (load->lister && load->walk.errors->count == 0) {
		load->lister->list(load->lister, provider, credential_of(provider, first), offer_listed, expansion);
		if (provider->kind->list_path)
			note_listable_names(expansion, provider);
	}
	hide_guesses(expansion);
	if (expansion->overflowed)
		settings_warning(load, expansion->node, "id", "%s lacks some models: a configuration has at most %u",
			wildcard->id, (unsigned)SETTINGS_MODELS_MAX);
	else if (expansion->list.count == count_before)
		settings_warning(load, expansion->node, "id",
			"%s matches no model in the catalog: it serves only what %s lists", wildcard->id,
			provider->name);
}

static void replace_models(struct settings_load *load, const struct config_node *list)
{
	struct model_settings *models = config_alloc(load->walk.memory, list->count, sizeof(*models));
	/* Make a new node, since a YAML alias may share the old one. */
	struct config_node *node = config_alloc(load->scratch, 1, sizeof(*node));

	if (!models || !node)
		return;
	*node = *list;
	load->settings->models = models;
	load->settings->model_count = list->count;
	for (const struct config_entry *entry = list->first; entry; entry = entry->next)
		*models++ = *model_of(entry);
	for (struct config_entry *part = load->root->first; part; part = part->next)
		if (slice_equal(part->key->text, SLICE("models")))
			part->value = node;
}

void settings_expand_wildcards(struct settings_load *load, const struct catalog_source *catalog)
{
	const struct settings *settings = load->settings;
	const struct config_entry *entry = settings_entries(load, "models");
	struct expansion expansion = {.load = load, .list.kind = CONFIG_LIST};
	unsigned plain_count = 0;

	for (unsigned i = 0; i < settings->model_count; i++)
		plain_count += !is_wildcard(settings->models[i].id);
	if (plain_count == settings->model_count || settings->model_count > SETTINGS_MODELS_MAX ||
		load->walk.memory->failed)
		return;
	expansion.room = SETTINGS_MODELS_MAX - plain_count;
	for (unsigned i = 0; i < settings->model_count; i++, entry = entry->next) {
		const struct model_settings *model = &settings->models[i];

		expansion.node = entry->value;
		if (is_wildcard(model->id) && check_wildcard(load, model, entry->value))
			expand(&expansion, catalog, model);
		else
			append(&expansion, model);
	}
	replace_models(load, &expansion.list);
}
