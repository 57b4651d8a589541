/* GET /admin/me: who asks, and which routes their role opens. */
#include "route/admin/api/admin.h"

#include "core/version.h"
#include "route/admin/api/reload.h"

#include <netinet/in.h>

static void print_routes(enum admin_role role, struct text *json)
{
	const char *opening = "\"";

	for (const struct route *const *table = admin_routes; *table; table++) {
		for (const struct route *route = *table; route->handle; route++) {
			if (route->access != ACCESS_ADMIN || !role_may(role, route->permission))
				continue;
			text_string(json, opening);
			route_print(route, json);
			text_char(json, '"');
			opening = ",\"";
		}
	}
}

static void print_client_listener(const struct request *request, struct text *json)
{
	const struct listener_settings *listener = request->settings->listeners;

	text_literal(json, ",\"client_listener\":{\"port\":");
	text_u64(json, ntohs(((const struct sockaddr_in *)&listener->address)->sin_port)); /* where IPv6 has it too */
	text_string(json, listener->has_tls ? ",\"tls\":true" : ",\"tls\":false");
	text_string(json, request->on_admin_listener ? ",\"same_origin\":false}" : ",\"same_origin\":true}");
}

static void print_me(const struct request *request, struct text *json)
{
	const struct admin_token_settings *token = request->admin_token;
	enum admin_role role = token ? token->role : ROLE_OWNER;

	text_literal(json, "{\"name\":");
	text_json_or_null(json, slice_of_string(token ? token->name : NULL));
	text_literal(json, ",\"role\":");
	text_json(json, slice_of_string(role_name(role)));
	text_literal(json, ",\"version\":");
	text_json(json, slice_of_string(tollgate_version));
	text_literal(json, ",\"node\":");
	text_json(json, request->worker->services->node);
	text_string(json, is_first_run(request->settings) ? ",\"first_run\":true" : ",\"first_run\":false");
	print_client_listener(request, json);
	text_literal(json, ",\"may\":[");
	print_routes(role, json);
	text_literal(json, "]}\n");
}

static void admin_me(struct request *request)
{
	request_answer_printed(request, MEDIA_JSON, print_me);
}

const struct route admin_me_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/me", ACTION_VIEW, admin_me)},
	{0},
};
