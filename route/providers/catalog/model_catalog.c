#include "route/providers/catalog/model_catalog.h"

#include "route/providers/catalog/model_names.h"

#include <assert.h>

const struct config_node *catalog_parse(struct slice yaml, struct config_memory *memory, struct config_report *errors)
{
	const struct config_source source = {.yaml = yaml};

	return config_parse(&source, memory, errors);
}

static const char *text_of(const struct config_node *map, const char *name)
{
	return config_member(map, name)->text.data;
}

static const struct catalog_row *rows_of(const struct config_node *list, struct config_memory *memory)
{
	struct catalog_row *rows = config_alloc(memory, list->count + 1, sizeof(*rows)), *row = rows;

	for (const struct config_entry *entry = list->first; rows && entry; entry = entry->next)
		*row++ = (struct catalog_row){.names = text_of(entry->value, "names"), .node = entry->value};
	return rows;
}

static const struct catalog_section *sections_of(const struct config_node *list, struct config_memory *memory)
{
	struct catalog_section *sections = config_alloc(memory, list->count + 1, sizeof(*sections)),
			       *section = sections;

	for (const struct config_entry *entry = list->first; sections && entry; entry = entry->next)
		*section++ = (struct catalog_section){
			text_of(entry->value, "name"), rows_of(config_member(entry->value, "models"), memory)};
	return sections;
}

const struct catalog_source *catalog_with_file(const struct config_node *file, struct config_memory *memory)
{
	struct catalog_source *catalog;
	size_t count = 0;

	while (catalog_built_in[count].name)
		count++;
	catalog = config_alloc(memory, 1 + count + 1, sizeof(*catalog));
	if (!catalog)
		return NULL;
	catalog[0].name = text_of(file, "source");
	catalog[0].sections = sections_of(config_member(file, "providers"), memory);
	memcpy(&catalog[1], catalog_built_in, count * sizeof(*catalog));
	return memory->failed ? NULL : catalog;
}

const struct config_node *catalog_row_tree(const struct catalog_row *row, struct config_memory *memory)
{
	struct config_report errors;
	const struct config_node *node;

	if (row->node)
		return row->node;
	config_report_init(&errors, memory);
	node = catalog_parse(row->yaml, memory, &errors);
	if (!node) /* a test reads every built-in row, so only memory can be the cause */
		memory->failed = true;
	return node;
}

static void add_field(struct catalog_match *match, const struct config_entry *field, const char *source)
{
	struct config_node *map = &match->map;
	struct config_entry *added = &match->fields[map->count];

	assert(map->count < CATALOG_FIELDS_MAX);
	*added = (struct config_entry){.key = field->key, .value = field->value};
	*(map->last ? &map->last->next : &map->first) = added;
	map->last = added;
	match->sources[map->count++] = source;
}

static void add_row(struct catalog_match *match, const struct config_node *row, const char *source)
{
	bool priced = config_member(&match->map, "price") != NULL;

	for (const struct config_entry *field = row ? row->first : NULL; field; field = field->next) {
		const char *name = field->key->text.data;

		if (strcmp(name, "names") == 0 || config_member(&match->map, name))
			continue;
		if (priced && strcmp(name, "price_variants") == 0)
			continue; /* they belong to a price that was replaced */
		add_field(match, field, source);
	}
}

/* A rule for any provider, or for any name, does not say that the provider has the model. */
static bool names_model(const struct catalog_section *section, const struct catalog_row *row)
{
	return strcmp(section->providers, "*") != 0 && !slice_ends_with(slice_of_string(row->names), SLICE(" *"));
}

static void match_source(const struct catalog_source *source, const char *provider, const char *spelling,
	struct config_memory *memory, struct catalog_match *match)
{
	for (const struct catalog_section *section = source->sections; section->providers; section++) {
		if (!model_patterns_match(section->providers, provider))
			continue;
		for (const struct catalog_row *row = section->rows; row->names; row++) {
			if (!model_patterns_match(row->names, spelling))
				continue;
			match->served |= names_model(section, row);
			add_row(match, catalog_row_tree(row, memory), source->name);
		}
	}
}

void catalog_match(const struct catalog_source *catalog, const char *provider, const char *model,
	struct config_memory *memory, struct catalog_match *match)
{
	struct model_spellings spellings;

	*match = (struct catalog_match){.map.kind = CONFIG_MAP};
	model_spellings_of(model, &spellings);
	for (const struct catalog_source *source = catalog; source->name; source++)
		for (unsigned i = 0; i < spellings.count; i++)
			match_source(source, provider, spellings.list[i], memory, match);
}

static void visit_rows(const struct catalog_row *row, catalog_visit *visit, void *context)
{
	for (; row->names; row++) {
		for (struct slice rest = slice_of_string(row->names); rest.size;) {
			struct slice pattern = slice_cut(&rest, ' ');

			if (model_pattern_is_name(pattern))
				visit(context, pattern);
		}
	}
}

void catalog_each_name(const struct catalog_source *catalog, const char *provider, catalog_visit *visit, void *context)
{
	for (const struct catalog_source *source = catalog; source->name; source++)
		for (const struct catalog_section *section = source->sections; section->providers; section++)
			if (strcmp(section->providers, provider) == 0)
				visit_rows(section->rows, visit, context);
}

bool catalog_has_provider(const struct catalog_source *catalog, const char *provider)
{
	for (const struct catalog_source *source = catalog; source->name; source++)
		for (const struct catalog_section *section = source->sections; section->providers; section++)
			if (strcmp(section->providers, provider) == 0)
				return true;
	return false;
}
