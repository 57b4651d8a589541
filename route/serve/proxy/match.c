/* Finds the route of a request, from its head alone. What the key may not use is unknown to it. */
#include "route/serve/proxy/internal.h"

#include "proto/http/path.h"
#include "route/settings/projects.h"

enum { MESSAGE_BYTES = 192 };

static enum call_step refuse(struct proxy_call *call, unsigned status, struct slice code, struct slice message)
{
	return call_refuse(&call->base, api_error_of(status, code, message, SLICE_NONE));
}

static enum call_step refuse_target(struct proxy_call *call, const char *objection, const char *part)
{
	struct slice message = arena_format(&call->base.request->arena, SLICE("This path is not passed on."),
		"The %s has %s. The gateway does not pass that on.", part, objection);

	return refuse(call, 400, SLICE("invalid_path"), message);
}

static enum call_step refuse_unknown(struct proxy_call *call)
{
	return refuse(call, 404, SLICE("endpoint_not_found"),
		SLICE("There is no route or endpoint at this path for this virtual key."));
}

/* `methods` are those of the routes that have the path. */
static enum call_step refuse_method(struct proxy_call *call, uint32_t methods)
{
	struct text allow = arena_text(&call->base.request->arena, MESSAGE_BYTES);

	for (unsigned i = 0; route_method_names[i]; i++) {
		if (!(methods >> i & 1))
			continue;
		text_append(&allow, allow.size ? ", " : "Allow: ", route_method_names[i]);
	}
	text_literal(&allow, "\r\n");
	refuse(call, 405, SLICE("method_not_allowed"),
		SLICE("This path does not accept this method. The Allow header lists those it does."));
	call->base.error.headers = text_or(&allow, SLICE_NONE);
	return CALL_REFUSE;
}

/* RFC 9110, 7.6.2 */
static bool ends_here(const struct http_head *head)
{
	return head->method == HTTP_OPTIONS && slice_equal(http_header(head, SLICE("max-forwards")), SLICE("0"));
}

static enum call_step take_route(struct proxy_call *call, const struct project_settings *project, unsigned index)
{
	const struct snapshot *snapshot = call->base.request->snapshot;
	const struct http_head *head = proxy_request_head(call);

	call->route = &project->routes[index];
	call->upstreams = &backend_groups(snapshot->backends, project)[index];
	call->base.endpoint = endpoint_of_route(snapshot->endpoints, project, index);
	if (head->has_length && head->content_length > call->route->max_body_bytes)
		return proxy_refuse_large_body(call);
	if (!proxy_find_hop_headers(head, &call->hop_headers))
		return refuse(call, 400, SLICE("header_invalid"), SLICE("Connection names too many headers."));
	call->websocket = websocket_is_named(head);
	if (call->websocket && client_socket_accept_head(&call->base) == CALL_REFUSE)
		return CALL_REFUSE;
	if (ends_here(head))
		return refuse(
			call, 400, SLICE("header_invalid"), SLICE("Max-Forwards is 0, and the gateway only forwards."));
	return CALL_NEXT;
}

/*
 * A path that only some servers would take for a route's is unknown, as is the route of another key: a later route
 * would serve either without the first one's price and limits.
 */
static enum call_step find_route(struct proxy_call *call, const struct project_settings *project, unsigned *index)
{
	const struct request *request = call->base.request;
	uint32_t methods = 0;

	for (unsigned i = 0; i < project->route_count; i++) {
		const struct http_route_settings *route = &project->routes[i];
		enum http_path_match match = http_path_match(slice_of_string(route->path), call->path);
		bool usable =
			match == HTTP_PATH_MATCHES &&
			endpoint_is_allowed(endpoint_of_route(request->snapshot->endpoints, project, i), request->key);

		*index = i;
		if (match != HTTP_PATH_DIFFERS && http_route_allows(route, request->http->head.method))
			return usable ? CALL_NEXT : refuse_unknown(call);
		if (usable)
			methods |= route->methods;
	}
	return methods ? refuse_method(call, methods) : refuse_unknown(call);
}

static const struct project_settings *find_project(const struct request *request, struct slice id)
{
	const struct project_settings *project = project_find(request->snapshot->endpoints, id, request->key);

	return project && project->kind == PROJECT_HTTP ? project : NULL;
}

enum call_step proxy_match(struct call *base)
{
	struct proxy_call *call = proxy_call_of(base);
	struct request *request = base->request;
	struct slice rest = request->argument, id = slice_cut(&rest, '/'),
		     path = slice_after(request->argument, id.size);
	const struct project_settings *project = find_project(request, id);
	const char *objection;
	struct text normal;
	unsigned index = 0;

	if (!project)
		return refuse_unknown(call);
	normal = arena_text(&request->arena, HTTP_PATH_GROWTH * path.size + 1);
	if (normal.full)
		return call_refuse_memory(base);
	objection = http_path_normalise(path, &normal);
	if (objection)
		return refuse_target(call, objection, "path");
	objection = http_query_objection(request->http->head.query);
	if (objection)
		return refuse_target(call, objection, "query");
	call->path = text_slice(&normal);
	return find_route(call, project, &index) == CALL_REFUSE ? CALL_REFUSE : take_route(call, project, index);
}

enum call_step proxy_admit_again(struct call *base)
{
	const struct project_settings *project =
		find_project(base->request, slice_of_string(base->endpoint->project->id));
	unsigned index;

	return project ? find_route(proxy_call_of(base), project, &index) : refuse_unknown(proxy_call_of(base));
}
