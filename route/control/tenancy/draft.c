/*
 * Reading and checking what is asked for: each field by the configuration's tables, then what no single field shows.
 * The first thing that is wrong is the answer, with the member's path.
 */
#include "route/control/tenancy/draft.h"

#include "route/providers/dialects/aws_region.h"
#include "route/routing/deployments/failover.h"
#include "route/settings/guardrails.h"
#include "route/settings/preferences.h"
#include "route/settings/text.h"
#include "route/settings/webhook_rule.h"
#include "route/control/tenancy/connection.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

enum { PROJECT_ENDPOINTS_MAX = 256 };

void draft_open(struct draft *d, struct tenancy *tenancy, struct tenancy_ask *ask)
{
	*d = (struct draft){.tenancy = tenancy, .ask = ask, .shape = &tenant_shapes[ask->kind]};
	config_memory_init(&d->memory, SCRATCH_BYTES_MAX);
	config_report_init(&d->report, &d->memory);
	d->document.memory = &d->memory;
	d->document.report = &d->report;
}

void draft_close(struct draft *d)
{
	config_memory_fini(&d->memory);
	explicit_bzero(d, sizeof(*d));
}

bool draft_refuse_memory(struct draft *d)
{
	tenancy_refuse_memory(d->ask);
	return false;
}

bool draft_refuse_tree(struct draft *d)
{
	if (!draft_is_sound(d))
		return false;
	return draft_refuse_memory(d);
}

static void take_first(void *context, unsigned line, unsigned column, const char *message)
{
	struct draft *d = context;
	const char *path = line <= d->document.count ? d->document.paths[line] : "";
	bool unknown = strncmp(message, "unknown field", 13) == 0;

	(void)column;
	if (!d->ask->code.data)
		draft_refuse(d, 400, unknown ? SLICE("unknown_field") : SLICE("invalid_value"), path, "%s", message);
}

bool draft_is_sound(struct draft *d)
{
	if (d->memory.failed)
		return draft_refuse_memory(d);
	config_report_tell(&d->report, take_first, d);
	return d->report.count == 0;
}

static struct config_node *parse_body(struct draft *d)
{
	struct json_error error;
	struct config_node *tree;
	int rc;

	if (d->ask->body.size == 0) {
		draft_refuse(d, 400, SLICE("invalid_json"), NULL, "Send a JSON object.");
		return NULL;
	}
	rc = json_parse(d->tenancy->json, d->ask->body, &error);
	if (rc == -EINVAL)
		draft_refuse(d, 400, SLICE("invalid_json"), NULL, "The body is not valid JSON, at byte %zu: %s",
			error.offset, error.message);
	else if (rc < 0)
		draft_refuse_memory(d);
	if (rc < 0)
		return NULL;
	tree = json_config_read(&d->document, d->tenancy->json, 0);
	if (!draft_is_sound(d))
		return NULL;
	if (!tree) {
		draft_refuse_memory(d);
		return NULL;
	}
	if (tree->kind == CONFIG_MAP)
		return tree;
	draft_refuse(d, 400, SLICE("invalid_type"), NULL, "Send a JSON object.");
	return NULL;
}

/* Contract, section 10: amounts may also stand among the limits. */
static bool respell(struct draft *d, struct config_node *tree)
{
	static const char *const names[] = {"daily_usd", "weekly_usd", "monthly_usd", "per_request_usd"};
	struct config_node *limits = (struct config_node *)(uintptr_t)config_member(tree, "limits");
	struct config_node *budget = (struct config_node *)(uintptr_t)config_member(tree, "budget");
	char param[32];

	for (unsigned i = 0; limits && limits->kind == CONFIG_MAP && i < sizeof(names) / sizeof(names[0]); i++) {
		struct config_entry *entry = json_config_take(limits, names[i]);

		if (!entry)
			continue;
		if (!budget || budget->kind != CONFIG_MAP) {
			json_config_take(tree, "budget");
			budget = json_config_add_map(&d->document, tree, "budget");
		}
		if (!budget)
			return draft_refuse_tree(d);
		snprintf(param, sizeof(param), "limits.%s", names[i]);
		if (config_member(budget, names[i]))
			return draft_refuse(d, 400, SLICE("invalid_value"), param,
				"%s is given among the limits and in budget (expected once)", names[i]);
		json_config_put(budget, entry);
	}
	return true;
}

struct config_node *draft_read_body(struct draft *d)
{
	struct config_node *tree = parse_body(d);

	return tree && respell(d, tree) ? tree : NULL;
}

/* What a patch says of a field of a person's budget or limits replaces both its value and its place in `unlimited`. */
static void forget_unlimited(const struct config_node *owner, const struct config_node *patch, const char *name)
{
	struct config_node *map = (struct config_node *)(uintptr_t)config_member(owner, name);
	struct config_node *held = (struct config_node *)(uintptr_t)config_member(map, "unlimited");
	const struct config_node *given = config_member(config_member(patch, name), "unlimited");
	struct config_entry *next;

	for (struct config_entry *item = held ? held->first : NULL; item; item = next) {
		next = item->next;
		if (config_member(config_member(patch, name), item->value->text.data))
			json_config_unlink(held, item);
	}
	for (const struct config_entry *item = map && given ? given->first : NULL; item; item = item->next)
		if (item->value->kind == CONFIG_SCALAR)
			json_config_take(map, item->value->text.data);
}

void draft_merge(struct config_node *tree, const struct config_node *patch)
{
	static const char *const inherited[] = {"budget", "limits"};

	for (size_t i = 0; i < sizeof(inherited) / sizeof(inherited[0]); i++) {
		forget_unlimited(tree, patch, inherited[i]);
		forget_unlimited(config_member(tree, "users"), config_member(patch, "users"), inherited[i]);
	}
	json_config_merge(tree, patch);
}

bool draft_set_text(struct draft *d, struct config_node *body, const char *name, struct slice text)
{
	const struct config_node *given = config_member(body, name);
	struct config_node *made;
	const char *copy;

	if (!config_is_null(given) && given->kind == CONFIG_SCALAR && slice_equal(given->text, text))
		return true;
	if (!config_is_null(given))
		return draft_refuse(d, 400, SLICE("invalid_value"), name, "%s: the path names another", name);
	json_config_take(body, name);
	made = json_config_add_map(&d->document, body, name);
	copy = config_copy(&d->memory, text);
	if (!made || !copy)
		return draft_refuse_tree(d);
	*made = (struct config_node){
		.kind = CONFIG_SCALAR, .line = made->line, .text = slice_of(copy, text.size), .weight = 1};
	return true;
}

static bool has_required(struct draft *d, const struct config_node *tree)
{
	for (unsigned i = 0; i < d->shape->schema->count; i++) {
		const struct schema_field *field = &d->shape->schema->fields[i];

		if (field->required && config_is_null(config_member(tree, field->name)))
			return draft_refuse(d, 400, SLICE("missing_field"), field->name,
				"\"%s\" is missing (it is required)", field->name);
	}
	return true;
}

bool draft_knows_settings(struct draft *d, const struct unknown_settings *unknown)
{
	return !unknown->critical ||
	       draft_refuse(d, 409, SLICE("needs_newer_release"), NULL,
		       "This %s is out of use, because only a newer tollgate can enforce its setting %s. Upgrade to change it.",
		       d->shape->name, unknown->path);
}

struct tenant *draft_read_tenant(struct draft *d, const struct config_node *tree)
{
	const struct tenant *before =
		d->ask->verb == TENANCY_CREATE ? NULL : tenancy_stored(d->tenancy, d->ask->kind, d->ask->id);
	struct tenant *tenant;

	if (!has_required(d, tree))
		return NULL;
	tenant = tenant_read_change(d->ask->kind, tree, &d->document, before);
	if (!tenant)
		draft_refuse_memory(d);
	else if (!draft_is_sound(d))
		tenant_give(&tenant);
	return tenant;
}

/* ---- what no single field shows ---- */

static bool check_workspace(struct draft *d, const char *workspace)
{
	if (tenancy_item(d->tenancy, TENANT_WORKSPACE, slice_of_string(workspace)))
		return true;
	return draft_refuse(
		d, 400, SLICE("invalid_value"), "workspace", "workspace: there is no workspace \"%s\"", workspace);
}

static bool check_expiry(struct draft *d, uint64_t expires_ns, uint64_t before_ns)
{
	if (!expires_ns || expires_ns == before_ns || expires_ns > tenancy_wall_ns(d->tenancy))
		return true;
	return draft_refuse(d, 400, SLICE("invalid_value"), "expires_at",
		"expires_at is in the past (expected a future time, or null)");
}

static bool check_preferences(struct draft *d, const struct routing_preferences *preferences)
{
	struct endpoint_complaint complaint;
	char param[TENANCY_PARAM_BYTES];

	if (settings_check_preferences(draft_settings(d), preferences, &complaint))
		return true;
	snprintf(param, sizeof(param), "routing.%s", complaint.member);
	return draft_refuse(d, 400, SLICE("invalid_value"), param, "%s: %s", param, complaint.message);
}

static bool check_embedder(struct draft *d, const struct cache_overrides *cache)
{
	static const char param[] = "cache.semantic.embedding_model";
	struct endpoint_complaint complaint;

	if (settings_check_embedder(draft_settings(d), cache->embedding_model, &complaint))
		return true;
	return draft_refuse(d, 400, SLICE("invalid_value"), param, "%s: %s", param, complaint.message);
}

static bool check_overrides(struct draft *d, const struct tenant *tenant, const void *before,
	const struct routing_preferences *preferences, const struct cache_overrides *cache)
{
	return !draft_adds_reference(tenant, before) || (check_preferences(d, preferences) && check_embedder(d, cache));
}

static bool check_hooks(struct draft *d, const struct guardrails *guardrails)
{
	struct endpoint_complaint complaint;

	if (guardrails_check_hooks(draft_settings(d), guardrails, &complaint))
		return true;
	return draft_refuse(
		d, 400, SLICE("invalid_value"), complaint.member, "%s: %s", complaint.member, complaint.message);
}

static bool check_key(struct draft *d, const struct key_settings *key, const struct key_settings *before)
{
	const struct team_settings *team;

	if (!draft_check_owner(d, key, before) || !check_workspace(d, key->workspace) ||
		!check_expiry(d, key->expires_at_ns, before ? before->expires_at_ns : 0))
		return false;
	if (!key->team)
		return true;
	team = tenancy_item(d->tenancy, TENANT_TEAM, slice_of_string(key->team));
	if (!team)
		return draft_refuse(d, 400, SLICE("invalid_value"), "team", "team: there is no team \"%s\"", key->team);
	if (strcmp(team->workspace, key->workspace) == 0)
		return true;
	return draft_refuse(d, 400, SLICE("invalid_value"), "team",
		"team: team %s belongs to workspace %s (expected one of workspace %s)", key->team, team->workspace,
		key->workspace);
}

static bool check_workspace_fields(struct draft *d, const struct workspace_settings *workspace)
{
	const struct settings *settings = draft_settings(d);
	bool found = false;

	for (unsigned i = 0; i < settings->plan_count; i++)
		found = found || strcmp(settings->plans[i].id, workspace->plan) == 0;
	if (!found)
		return draft_refuse(
			d, 400, SLICE("invalid_value"), "plan", "plan: there is no plan \"%s\"", workspace->plan);
	found = !workspace->residency;
	for (unsigned i = 0; i < settings->provider_count && !found; i++)
		found = settings->providers[i].region &&
			strcmp(settings->providers[i].region, workspace->residency) == 0;
	if (found)
		return true;
	return draft_refuse(d, 400, SLICE("invalid_value"), "residency",
		"residency: no provider has the region \"%s\": nothing could serve this workspace",
		workspace->residency);
}

/* Returns the field that a top-up lacks to ever run, or NULL if it has all or is off. */
static const char *top_up_lack(const struct workspace_settings *workspace)
{
	if (workspace->auto_reload_threshold_nusd < 0)
		return workspace->auto_reload_amount_nusd < 0 ? NULL : "auto_reload.threshold_usd";
	if (workspace->auto_reload_amount_nusd <= 0)
		return "auto_reload.amount_usd";
	return workspace->auto_reload_webhook_url ? NULL : "auto_reload.webhook_url";
}

/* What an earlier release stored does not stand in the way of other changes. */
static bool check_top_up(
	struct draft *d, const struct workspace_settings *workspace, const struct workspace_settings *before)
{
	const char *lack = top_up_lack(workspace);

	if (!lack || (before && top_up_lack(before) == lack &&
			     before->auto_reload_threshold_nusd == workspace->auto_reload_threshold_nusd &&
			     before->auto_reload_amount_nusd == workspace->auto_reload_amount_nusd))
		return true;
	return draft_refuse(d, 400, SLICE("missing_field"), lack,
		"%s is missing (a top-up needs threshold_usd, an amount_usd above 0 and webhook_url; send auto_reload: null to "
		"turn it off)",
		lack);
}

/* NULL: there is none of that name. */
static const struct provider_settings *find_provider(const struct draft *d, const char *name)
{
	const struct settings *settings = draft_settings(d);

	for (unsigned i = 0; i < settings->provider_count; i++)
		if (strcmp(settings->providers[i].name, name) == 0)
			return &settings->providers[i];
	return NULL;
}

/* A region that a reload has made unusable does not stand in the way of other changes. */
static bool check_connection(
	struct draft *d, const struct connection_settings *connection, const struct connection_settings *before)
{
	const struct provider_settings *provider = find_provider(d, connection->provider);
	const char *objection;

	if (!provider)
		return draft_refuse(d, 400, SLICE("invalid_value"), "provider", "provider: there is no provider \"%s\"",
			connection->provider);
	objection = aws_region_objection(provider, connection->region);
	if (objection && !(before && draft_same_text(connection->region, before->region)))
		return draft_refuse(d, 400, SLICE("invalid_value"), "region", "region: %s (expected %s, for example)",
			objection, provider->aws_region);
	return check_workspace(d, connection->workspace);
}

static bool has_failover(const struct project_settings *project, const char *slug, const char *entry)
{
	for (unsigned e = 0; project && e < project->endpoint_count; e++) {
		const struct endpoint_settings *endpoint = &project->endpoints[e];

		if (strcmp(endpoint->slug, slug) == 0 && strings_contain(&endpoint->failover, entry))
			return true;
	}
	return false;
}

/* The file alone says which models there are. An entry that is stored does not stand in the way of other changes. */
static bool check_failover(
	struct draft *d, const struct endpoint_settings *endpoint, const struct project_settings *before)
{
	for (unsigned i = 0; i < endpoint->failover.count; i++) {
		const char *entry = endpoint->failover.list[i];

		if (!failover_is_configured(draft_settings(d), entry) && !has_failover(before, endpoint->slug, entry))
			return draft_refuse(d, 400, SLICE("invalid_value"), d->ask->part.size ? "failover" : "endpoints",
				"failover: the model of \"%s\" is not configured (expected the upstream_model of a "
				"configured model at that provider)",
				entry);
	}
	return true;
}

/* An endpoint whose model is gone does not stand in the way of its neighbours. */
static bool is_unchanged(
	const struct project_settings *project, const struct project_settings *before, const char *slug)
{
	char old[ETAG_BYTES], new[ETAG_BYTES];

	if (!before)
		return false;
	etag_of_endpoint(before, slice_of_string(slug), old);
	etag_of_endpoint(project, slice_of_string(slug), new);
	return old[0] && etag_matches(slice_of_string(old), new);
}

/* A complaint names the endpoint's field where one endpoint alone was sent. */
static bool check_project(struct draft *d, const struct tenant *tenant, const struct project_settings *before)
{
	const struct project_settings *project = &tenant->item.project;
	const char *twice = settings_same_slug(project);
	bool one = d->ask->part.size;
	struct endpoint_complaint complaint;

	if (!check_workspace(d, project->workspace) || !draft_check_upstreams(d, project, before))
		return false;
	if (twice)
		return draft_refuse(d, 400, SLICE("invalid_value"), "endpoints",
			"endpoints: slug \"%s\" appears twice (expected another)", twice);
	if (project->endpoint_count > PROJECT_ENDPOINTS_MAX)
		return draft_refuse(d, 409, SLICE("too_many"), one ? NULL : "endpoints",
			"A project has at most %d endpoints: use another project.", PROJECT_ENDPOINTS_MAX);
	for (unsigned i = 0; i < project->endpoint_count; i++)
		if (!settings_check_endpoint(draft_settings(d), &project->endpoints[i], &complaint) &&
			!is_unchanged(project, before, project->endpoints[i].slug))
			return draft_refuse(d, 400, SLICE("invalid_value"), one ? complaint.member : "endpoints",
				"%s: %s", complaint.member, complaint.message);
	for (unsigned i = 0; i < project->endpoint_count; i++)
		if (!check_failover(d, &project->endpoints[i], before) || !check_hooks(d, &project->endpoints[i].guardrails))
			return false;
	if (tenant_row_bytes(tenant) <= TENANT_BYTES_MAX)
		return true;
	return draft_refuse(d, 409, SLICE("too_large"), one ? NULL : "endpoints",
		"A project with all that it holds takes at most %d bytes: use another project.", TENANT_BYTES_MAX);
}

bool draft_check_connection(struct draft *d, const struct connection_settings *connection)
{
	const struct provider_settings *provider = find_provider(d, connection->provider);
	struct connection_problem problem = connection_check(connection, provider->kind);

	if (!problem.param)
		return true;
	return draft_refuse(d, 400, problem.missing ? SLICE("missing_field") : SLICE("invalid_value"), problem.param,
		"%s", problem.message);
}

static bool check_personal_key(
	struct draft *d, const struct personal_key_settings *key, const struct personal_key_settings *renewed)
{
	char person[PERSON_DIGEST_BYTES];
	struct tenant_walk walk = tenant_personal_keys(d->tenancy->config->tenants, key->user, person);
	const struct personal_key_settings *other;
	unsigned count = 0;

	while ((other = tenant_walk_next(&walk)))
		count += other->expires_at_ns > tenancy_wall_ns(d->tenancy) &&
			 (!renewed || strcmp(other->id, renewed->id) != 0);
	if (count < d->ask->personal_keys_max)
		return true;
	return draft_refuse(d, 409, SLICE("too_many"), NULL,
		"You have as many keys as you may, which is %u. Revoke one first.", d->ask->personal_keys_max);
}

/* A name that an earlier release accepted may stay. */
static bool check_direction(struct draft *d, const struct tenant *tenant, const void *before)
{
	const char *name = tenant_label_of(d->shape, &tenant->item);

	if (!has_direction_control(slice_of_string(name)) ||
		(before && draft_same_text(name, tenant_label_of(d->shape, before))))
		return true;
	return draft_refuse(d, 400, SLICE("invalid_value"), "name",
		"name: it has a character that changes the direction of text (expected none of U+202A..U+202E and "
		"U+2066..U+2069)");
}

bool draft_check(struct draft *d, const struct tenant *tenant, const void *before)
{
	const struct admin_token_settings *token = &tenant->item.token;

	if (!draft_check_bounds(d, tenant, before) || !check_direction(d, tenant, before))
		return false;
	switch (tenant->kind) {
	case TENANT_KEY:
		return check_key(d, &tenant->item.key, before) && draft_may_set_storing(d, &tenant->item, before) &&
		       check_overrides(d, tenant, before, &tenant->item.key.routing, &tenant->item.key.cache) &&
		       check_hooks(d, &tenant->item.key.guardrails);
	case TENANT_TEAM:
		return draft_may_set_agents(d, &tenant->item.team, before) &&
		       draft_may_set_storing(d, &tenant->item, before) &&
		       check_workspace(d, tenant->item.team.workspace) &&
		       check_overrides(d, tenant, before, &tenant->item.team.routing, &(struct cache_overrides){0}) &&
		       check_hooks(d, &tenant->item.team.guardrails);
	case TENANT_WORKSPACE:
		return check_workspace_fields(d, &tenant->item.workspace) &&
		       check_top_up(d, &tenant->item.workspace, before) &&
		       check_overrides(
			       d, tenant, before, &tenant->item.workspace.routing, &tenant->item.workspace.cache) &&
		       check_hooks(d, &tenant->item.workspace.guardrails);
	case TENANT_TOKEN:
		return check_expiry(d, token->expires_at_ns,
			before ? ((const struct admin_token_settings *)before)->expires_at_ns : 0);
	case TENANT_CONNECTION:
		return check_connection(d, &tenant->item.connection, before);
	case TENANT_PROJECT:
		return check_project(d, tenant, before);
	case TENANT_PERSONAL_KEY:
		return check_personal_key(d, &tenant->item.personal_key, before);
	case TENANT_PERSON: /* draft_people.c */
	case TENANT_SCIM_USER:
	case TENANT_LINK:
	case TENANT_KINDS:
		break;
	}
	assert(false);
	return false;
}

static bool guard_webhook(struct draft *d, const char *param, const char *url, const char *url_before)
{
	if (draft_same_text(url, url_before) || webhook_url_is_allowed(&draft_settings(d)->private_networks.allow, url))
		return true;
	return draft_refuse(d, 400, SLICE("invalid_value"), param,
		"%s: the address is private (expected a public one, or one in private_networks.allow of the "
		"configuration file)",
		param);
}

bool draft_guard_webhooks(struct draft *d, struct tenant *after, const void *item_before)
{
	const struct workspace_settings *before = item_before;
	const struct team_settings *team = item_before;

	if (after->kind == TENANT_TEAM)
		return guard_webhook(d, "alerts.webhook_url", after->item.team.alerts.webhook_url,
			team ? team->alerts.webhook_url : NULL);
	if (after->kind != TENANT_WORKSPACE)
		return true;
	return guard_webhook(d, "alerts.webhook_url", after->item.workspace.alert_webhook_url,
		       before ? before->alert_webhook_url : NULL) &&
	       guard_webhook(d, "auto_reload.webhook_url", after->item.workspace.auto_reload_webhook_url,
		       before ? before->auto_reload_webhook_url : NULL);
}

/* Receipts and counters name a key's workspace, its secret tells its environment, and others refer to ids. */
bool draft_check_unchanged(struct draft *d, const struct tenant *tenant, const void *before)
{
	const struct tenant_shape *shape = d->shape;
	const char *param = NULL;

	if (shape->param_id && !draft_same_text(tenant_id_of(shape, &tenant->item), tenant_id_of(shape, before)))
		param = "id";
	else if (tenant->kind != TENANT_WORKSPACE &&
		 !draft_same_text(tenant_workspace_of(shape, &tenant->item), tenant_workspace_of(shape, before)))
		param = "workspace";
	else if (tenant->kind == TENANT_KEY &&
		 !draft_same_text(tenant->item.key.environment, ((const struct key_settings *)before)->environment))
		param = "environment";
	else if (tenant->kind == TENANT_CONNECTION && !draft_same_text(tenant->item.connection.provider,
							      ((const struct connection_settings *)before)->provider))
		param = "provider";
	if (!param)
		return true;
	return draft_refuse(
		d, 400, SLICE("immutable_field"), param, "%s cannot change (expected another %s)", param, shape->name);
}
