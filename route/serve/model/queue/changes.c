/*
 * A request keeps the settings that it began with, and its guardrails have run under them. So a call that has waited is
 * not sent if anything has changed that could refuse it. Other changes leave it alone.
 */
#include "route/serve/model/queue/queue.h"

#include "route/control/tenancy/tenant_index.h"
#include "route/routing/deployments/allowed.h"
#include "route/routing/deployments/parts.h"
#include "route/settings/tables.h"

enum { FIELD_BYTES_MAX = 32 * 1024 }; /* a longer field counts as changed */

static const char *const restrictions[] = {"guardrails", "limits", "budget", "runs", "scopes", "endpoints", "allow_ips",
	"team", "plan", "users", "tag_budgets", "residency", "retention", NULL};

static bool field_differs(const struct schema_field *field, const void *then, const void *now)
{
	const struct schema one = {field, 1};
	char memory[2][FIELD_BYTES_MAX];
	struct text old = text_over(memory[0], FIELD_BYTES_MAX), new = text_over(memory[1], FIELD_BYTES_MAX);

	schema_print_members(&one, then, &old);
	schema_print_members(&one, now, &new);
	return old.full || new.full || !slice_equal(text_slice(&old), text_slice(&new));
}

static bool restrictions_differ(const struct schema *schema, const void *then, const void *now)
{
	if (then == now || !then || !now)
		return then != now;
	for (const char *const *name = restrictions; *name; name++) {
		const struct schema_field *field = schema_find(schema, slice_of_string(*name));

		if (field && field_differs(field, then, now))
			return true;
	}
	return false;
}

static const void *tenant_in(const struct snapshot *snapshot, enum tenant_kind kind, const char *id)
{
	return id ? tenant_index_item(snapshot->keys, kind, slice_of_string(id)) : NULL;
}

static bool tenant_differs(
	const struct request *request, const struct snapshot *now, enum tenant_kind kind, const char *id)
{
	return restrictions_differ(
		tenant_shapes[kind].schema, tenant_in(request->snapshot, kind, id), tenant_in(now, kind, id));
}

static bool endpoint_differs(const struct endpoint *then, const struct snapshot *now)
{
	const struct endpoint *endpoint = then ? endpoint_find(now->endpoints, then->name) : NULL;

	return then && restrictions_differ(&endpoint_schema, then->settings, endpoint ? endpoint->settings : NULL);
}

/* NULL: the deployment is gone. */
static const struct provider_settings *provider_in(const struct snapshot *now, const struct deployment *deployment)
{
	struct deployment_walk walk = {.view = now->deployments};

	for (const struct deployment_option *use; (use = deployment_walk_next(&walk));)
		if (use->of == deployment)
			return use->provider;
	return NULL;
}

/* A model that only a failover names is in no index. */
static bool still_allows(
	const struct request *request, const struct snapshot *now, const struct deployment_option *option)
{
	const struct routing_features *routing = &now->settings->routing.more;
	const struct key_settings *key = tenant_in(now, TENANT_KEY, request->key->id);
	const struct workspace_settings *workspace = tenant_in(now, TENANT_WORKSPACE, request->key->workspace);
	const struct provider_settings *provider = provider_in(now, option->of);
	struct slice id = slice_of_string(option->model->id);
	const struct model_settings *model = model_index_find(now->model_index, id);

	if (!model && !model_index_find(request->snapshot->model_index, id))
		model = option->model;
	return key && model && provider && lists_allow_model(now->model_index, routing, workspace, key, model) &&
	       provider_verdict(routing, workspace, key, provider) == VERDICT_CHOSEN;
}

bool changes_concern(const struct model_call *call)
{
	const struct request *request = call->request;
	const struct key_settings *key = request->key;
	const struct snapshot *now = call->base.shard->revocation.current;

	if (!now || now == request->snapshot)
		return false;
	if (field_differs(schema_find(&settings_schema, SLICE("guardrails")), request->settings, now->settings) ||
		tenant_differs(request, now, TENANT_KEY, key->id) ||
		tenant_differs(request, now, TENANT_TEAM, key->team) ||
		tenant_differs(request, now, TENANT_WORKSPACE, key->workspace) ||
		endpoint_differs(call->base.endpoint, now))
		return true;
	for (unsigned i = 0; i < call->body.survey.fit_count; i++)
		if (!still_allows(request, now, call->fit_options[i]))
			return true;
	return false;
}
