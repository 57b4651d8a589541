/* What a bound admin may change, and the making of a bound token. */
#include "route/control/tenancy/draft.h"

#include "route/settings/admin_bounds.h"
#include "route/settings/grants.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

enum { VALUE_BYTES = TENANT_ROW_BYTES_MAX, NUMBER_BYTES = 24 };

static enum reach reach_of(const struct draft *d, enum tenant_kind kind, const void *item)
{
	return bounds_reach(d->ask->actor.bounds, kind, item);
}

static bool refuse(struct draft *d, const char *param)
{
	return draft_refuse(d, 403, SLICE("out_of_bounds"), param, BOUNDS_REFUSAL);
}

bool draft_may_change(struct draft *d, const void *item)
{
	enum reach reach = reach_of(d, d->ask->kind, item);

	return reach == REACH_FULL || (reach == REACH_BINDING && d->ask->verb == TENANCY_UPDATE) || refuse(d, NULL);
}

bool draft_may_patch(struct draft *d, const void *item, const struct config_node *patch)
{
	if (reach_of(d, d->ask->kind, item) == REACH_FULL)
		return true;
	for (const struct config_entry *entry = patch->first; entry; entry = entry->next)
		if (!slice_equal(entry->key->text, SLICE("display_name")) &&
			!slice_equal(entry->key->text, SLICE("alerts")))
			return draft_refuse(d, 403, SLICE("out_of_bounds"), config_copy(&d->memory, entry->key->text),
				"You are limited to this %s, so you can change only its display_name and alerts.",
				d->shape->name);
	return true;
}

bool draft_may_set_agents(struct draft *d, const struct team_settings *after, const struct team_settings *before)
{
	if (role_may(d->ask->actor.role, ACTION_CONFIGURE) ||
		draft_same_text(after ? after->agents.claude_code : NULL, before ? before->agents.claude_code : NULL))
		return true;
	return draft_refuse(d, 403, SLICE("role_missing"), "agents",
		"agents: these settings run commands on developers' machines, so only an owner may change or remove them.");
}

static struct storing_settings storing_of(const struct draft *d, const void *item)
{
	if (!item)
		return (struct storing_settings){{-1, -1}};
	return d->ask->kind == TENANT_KEY ? ((const struct key_settings *)item)->storing
					  : ((const struct team_settings *)item)->storing;
}

static bool stores(const struct draft *d, const struct key_settings *key, enum stored_part part)
{
	const struct workspace_settings *workspace =
		tenancy_item(d->tenancy, TENANT_WORKSPACE, slice_of_string(key->workspace));
	const struct team_settings *team = tenancy_item(d->tenancy, TENANT_TEAM, slice_of_string(key->team));

	return workspace && storing_applies(&key->storing, team ? &team->storing : nullptr, &workspace->storing, part);
}

bool draft_may_set_storing(struct draft *d, const void *after, const void *before)
{
	if (role_may(d->ask->actor.role, ACTION_CHANGE_WORKSPACES) && !d->ask->actor.bounds)
		return true;
	for (enum stored_part part = 0; part < STORED_PARTS; part++) {
		bool is_set = storing_of(d, after).parts[part] != storing_of(d, before).parts[part];
		bool is_moved =
			d->ask->kind == TENANT_KEY && before && stores(d, after, part) != stores(d, before, part);

		if (is_set || is_moved)
			return draft_refuse(d, 403,
				d->ask->actor.bounds ? SLICE("out_of_bounds") : SLICE("role_missing"),
				is_set ? "retention" : "team",
				"This would change whose prompts or responses are stored. Ask an admin of the whole gateway.");
	}
	return true;
}

/* ---- what the workspace or the team sets ---- */

struct comparison {
	struct draft *draft;
	char *memory; /* for two values */
	const struct tenant_shape *shape;
	const void *above; /* a workspace or a team, as `shape` says */
	union {
		struct workspace_settings workspace;
		struct team_settings team;
	} unset;
};

/* One setting, at the four places that tell whether it is overridden anew. */
struct places {
	const char *after, *before, *above, *unset;
};

/* Whether the field has different values in the two structs. What is too long to print counts as different. */
static bool differ(const struct comparison *c, const struct schema_field *field, const char *a, const char *b)
{
	const struct schema alone = {field, 1};
	struct text first = text_over(c->memory, VALUE_BYTES), second = text_over(c->memory + VALUE_BYTES, VALUE_BYTES);

	schema_print_members(&alone, a, &first);
	schema_print_members(&alone, b, &second);
	return first.full || second.full || !slice_equal(text_slice(&first), text_slice(&second));
}

/* An override that an unbound admin has made may stay, and may be taken back. */
/* NOLINTNEXTLINE(misc-no-recursion): as deep as the schema */
static bool check_field(
	const struct comparison *c, const char *parent, const struct schema_field *field, struct places at)
{
	char path[TENANCY_PARAM_BYTES];

	snprintf(path, sizeof(path), "%.100s%s%.50s", parent, parent[0] ? "." : "", field->name);
	if (field->type == SCHEMA_OBJECT) {
		const struct places inner = {at.after + field->offset, at.before + field->offset,
			at.above + field->offset, at.unset + field->offset};

		for (unsigned i = 0; i < field->object->count; i++)
			if (!check_field(c, path, &field->object->fields[i], inner))
				return false;
		return true;
	}
	if (!differ(c, field, at.above, at.unset) || !differ(c, field, at.after, at.unset) ||
		!differ(c, field, at.after, at.before))
		return true;
	return draft_refuse(c->draft, 403, SLICE("out_of_bounds"), path,
		"%s: the %s sets this, and a limited admin cannot override it.", path, c->shape->name);
}

/*
 * Refuses a change that overrides what is set above it. `after` and `before` are keys, endpoints, teams or their
 * people_key, as `schema` says. `before` is NULL for a new one.
 */
static bool check_overrides(
	const struct comparison *c, const struct schema *schema, const void *after, const void *before)
{
	static const char *const names[] = {"cache", "prompt_cache", "routing", "guardrails"};

	for (size_t i = 0; i < countof(names); i++) {
		const struct schema_field *own = schema_find(schema, slice_of_string(names[i]));
		const struct schema_field *above = schema_find(c->shape->schema, slice_of_string(names[i]));
		struct schema_field field;
		struct places at;

		if (!own || !above)
			continue;
		field = *above;
		at.above = (const char *)c->above + field.offset;
		at.unset = (const char *)&c->unset + field.offset;
		assert(own->object == field.object && own->size == field.size);
		at.after = (const char *)after + own->offset;
		at.before = before ? (const char *)before + own->offset : at.unset;
		field.offset = 0;
		if (!check_field(c, "", &field, at))
			return false;
	}
	return true;
}

static bool check_endpoints(
	const struct comparison *c, const struct project_settings *after, const struct project_settings *before)
{
	for (unsigned i = 0; i < after->endpoint_count; i++) {
		const struct endpoint_settings *old = NULL;

		for (unsigned k = 0; before && k < before->endpoint_count; k++)
			if (strcmp(before->endpoints[k].slug, after->endpoints[i].slug) == 0)
				old = &before->endpoints[k];
		if (!check_overrides(c, &endpoint_schema, &after->endpoints[i], old))
			return false;
	}
	return true;
}

/* False: refused. */
static bool read_unset(struct comparison *c)
{
	struct draft *d = c->draft;
	struct schema_walk walk = {.memory = &d->memory, .errors = &d->report, .warnings = &d->report, .quiet = true};

	memset(&c->unset, 0, sizeof(c->unset));
	schema_read(&walk, c->shape->schema, NULL, &(struct config_node){0}, &c->unset);
	if (d->memory.failed)
		return draft_refuse_memory(d);
	return c->above || refuse(d, c->shape->name);
}

static bool check_team(
	const struct comparison *c, const struct team_settings *after, const struct team_settings *before)
{
	return check_overrides(c, &team_schema, after, before) &&
	       check_overrides(c, schema_find(&team_schema, SLICE("people_key"))->object, &after->people_key,
		       before ? &before->people_key : NULL);
}

/* What a key brings from another team is new in this one. */
static bool check_key_in_team(struct comparison *c, const struct key_settings *after, const struct key_settings *before)
{
	c->shape = &tenant_shapes[TENANT_TEAM];
	c->above = tenancy_item(c->draft->tenancy, TENANT_TEAM, slice_of_string(after->team));
	return read_unset(c) && check_overrides(c, tenant_shapes[TENANT_KEY].schema, after,
					before && draft_same_text(before->team, after->team) ? before : NULL);
}

static bool check_against_above(struct draft *d, const struct tenant *tenant, const void *before)
{
	struct comparison c = {.draft = d,
		.memory = config_alloc(&d->memory, 2, VALUE_BYTES),
		.shape = &tenant_shapes[TENANT_WORKSPACE],
		.above = tenancy_item(
			d->tenancy, TENANT_WORKSPACE, slice_of_string(tenant_workspace_of(d->shape, &tenant->item)))};

	if (!read_unset(&c))
		return false;
	if (tenant->kind == TENANT_KEY)
		return check_overrides(&c, d->shape->schema, &tenant->item, before) &&
		       (!d->ask->actor.bounds->of_teams || check_key_in_team(&c, &tenant->item.key, before));
	if (tenant->kind == TENANT_TEAM)
		return check_team(&c, &tenant->item.team, before);
	return check_endpoints(&c, &tenant->item.project, before);
}

/* ---- grants ---- */

static bool is_grant(const struct draft *d, const char *glob, const char *workspace)
{
	const struct project_settings *project =
		tenancy_item(d->tenancy, TENANT_PROJECT, slice_of(glob, strcspn(glob, "/")));

	if (!project || strcmp(project->workspace, workspace) != 0)
		return false;
	for (unsigned i = 0; i < project->server_count; i++)
		if (project->servers[i].needs_grant && grant_may_reach(glob, project, &project->servers[i]))
			return true;
	return false;
}

/* Projects are the workspace's, so a team's admin may keep or remove a grant, but not make one. */
static bool check_grants(struct draft *d, const struct key_settings *key, const struct key_settings *before)
{
	for (unsigned i = 0; i < key->endpoints.count; i++) {
		const char *glob = key->endpoints.list[i];

		if (is_grant(d, glob, key->workspace) && !(before && strings_contain(&before->endpoints, glob)))
			return draft_refuse(d, 403, SLICE("out_of_bounds"), "endpoints",
				"endpoints: \"%.200s\" opens a server that needs a grant. Ask an admin of the workspace.",
				glob);
	}
	return true;
}

/*
 * Refuses a change outside a limited admin's bounds. It comes before the other checks, whose messages would tell what
 * others have.
 */
bool draft_check_bounds(struct draft *d, const struct tenant *tenant, const void *before)
{
	const struct bounds *bounds = d->ask->actor.bounds;
	const char *team = tenant->kind == TENANT_KEY ? tenant->item.key.team : NULL;

	if (!bounds)
		return true;
	if (reach_of(d, tenant->kind, &tenant->item) < (before ? REACH_BINDING : REACH_FULL)) {
		if (tenant->kind != TENANT_KEY || !bounds->of_teams)
			return refuse(d, "workspace");
		return draft_refuse(d, 403, SLICE("out_of_bounds"), "team",
			"The key has to be in one of your teams. Name that team and its workspace.");
	}
	if (team && !bounds_item(bounds, d->tenancy->config->tenants, TENANT_TEAM, slice_of_string(team)))
		return refuse(d, "team");
	if (tenant->kind == TENANT_KEY && bounds->of_teams && !check_grants(d, &tenant->item.key, before))
		return false;
	return (tenant->kind != TENANT_KEY && tenant->kind != TENANT_PROJECT && tenant->kind != TENANT_TEAM) ||
	       check_against_above(d, tenant, before);
}

/* ---- a new token ---- */

bool draft_bind_token(struct draft *d, struct tenant *tenant, const struct config_node *tree)
{
	struct admin_bounds *bounds = &tenant->item.token.bounds;
	const struct strings *ids = admin_bounds_ids(bounds);
	enum tenant_kind kind = ids == &bounds->teams ? TENANT_TEAM : TENANT_WORKSPACE;
	const char *param, *objection = admin_bounds_objection(bounds, tenant->item.token.role, tree, &param);
	char **births;

	if (objection)
		return draft_refuse(d, 400, SLICE("invalid_value"), param, "%s: %s", param, objection);
	if (!ids->count)
		return true;
	births = config_alloc(&tenant->memory, ids->count, sizeof(*births));
	for (unsigned i = 0; births && i < ids->count; i++) {
		const void *item = tenancy_item(d->tenancy, kind, slice_of_string(ids->list[i]));

		if (!item)
			return draft_refuse(d, 400, SLICE("invalid_value"), param, "%s: there is no %s \"%s\"", param,
				tenant_shapes[kind].name, ids->list[i]);
		births[i] = config_alloc(&tenant->memory, 1, NUMBER_BYTES);
		if (births[i])
			snprintf(births[i], NUMBER_BYTES, "%" PRIu64, bounds_birth_ns(kind, item));
	}
	bounds->births = (struct strings){.count = ids->count, .list = births};
	return !tenant->memory.failed || draft_refuse_memory(d);
}
