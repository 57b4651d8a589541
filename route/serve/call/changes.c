#include "route/serve/call/changes.h"

#include "route/serve/call/shared.h"
#include "route/serve/request/authenticate.h"
#include "route/settings/tables.h"

enum { FIELD_BYTES_MAX = 32 * 1024 }; /* a longer field counts as changed */

static const char *const restrictions[] = {"guardrails", "limits", "budget", "runs", "scopes", "endpoints", "allow_ips",
	"team", "plan", "users", "tag_budgets", "residency", "retention", "until", "servers", "routes", NULL};

bool changes_alter_field(const struct schema_field *field, const void *then, const void *now)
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

const void *changes_find_tenant(const struct snapshot *snapshot, enum tenant_kind kind, const char *id)
{
	return id ? tenant_index_item(snapshot->keys, kind, slice_of_string(id)) : NULL;
}

static bool tenant_differs(
	const struct request *request, const struct snapshot *now, enum tenant_kind kind, const char *id)
{
	return restrictions_differ(tenant_shapes[kind].schema, changes_find_tenant(request->snapshot, kind, id),
		changes_find_tenant(now, kind, id));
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
	return changes_alter_field(
		       schema_find(&settings_schema, SLICE("guardrails")), request->settings, now->settings) ||
	       tenant_differs(request, now, TENANT_KEY, request->key->id) ||
	       tenant_differs(request, now, TENANT_TEAM, request->key->team) ||
	       tenant_differs(request, now, TENANT_WORKSPACE, request->key->workspace) || person_differs(call, now) ||
	       endpoint_differs(call->endpoint, now);
}

static bool lists_differ(
	const struct request *request, const struct snapshot *now, enum tenant_kind kind, const char *id)
{
	static const char *const lists[] = {"models", "routing", NULL};

	return fields_differ(lists, tenant_shapes[kind].schema, changes_find_tenant(request->snapshot, kind, id),
		changes_find_tenant(now, kind, id));
}

bool changes_alter_lists(const struct call *call)
{
	const struct request *request = call->request;
	const struct snapshot *now = call->shard->revocation.current;

	if (!now || now == request->snapshot)
		return false;
	return changes_alter_field(schema_find(&settings_schema, SLICE("routing")), request->settings, now->settings) ||
	       lists_differ(request, now, TENANT_KEY, request->key->id) ||
	       lists_differ(request, now, TENANT_TEAM, request->key->team) ||
	       lists_differ(request, now, TENANT_WORKSPACE, request->key->workspace);
}
