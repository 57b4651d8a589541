#include "route/serve/call/changes.h"

#include "route/control/tenancy/tenant_index.h"
#include "route/serve/call/guard.h"
#include "route/serve/call/revocation.h"
#include "route/serve/call/user.h"
#include "route/serve/request/authenticate.h"
#include "route/settings/tables.h"

enum { FIELD_BYTES_MAX = 32 * 1024 }; /* a longer field counts as changed */

static const char *const restrictions[] = {"guardrails", "limits", "budget", "runs", "scopes", "endpoints", "allow_ips",
	"team", "plan", "users", "tag_budgets", "residency", "retention", "until", "servers", "routes", NULL};

static bool changes_alter_field(const struct schema_field *field, const void *then, const void *now)
{
	const struct schema one = {field, 1};
	char memory[2][FIELD_BYTES_MAX];
	struct text old = text_over(memory[0], FIELD_BYTES_MAX), new = text_over(memory[1], FIELD_BYTES_MAX);

	schema_print_members(&one, then, &old);
	schema_print_members(&one, now, &new);
	return old.full || new.full || !slice_equal(text_slice(&old), text_slice(&new));
}

static bool fields_differ(const char *const *names, const struct schema *schema, const void *then, const void *now)
{
	if (then == now || !then || !now)
		return then != now;
	for (const char *const *name = names; *name; name++) {
		const struct schema_field *field = schema_find(schema, slice_of_string(*name));

		if (field && changes_alter_field(field, then, now))
			return true;
	}
	return false;
}

static bool restrictions_differ(const struct schema *schema, const void *then, const void *now)
{
	return fields_differ(restrictions, schema, then, now);
}

static const void *changes_find_tenant(const struct snapshot *snapshot, enum tenant_kind kind, const char *id)
{
	return id ? tenant_index_item(snapshot->keys, kind, slice_of_string(id)) : NULL;
}

/* Whether one of the fields has changed for the request's key, team or workspace. */
static bool owners_differ(const char *const *names, const struct request *request, const struct snapshot *now)
{
	const struct {
		enum tenant_kind kind;
		const char *id;
	} owners[] = {{TENANT_KEY, request->key->id}, {TENANT_TEAM, request->key->team},
		{TENANT_WORKSPACE, request->key->workspace}};

	for (size_t i = 0; i < countof(owners); i++)
		if (fields_differ(names, tenant_shapes[owners[i].kind].schema,
			    changes_find_tenant(request->snapshot, owners[i].kind, owners[i].id),
			    changes_find_tenant(now, owners[i].kind, owners[i].id)))
			return true;
	return false;
}

static bool top_field_differs(struct slice name, const struct request *request, const struct snapshot *now)
{
	return changes_alter_field(schema_find(&settings_schema, name), request->settings, now->settings);
}

static bool person_differs(const struct call *call, const struct snapshot *now)
{
	const struct people *old = &call->request->snapshot->keys->people, *new = &now->keys->people;
	const struct key_settings *key = call->request->key;
	const struct person_place own = {slice_of_string(key->workspace), call->receipt.user, SLICE_NONE};
	const struct person_place in_team = {own.workspace, own.user, slice_of_string(key->team)};

	return restrictions_differ(&person_schema, people_find(old, own), people_find(new, own)) ||
	       restrictions_differ(&person_schema, people_find(old, in_team), people_find(new, in_team));
}

/* The servers and routes of a project have their own prices and guardrails. */
static bool endpoint_differs(const struct endpoint *then, const struct snapshot *now)
{
	const struct endpoint *endpoint = then ? endpoint_find(now->endpoints, then->name) : NULL;

	if (!then || !endpoint)
		return then != endpoint;
	return restrictions_differ(&endpoint_schema, then->settings, endpoint->settings) ||
	       (then->project->kind != PROJECT_ENDPOINTS &&
		       restrictions_differ(tenant_shapes[TENANT_PROJECT].schema, then->project, endpoint->project));
}

bool changes_restrict(const struct call *call)
{
	const struct request *request = call->request;
	const struct snapshot *now = call->shard->revocation.current;
	const struct key_settings *key;
	struct api_error refusal;

	if (!now || now == request->snapshot)
		return false;
	key = changes_find_tenant(now, TENANT_KEY, request->key->id);
	if (!key || (!request->gone && !request_key_stands(request, now, key, &refusal)))
		return true;
	return top_field_differs(SLICE("guardrails"), request, now) || owners_differ(restrictions, request, now) ||
	       person_differs(call, now) || endpoint_differs(call->endpoint, now);
}

bool changes_alter_lists(const struct call *call)
{
	static const char *const lists[] = {"models", "routing", NULL};
	const struct request *request = call->request;
	const struct snapshot *now = call->shard->revocation.current;

	if (!now || now == request->snapshot)
		return false;
	return top_field_differs(SLICE("routing"), request, now) || owners_differ(lists, request, now);
}

/* ---- taking the present settings ---- */

static bool texts_differ(const char *then, const char *now)
{
	return !slice_equal(slice_of_string(then), slice_of_string(now));
}

/* A guardrail service that will check the response knows its provider by its place in the list. */
static bool hooks_lose_provider(const struct call *call, const struct settings *now)
{
	const struct settings *then = call->request->settings;

	for (unsigned i = 0; call->guard && call->guard->guard.policy.hook_moments && i < then->provider_count; i++)
		if (i == now->provider_count || texts_differ(then->providers[i].name, now->providers[i].name) ||
			changes_alter_field(schema_find(&provider_schema, SLICE("base_url")), &then->providers[i],
				&now->providers[i]))
			return true;
	return false;
}

/* Whether the present settings would have read the request otherwise: its guardrails, its user, run and endpoint. */
static bool intake_differs(const struct call *call, const struct snapshot *now, const struct key_settings *key)
{
	static const char *const checks[] = {"guardrails", "team", "endpoints", NULL};
	const struct request *request = call->request;
	const struct workspace_settings *workspace = limit_subject_of(now->limits, key)->workspace;
	const struct endpoint *endpoint =
		call->endpoint ? endpoint_find(now->endpoints, call->endpoint->name) : nullptr;

	if (call->endpoint &&
		(!endpoint || fields_differ(checks, &endpoint_schema, call->endpoint->settings, endpoint->settings)))
		return true;
	if (workspace && request->workspace &&
		(texts_differ(request->workspace->users.header, workspace->users.header) ||
			request->workspace->users.from_body != workspace->users.from_body ||
			(workspace->users.required && !call->receipt.user.size)))
		return true;
	return (key->runs.required && !call->receipt.run.data) ||
	       top_field_differs(SLICE("guardrails"), request, now) || owners_differ(checks, request, now) ||
	       hooks_lose_provider(call, now->settings);
}

static enum call_step refuse_changed(struct call *call)
{
	return call_refuse(call, api_error_overloaded(SLICE("settings_changed"),
					 SLICE("The settings changed while this request waited. Try again.")));
}

enum call_step changes_take(struct call *call, struct shard_snapshot **earlier)
{
	struct request *request = call->request;
	const struct snapshot *now = request->worker->snapshot->shared;
	const struct key_settings *key = changes_find_tenant(now, TENANT_KEY, request->key->id);

	if (revocation_refuses(call) || (key && !request->gone && !request_key_stands(request, now, key, &call->error)))
		return CALL_REFUSE;
	if (!key || intake_differs(call, now, key))
		return refuse_changed(call);
	*earlier = request->shard_snapshot;
	request->shard_snapshot = shard_snapshot_borrow(request->worker->snapshot);
	request->snapshot = now;
	request->settings = now->settings;
	request_set_key(request, key);
	if (call->endpoint)
		call->endpoint = endpoint_find(now->endpoints, call->endpoint->name);
	return call_renew_user(call) ? CALL_NEXT : refuse_changed(call);
}
