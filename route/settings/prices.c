/* Prices as calls read them: with every rate filled in, and listed by provider for models that are not configured. */
#include "route/settings/models.h"

#include "route/providers/catalog/model_names.h"
#include "route/settings/catalog.h"

#include <sys/param.h>

void settings_derive_price(struct price_settings *price)
{
	if (!price->has_cached_input)
		price->cached_input_pusd = price->input_pusd;
	if (price->above_input_pusd < 0)
		price->above_input_pusd = price->input_pusd;
	if (price->above_cached_input_pusd < 0)
		price->above_cached_input_pusd =
			price->has_cached_input ? price->cached_input_pusd : price->above_input_pusd;
	if (price->above_output_pusd < 0)
		price->above_output_pusd = price->output_pusd;
	for (unsigned i = 0; i < price->variant_count; i++) {
		price->variants[i].price.from_catalog = price->from_catalog;
		settings_derive_price(&price->variants[i].price);
	}
}

/* ---- a configured model ---- */

/* The model still has the price that was written, if any. */
static struct price_settings price_with(struct settings_load *load, const struct model_settings *model,
	const struct config_node *node, const struct price_settings *listed, struct price_factors factors,
	struct text *added)
{
	struct config_memory *memory = load->walk.memory;
	struct price_settings price = model->price.known
					      ? rates_complete(&model->price, node, listed, factors, memory, added)
					      : rates_scale(listed, factors, memory);

	settings_derive_price(&price);
	if (model->price.known)
		rates_keep_zeros(&price, node);
	return price;
}

/* NULL: out of memory. */
static struct price_settings *keep_derived(struct price_settings price, struct config_memory *memory)
{
	struct price_settings *kept = config_alloc(memory, 1, sizeof(*kept));

	if (kept) {
		*kept = price;
		settings_derive_price(kept);
	}
	return kept;
}

/* Completes the model's price, and gives it to each deployment at its provider's factors. */
static void share_price(struct settings_load *load, struct model_settings *model, const struct config_node *node,
	const struct deployment_listing *listings)
{
	const struct price_settings *listed = &listings[0].price;
	struct config_memory *memory = load->walk.memory;
	char bytes[1024];
	struct text added = text_over(bytes, sizeof(bytes)), nowhere = {.full = true};
	struct price_factors most = {0};
	bool is_adjusted = false;

	for (unsigned i = 0; i < model->deployment_count; i++) {
		const struct price_factors factors = listings[i].factors;

		most = (struct price_factors){MAX(most.tokens, factors.tokens), MAX(most.pieces, factors.pieces)};
		is_adjusted |= !price_factors_are_whole(factors);
	}
	for (unsigned i = 0; listed->known && i < model->deployment_count; i++) {
		const struct price_factors factors = listings[i].factors;
		bool is_cheaper = factors.tokens < most.tokens || factors.pieces < most.pieces;
		struct price_settings *own = is_cheaper ? config_alloc(memory, 1, sizeof(*own)) : NULL;

		if (own)
			*own = price_with(load, model, node, listed, factors, &nowhere);
		model->deployments[i].price = own;
	}
	if (is_adjusted && listed->known && !model->price.known)
		model->list_price = keep_derived(*listed, memory);
	model->price = price_with(load, model, node, listed, most, &added);
	if (added.size)
		model->filled_rates = config_copy(memory, text_slice(&added));
}

/* A deployment that has no price, written or listed, takes the first written one. Returns the node that has it. */
static const struct config_node *borrow_price(
	struct model_settings *model, const struct config_node *node, const struct deployment_listing *listings)
{
	for (unsigned i = 0; !model->price.known && i < model->deployment_count; i++) {
		if (!model->deployments[i].written_price.known)
			continue;
		model->price = model->deployments[i].written_price;
		model->borrows_price = true;
		return listings[i].node;
	}
	return node;
}

/* NULL: the deployment shares the model's price, or memory is out. */
static const struct price_settings *own_price(const struct model_settings *model, const struct price_settings *written,
	const struct deployment_listing *listing, struct config_memory *memory)
{
	struct text nowhere = {.full = true};
	struct price_settings *price;

	if (written->known) {
		price = keep_derived(
			rates_complete(written, listing->node, &listing->price, listing->factors, memory, &nowhere),
			memory);
		if (price)
			rates_keep_zeros(price, listing->node);
		return price;
	}
	if (model->borrows_price ? listing->is_listed : model->price.from_catalog && listing->differs)
		return keep_derived(rates_scale(&listing->price, listing->factors, memory), memory);
	return NULL;
}

void settings_price_model(struct settings_load *load, struct model_settings *model, const struct config_node *node,
	const struct deployment_listing *listings)
{
	struct config_memory *memory = load->walk.memory;

	share_price(load, model, borrow_price(model, node, listings), listings);
	for (unsigned i = 0; i < model->deployment_count; i++) {
		struct deployment_settings *deployment = &model->deployments[i];
		const struct price_settings *own = own_price(model, &deployment->written_price, &listings[i], memory);

		if (!own)
			continue;
		deployment->price = own;
		model->covering_price = keep_derived(rates_cover(model_covering_price(model), own, memory), memory);
	}
}

/* ---- names that are known only at call time ---- */

struct listing {
	struct settings_load *load;
	const struct catalog_source *catalog;
	const char *provider;                     /* in the catalog */
	const struct provider_settings *adjuster; /* NULL: list prices */
	const struct listed_price **end;
	bool flex_as_batch; /* the provider's rule for any name: to match each row against all others is slow */
};

/* Other rows state the surcharge, so it is looked up by the first name of this one. */
static uint32_t surcharge_percent_of(const struct listing *listing, const char *names)
{
	struct schema_walk walk = listing->load->walk;
	struct slice rest = slice_of_string(names), first = slice_cut(&rest, ' ');
	struct catalog_model facts;
	const char *name;

	if (!catalog_provider_is_regional(listing->adjuster))
		return 0;
	while (slice_starts_with(first, SLICE("!")))
		first = slice_cut(&rest, ' ');
	walk.memory = listing->load->scratch;
	name = config_copy(walk.memory, slice_after(first, slice_starts_with(first, SLICE("*"))));
	if (!name)
		return 0;
	settings_catalog_model(&walk, listing->catalog, listing->provider, name, &facts);
	return facts.regional_surcharge_percent;
}

static void list_section(struct listing *listing, const struct catalog_section *section, const char *source)
{
	struct schema_walk *walk = &listing->load->walk;

	for (const struct catalog_row *row = section->rows; row->names; row++) {
		struct listed_price *listed;
		struct catalog_model facts;

		settings_catalog_priced_row(walk, row, &facts);
		listed = facts.price.known ? config_alloc(walk->memory, 1, sizeof(*listed)) : NULL;
		if (!listed)
			continue;
		if (!config_member(row->node, "flex_as_batch")) /* a row of a file may say otherwise */
			facts.price.flex_as_batch |= listing->flex_as_batch;
		if (listing->adjuster)
			facts.price = rates_scale(&facts.price,
				price_factors_of(listing->adjuster, surcharge_percent_of(listing, row->names)),
				walk->memory);
		settings_derive_price(&facts.price);
		*listed = (struct listed_price){.names = facts.names, .source = source, .price = facts.price};
		*listing->end = listed;
		listing->end = &listed->next;
	}
}

const struct price_list *settings_price_list(
	const struct settings *settings, const char *catalog_provider, const struct provider_settings *provider)
{
	const char *adjusted_for = provider_adjusts_prices(provider) ? provider->name : NULL;
	const struct price_list *list = settings->price_lists;

	while (list && (list->adjusted_for != adjusted_for || strcmp(list->provider, catalog_provider) != 0))
		list = list->next;
	return list;
}

static void list_provider(struct settings_load *load, const struct catalog_source *catalog, const char *name,
	const struct provider_settings *provider)
{
	struct listing listing = {load, catalog, name, .adjuster = provider_adjusts_prices(provider) ? provider : NULL};
	struct schema_walk walk = load->walk;
	struct catalog_model any;
	struct price_list *list = settings_price_list(load->settings, name, provider)
					  ? NULL
					  : config_alloc(load->walk.memory, 1, sizeof(*list));

	if (!list)
		return;
	*list = (struct price_list){.provider = name,
		.adjusted_for = listing.adjuster ? provider->name : NULL,
		.next = load->settings->price_lists};
	load->settings->price_lists = list;
	listing.end = &list->first;
	walk.memory = load->scratch;
	settings_catalog_model(&walk, catalog, name, "any", &any);
	listing.flex_as_batch = any.price.flex_as_batch;
	for (const struct catalog_source *source = catalog; source->name; source++) {
		const char *source_name = config_copy(load->walk.memory, slice_of_string(source->name));

		for (const struct catalog_section *section = source->sections; section->providers; section++)
			if (model_patterns_match(section->providers, name))
				list_section(&listing, section, source_name);
	}
}

void settings_list_prices(struct settings_load *load, const struct catalog_source *catalog)
{
	const struct settings *settings = load->settings;

	for (unsigned i = 0; i < settings->model_count; i++) {
		const struct model_settings *m = &settings->models[i];

		for (unsigned d = 0; d < m->deployment_count; d++) {
			const struct provider_settings *provider = settings_provider_of(settings, &m->deployments[d]);

			if (provider && m->deployments[d].catalog.provider)
				list_provider(load, catalog, m->deployments[d].catalog.provider, provider);
		}
	}
	/* An endpoint's failover may reach a provider that has no model. */
	for (unsigned i = 0; i < settings->provider_count; i++) {
		const struct provider_settings *p = &settings->providers[i];

		if (p->name && provider_adjusts_prices(p))
			list_provider(load, catalog, catalog_provider_of(p), p);
	}
}
