/* Endpoints in the admin API: parts of a project, shown and changed one by one, stored with the whole. */
#include "route/control/tenancy/draft.h"

#include "core/json_write.h"
#include "core/schema.h"
#include "route/settings/tables.h"

/* "PROJECT/endpoints", "PROJECT/endpoints/SLUG"; anything else stays an id, which nothing has. */
void tenancy_split_endpoint(struct tenancy_ask *ask)
{
	const struct slice mark = SLICE("/endpoints");
	const char *at = ask->id.size ? memmem(ask->id.data, ask->id.size, mark.data, mark.size) : NULL;
	struct slice rest;

	if (!at)
		return;
	rest = slice_after(ask->id, (size_t)(at - ask->id.data) + mark.size);
	if (rest.size && (rest.data[0] != '/' || rest.size == 1))
		return;
	ask->part = rest.size ? slice_after(rest, 1) : slice_of("", 0);
	ask->id.size = (size_t)(at - ask->id.data);
}

static const struct endpoint_settings *find(const struct project_settings *project, struct slice slug)
{
	for (unsigned i = 0; i < project->endpoint_count; i++)
		if (slice_equal(slice_of_string(project->endpoints[i].slug), slug))
			return &project->endpoints[i];
	return NULL;
}

static bool refuse_unknown(struct tenancy_ask *ask)
{
	return tenancy_refuse(ask, 404, SLICE("endpoint_not_found"), NULL,
		"There is no endpoint with this slug. GET /admin/projects/PROJECT/endpoints lists them.");
}

/* ---- shown ---- */

static void print_endpoint(
	const struct project_settings *project, const struct endpoint_settings *endpoint, struct text *json)
{
	text_append(json, "{\"object\":\"endpoint\",\"project\":", QUOTED(slice_of_string(project->id)));
	schema_print_members(&endpoint_schema, endpoint, json);
	text_char(json, '}');
}

void tenancy_print_endpoint(const struct project_settings *project, struct slice slug, struct text *json)
{
	const struct endpoint_settings *endpoint = find(project, slug);

	if (endpoint)
		print_endpoint(project, endpoint, json);
	else
		text_literal(json, "{\"object\":\"endpoint\",\"deleted\":true}");
}

static void print_list(const struct project_settings *project, struct text *text)
{
	text_literal(text, "{\"object\":\"list\",\"data\":[");
	for (unsigned i = 0; i < project->endpoint_count; i++)
		print_endpoint(project, &project->endpoints[i], json_put(text, NULL));
	text_literal(text, "],\"next_cursor\":null}");
}

static void print_shown(const struct tenancy *tenancy, const void *context, struct text *text)
{
	const struct tenancy_ask *ask = context;
	const struct project_settings *project = tenancy_find(tenancy, ask);

	if (ask->part.size)
		tenancy_print_endpoint(project, ask->part, text);
	else
		print_list(project, text);
	tenancy_shorten_urls(ask, project, !tenancy_stored(tenancy, TENANT_PROJECT, ask->id), text, 0);
}

void tenancy_show_endpoints(struct tenancy *tenancy, struct tenancy_ask *ask)
{
	const struct project_settings *project = tenancy_find(tenancy, ask);

	if (!project)
		tenancy_refuse_unknown(ask);
	else if (ask->part.size && !find(project, ask->part))
		refuse_unknown(ask);
	else
		tenancy_print_answer(tenancy, ask, 200, print_shown, ask);
}

/* ---- changed ---- */

static bool has_slug(const struct config_node *endpoint, struct slice slug)
{
	const struct config_node *own = config_member(endpoint, "slug");

	return own && own->kind == CONFIG_SCALAR && slice_equal(own->text, slug);
}

/* Taken out of the list; NULL: it is not there. */
static struct config_entry *take(struct config_node *list, struct slice slug)
{
	struct config_entry *entry = list->first;

	while (entry && !has_slug(entry->value, slug))
		entry = entry->next;
	if (entry)
		json_config_unlink(list, entry);
	return entry;
}

/* The project's own list, which is there in every row. */
static struct config_node *list_of(const struct config_node *project)
{
	return (struct config_node *)(uintptr_t)config_member(project, "endpoints");
}

/* The keywords of JSON Schema whose members are named by the schema's author, who may call one `default`. */
static bool has_named_members(struct slice keyword)
{
	static const char *const keywords[] = {"properties", "patternProperties", "$defs", "definitions",
		"dependentSchemas", "dependentRequired", "dependencies", NULL};

	for (const char *const *each = keywords; *each; each++)
		if (slice_equal(keyword, slice_of_string(*each)))
			return true;
	return false;
}

/*
 * A merge keeps a null, which a setting reads as not given. A JSON Schema would store it, so each member that the patch
 * sets to null is taken out of both. Only `default` and `const` can have null as their value. `schema` may be NULL.
 */
/* NOLINTNEXTLINE(misc-no-recursion): as deep as the patch, which JSON_CONFIG_DEPTH_MAX bounds */
static void remove_nulled(struct config_node *schema, struct config_node *patch, bool are_keywords)
{
	for (struct config_entry *entry = patch->kind == CONFIG_MAP ? patch->first : NULL, *next; entry; entry = next) {
		struct slice name = entry->key->text;
		struct config_entry *old = schema ? json_config_find(schema, name) : NULL;

		next = entry->next;
		if (are_keywords && (slice_equal(name, SLICE("default")) || slice_equal(name, SLICE("const"))))
			continue;
		if (!config_is_null(entry->value)) {
			remove_nulled(old ? old->value : NULL, entry->value, !are_keywords || !has_named_members(name));
			continue;
		}
		json_config_unlink(patch, entry);
		if (old)
			json_config_unlink(schema, old);
	}
}

static void merge_endpoint(struct config_node *endpoint, struct config_node *patch)
{
	for (struct slice names = SLICE("input_schema output_schema"); names.size;) {
		struct slice name = slice_cut(&names, ' ');
		struct config_entry *old = json_config_find(endpoint, name), *change = json_config_find(patch, name);

		if (change)
			remove_nulled(old ? old->value : NULL, change->value, true);
	}
	draft_merge(endpoint, patch);
}

bool draft_put_endpoint(struct draft *d, struct config_node *project)
{
	struct config_node *list = list_of(project), *body = draft_read_body(d);
	struct config_entry *entry;
	bool patch = d->ask->verb == TENANCY_UPDATE;

	if (!body || !draft_set_text(d, body, "slug", d->ask->part))
		return false;
	entry = take(list, d->ask->part);
	if (!entry && patch)
		return refuse_unknown(d->ask);
	if (!entry)
		entry = config_alloc(&d->memory, 1, sizeof(*entry));
	if (!entry)
		return draft_refuse_memory(d);
	if (patch)
		merge_endpoint(entry->value, body);
	else
		entry->value = body;
	json_config_put(list, entry);
	return true;
}

bool draft_remove_endpoint(struct draft *d, struct config_node *project)
{
	if (take(list_of(project), d->ask->part))
		return true;
	return refuse_unknown(d->ask);
}
