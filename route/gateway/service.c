/* From the HTTP server to the handlers: see service.h. */
#include "route/gateway/service.h"

#include "core/kconfig.h"
#include "route/admin/api/admin.h"
#include "route/admin/api/scim.h"
#include "route/gateway/metrics.h"
#include "route/gateway/shard.h"
#include "route/gateway/unserved.h"
#include "route/admin/api/report_filter.h"
#include "route/admin/fanout/fanout.h"
#include "route/admin/openapi/openapi.h"
#include "route/providers/dialects/scim.h"
#include "route/serve/batches/batches.h"
#include "route/serve/mcp/shard.h"
#include "route/serve/proxy/proxy.h"
#include "route/serve/realtime/realtime.h"
#include "route/serve/request/authenticate.h"
#include "route/serve/request/postpone.h"
#include "route/serve/request/room.h"
#include "route/serve/residency/residency.h"
#include "route/serve/websocket/client.h"
#include "route/serve/websocket/responses.h"

static void page_openapi(struct request *request);

static const struct route own_routes[] = {
	{HTTP_GET, SLICE_INIT("/openapi.json"), ACCESS_OPEN, .handle = page_openapi},
	{0},
};
static const struct route *const own_tables[] = {own_routes, NULL};
static route_rooms rooms = {model_call_routes, responses_socket_routes, realtime_routes, page_routes, batches_routes,
	metrics_routes, admin_routes, own_tables, NULL};

static void page_openapi(struct request *request)
{
	openapi_answer(request, rooms);
}

/* NULL data: `path` is no alias. LiteLLM's probes and Cohere's clients use these. */
static struct slice path_behind_alias(struct slice path)
{
	static const char *const aliases[][2] = {
		{"/health/liveliness", "/healthz"},
		{"/health/liveness", "/healthz"},
		{"/health/readiness", "/readyz"},
		{"/v2/rerank", "/v1/rerank"},
	};

	for (size_t i = 0; i < sizeof(aliases) / sizeof(aliases[0]); i++)
		if (slice_equal(path, slice_of_string(aliases[i][0])))
			return slice_of_string(aliases[i][1]);
	return SLICE_NONE;
}

static bool find_below_v1(enum http_method method, struct slice path, struct route_match *match)
{
	for (size_t i = 0; rooms[i]; i++)
		if (route_find_below(rooms[i], SLICE("/v1"), method, path, match))
			return true;
	return false;
}

/* `rest` is "MODEL/PATH". A model's name may have slashes, so the first PATH that has a route without an id counts. */
static struct route_match find_at_deployment(enum http_method method, struct slice rest)
{
	enum { MODEL_BYTES_MAX = 256 };
	struct route_match match = {.route = NULL};

	for (size_t at = 1; at < rest.size && at <= MODEL_BYTES_MAX; at++) {
		if (rest.data[at] != '/' || !find_below_v1(method, slice_after(rest, at), &match))
			continue;
		if (!match.argument.data) {
			match.deployment = slice_of(rest.data, at);
			return match;
		}
	}
	return (struct route_match){.allowed = match.allowed};
}

/* Every path below /v1 also works without it, and under /anthropic, as with LiteLLM, and where Azure's clients look. */
static struct route_match find_by_other_spelling(enum http_method method, struct slice path)
{
	const struct slice deployments = SLICE("/openai/deployments/"), alias = path_behind_alias(path);
	struct route_match match = {.route = NULL};

	if (alias.data)
		return service_find_route(method, alias);
	if (slice_starts_with(path, deployments))
		return find_at_deployment(method, slice_after(path, deployments.size));
	if (slice_starts_with(path, SLICE("/v1beta/interactions"))) /* of Google's older libraries */
		path = slice_after(path, strlen("/v1beta"));
	else if (slice_starts_with(path, SLICE("/anthropic/v1/")))
		path = slice_after(path, strlen("/anthropic/v1"));
	else if (slice_starts_with(path, SLICE("/openai/v1/")))
		path = slice_after(path, strlen("/openai/v1"));
	else if (slice_starts_with(path, SLICE("/openai/")))
		path = slice_after(path, strlen("/openai"));
	find_below_v1(method, path, &match);
	return match;
}

struct route_match service_find_route(enum http_method method, struct slice path)
{
	struct route_match match = {.route = NULL};

	/* MCP is a protocol of its own, so OpenAPI, which describes `rooms`, leaves it out. */
	if (CONFIG(MCP_GATEWAY) && slice_starts_with(path, SLICE("/mcp/"))) {
		route_find(mcp_routes, method, path, &match);
		return match;
	}
	for (size_t i = 0; rooms[i]; i++)
		if (route_find(rooms[i], method, path, &match))
			return match;
	if (route_find(scim_routes, method, path, &match)) /* SCIM has a description of its own too */
		return match;
	/* Google's newer libraries call under /v1 what the older ones call under /v1beta. */
	if (slice_starts_with(path, SLICE("/v1/models/")) &&
		route_find_below(model_call_routes, SLICE("/v1beta"), method, slice_after(path, strlen("/v1")), &match))
		return match;
	return match.allowed ? match : find_by_other_spelling(method, path);
}

static bool is_admin_path(struct slice path)
{
	return slice_equal(path, SLICE("/admin")) || slice_starts_with(path, SLICE("/admin/"));
}

bool service_door_leads(enum service_door door, struct slice path, const struct route *route)
{
	if (door == DOOR_BOTH || (route && route->access == ACCESS_OPEN))
		return true;
	return is_admin_path(path) == (door == DOOR_ADMIN);
}

static bool lists_origin(const struct strings *origins, struct slice origin)
{
	for (unsigned i = 0; origin.data && i < origins->count; i++)
		if (strcmp(origins->list[i], "*") == 0 || slice_equal_nocase(origin, slice_of_string(origins->list[i])))
			return true;
	return false;
}

/* True: it was a preflight, and is answered. Only the paths of clients' keys are opened, and unknown ones. */
static __attribute__((noinline)) bool admit_web_page(struct request *request)
{
	const struct http_head *head = &request->http->head;
	const struct route *route;

	if (!lists_origin(&request->settings->http.allowed_origins, request_header(request, SLICE("origin"))))
		return false;
	route = service_find_route(HTTP_GET, head->path).route;
	if (!route) /* Outside /admin, all other paths have one of these two methods. */
		route = service_find_route(HTTP_POST, head->path).route;
	request->identifying.from_allowed_page = !is_admin_path(head->path) && (!route || route->access == ACCESS_KEY);
	if (!request->identifying.from_allowed_page || head->method != HTTP_OPTIONS ||
		!request_header(request, SLICE("access-control-request-method")).data)
		return false;
	request_answer_preflight(request, SLICE("GET, POST, PUT, PATCH, DELETE, OPTIONS"));
	return true;
}

static void begin_page(struct request *request)
{
	struct api_error refusal;

	if (!request_authenticate(request, &refusal)) {
		request_refuse(request, &refusal);
		return;
	}
	request->master_key = request->route->access == ACCESS_ADMIN && !request->admin.token;
	request->http->body_max_bytes = request->route->body_bytes_max;
	if (request->route->body_bytes_max && !request->route->takes_form &&
		!request_check_media_type(request, false, &refusal))
		request_refuse(request, &refusal);
}

/* For a request that is answered before its handler, which would choose the dialect, has begun. */
static void choose_dialect(struct request *request)
{
	if (request->route->begin)
		request->dialect =
			request->route->dialect ? request->route->dialect : dialect_of_api(request->route->subject);
}

/* Gemini's API shares /v1/models with OpenAI's. The key's header tells their clients apart. */
static void choose_page_dialect(struct request *request)
{
	struct slice path = request->http->head.path;

	if (request->route && request->route->dialect)
		request->dialect = request->route->dialect;
	else if (slice_starts_with(path, SLICE(SCIM_PATH)))
		request->dialect = &dialect_scim;
	else if (slice_starts_with(path, SLICE("/v1beta/")) ||
		(slice_starts_with(path, SLICE("/v1/")) && request_header(request, SLICE("x-goog-api-key")).data))
		request->dialect = &dialect_gemini;
}

static void refuse_stale(struct request *request)
{
	choose_dialect(request);
	request_refuse_overloaded(request, SLICE("cluster_stale"),
		SLICE("This node has not caught up with its cluster yet. Try again; another may respond."));
}

/* True: a node of its workspace's region serves it. */
static bool forward(struct request *request)
{
	const char *region = residency_elsewhere(request);

	if (!region)
		return false;
	choose_dialect(request);
	residency_forward(request, region);
	return true;
}

static request_resume resume;

static void begin(struct request *request)
{
	enum identity identity = request_identify(request, resume);

	if (identity == IDENTITY_STALE)
		refuse_stale(request);
	if (identity != IDENTITY_SETTLED)
		return;
	/* A caller who turns out to have no valid key is refused below, before more of the body is read. */
	request->http->patient = request->route->access != ACCESS_OPEN && !request->settings->http.fixed_body_timeout_ns;
	if (CONFIG(CLUSTER) && request->worker->services->residency && forward(request))
		return;
	if (!request->route->begin)
		begin_page(request);
	else if (!request_waits_for_room(request, resume))
		request->route->begin(request);
}

/* A request is authenticated at its head, and its body may come much later. */
static bool admin_has_ended(const struct request *request)
{
	const struct snapshot *current = service_snapshot(request->worker)->shared;

	return request->route->access == ACCESS_ADMIN && current != request->snapshot &&
	       !request_admin_stands(request, current);
}

static void handle(struct request *request)
{
	if (admin_has_ended(request)) {
		struct api_error refusal = api_error_of(401, SLICE("invalid_api_key"), SLICE(TENANCY_ACTOR_ENDED), SLICE_NONE);

		request_refuse(request, &refusal);
		return;
	}
	if (request->route->bounds == BOUNDS_CALLS)
		report_filter_review(request);
	if (CONFIG(CLUSTER) && !request->route->begin && request->worker->services->cluster && fanout_takes(request))
		return;
	request->route->handle(request);
}

/* Admins and health checks have to get through a flood. */
static bool takes_turns(const struct request *request)
{
	return request->key || request->route->is_costly;
}

/* The end of a body that has passed on is little work, and so is the refusal of one that was dropped. */
static void handle_in_turn(struct request *request)
{
	const struct http_request *http = request->http;

	if (!takes_turns(request) || http->passing || http->dropping || pace_has_time(&request->worker->pace) ||
		!request_postpone(request, handle))
		handle(request);
}

struct shard_snapshot *service_snapshot(struct worker *worker)
{
	return container_of(worker, struct gateway_shard, calls.worker)->snapshot;
}

/* What the request waited for is in the current snapshot. */
static void resume(struct request *request)
{
	struct shard_snapshot *old = request->shard_snapshot;

	request->shard_snapshot = shard_snapshot_borrow(service_snapshot(request->worker));
	request->snapshot = request->shard_snapshot->shared;
	request->settings = request->snapshot->settings;
	shard_snapshot_give(old);
	begin(request);
	if (request->identifying.waits)
		return;
	if (!request->identifying.body_came_early)
		http_resume_body(request->http);
	else if (!http_answered(request->http))
		handle_in_turn(request);
}

static void enter(struct gateway_shard *gs, enum service_door door, struct http_request *http)
{
	struct request *request = request_open(&gs->calls.worker, gs->snapshot, http);
	struct route_match match = service_find_route(http->head.method, http->head.path);

	http->user = request;
	if (!request) {
		respond_no_memory(http, &dialect_openai);
		return;
	}
	if (request->settings->http.allowed_origins.count && door != DOOR_ADMIN && admit_web_page(request))
		return;
	if (CONFIG(HTTP_GATEWAY) && (!match.route || match.route->subject == API_ENDPOINT))
		proxy_find_route(request, &match);
	if (!service_door_leads(door, http->head.path, match.route))
		match = (struct route_match){.route = NULL};
	request->route = match.route;
	request->on_admin_listener = door == DOOR_ADMIN;
	if (match.route == metrics_routes[0])
		request->route = metrics_choose_route(request);
	request->argument = match.argument;
	request->deployment = match.deployment;
	if (!match.route || !match.route->begin)
		choose_page_dialect(request);
	if (!match.route) {
		unserved_refuse(request, match.allowed);
		return;
	}
	if (http_inner_of(http))
		client_socket_pass_admission(request);
	if (match.route->streams) {
		http->proxied = true;
		http->body_max_bytes = INT64_MAX;
	}
	begin(request);
	if (http->metered && !request->identifying.waits) /* it is a call, and has a key */
		floods_watch(&gs->floods, request);
}

static void on_head(void *context, struct http_request *http)
{
	struct gateway_shard *gs = context;

	enter(gs, gs->admin_server ? DOOR_CLIENTS : DOOR_BOTH, http);
}

static void on_admin_head(void *context, struct http_request *http)
{
	enter(context, DOOR_ADMIN, http);
}

static void on_body(void *context, struct http_request *http, struct slice piece)
{
	struct request *request = http->user;

	(void)context;
	if (http->body_watch)
		body_watch_take(request, piece);
	else
		request->events->body(request, piece);
}

static void on_request(void *context, struct http_request *http)
{
	struct request *request = http->user;

	(void)context;
	if (request->identifying.waits)
		request->identifying.body_came_early = true;
	else if (!http->body_watch || !body_watch_delays(request, handle_in_turn))
		handle_in_turn(request);
}

static void on_drained(void *context, struct http_request *http)
{
	struct request *request = http->user;

	(void)context;
	if (request && request->events)
		request->events->drained(request);
}

/* A call that is left may be charged by an estimate of its whole prompt, and a client can leave many at once. */
static bool postpones_leaving(struct request *request)
{
	return request->http->body.size > BODY_UNCOUNTED_BYTES && request->key && 
	       !request->identifying.waits &&
	       !request->offloaded && !pace_has_time(&request->worker->pace) && request_postpone(request, NULL);
}

static void on_gone(void *context, struct http_request *http)
{
	struct request *request = http->user;

	(void)context;
	/* Without a key, only the limits of connections bound how many requests wait. */
	if (request && request->postponed && !request->key)
		request_withdraw(request);
	if (request && (request->postponed || postpones_leaving(request))) /* it hears of this after its turn */
		return;
	if (request && !request->gone) /* else work has come back from the offload thread meanwhile, and has told it */
		request_client_left(request);
	http_end(http);
}

static void on_done(void *context, struct http_request *http)
{
	struct request *request = http->user;

	(void)context;
	if (!request)
		return;
	if (request->postponed)
		request_withdraw(request);
	if (http->body_watch)
		body_watch_end(request);
	request_done(request);
}

static void on_wind_down(void *context, struct http_request *http)
{
	(void)context;
	client_socket_wind_down(http->user);
}

/* A request whose head is known keeps its id, and a call leaves the receipt of what its client is told. */
static struct ulid note_server_error(struct worker *worker, struct request *request, unsigned status, struct slice code)
{
	if (request) {
		request->cause = arena_copy(&request->arena, code);
		request_refused_by_server(request, status);
		return request->id;
	}
	metric_add(&worker->metrics.pages[status_class(status)], 1);
	return ulid_make(&worker->shard->rand, shard_wall_ns(worker->shard));
}

/* The HTTP server knows no settings. Returns `message` unless `code` is of a limit. */
static struct slice name_limit(const struct http_settings *settings, const struct http_request *http, struct slice code,
	struct slice message, struct text *named)
{
	bool is_general = !http || http->body_max_bytes >= settings->max_body_bytes;

	if (slice_equal(code, SLICE("body_too_large")) && is_general)
		text_append(named, "The body is larger than the ", settings->max_body_bytes,
			" bytes of http.max_body_bytes.");
	else if (slice_equal(code, SLICE("body_too_large")))
		text_append(named, "The body is larger than the ", http->body_max_bytes,
			" bytes that this path accepts. No setting raises that.");
	else if (slice_equal(code, SLICE("head_too_large")))
		text_append(named, message, " The limit is the ", settings->max_head_bytes,
			" bytes of http.max_head_bytes.");
	else if (slice_equal(code, SLICE("headers_too_many")))
		text_append(named, message, " The limit is the ", settings->max_headers, " of http.max_headers.");
	return named->size ? text_or(named, message) : message;
}

static void write_error(void *context, struct http_request *http, unsigned status, struct slice code,
	struct slice message, struct text *headers, struct text *body)
{
	struct gateway_shard *gs = context;
	LOCAL_TEXT(named, 256);
	const struct api_error error = {.status = status,
		.type = api_error_type(status),
		.code = code,
		.message = name_limit(&gs->snapshot->shared->settings->http, http, code, message, &named),
		.retry_after_s = status == 503 || (http && status == 429)};
	struct request *request = http ? http->user : NULL;
	const struct dialect *dialect = request ? request->dialect : &dialect_openai;
	struct ulid id = note_server_error(&gs->calls.worker, request, status, code);
	char id_text[REQUEST_ID_BYTES];

	request_id_print(&id, id_text);
	if (error.retry_after_s)
		header_add_number(headers, SLICE("Retry-After: "), error.retry_after_s);
	header_add(headers, SLICE("Content-Type: "), dialect == &dialect_scim ? MEDIA_SCIM : MEDIA_JSON);
	header_add(headers, SLICE("x-request-id: "), slice_of(id_text, sizeof(id_text)));
	if (request)
		response_allow_page(request, headers);
	dialect->print_error(&error, slice_of(id_text, sizeof(id_text)), body);
}

const struct http_service gateway_service = {
	.on_head = on_head,
	.on_body = on_body,
	.on_request = on_request,
	.on_drained = on_drained,
	.on_gone = on_gone,
	.on_done = on_done,
	.on_wind_down = on_wind_down,
	.write_error = write_error,
};

const struct http_service gateway_admin_service = {
	.on_head = on_admin_head,
	.on_request = on_request,
	.on_drained = on_drained,
	.on_gone = on_gone,
	.on_done = on_done,
	.write_error = write_error,
};
