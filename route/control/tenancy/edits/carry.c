#include "route/control/tenancy/edits/carry.h"

#include "route/control/tenancy/internal.h"
#include "route/control/tenancy/replication/stored_object.h"
#include "route/settings/tables.h"
#include "route/settings/written.h"

#include <stdlib.h>

static const struct {
	enum tenant_kind kind;
	char letter; /* in the names of rows */
} carriers[] = {{TENANT_WORKSPACE, 'w'}, {TENANT_TEAM, 't'}, {TENANT_PROJECT, 'p'}};

enum { CARRIERS = countof(carriers) };

struct slice carry_written(const struct tenant *tenant)
{
	if (!tenant || !tenant->declared)
		return SLICE_NONE;
	if (tenant->kind == TENANT_WORKSPACE)
		return slice_of_string(tenant->item.workspace.written);
	if (tenant->kind == TENANT_TEAM)
		return slice_of_string(tenant->item.team.written);
	return tenant->kind == TENANT_PROJECT ? slice_of_string(tenant->item.project.written) : SLICE_NONE;
}

struct slice carry_row(char memory[static RECORD_ID_BYTES_MAX], enum tenant_kind kind, const char *id)
{
	struct text name = text_over(memory, RECORD_ID_BYTES_MAX);

	text_char(&name, HISTORY_CARRY);
	for (unsigned i = 0; i < CARRIERS; i++)
		if (carriers[i].kind == kind)
			text_char(&name, carriers[i].letter);
	text_string(&name, id);
	return text_slice(&name);
}

struct tenant *carry_find(const struct trie by_id[static TENANT_KINDS], struct slice row)
{
	for (unsigned i = 0; i < CARRIERS && row.size > 2; i++)
		if (row.data[0] == HISTORY_CARRY && row.data[1] == carriers[i].letter)
			return trie_get(&by_id[carriers[i].kind], slice_after(row, 2));
	return NULL;
}

/* ---- copying fields by their table ---- */

struct copying {
	struct slice written, dropped;
	struct text path;
	struct config_memory *memory;
};

static void copy_flag(uint16_t flag_at, const char *from, char *to)
{
	if (flag_at)
		to[flag_at - 1] = from[flag_at - 1];
}

static void copy_value(const struct schema_field *field, const char *from, char *to)
{
	bool has_items = field->type == SCHEMA_LIST || field->type == SCHEMA_PAIRS;
	size_t bytes = has_items ? sizeof(void *) : field->size;

	memcpy(to + field->offset, from + field->offset, bytes);
	if (has_items)
		memcpy(to + field->count_offset, from + field->count_offset, sizeof(unsigned));
	copy_flag(field->variable_at, from, to);
}

static char **items_of(const struct schema_field *list, const char *base)
{
	return (char **)(uintptr_t)(base + list->offset);
}

static size_t items_bytes(const struct schema_field *list, const char *base)
{
	return *(const unsigned *)(const void *)(base + list->count_offset) * (size_t)list->item_size;
}

static const char *name_of(const struct schema_field *list, const char *item)
{
	return *(char *const *)(const void *)(item + written_item_name(list)->offset);
}

static void copy_members(struct copying *copying, const struct schema *schema, const char *from, char *to, bool all);

/*
 * An item that the file lists keeps only the restrictions of the stored item with its name. Its other fields belong
 * together, such as a server's URL and its secrets.
 */
/* NOLINTNEXTLINE(misc-no-recursion): as deep as the tables */
static void copy_items(struct copying *copying, const struct schema_field *list, const char *from, char *to)
{
	const size_t size = copying->path.size, bytes = items_bytes(list, to), stored_bytes = items_bytes(list, from);
	const char *stored = *items_of(list, from);
	char *items = bytes && stored_bytes ? config_alloc(copying->memory, bytes, 1) : NULL;

	if (!items)
		return;
	*items_of(list, to) = memcpy(items, *items_of(list, to), bytes);
	for (char *item = items; item < items + bytes; item += list->item_size) {
		text_append(&copying->path, "/", name_of(list, item), "/");
		for (const char *twin = stored; twin < stored + stored_bytes; twin += list->item_size)
			if (strcmp(name_of(list, twin), name_of(list, item)) == 0)
				copy_members(copying, list->object, twin, item, false);
		copying->path.size = size;
	}
}

/* A budget holds nothing without a price, and a server that is told no caller sees all as one. */
static bool restricts_item(const struct schema_field *field)
{
	static const char *const others[] = {"price", "cache", "streaming_enabled", "caller_header", NULL};

	return field->restricts || slice_is_among(slice_of_string(field->name), others);
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the tables */
static void copy_members(struct copying *copying, const struct schema *schema, const char *from, char *to, bool all)
{
	const size_t size = copying->path.size;

	for (const struct schema_field *field = schema->fields; field < schema->fields + schema->count; field++) {
		bool carries = !field->file_only && (all || restricts_item(field));

		text_string(&copying->path, field->name);
		if (written_has(copying->written, text_slice(&copying->path))) {
			if (!size && written_item_name(field))
				copy_items(copying, field, from, to);
		} else if (carries && !written_has(copying->dropped, text_slice(&copying->path))) {
			text_char(&copying->path, '.');
			if (written_has_members(field))
				copy_members(copying, field->object, from + field->offset, to + field->offset, true);
			else
				copy_value(field, from, to);
			if (field->present_at && !to[field->present_at - 1] && written_has_members(field))
				copy_flag(field->present_at, from, to);
		}
		copying->path.size = size;
	}
}

/* ---- what follows from the fields ---- */

/* A URL from the admin API stays under its rule on private addresses. */
static void derive_workspace(struct workspace_settings *workspace, const struct workspace_settings *stored)
{
	user_settings_derive(&workspace->users);
	workspace->guardrails.active = guardrails_are_active(&workspace->guardrails);
	if (workspace->alert_webhook_url == stored->alert_webhook_url)
		workspace->alert_webhook_source = stored->alert_webhook_source;
	if (workspace->auto_reload_webhook_url == stored->auto_reload_webhook_url)
		workspace->auto_reload_webhook_source = stored->auto_reload_webhook_source;
}

/* A field that the file lists in `unlimited` has no stored value, and one with a value is not unlimited. */
static void derive_people(struct team_settings *team, const struct team_settings *declared)
{
	struct budget_settings *budget = &team->users.budget;
	struct limit_settings *limits = &team->users.limits;

	for (unsigned i = 0; i < PERSON_AMOUNTS; i++)
		if (declared->users.budget.unlimited >> i & 1)
			PERSON_AMOUNT(budget, i) = PERSON_AMOUNT(&declared->users.budget, i);
		else if (PERSON_AMOUNT(budget, i) >= 0)
			budget->unlimited &= ~(1u << i);
	for (unsigned i = 0; i < PERSON_LIMITS; i++)
		if (declared->users.limits.unlimited >> i & 1)
			PERSON_LIMIT(limits, i) = 0;
		else if (PERSON_LIMIT(limits, i))
			limits->unlimited &= ~(1u << i);
}

static void derive_team(
	struct team_settings *team, const struct team_settings *declared, const struct team_settings *stored)
{
	derive_people(team, declared);
	team->guardrails.active = guardrails_are_active(&team->guardrails);
	if (team->alerts.webhook_url == stored->alerts.webhook_url)
		team->alerts.source = stored->alerts.source;
}

static void derive_project(struct project_settings *project, const struct tenant *declared, const struct tenant *row)
{
	const struct project_settings *own = &declared->item.project;

	if (own->endpoint_count)
		project->kind = own->kind;
	project->endpoint_count *= project->kind == PROJECT_ENDPOINTS;
	project->server_count *= project->kind == PROJECT_MCP;
	project->route_count *= project->kind == PROJECT_HTTP;
	if (project->endpoints == own->endpoints || project->endpoints == row->item.project.endpoints)
		return;
	for (unsigned i = 0; i < project->endpoint_count; i++)
		project->endpoints[i].guardrails.active = guardrails_are_active(&project->endpoints[i].guardrails);
}

struct tenant *carry_apply(const struct tenant_tables *tables, struct tenant *tenant)
{
	char name[RECORD_ID_BYTES_MAX], path[WRITTEN_PATH_BYTES];
	struct copying copying = {.written = carry_written(tenant), .path = text_over(path, sizeof(path))};
	struct tenant *row =
		copying.written.data ? trie_get(&tables->of[tenant->kind], slice_of_string(tenant->id)) : NULL;
	struct tenant *copy;

	if (row)
		copying.dropped = history_get(tables, carry_row(name, tenant->kind, tenant->id));
	if (!row || !history_has_begun(tables) || written_has(copying.dropped, SLICE(CARRY_NOTHING)))
		return tenant_borrow(tenant);
	copy = tenant_of_declared(tenant->kind, &tenant->item);
	if (!copy)
		return NULL;
	copy->original = tenant_borrow(tenant);
	copy->row = tenant_borrow(row);
	config_memory_init(&copy->memory, SIZE_MAX);
	copying.memory = &copy->memory;
	copy_members(&copying, tenant_shapes[copy->kind].schema, (const char *)&row->item, (char *)&copy->item, true);
	if (copy->kind == TENANT_WORKSPACE)
		derive_workspace(&copy->item.workspace, &row->item.workspace);
	else if (copy->kind == TENANT_PROJECT)
		derive_project(&copy->item.project, tenant, row);
	else
		derive_team(&copy->item.team, &tenant->item.team, &row->item.team);
	if (copy->memory.failed)
		tenant_give(&copy);
	return copy;
}

/* ---- the built-in workspace ---- */

bool carry_lacks_from_body(const struct settings *file, const struct tenant *row)
{
	if (row->kind != TENANT_WORKSPACE || row->item.workspace.users.from_body ||
		strcmp(row->item.workspace.id, "default") != 0)
		return false;
	for (unsigned i = 0; i < file->workspace_count; i++)
		if (file->workspaces[i].built_in)
			return file->workspaces[i].users.from_body;
	return false;
}

struct tenant *carry_from_body(const struct settings *file, struct tenant *row)
{
	struct tenant *copy;

	if (!carry_lacks_from_body(file, row))
		return tenant_borrow(row);
	copy = tenant_of_declared(TENANT_WORKSPACE, &row->item);
	if (!copy)
		return NULL;
	copy->declared = false;
	copy->meta = row->meta;
	copy->row = tenant_borrow(row);
	copy->item.workspace.users.from_body = true;
	return copy;
}

/* ---- the history ---- */

bool carry_set_dropped(struct tenancy *tenancy, struct slice row, struct slice paths, struct slice except)
{
	const struct slice first = SLICE(CARRY_FIXED "\n");
	struct text value = text_over(malloc(first.size + paths.size + 1), first.size + paths.size + 1);
	bool good;

	if (!value.data)
		return false;
	text_add(&value, first);
	written_add_others(&value, paths, except);
	good = history_set(tenancy, row, value.size > first.size ? text_slice(&value) : SLICE_NONE);
	free(value.data);
	return good;
}

static bool update_row(struct tenancy *tenancy, const struct tenant_index *index, const struct trie_entry *row)
{
	const struct slice written = carry_written(carry_find(index->by_id, row->name));
	const struct slice paths = slice_of_string(row->value);

	if (!written.data || written_has(paths, SLICE(CARRY_ENDED)))
		return history_set(tenancy, row->name, tenancy->replicator ? SLICE(CARRY_ENDED "\n") : SLICE_NONE);
	return written_has(paths, SLICE(CARRY_FIXED)) || carry_set_dropped(tenancy, row->name, paths, written);
}

bool carry_remember(struct tenancy *tenancy, const struct settings *file, const struct tenant_index *index)
{
	const struct slice prefix = slice_of(&(char){HISTORY_CARRY}, 1);
	struct trie before = trie_share(&tenancy->tables.history);
	bool good = true, carries = false;

	for (const struct trie_entry *at = history_next(&before, prefix, prefix); good && at;
		at = history_next(&before, prefix, at->name)) {
		good = update_row(tenancy, index, at);
		carries = true;
	}
	trie_fini(&before);
	for (unsigned i = 0; i < CARRIERS; i++)
		for (unsigned k = 0; good && k < tenant_count_of(file, carriers[i].kind); k++) {
			const enum tenant_kind kind = carriers[i].kind;
			char memory[RECORD_ID_BYTES_MAX];
			const struct slice row = carry_row(
				memory, kind, tenant_id_of(&tenant_shapes[kind], tenant_item_of(file, kind, k)));

			if (!carry_written(carry_find(index->by_id, row)).data || !carry_find(tenancy->tables.of, row))
				continue;
			carries = true;
			good = history_has_begun(&tenancy->tables) ||
			       carry_set_dropped(tenancy, row, SLICE(CARRY_NOTHING), SLICE(""));
		}
	if (tenancy->objects && carries)
		atomic_store(&tenancy->objects->carry_unshared, true);
	return good;
}
