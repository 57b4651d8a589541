/*
 * Whether a project works, as this node reaches it. An MCP project's servers are asked for their lists. An HTTP route's
 * upstreams each get one request that has no effect, and only its status is told. Neither is a call: no key pays.
 * What the node already knows of the servers can be read without asking them.
 */
#include "route/admin/api/admin.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "proto/http/path.h"
#include "route/control/endpoints/endpoint_table.h"
#include "route/serve/mcp_servers/lists.h"
#include "route/serve/request/page_events.h"
#include "route/serve/upstream/upstream.h"
#include "route/settings/projects.h"

#include <sys/param.h>

enum {
	HEAD_BYTES = 32768,
	PATH_BYTES_MAX = 1024,
	STATE_BYTES = 4096, /* of a server without its tools, or of an upstream */
	SMALL_ANSWER_BYTES = 1 << 20,
	LARGE_ANSWER_BYTES = 32 << 20,
};

#define PROBE_TIMEOUT_NS (15 * NS_PER_S)

static void begin_answer(struct text *json, const struct project_settings *project)
{
	text_char(json, '{');
	json_put_string(json, "id", project->id);
	json_put_string(json, "kind", project_kind_names[project->kind]);
}

/* The response is written in one piece. */
static void on_drained(struct request *)
{
}

/* ---- MCP ---- */

static struct text print_servers(struct request *request, const struct project_settings *project, size_t bytes)
{
	struct text json = arena_text(&request->arena, bytes);

	begin_answer(&json, project);
	json_put_array(&json, "servers");
	for (unsigned i = 0; CONFIG(MCP_GATEWAY) && i < project->server_count; i++) {
		json_put_object(&json, NULL);
		json_put_string(&json, "name", project->servers[i].upstream.name);
		mcp_server_print_state(request, project, i, true, &json);
		text_char(&json, '}');
	}
	text_literal(&json, "]}\n");
	return json;
}

static void answer_servers(struct request *request, const struct project_settings *project)
{
	struct text json = print_servers(request, project, SMALL_ANSWER_BYTES);

	if (json.full)
		json = print_servers(request, project, LARGE_ANSWER_BYTES);
	request_answer_json(request, &json);
}

static void on_lists(struct mcp_lists_wait *wait)
{
	struct request *request = wait->request;

	request_set_handler(request, HANDLER_MCP_LISTS_WAIT, NULL);
	if (!request->gone)
		answer_servers(request, wait->project);
	request_release(request);
}

static void stop_waiting(struct request *request, unsigned status)
{
	struct mcp_lists_wait *wait = request_handler(request, HANDLER_MCP_LISTS_WAIT);

	page_broken(request, status);
	if (!wait)
		return;
	request_set_handler(request, HANDLER_MCP_LISTS_WAIT, NULL);
	mcp_lists_cancel(wait);
	request_release(request);
}

static void test_servers(struct request *request, const struct project_settings *project)
{
	static const struct request_events events = {
		.drained = on_drained, .broken = stop_waiting, .done = page_done, .freed = page_freed};
	struct mcp_lists_wait *wait = page_alloc(request, sizeof(*wait));

	if (!wait)
		return;
	*wait = (struct mcp_lists_wait){.ready = on_lists, .request = request, .project = project};
	request_set_handler(request, HANDLER_MCP_LISTS_WAIT, wait);
	request->events = &events;
	request_hold(request);
	if (mcp_lists_renew(wait, request, project))
		on_lists(wait);
}

/* ---- HTTP ---- */

struct probe {
	struct route_test *test;
	struct upstream_call upstream;
	unsigned status;    /* 0: there was no response */
	struct slice error; /* NULL data: none */
	uint64_t latency_ns;
};

struct route_test {
	struct request *request;
	const struct project_settings *project;
	const struct http_route_settings *route;
	const char *method;
	struct slice path;
	uint64_t started_ns;
	unsigned count, holds;
	struct probe probes[ROUTE_UPSTREAMS_MAX];
};

static void answer_route(const struct route_test *test)
{
	struct text json = arena_text(&test->request->arena, (test->count + 2) * STATE_BYTES);

	begin_answer(&json, test->project);
	json_put_string(&json, "route", test->route->upstream.name);
	json_put_string(&json, "method", test->method);
	json_put_text(&json, "path", test->path);
	json_put_array(&json, "upstreams");
	for (const struct probe *probe = test->probes; probe < test->probes + test->count; probe++) {
		json_put_object(&json, NULL);
		json_put_text(&json, "upstream", probe->upstream.options.backend->authority);
		json_put_bool(&json, "ok", !probe->error.data);
		json_put_u64_or_null(&json, "status", probe->status);
		text_milli(json_put(&json, "latency_ms"), probe->latency_ns / NS_PER_US);
		json_put_text_or_null(&json, "error", probe->error);
		text_char(&json, '}');
	}
	text_literal(&json, "]}\n");
	request_answer_json(test->request, &json);
}

static void release(struct route_test *test)
{
	if (--test->holds)
		return;
	if (!test->request->gone)
		answer_route(test);
	request_release(test->request);
}

static void end_probe(struct probe *probe, struct slice error)
{
	probe->error = error;
	probe->latency_ns = request_now_ns(probe->test->request) - probe->test->started_ns;
	release(probe->test);
}

/* Any other status shows a server that works, since the path may be one that it lacks. */
static void on_head(struct upstream_call *upstream)
{
	struct probe *probe = container_of(upstream, struct probe, upstream);
	unsigned status = probe->status = upstream->head.status;

	upstream_cancel(upstream);
	if (status == 401 || status == 403)
		end_probe(probe, SLICE("it does not accept the route's headers or identity"));
	else
		end_probe(probe, status >= 500 && status != 501 ? SLICE("it reports an error of its own") : SLICE_NONE);
}

static void on_failed(struct upstream_call *upstream, const struct upstream_failure *failure)
{
	struct probe *probe = container_of(upstream, struct probe, upstream);
	struct slice cause = arena_copy(&probe->test->request->arena, slice_of_string(failure->cause));

	end_probe(probe, cause.data ? cause : SLICE("the request failed"));
}

static void send_probe(struct route_test *test, struct probe *probe, const struct backend *backend)
{
	static const struct upstream_handler handler = {.on_head = on_head, .on_failed = on_failed};
	const struct upstream_settings *settings = &test->route->upstream;
	const struct upstream_options options = {.handler = &handler,
		.snapshot = test->request->shard_snapshot,
		.arena = &test->request->arena,
		.backend = backend,
		.method = slice_of_string(test->method),
		.path = test->path,
		.lines = SLICE(""),
		.timeouts = {settings->connect_ns, MIN(settings->timeout_ns, PROBE_TIMEOUT_NS), 0, PROBE_TIMEOUT_NS, 0},
		.wait_max_ns = PROBE_TIMEOUT_NS,
		.body_bytes_max = INT64_MAX,
		.head_bytes_max = HEAD_BYTES,
		.on_401 = UPSTREAM_REPORT};

	probe->test = test;
	upstream_start(&probe->upstream, &options);
}

/* Nobody would read the result, and a drain would wait for it. */
static void stop_probes(struct request *request, unsigned status)
{
	struct route_test *test = request_handler(request, HANDLER_ROUTE_TEST);

	page_broken(request, status);
	for (struct probe *probe = test->probes; probe < test->probes + test->count; probe++) {
		if (!upstream_is_running(&probe->upstream))
			continue;
		upstream_cancel(&probe->upstream);
		end_probe(probe, SLICE("the test was cancelled"));
	}
}

static void start_probes(struct route_test *test)
{
	static const struct request_events events = {
		.drained = on_drained, .broken = stop_probes, .done = page_done, .freed = page_freed};
	struct request *request = test->request;
	const struct backend_group *group =
		&backend_groups(request->snapshot->backends, test->project)[test->route - test->project->routes];

	request_set_handler(request, HANDLER_ROUTE_TEST, test);
	request->events = &events;
	request_hold(request);
	test->started_ns = request_now_ns(request);
	test->count = test->holds = group->count;
	for (unsigned i = 0; i < group->count; i++)
		send_probe(test, &test->probes[i], &group->backends[i]);
}

/* Leaves what the body does not give. False: refused. */
static bool read_body(struct request *request, struct slice *route, struct slice *path)
{
	struct json_parser *json = request->worker->json;

	if (!request->http->body.size)
		return true;
	if (!admin_read_object(request, "Send a JSON object, or no body."))
		return false;
	for (json_ref at = json_first(json, 0); at != JSON_NONE; at = json_next(json, at)) {
		bool is_route = slice_equal(json_key(json, at), SLICE("route"));
		struct slice param = is_route ? SLICE("route") : SLICE("path");

		if (!slice_equal(json_key(json, at), param))
			return request_refuse_invalid(
				request, SLICE("unknown_field"), SLICE("A test takes route and path."), SLICE_NONE);
		if (json_type(json, at) != JSON_STRING)
			return request_refuse_invalid(
				request, SLICE("invalid_type"), SLICE("The value is not a string."), param);
		*(is_route ? route : path) = arena_copy(&request->arena, json_string(json, at));
	}
	return true;
}

static bool choose_route(struct route_test *test, struct slice name)
{
	const struct project_settings *project = test->project;

	for (unsigned i = 0; i < project->route_count && !test->route; i++)
		if (!name.data || slice_equal(name, slice_of_string(project->routes[i].upstream.name)))
			test->route = &project->routes[i];
	if (!test->route)
		return request_refuse_invalid(test->request, SLICE("invalid_value"),
			SLICE("This project has no such route."), SLICE("route"));
	test->method = http_route_allows(test->route, HTTP_GET) ? "GET" : "HEAD";
	return true;
}

/* Without a path, each `*` of the route's stands for itself, and `**` for nothing. */
static bool choose_path(struct route_test *test, struct slice path)
{
	struct slice pattern = slice_of_string(test->route->path);
	struct text normal = arena_text(&test->request->arena, HTTP_PATH_GROWTH * PATH_BYTES_MAX + 1);

	if (!path.data)
		path = slice_of(pattern.data, pattern.size - (slice_ends_with(pattern, SLICE("**")) ? 2 : 0));
	if (normal.full)
		return request_refuse_memory(test->request);
	if (path.size > PATH_BYTES_MAX || !slice_starts_with(path, SLICE("/")) || memchr(path.data, '?', path.size) ||
		http_path_normalise(path, &normal) ||
		http_path_match(pattern, text_slice(&normal)) != HTTP_PATH_MATCHES)
		return request_refuse_invalid(test->request, SLICE("invalid_value"),
			SLICE("The route does not serve this path (expected one below the project, without a query)."),
			SLICE("path"));
	test->path = text_slice(&normal);
	return true;
}

static void test_route(struct request *request, const struct project_settings *project)
{
	struct route_test *test = page_alloc(request, sizeof(*test));
	struct slice name = SLICE_NONE, path = SLICE_NONE;

	if (!test)
		return;
	test->request = request;
	test->project = project;
	if (read_body(request, &name, &path) && choose_route(test, name) && choose_path(test, path))
		start_probes(test);
}

/* ---- the routes ---- */

/* NULL: refused. */
static const struct project_settings *find_project(struct request *request)
{
	const struct project_settings *project = project_find_any(request->snapshot->endpoints, request->argument);

	if (bounds_reach(request->admin.bounds, TENANT_PROJECT, project))
		return project;
	page_refuse(request, 404, SLICE("project_not_found"),
		SLICE("There is no project with this id. GET /admin/projects lists them."), SLICE_NONE);
	return NULL;
}

static void admin_project_servers(struct request *request)
{
	const struct project_settings *project = find_project(request);

	if (project)
		answer_servers(request, project);
}

static void admin_project_test(struct request *request)
{
	const struct project_settings *project = find_project(request);

	if (!project || !admin_reaches(request, TENANT_PROJECT, project, REACH_FULL))
		return;
	if (CONFIG(MCP_GATEWAY) && project->kind == PROJECT_MCP)
		test_servers(request, project);
	else if (CONFIG(HTTP_GATEWAY) && project->kind == PROJECT_HTTP)
		test_route(request, project);
	else
		page_refuse(request, 409, SLICE("not_testable"),
			SLICE("Only an MCP or HTTP project that this build serves can be tested. Call an endpoint with a key."),
			SLICE_NONE);
}

const struct route admin_projects_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/projects/*/servers", ACTION_VIEW_TENANTS, admin_project_servers),
		.bounds = BOUNDS_TENANTS},
	{ADMIN_ROUTE(HTTP_POST, "/admin/projects/*/test", ACTION_CHANGE_PROJECTS, admin_project_test),
		.bounds = BOUNDS_WORKSPACES},
	{0},
};
