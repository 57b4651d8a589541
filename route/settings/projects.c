/* See projects.h. It runs after wrong fields as well, so each string may be missing. */
#include "route/settings/projects.h"

#include "core/text.h"
#include "route/settings/identity.h"
#include "route/settings/text.h"

#include <stdio.h>

enum { URL_BYTES_MAX = 2048, PATH_BYTES_MAX = 1024, PREFIX_BYTES_MAX = 65 /* a name and "_" */ };

/* ---- single fields ---- */

bool check_upstream_url(struct slice text)
{
	return text.size <= URL_BYTES_MAX && check_base_url(text);
}

bool check_server_url(struct slice text)
{
	return text.size <= URL_BYTES_MAX && check_url(text) && check_base_url(slice_cut(&text, '?'));
}

bool check_tool_prefix(struct slice text)
{
	return text.size <= PREFIX_BYTES_MAX && slice_is_alnum_or(text, "._-");
}

static bool is_segment(struct slice segment, bool last)
{
	if (!segment.size || slice_equal(segment, SLICE("**")))
		return last;
	if (slice_equal(segment, SLICE(".")) || slice_equal(segment, SLICE("..")))
		return false;
	return slice_equal(segment, SLICE("*")) || slice_is_alnum_or(segment, "-._~!$&'()+,=:@");
}

bool check_route_path(struct slice text)
{
	if (text.size > PATH_BYTES_MAX || !slice_starts_with(text, SLICE("/")))
		return false;
	for (text = slice_after(text, 1); text.data;) {
		struct slice segment = slice_cut(&text, '/');

		if (!is_segment(segment, !text.data))
			return false;
	}
	return true;
}

/* ---- servers and routes ---- */

static char *join(struct settings_load *load, const char *first, const char *second, const char *third)
{
	size_t bytes = strlen(first) + strlen(second) + strlen(third) + 1;
	char *joined = config_alloc(load->walk.memory, bytes, 1);

	if (joined)
		snprintf(joined, bytes, "%s%s%s", first, second, third);
	return joined;
}

static void derive_urls(struct settings_load *load, struct upstream_settings *upstream, char *const *texts,
	unsigned count, bool of_route)
{
	upstream->urls = config_alloc(load->walk.memory, count, sizeof(*upstream->urls));
	for (unsigned i = 0; upstream->urls && i < count; i++) {
		struct upstream_url *url = &upstream->urls[upstream->url_count];
		struct url_parts parts;

		if (!texts[i] || !url_split(slice_of_string(texts[i]), &parts))
			continue;
		*url = (struct upstream_url){.text = texts[i], .port = parts.port, .tls = parts.https};
		url->host = config_copy(load->walk.memory, parts.host);
		if (of_route) {
			parts.path.size -= slice_ends_with(parts.path, SLICE("/"));
			url->path = config_copy(load->walk.memory, parts.path);
		} else {
			const char *path = texts[i] + strlen(texts[i]) - parts.path.size;

			url->path = join(load, path[0] == '/' ? "" : "/", path, "");
		}
		upstream->url_count++;
	}
}

static void check_tls(
	struct settings_load *load, const struct upstream_settings *upstream, const struct config_node *node)
{
	bool https = false;

	for (unsigned i = 0; i < upstream->url_count; i++)
		https = https || upstream->urls[i].tls;
	if (https && !CONFIG(TLS) && !load->walk.stored)
		settings_error(load, node, config_member(node, "url") ? "url" : "upstreams",
			"https needs CONFIG_TLS, which is not in this build (expected an http:// URL)");
	if (!https && upstream->url_count && (upstream->tls_ca || upstream->tls_server_name || upstream->tls_insecure))
		settings_error(load, node, "tls", "tls has no effect (expected an https:// URL)");
}

static void finish_upstream(struct settings_load *load, const struct project_settings *project,
	struct upstream_settings *upstream, const struct config_node *node)
{
	const struct identity_settings *identity = &upstream->credential.identity;

	upstream->guarded = load->walk.typed; /* JSON comes from the admin API, or from the store */
	if (project->id && upstream->name)
		upstream->full_name = join(load, project->id, "/", upstream->name);
	for (unsigned i = 0; upstream->name && project_upstream(project, i) != upstream; i++)
		if (project_upstream(project, i)->name &&
			strcmp(project_upstream(project, i)->name, upstream->name) == 0)
			settings_error(
				load, node, "name", "name \"%s\" appears twice (expected another)", upstream->name);
	check_tls(load, upstream, node);
	settings_check_upstream_headers(load, upstream, project->kind, config_member(node, "headers"));
	if (identity->given)
		settings_check_bearer_identity(
			load, identity, project->kind == PROJECT_MCP, config_member(node, "identity"));
}

static void finish_server(
	struct settings_load *load, struct mcp_server_settings *server, const struct config_node *node)
{
	struct identity_settings *identity = &server->upstream.credential.identity;
	struct slice url = slice_of_string(server->url);

	server->upstream.per_caller =
		server->caller_header || server->forward_headers.count || identity_is_callers(identity);
	settings_check_caller_headers(load, server, node);
	if (identity->source == SOURCE_TOKEN_EXCHANGE) {
		server->token_endpoint.tls_ca = identity->ca;
		derive_urls(load, &server->token_endpoint, &identity->token_url, 1, false);
	}
	identity->resource_is_default = identity->token_url && !identity->resource && url.data &&
					!(identity->source == SOURCE_TOKEN_EXCHANGE && identity->audience);
	if (identity->resource_is_default)
		identity->resource = config_copy(load->walk.memory, slice_cut(&url, '?')); /* a query may be secret */
	derive_urls(load, &server->upstream, &server->url, 1, false);
	if (!server->prefix)
		server->prefix = join(load, server->upstream.name ? server->upstream.name : "", "_", "");
}

static void finish_route(struct settings_load *load, struct http_route_settings *route, const struct config_node *node)
{
	const struct config_node *upstreams = config_member(node, "upstreams"),
				 *methods = config_member(node, "methods");

	route->budget.per_request_nusd = -1;
	derive_urls(load, &route->upstream, route->upstreams.list, route->upstreams.count, true);
	if (upstreams && upstreams->kind == CONFIG_LIST &&
		(!upstreams->count || upstreams->count > ROUTE_UPSTREAMS_MAX))
		settings_error(load, upstreams, NULL, "upstreams has %u entries (expected 1 to %d)", upstreams->count,
			ROUTE_UPSTREAMS_MAX);
	if (methods && methods->kind == CONFIG_LIST && !methods->count)
		settings_error(
			load, methods, NULL, "methods is empty (expected at least one, or no such field for all)");
}

/* ---- projects ---- */

static const char *const list_names[] = {
	[PROJECT_ENDPOINTS] = "endpoints", [PROJECT_MCP] = "servers", [PROJECT_HTTP] = "routes"};

/* A stored project can have another kind's items, since two nodes' changes merge by field. */
static void check_kind(struct settings_load *load, struct project_settings *project, const struct config_node *node)
{
	unsigned *const counts[] = {[PROJECT_ENDPOINTS] = &project->endpoint_count,
		[PROJECT_MCP] = &project->server_count,
		[PROJECT_HTTP] = &project->route_count};
	const char *name = project_kind_names[project->kind], *missing = NULL;

	for (unsigned kind = 0; kind < countof(counts); kind++) {
		if (kind == project->kind || !*counts[kind])
			continue;
		*counts[kind] = 0;
		if (!load->walk.stored)
			settings_error(load, node, list_names[kind],
				"a project of kind %s has no %s (expected kind: %s)", name, list_names[kind],
				project_kind_names[kind]);
	}
	if (project->kind == PROJECT_MCP && !CONFIG(MCP_GATEWAY))
		missing = "CONFIG_MCP_GATEWAY";
	if (project->kind == PROJECT_HTTP && !CONFIG(HTTP_GATEWAY))
		missing = "CONFIG_HTTP_GATEWAY";
	if (missing && !load->walk.stored) /* A stored one is kept, and is not served. */
		settings_error(load, node, "kind", "project %s: kind %s needs %s, which is not in this build",
			project->id ? project->id : "", name, missing);
}

void project_finish(struct schema_walk *walk, const struct config_node *node, void *target)
{
	struct project_settings *project = target;
	struct settings_load load = {.walk = *walk};
	const struct config_node *list = config_member(node, list_names[project->kind]);
	const struct config_entry *entry = list ? list->first : NULL;

	check_kind(&load, project, node);
	for (unsigned i = 0; entry && project_upstream(project, i); i++, entry = entry->next) {
		if (project->kind == PROJECT_MCP)
			finish_server(&load, &project->servers[i], entry->value);
		else
			finish_route(&load, &project->routes[i], entry->value);
		finish_upstream(&load, project, project_upstream(project, i), entry->value);
	}
}
