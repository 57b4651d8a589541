/* `tollgate catalog`: what the catalog holds for a model, and which source it comes from. */
#include "core/clock.h"
#include "core/config_json.h"
#include "route/providers/catalog/model_names.h"
#include "route/routing/deployments/model_listing.h"
#include "route/settings/catalog.h"
#include "route/settings/price_update.h"
#include "tools/tollgate/commands/catalog_update.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/config/configuration.h"

#include <stdio.h>

enum { MEMORY_BYTES_MAX = 1 << 30 };

struct query {
	struct config_memory memory;
	const struct catalog_source *catalog;
};

static void complain(void *path, unsigned line, unsigned column, const char *message)
{
	if (line)
		fprintf(stderr, "%s:%u:%u: %s\n", (const char *)path, line, column, message);
	else
		fprintf(stderr, "%s: %s\n", (const char *)path, message);
}

static void print_all(const struct catalog_source *source)
{
	for (; source->name; source++) {
		printf("from %s\n", source->name);
		for (const struct catalog_section *section = source->sections; section->providers; section++)
			for (const struct catalog_row *row = section->rows; row->names; row++)
				printf("  %-18s %s\n", section->providers, row->names);
	}
}

static void print_field(struct query *query, const char *name, const struct config_node *value)
{
	const char *text;

	if (value->kind == CONFIG_LIST && value->first && value->first->value->kind == CONFIG_MAP) {
		for (const struct config_entry *item = value->first; item; item = item->next)
			print_field(query, name, item->value);
		return;
	}
	text = value->kind == CONFIG_SCALAR ? value->text.data : config_print_json(value, &query->memory);
	if (text)
		printf("    %s: %s\n", name, text);
}

static void print_match(struct query *query, const char *provider, const char *name, const struct catalog_match *match)
{
	printf("%s/%s%s\n", provider, name, match->served ? "" : " has no row of this provider");
	for (unsigned i = 0; i < match->map.count; i++) {
		if (i == 0 || match->sources[i] != match->sources[i - 1])
			printf("  from %s\n", match->sources[i]);
		print_field(query, match->fields[i].key->text.data, match->fields[i].value);
	}
}

static bool print_if_served(struct query *query, const char *provider, const char *name)
{
	struct catalog_match match;

	catalog_match(query->catalog, provider, name, &query->memory, &match);
	if (match.served)
		print_match(query, provider, name, &match);
	return match.served;
}

static bool print_at_every_provider(struct query *query, const char *name)
{
	bool found = false;

	for (const struct catalog_source *source = query->catalog; source->name; source++) {
		for (const struct catalog_section *section = source->sections; section->providers; section++) {
			const char *provider = section->providers;

			if (strchr(provider, ' ') || !model_pattern_is_name(slice_of_string(provider)))
				continue;
			if (!catalog_has_provider(source + 1, provider)) /* once, at the last source that has it */
				found |= print_if_served(query, provider, name);
		}
	}
	return found;
}

static bool print_named(struct query *query, const char *name)
{
	const char *slash = strchr(name, '/');
	const char *provider = slash ? config_copy(&query->memory, slice_of(name, (size_t)(slash - name))) : NULL;

	if (provider && print_if_served(query, provider, slash + 1))
		return true;
	return print_at_every_provider(query, name);
}

static bool print_configured(struct query *query, const struct settings *settings, const char *name)
{
	const struct model_index *names = settings->model_index;
	const struct model_settings *model = model_index_find(names, slice_of_string(name));
	LOCAL_TEXT(json, 4 * MODEL_INDEX_OBJECT_BYTES);
	uint64_t wall_ns = clock_wall_ns();

	for (unsigned i = 0; model && i < model->deployment_count; i++) {
		const struct catalog_hint *hint = &model->deployments[i].catalog;
		const char *upstream = hint->model ? hint->model : model->deployments[i].upstream_model;
		struct catalog_match match;

		catalog_match(query->catalog, hint->provider, upstream, &query->memory, &match);
		print_match(query, hint->provider, upstream, &match);
	}
	if (model) {
		model_index_print_model(names, model, wall_ns / NS_PER_S, wall_ns, &json);
		printf("with the configuration's own fields\n  %.*s\n", (int)json.size, json.data);
	}
	return model != NULL;
}

static void add_update(struct query *query, const char *data_dir)
{
	struct config_report warnings;
	char path[PATH_MAX], label[] = "tollgate catalog: warning";

	config_report_init(&warnings, &query->memory);
	query->catalog =
		settings_add_price_update(query->catalog, price_update_path(data_dir, path), &query->memory, &warnings);
	config_report_tell(&warnings, complain, label);
}

/* `settings` may be NULL. */
static int show(struct query *query, const struct settings *settings, const struct arguments *arguments)
{
	const char *name = arguments->operand;
	bool found;

	if (settings && settings->catalog_file)
		query->catalog =
			settings_catalog_load(settings->catalog_file, &query->memory, complain, settings->catalog_file);
	if (query->catalog)
		add_update(query, settings ? settings->data_dir : argument(arguments, "data-dir"));
	if (!query->catalog)
		return CLI_FAILED;
	if (!name) {
		print_all(query->catalog);
		return CLI_DONE;
	}
	found = settings && print_configured(query, settings, name);
	if (!found)
		found = print_named(query, name);
	if (query->memory.failed)
		fputs("tollgate catalog: out of memory\n", stderr);
	else if (!found)
		fprintf(stderr, "tollgate catalog: no row matches \"%s\"; `tollgate catalog` lists them\n", name);
	return found && !query->memory.failed ? CLI_DONE : CLI_FAILED;
}

static int show_catalog(const struct arguments *arguments)
{
	struct query query = {.catalog = catalog_built_in};
	struct settings *settings = NULL;
	struct configuration configuration = {.path = argument(arguments, "config")};
	int status;

	if (configuration.path)
		settings = configuration_load(&configuration, configuration_print_error, NULL);
	configuration_fini(&configuration);
	if (configuration.path && !settings)
		return CLI_FAILED;
	config_memory_init(&query.memory, MEMORY_BYTES_MAX);
	status = show(&query, settings, arguments);
	config_memory_fini(&query.memory);
	settings_free(settings);
	return status;
}

static int run(const struct arguments *arguments)
{
	if (verb_is(arguments, "update"))
		return catalog_import(arguments);
	if (verb_is(arguments, "reset"))
		return catalog_reset(arguments);
	for (unsigned i = 0; i < arguments->count; i++)
		if (!arguments->given[i].option->verbs) /* the other verbs call no gateway */
			return usage_error(
				arguments, "%s does not take --%s", arguments->verb, arguments->given[i].option->name);
	return verb_is(arguments, "convert") ? catalog_import(arguments) : show_catalog(arguments);
}

static const struct command_verb verbs[] = {
	{"show", "[MODEL]", "print what is known of a model (the default)"},
	{"update", "FILE|URL", "give a running gateway the prices in genai-prices' data.json"},
	{"reset", NULL, "make a running gateway go back to its built-in prices"},
	{"convert", "FILE|URL", "print genai-prices' data.json as a catalog file"},
	{0},
};

static const struct command_option options[] = {
	{"config", "FILE", "show: use this configuration's models, catalog file and update", .letter = 'c',
		.verbs = "show"},
	{"data-dir", "DIR", "show: use the update in this data directory", .letter = 'd', .verbs = "show",
		.excludes = "config"},
	{"source", "NAME", "convert: what the file calls its source", .verbs = "convert"},
	{"day", "DAY", "convert: leave out the prices that ended before it (default: today)", .verbs = "convert"},
	{0},
};

const struct command command_catalog = {
	.name = "catalog",
	.summary = "print what is known of a model, or update the prices",
	.description = "`show` prints what the catalog knows of MODEL, with the source of each field. MODEL is NAME, "
		       "PROVIDER/NAME or a model of the configuration. Without it, prints every source and the names "
		       "that it has. The exit status is 1 if nothing matches.\n"
		       "`update` and `reset` reload the gateway, and last over a restart. In a cluster, run them for "
		       "each node.",
	.examples = "tollgate catalog gpt-4o-mini\ntollgate catalog update data.json",
	.verbs = verbs,
	.default_verb = "show",
	.options = options,
	.asks_gateway = true,
	.run = run,
};
