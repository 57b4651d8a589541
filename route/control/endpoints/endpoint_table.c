/* Endpoints by name: see endpoint_table.h. */
#include "route/control/endpoints/endpoint_table.h"

#include "core/glob_list.h"
#include "core/nearest.h"
#include "route/control/tenancy/keys.h"
#include "route/settings/grants.h"

#include <stdlib.h>

enum { SUGGEST_AMONG = 512, NAME_BYTES_MAX = 512 };

struct endpoint_table {
	struct config_memory memory;
	unsigned count, project_count, next_number;
	const struct project_settings *first_project;
	struct endpoint **routes;                 /* by the index of the project, then of the route */
	const struct project_settings **projects; /* by id */
	struct endpoint endpoints[]; /* by name */
};

unsigned endpoint_count(const struct settings *settings)
{
	unsigned count = 0;

	for (unsigned i = 0; i < settings->project_count; i++)
		count += settings->projects[i].endpoint_count;
	return count;
}

static int compare(const void *left, const void *right)
{
	const struct endpoint *a = left, *b = right;

	return slice_compare(a->name, b->name);
}

static int compare_projects(const void *left, const void *right)
{
	const struct project_settings *const *a = left, *const *b = right;

	return slice_compare(slice_of_string((*a)->id), slice_of_string((*b)->id));
}

static void add_projects(struct endpoint_table *table, const struct settings *settings)
{
	table->projects = config_alloc(&table->memory, settings->project_count + 1, sizeof(struct project_settings *));
	if (!table->projects)
		return;
	for (; table->project_count < settings->project_count; table->project_count++)
		table->projects[table->project_count] = &settings->projects[table->project_count];
	qsort(table->projects, table->project_count, sizeof(struct project_settings *), compare_projects);
}

static struct slice join(struct config_memory *memory, const char *project, const char *slug)
{
	size_t capacity = strlen(project) + 1 + strlen(slug);
	struct text text = text_over(config_alloc(memory, capacity + 1, 1), capacity);

	if (!text.data)
		return slice_of(NULL, 0);
	text_append(&text, project, "/", slug);
	return text_slice(&text);
}

/* It passed when the settings were checked. */
static struct json_schema *compile(struct endpoint_table *table, const char *document)
{
	LOCAL_TEXT(why, 64);
	struct json_schema *schema = document ? json_schema_make(slice_of_string(document), &why) : NULL;

	if (document && !schema)
		table->memory.failed = true;
	return schema;
}

static void add(
	struct endpoint_table *table, const struct project_settings *project, const struct endpoint_settings *settings)
{
	struct endpoint *endpoint = &table->endpoints[table->count];

	*endpoint = (struct endpoint){.project = project, .settings = settings, .number = table->next_number++};
	endpoint->name = join(&table->memory, project->id, settings->slug);
	template_compile(&endpoint->system, slice_of_string(settings->system_prompt), &table->memory);
	template_compile(&endpoint->user, slice_of_string(settings->user_template), &table->memory);
	endpoint->input_schema = compile(table, settings->input_schema);
	endpoint->output_schema = compile(table, settings->output_schema);
	table->count++;
}

static struct endpoint *make_routes(struct endpoint_table *table, const struct project_settings *project)
{
	static const struct endpoint_settings none;
	struct endpoint *routes =
		project->route_count ? config_alloc(&table->memory, project->route_count, sizeof(*routes)) : NULL;

	for (unsigned i = 0; routes && i < project->route_count; i++)
		routes[i] = (struct endpoint){.project = project,
			.settings = &none,
			.name = slice_of_string(project->routes[i].upstream.full_name),
			.number = table->next_number++};
	return routes;
}

struct endpoint_table *endpoint_table_make(const struct settings *settings)
{
	struct endpoint_table *table =
		calloc(1, sizeof(*table) + endpoint_count(settings) * sizeof(table->endpoints[0]));

	if (!table)
		return NULL;
	config_memory_init(&table->memory, SIZE_MAX);
	add_projects(table, settings);
	table->first_project = settings->projects;
	table->routes = config_alloc(&table->memory, settings->project_count + 1, sizeof(struct endpoint *));
	for (unsigned i = 0; table->routes && i < settings->project_count; i++) {
		for (unsigned k = 0; k < settings->projects[i].endpoint_count; k++)
			add(table, &settings->projects[i], &settings->projects[i].endpoints[k]);
		table->routes[i] = make_routes(table, &settings->projects[i]);
	}
	if (table->memory.failed) {
		endpoint_table_free(table);
		return NULL;
	}
	qsort(table->endpoints, table->count, sizeof(table->endpoints[0]), compare);
	return table;
}

void endpoint_table_free(struct endpoint_table *table)
{
	if (!table)
		return;
	for (unsigned i = 0; i < table->count; i++) {
		json_schema_free(table->endpoints[i].input_schema);
		json_schema_free(table->endpoints[i].output_schema);
	}
	config_memory_fini(&table->memory);
	free(table);
}

const struct endpoint *endpoint_find(const struct endpoint_table *table, struct slice name)
{
	const struct endpoint wanted = {.name = name};

	return bsearch(&wanted, table->endpoints, table->count, sizeof(wanted), compare);
}

bool endpoint_is_of(const struct endpoint *endpoint, const struct key_settings *key)
{
	return strcmp(endpoint->project->workspace, key->workspace) == 0;
}

bool endpoint_is_allowed(const struct endpoint *endpoint, const struct key_settings *key)
{
	return key_allows_endpoint(key, endpoint->name);
}

struct slice endpoint_suggest(const struct endpoint_table *table, const struct key_settings *key, struct slice name)
{
	struct edit_pattern pattern;
	struct slice best = slice_of(NULL, 0);
	/* Near is a third of the letters wrong, and at least one. */
	unsigned wrong_max = (unsigned)(name.size < NEAREST_NAME_MAX ? name.size : NEAREST_NAME_MAX) / 3;
	unsigned least = (wrong_max ? wrong_max : 1) + 1;

	edit_pattern_begin(&pattern, name);
	for (unsigned i = 0; i < table->count && i < SUGGEST_AMONG; i++) {
		const struct endpoint *endpoint = &table->endpoints[i];
		unsigned distance;

		if (!endpoint_is_of(endpoint, key) || !endpoint_is_allowed(endpoint, key))
			continue;
		distance = edit_pattern_distance(&pattern, endpoint->name);
		if (distance < least) {
			least = distance;
			best = endpoint->name;
		}
	}
	return best;
}

const struct endpoint *endpoint_of_route(
	const struct endpoint_table *table, const struct project_settings *project, unsigned index)
{
	return &table->routes[project - table->first_project][index];
}

static int compare_id(const void *id, const void *item)
{
	const struct project_settings *const *project = item;

	return slice_compare(*(const struct slice *)id, slice_of_string((*project)->id));
}

const struct project_settings *project_find_any(const struct endpoint_table *table, struct slice id)
{
	const struct project_settings *const *found =
		bsearch(&id, table->projects, table->project_count, sizeof(struct project_settings *), compare_id);

	return found ? *found : NULL;
}

const struct project_settings *project_find(
	const struct endpoint_table *table, struct slice id, const struct key_settings *key)
{
	const struct project_settings *project = project_find_any(table, id);

	return project && strcmp(project->workspace, key->workspace) == 0 ? project : NULL;
}

bool project_may_reach(
	const struct project_settings *project, const struct key_settings *key, const struct mcp_server_settings *server)
{
	for (unsigned i = 0; i < key->endpoints.count; i++)
		if (grant_may_reach(key->endpoints.list[i], project, server))
			return true;
	return false;
}

bool project_allows(const struct project_settings *project, const struct key_settings *key,
	const struct mcp_server_settings *server, struct slice name)
{
	LOCAL_TEXT(whole, 2 * NAME_BYTES_MAX);

	text_append(&whole, project->id, "/", server->prefix, name);
	if (name.size > NAME_BYTES_MAX || whole.full)
		return false;
	return glob_list_match(&key->endpoints, text_slice(&whole), server->needs_grant ? strlen(project->id) + 1 : 0);
}
