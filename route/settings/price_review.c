/* See price_review.h. Each complaint says what was probably meant. */
#include "route/settings/price_review.h"

#include "route/providers/catalog/model_names.h"
#include "route/providers/catalog/price_update.h"
#include "route/settings/rates.h"

#include <stdio.h>

enum {
	PER_TOKEN_BELOW_NUSD = 1000000, /* nobody sells a million tokens for a tenth of a cent */
	FAR_BELOW_TIMES = 10,
	PER_THOUSAND_TIMES = 300,
	PER_TOKEN_TIMES = 30000,
};

/* ---- a price ---- */

static void print_doubt(struct text *doubt, struct rate rate, int64_t nusd, int64_t listed_nusd)
{
	bool per_token = listed_nusd ? nusd < listed_nusd / PER_TOKEN_TIMES : nusd < PER_TOKEN_BELOW_NUSD;

	if (!per_token && nusd >= listed_nusd / FAR_BELOW_TIMES)
		return;
	rate_print_name(rate, doubt);
	text_literal(doubt, " is ");
	text_usd(doubt, nusd);
	text_literal(doubt, " USD per million tokens");
	if (listed_nusd) {
		text_literal(doubt, ", far below the catalog's ");
		text_usd(doubt, listed_nusd);
	}
	if (!per_token && nusd >= listed_nusd / PER_THOUSAND_TIMES) {
		text_literal(doubt, " (is a digit misplaced?)");
		return;
	}
	text_format(doubt, " (if that is the price of %s, write ", per_token ? "one token" : "a thousand tokens");
	text_usd(doubt, nusd * (per_token ? 1000000 : 1000));
	text_char(doubt, ')');
}

/* `what` begins each warning. */
static void review_rates(struct settings_load *load, const struct config_node *place, const char *what,
	const struct price_settings *price, const struct price_settings *listed)
{
	for (struct rate rate = {0}; rate_next(&rate);) {
		LOCAL_TEXT(doubt, CONFIG_COMPLAINT_BYTES);

		if (rate_is_for_tokens(rate) && rate_nusd(price, rate) > 0)
			print_doubt(&doubt, rate, rate_nusd(price, rate),
				rate_is_stated(listed, rate) ? rate_nusd(listed, rate) : 0);
		if (doubt.size)
			settings_warning(load, place, NULL, "%s: %.*s", what, SLICE_ARGUMENTS(text_slice(&doubt)));
	}
}

/* Returns "input" or "output" if the price in `node` is for tokens and leaves that out, or else NULL. */
static const char *find_missing_rate(const struct config_node *node)
{
	const struct config_node *price = config_member(node, "price");

	if (rates_are_by_the_piece(price))
		return NULL;
	if (config_is_null(config_member(price, "output")))
		return "output";
	return config_is_null(config_member(price, "input")) ? "input" : NULL;
}

static bool is_name_of_writer(const char *name)
{
	return name && !model_patterns_match("*embed* *rerank* *moderation*", name);
}

static bool may_write_text(const struct model_settings *model)
{
	const char *name = model->deployment_count ? model->deployments[0].upstream_model : NULL;

	for (unsigned i = 0; i < model->capabilities.count; i++)
		if (model_patterns_match("chat responses completions realtime", model->capabilities.list[i]))
			return true;
	return !model->capabilities.count && is_name_of_writer(name);
}

/* The models of a wildcard share its variants, and the catalog may know some of those models. */
static void mark_incomplete(struct settings_load *load, struct price_settings *price)
{
	struct price_variant *variants =
		price->variant_count ? config_alloc(load->walk.memory, price->variant_count, sizeof(*variants)) : NULL;

	price->incomplete = true;
	for (unsigned i = 0; variants && i < price->variant_count; i++) {
		variants[i] = price->variants[i];
		variants[i].price.incomplete = true;
	}
	if (variants)
		price->variants = variants;
}

/* `owner` has the node in which the price is written. */
static void review_written(struct settings_load *load, const struct model_settings *model, const char *what,
	struct price_settings *price, const struct deployment_listing *owner)
{
	const struct config_node *place = config_member(owner->node, "price");
	const struct price_settings none = {0}, *listed = model->from_wildcard ? &none : &owner->price;
	const char *missing = find_missing_rate(owner->node);

	if (!price->known)
		return;
	review_rates(load, place, what, price, listed);
	if (!missing || owner->price.known || !may_write_text(model))
		return;
	mark_incomplete(load, price);
	if (!model->from_wildcard)
		settings_newer_error(load, place, NULL,
			"%s has no %s, and the catalog has none (expected its price, or %s: 0 if it costs nothing)",
			what, missing, missing);
}

static void require_rates(struct settings_load *load, const char *id, const struct config_node *node)
{
	const struct config_node *price = config_member(node, "price");
	const char *missing = find_missing_rate(node);

	if (price && price->kind == CONFIG_MAP && missing)
		settings_newer_error(load, price, NULL,
			"the price of model %.200s has no %s, and the catalog may lack some of its models (expected its "
			"price, or %s: 0 if it costs nothing)",
			id, missing, missing);
}

void price_review_wildcard(
	struct settings_load *load, const struct model_settings *model, const struct config_node *node)
{
	const struct config_node *list = config_member(node, "deployments");

	if (!may_write_text(model))
		return;
	require_rates(load, model->id, node);
	for (const struct config_entry *entry = list && list->kind == CONFIG_LIST ? list->first : NULL; entry;
		entry = entry->next)
		require_rates(load, model->id, entry->value);
}

void price_review_model(struct settings_load *load, struct model_settings *model, const struct config_node *node,
	const struct deployment_listing *listings)
{
	const struct deployment_listing of_model = {.price = listings[0].price, .node = node};
	char what[CONFIG_COMPLAINT_BYTES];

	/* The models of a wildcard share its node and its name here, so the report keeps each warning once. */
	snprintf(what, sizeof(what), "the price of model %.200s",
		model->from_wildcard ? config_member(node, "id")->text.data : model->id);
	review_written(load, model, what, &model->price, &of_model);
	for (unsigned i = 0; i < model->deployment_count; i++)
		review_written(load, model, what, &model->deployments[i].written_price, &listings[i]);
}

/* ---- a catalog file ---- */

struct review {
	struct settings_load *load;
	const struct catalog_source *rest; /* the catalog without the file */
	const struct catalog_section *section;
	const char *provider; /* a catalog provider of that section; NULL: it has none */
};

static const struct config_node *place_of(const struct review *review)
{
	return config_member(config_member(review->load->root, "catalog"), "file");
}

/* Returns the catalog provider of a deployment that these patterns match, or NULL. */
static const char *find_deployed(const struct settings *settings, const char *providers, const char *names)
{
	for (unsigned m = 0; m < settings->model_count; m++) {
		for (unsigned at = 0; at < settings->models[m].deployment_count; at++) {
			const struct deployment_settings *d = &settings->models[m].deployments[at];
			const char *name = d->catalog.model ? d->catalog.model : d->upstream_model;
			struct model_spellings spellings;

			if (!name || !d->catalog.provider || !model_patterns_match(providers, d->catalog.provider))
				continue;
			model_spellings_of(name, &spellings);
			for (unsigned i = 0; i < spellings.count; i++)
				if (model_patterns_match(names, spellings.list[i]))
					return d->catalog.provider;
		}
	}
	return NULL;
}

struct price_search {
	const char *pattern;
	char found[MODEL_NAME_BYTES_MAX + 1];
};

static void try_name(void *context, struct slice name)
{
	struct price_search *search = context;

	if (*search->found)
		return;
	snprintf(search->found, sizeof(search->found), "%.*s", SLICE_ARGUMENTS(name));
	if (!model_patterns_match(search->pattern, search->found))
		*search->found = '\0';
}

/* Reads what the rest of the catalog knows of a model that the pattern matches. */
static void look_up(const struct review *review, const char *pattern, struct catalog_model *facts)
{
	struct schema_walk walk = review->load->walk;
	struct price_search search = {.pattern = pattern};

	walk.memory = review->load->scratch;
	catalog_each_name(review->rest, review->provider, try_name, &search);
	settings_catalog_model(&walk, review->rest, review->provider, *search.found ? search.found : pattern, facts);
}

/* Returns the size of what people put between names in place of a space, if `text` begins with that. */
static size_t separator_bytes(const char *text)
{
	static const char *const separators[] = {
		",", ";", "\t", "\n", "\xc2\xa0", "\xe2\x80\xaf", "\xe3\x80\x80", NULL};

	for (const char *const *each = separators; *each; each++)
		if (strncmp(text, *each, strlen(*each)) == 0)
			return strlen(*each);
	return 0;
}

/* True: it has warned. */
static bool review_separators(const struct review *review, const char *field, const char *patterns)
{
	char memory[CONFIG_COMPLAINT_BYTES / 2];
	struct text meant = text_over(memory, sizeof(memory));
	const char *wrong = NULL;

	for (const char *at = patterns; *at;) {
		size_t bytes = separator_bytes(at);
		bool blank = bytes || *at == ' ';

		if (bytes)
			wrong = *at == ','   ? "a comma"
				: *at == ';' ? "a semicolon"
				: *at & 0x80 ? "a no-break space"
					     : "a tab or a line break";
		if (!blank || (meant.size && memory[meant.size - 1] != ' '))
			text_char(&meant, blank ? ' ' : *at);
		at += bytes ? bytes : 1;
	}
	if (wrong)
		settings_warning(review->load, place_of(review), NULL,
			"catalog.file: %s has %s, so a name in it matches nothing (expected plain spaces: \"%.*s\")",
			field, wrong, SLICE_ARGUMENTS(text_slice(&meant)));
	return wrong != NULL;
}

static bool is_known(const struct review *review, const char *pattern)
{
	struct catalog_model facts;

	look_up(review, pattern, &facts);
	return facts.served || find_deployed(review->load->settings, review->section->providers, pattern);
}

/* A wildcard serves each whole name of the file, so a deployment does not prove that a prefix is right. */
static void review_pattern(const struct review *review, const char *pattern)
{
	const char *slash = strchr(pattern, '/');
	struct catalog_model facts;
	char prefix[MODEL_NAME_BYTES_MAX + 1];
	bool has_prefix = false;

	look_up(review, pattern, &facts);
	if (facts.served)
		return;
	snprintf(prefix, sizeof(prefix), "%.*s", slash ? (int)(slash - pattern) : 0, pattern);
	for (unsigned i = 0; i < review->load->settings->provider_count; i++)
		has_prefix |= slice_equal(
			slice_of_string(review->load->settings->providers[i].name), slice_of_string(prefix));
	if (slash && (has_prefix || model_patterns_match(review->section->providers, prefix)) &&
		is_known(review, slash + 1))
		settings_warning(review->load, place_of(review), NULL,
			"catalog.file: \"%.100s\" matches no model (expected its name at the provider: \"%.100s\")",
			pattern, slash + 1);
	else if (!find_deployed(review->load->settings, review->section->providers, pattern))
		settings_warning(review->load, place_of(review), NULL,
			"catalog.file: \"%.100s\" matches no model at %.100s (expected a model's upstream name)",
			pattern, review->section->providers);
}

/* Whether the entry is that of a configured model that writes text. */
static bool prices_text(const struct review *review, const struct catalog_row *row, const struct catalog_model *listed)
{
	const struct config_node *written = config_member(row->node, "use");
	struct slice use = written ? written->text : slice_of_string(listed->use);

	return (use.size ? slice_equal(use, SLICE("chat")) : is_name_of_writer(row->names)) &&
	       find_deployed(review->load->settings, review->section->providers, row->names);
}

/* An entry's price replaces the catalog's as a whole, which is how a rate is taken away. */
static void review_entry_price(const struct review *review, const struct catalog_row *row)
{
	struct schema_walk walk = review->load->walk;
	char what[CONFIG_COMPLAINT_BYTES], memory[CONFIG_COMPLAINT_BYTES / 2];
	struct text lost = text_over(memory, sizeof(memory));
	const char *missing = find_missing_rate(row->node);
	struct catalog_model own, listed;

	walk.memory = review->load->scratch;
	settings_catalog_priced_row(&walk, row, &own);
	if (!own.price.known)
		return;
	look_up(review, row->names, &listed);
	snprintf(what, sizeof(what), "catalog.file: the price of \"%.100s\"", row->names);
	review_rates(review->load, place_of(review), what, &own.price, &listed.price);
	if (missing && prices_text(review, row, &listed)) {
		settings_error(review->load, place_of(review), NULL,
			"%s has no %s (expected its price, or %s: 0 if it costs nothing)", what, missing, missing);
		return;
	}
	for (struct rate rate = {0}; rate_next(&rate);) {
		if (!rate_is_for_tokens(rate) || !rate_is_stated(&listed.price, rate) ||
			rate_is_written(config_member(row->node, "price"), rate))
			continue;
		text_string(&lost, lost.size ? ", " : "");
		rate_print_name(rate, &lost);
	}
	if (lost.size)
		settings_warning(review->load, place_of(review), NULL,
			"%s lacks %.*s: those cost as much as its input or output (expected every rate, or the provider's "
			"discount_percent)",
			what, SLICE_ARGUMENTS(text_slice(&lost)));
}

static void review_row(const struct review *review, const struct catalog_row *row)
{
	if (review_separators(review, "names", row->names))
		return;
	for (struct slice rest = slice_of_string(row->names); rest.size;) {
		struct slice word = slice_cut(&rest, ' ');
		char pattern[MODEL_NAME_BYTES_MAX + 1];

		snprintf(pattern, sizeof(pattern), "%.*s", SLICE_ARGUMENTS(word));
		if (*pattern && *pattern != '!')
			review_pattern(review, pattern);
	}
	review_entry_price(review, row);
}

/* A section for a provider that this gateway does not use is no mistake, since gateways may share the file. */
static void review_provider_name(const struct review *review, const char *name)
{
	const struct settings *settings = review->load->settings;

	if (!model_pattern_is_name(slice_of_string(name)) || find_deployed(settings, name, "*"))
		return;
	for (unsigned i = 0; i < settings->provider_count; i++) {
		const struct provider_settings *p = &settings->providers[i];

		if (!p->name || strcmp(p->name, name) != 0 ||
			model_patterns_match(review->section->providers, catalog_provider_of(p)))
			continue;
		settings_warning(review->load, place_of(review), NULL,
			"catalog.file: \"%s\" matches no model, since it is your own name of a provider (expected \"%s\", "
			"or catalog_provider: %s on its models)",
			name, catalog_provider_of(p), name);
		return;
	}
	if (!catalog_has_provider(review->rest, name) && !provider_kind_find(name))
		settings_warning(review->load, place_of(review), NULL,
			"catalog.file: \"%s\" matches no provider (expected one that `tollgate catalog` lists)", name);
}

static void review_section(struct review *review)
{
	const struct catalog_section *section = review->section;

	if (review_separators(review, "name", section->providers))
		return;
	for (struct slice rest = slice_of_string(section->providers); rest.size;) {
		struct slice word = slice_cut(&rest, ' ');
		char name[MODEL_NAME_BYTES_MAX + 1];

		snprintf(name, sizeof(name), "%.*s", SLICE_ARGUMENTS(word));
		review_provider_name(review, name);
	}
	review->provider = find_deployed(review->load->settings, section->providers, "*");
	for (const struct catalog_row *row = section->rows; review->provider && row->names; row++)
		review_row(review, row);
}

void price_review_file(struct settings_load *load, const struct catalog_source *catalog)
{
	struct review review = {.load = load, .rest = catalog + 1};

	/* The output of `tollgate catalog convert` was not written by hand, and has models that nobody here uses. */
	if (!load->settings->catalog_file || load->walk.errors->count ||
		slice_starts_with(slice_of_string(catalog->name), SLICE(PRICE_SOURCE)))
		return;
	for (review.section = catalog->sections; review.section->providers; review.section++)
		review_section(&review);
}
