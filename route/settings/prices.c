/* Prices as calls read them: with every rate filled in, and listed by provider for models that are not configured. */
#include "route/settings/models.h"

#include "route/providers/catalog/model_names.h"
#include "route/settings/catalog.h"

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

/* Returns the list's new end. */
static const struct listed_price **list_section(struct settings_load *load, const struct catalog_section *section,
	unsigned source, const struct listed_price **end)
{
	for (const struct catalog_row *row = section->rows; row->names; row++) {
		struct listed_price *listed;
		struct catalog_model facts;

		settings_catalog_priced_row(&load->walk, row, &facts);
		listed = facts.price.known ? config_alloc(load->walk.memory, 1, sizeof(*listed)) : NULL;
		if (!listed)
			continue;
		settings_derive_price(&facts.price);
		*listed = (struct listed_price){.names = facts.names, .source = source, .price = facts.price};
		*end = listed;
		end = &listed->next;
	}
	return end;
}

static void list_provider(struct settings_load *load, const struct catalog_source *catalog, const char *provider)
{
	const struct listed_price **end;
	struct price_list *list;

	for (const struct price_list *other = load->settings->price_lists; other; other = other->next)
		if (strcmp(other->provider, provider) == 0)
			return;
	list = config_alloc(load->walk.memory, 1, sizeof(*list));
	if (!list)
		return;
	*list = (struct price_list){.provider = provider, .next = load->settings->price_lists};
	load->settings->price_lists = list;
	end = &list->first;
	for (unsigned source = 0; catalog[source].name; source++)
		for (const struct catalog_section *section = catalog[source].sections; section->providers; section++)
			if (model_patterns_match(section->providers, provider))
				end = list_section(load, section, source, end);
}

void settings_list_prices(struct settings_load *load, const struct catalog_source *catalog)
{
	for (unsigned i = 0; i < load->settings->model_count; i++) {
		const struct model_settings *model = &load->settings->models[i];

		for (unsigned d = 0; d < model->deployment_count; d++)
			if (model->deployments[d].catalog.provider)
				list_provider(load, catalog, model->deployments[d].catalog.provider);
	}
}
