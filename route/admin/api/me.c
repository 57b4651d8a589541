/* GET /admin/me: the caller's identity, its bounds, and the routes that it may use. An owner can ask what others get.
 */
#include "route/admin/api/admin.h"

#include "core/json_write.h"
#include "core/version.h"
#include "route/admin/api/reload.h"
#include "route/oidc/jwt.h"
#include "route/oidc/person.h"
#include "route/serve/local/pages.h"

#include <netinet/in.h>

static bool serves(const struct route *route, const struct bounds *bounds)
{
	if (!bounds)
		return true;
	if (route->bounds == BOUNDS_WORKSPACES)
		return !bounds->of_teams;
	return route->bounds != BOUNDS_CLOSED && route->bounds != BOUNDS_REFUSED;
}

static void print_bounds(const struct bounds *bounds, struct text *json)
{
	if (!json_put_known(json, "bounds", bounds))
		return;
	text_char(json, '{');
	json_put_array(json, bounds->of_teams ? "teams" : "workspaces");
	for (unsigned i = 0; i < bounds->count; i++)
		json_put_text(json, NULL, bounds->ids[i]);
	text_literal(json, "]}");
}

static void print_routes(enum admin_role role, const struct bounds *bounds, struct text *json)
{
	for (const struct route *const *table = admin_routes; *table; table++) {
		for (const struct route *route = *table; route->handle; route++) {
			if (route->access != ACCESS_ADMIN || !role_may(role, route->permission) ||
				!serves(route, bounds))
				continue;
			text_char(json_put(json, NULL), '"');
			route_print(route, json);
			text_char(json, '"');
		}
	}
}

static void print_client_listener(const struct request *request, struct text *json)
{
	const struct listener_settings *listener = request->settings->listeners;

	/* sockaddr_in6 has the port at the same offset. */
	json_put_object(json, "client_listener");
	json_put_u64(json, "port", ntohs(((const struct sockaddr_in *)&listener->address)->sin_port));
	json_put_bool(json, "tls", listener->has_tls);
	text_string(json, request->on_admin_listener ? ",\"same_origin\":false}" : ",\"same_origin\":true}");
}

static bool is_single_tenant(const struct request *request)
{
	for (unsigned i = 0; i < request->settings->model_count; i++)
		if (request->settings->models[i].hosted)
			return false;
	return !request->admin.bounds && tenant_workspace_count(request->snapshot->keys) <= 1;
}

static void print_me(const struct request *request, struct text *json)
{
	const struct admin_token_settings *token = request->admin.token;
	enum admin_role role = token ? token->role : ROLE_OWNER;

	text_char(json, '{');
	json_put_string(json, "name", token ? token->name : NULL);
	json_put_string(json, "role", role_name(role));
	print_bounds(request->admin.bounds, json);
	json_put_string(json, "version", tollgate_version);
	json_put_text(json, "node", request->worker->services->node);
	json_put_bool(json, "first_run", is_first_run(request->settings));
	json_put_bool(json, "single_tenant", is_single_tenant(request));
	print_client_listener(request, json);
	json_put_array(json, "may");
	print_routes(role, request->admin.bounds, json);
	text_literal(json, "]}\n");
}

static void print_rules(const struct person *person, struct text *json)
{
	text_char(json, '{');
	if (json_put_known(json, "role_rule", person->role_rule))
		text_i64(json, person->role_rule - person->issuer->roles);
	if (json_put_known(json, "key_rule", person->key_rule))
		text_i64(json, person->key_rule - person->issuer->keys);
	text_literal(json, "}\n");
}

/* The body is a token's claims. */
static void admin_sign_in_test(struct request *request)
{
	const struct caller_settings *callers = &request->settings->access.callers;
	const struct json_parser *claims = request->worker->json;
	struct text json = arena_text(&request->arena, 128);
	struct person person = {0};
	int64_t index;
	json_ref iss;

	if (!admin_read_object(request, NULL))
		return;
	/* The file may name an issuer by a variable, whose value its reader does not know. */
	iss = json_member(claims, 0, SLICE("iss"));
	if (json_is(claims, iss, JSON_INTEGER) && json_integer(claims, iss, &index) && index >= 0 &&
		index < callers->issuer_count)
		person.issuer = &callers->issuers[index];
	for (unsigned i = 0; i < callers->issuer_count; i++)
		if (slice_equal(jwt_member_text(claims, 0, SLICE("iss")), slice_of_string(callers->issuers[i].url)))
			person.issuer = &callers->issuers[i];
	if (!person.issuer) {
		request_refuse_invalid(request, SLICE("invalid_value"),
			SLICE("'iss' must be an issuer of identity.issuers, or its index there."), SLICE("iss"));
		return;
	}
	person_apply_rules(claims, &person);
	print_rules(&person, &json);
	if (json.full)
		request_refuse_memory(request);
	else
		request_answer(request, 200, MEDIA_JSON, text_slice(&json));
}

const struct route admin_me_routes[] = {
	{ADMIN_ROUTE(HTTP_POST, "/admin/sign-in/test", ACTION_CONFIGURE, admin_sign_in_test)},
	{ADMIN_PAGE("/admin/me", ACTION_VIEW, print_me), .bounds = BOUNDS_NEEDLESS},
	{0},
};
