/* A model call that has waited also depends on its candidates' settings. See route/serve/call/changes.h. */
#include "route/serve/model/queue/queue.h"

#include "route/routing/deployments/allowed.h"
#include "route/routing/deployments/parts.h"
#include "route/serve/call/changes.h"
#include "route/serve/model/billing/side_calls.h"
#include "route/settings/tables.h"

/* Below, `later` is the request as it would begin now, but has only its settings and tenants. */

/* Finds the deployment in the present configuration. NULL: the deployment is gone. */
static const struct deployment_option *use_in(const struct snapshot *now, const struct deployment *deployment)
{
	struct deployment_walk walk = {.view = now->deployments};
	const struct deployment_option *use;

	while ((use = deployment_walk_next(&walk)) && use->of != deployment)
		continue;
	return use;
}

static bool text_differs(const char *then, const char *now)
{
	return !slice_equal(slice_of_string(then), slice_of_string(now));
}

/*
 * Whether a deployment's address, secrets or limits have changed. The provider may reject a secret that was replaced,
 * which would take the new one out of use too.
 */
static bool access_differs(const struct deployment_option *then, const struct deployment_option *now)
{
	const struct credential_settings *old = then->credential, *new = now->credential;

	if (changes_alter_field(schema_find(&provider_schema, SLICE("base_url")), then->provider, now->provider))
		return true;
	if (!old || !new)
		return old != new;
	return text_differs(old->api_key, new->api_key) ||
	       text_differs(old->secret_access_key, new->secret_access_key) ||
	       text_differs(old->session_token, new->session_token) || old->limits.rpm != new->limits.rpm ||
	       old->limits.tpm != new->limits.tpm;
}

static bool allows_side_model(const struct request *request, const struct deployment_option *at, struct slice name)
{
	return lists_allow_every_model(request->settings, request->workspace, request->key) ||
	       side_lists_allow(request, at->deployment, name);
}

static bool loses_side_model(const struct model_call *call, const struct request *later,
	const struct deployment_option *then, const struct deployment_option *now)
{
	const struct side_models *models = call->body.survey.side_models;

	for (unsigned i = 0; models && i < models->count; i++)
		if (allows_side_model(call->request, then, models->list[i].name) &&
			!allows_side_model(later, now, models->list[i].name))
			return true;
	return false;
}

/*
 * Whether the later settings still allow the call this deployment. A model that only a failover names is in no index.
 */
static bool still_allows(
	const struct model_call *call, const struct request *later, const struct deployment_option *option)
{
	const struct routing_features *routing = &later->settings->routing.more;
	const struct model_index *index = later->snapshot->model_index;
	const struct deployment_option *use = use_in(later->snapshot, option->of);
	struct slice id = slice_of_string(option->model->id);
	const struct model_settings *model = model_index_find(index, id);

	if (!model && !model_index_find(call->request->snapshot->model_index, id))
		model = option->model;
	return model && use && lists_allow_model(index, routing, later->workspace, later->key, model) &&
	       lists_allow_deployment(index, routing, later->workspace, later->key, use->model, use->deployment) &&
	       provider_verdict(routing, later->workspace, later->key, use->provider) == VERDICT_CHOSEN &&
	       !access_differs(option, use) && !loses_side_model(call, later, option, use);
}

static bool loses_candidate(const struct model_call *call, const struct snapshot *now, const struct key_settings *key)
{
	const struct request later = {.snapshot = now,
		.settings = now->settings,
		.key = key,
		.workspace = changes_find_tenant(now, TENANT_WORKSPACE, key->workspace)};

	for (unsigned i = 0; i < call->body.survey.fit_count; i++)
		if (!still_allows(call, &later, call->fit_options[i]))
			return true;
	return false;
}

bool changes_concern(const struct model_call *call)
{
	const struct request *request = call->request;
	const struct snapshot *now = call->base.shard->revocation.current;

	if (!now || now == request->snapshot)
		return false;
	return changes_restrict(&call->base) ||
	       loses_candidate(call, now, changes_find_tenant(now, TENANT_KEY, request->key->id));
}
