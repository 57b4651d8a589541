/* The servers of an MCP project and the routes of an HTTP project, as plain structs. */
#ifndef ROUTE_TYPES_UPSTREAM_H
#define ROUTE_TYPES_UPSTREAM_H

#include "route/types/provider.h"
#include "route/types/url.h"

enum { PROJECT_SERVERS_MAX = 64, PROJECT_ROUTES_MAX = 256, ROUTE_UPSTREAMS_MAX = 16, FORWARD_HEADERS_MAX = 16 };

/* What a server and a route have in common: where they are, and how they are reached. */
struct upstream_settings {
	char *name;
	char *full_name;    /* PROJECT/NAME */
	bool guarded;       /* It came through the admin API: `private_networks` applies, and it has no tls or proxy. */
	bool lacks_secrets; /* The values of its headers have not reached this node, so nothing may be sent to it. */
	bool per_caller;    /* It is an MCP server that learns who calls, so nothing is sent to it without a caller. */
	bool url_from_variable;
	unsigned url_count, header_count; /* A server has one URL. */
	struct upstream_url *urls;
	struct named_value *headers;
	struct credential_settings credential; /* only `identity` and `slot` */
	uint64_t connect_ns, timeout_ns;
	char *tls_ca, *tls_server_name;
	bool tls_insecure;
	char *proxy_url;
	const struct proxy_rules *proxy_rules; /* those of proxy_url; without one, those of all calls apply */
	int64_t per_call_nusd;
};

struct mcp_server_settings {
	struct upstream_settings upstream; /* first: the tables share its rows */
	char *url;
	char *prefix;         /* never NULL, but may be empty */
	struct strings tools; /* globs on the server's own names */
	bool needs_grant;     /* see grant_may_reach() */
	bool shared_session;
	uint32_t max_tools;
	uint64_t max_response_bytes, total_timeout_ns;
	char *caller_header; /* NULL: none */
	struct strings forward_headers;
	struct upstream_settings token_endpoint; /* of `token_exchange`; else it has no URL */
};

struct http_route_settings {
	struct upstream_settings upstream; /* first, likewise */
	char *path;       /* "/" and segments: a literal, "*", or a final "**". It has no "%", "//" or dot segment. */
	uint32_t methods; /* see http_route_allows() */
	struct strings upstreams;
	uint64_t idle_ns, max_body_bytes;
	struct limit_settings limits; /* rpm and rph */
	struct budget_settings budget;
};

/* `method` is an enum http_method. */
static inline bool http_route_allows(const struct http_route_settings *route, unsigned method)
{
	return method && (route->methods >> (method - 1) & 1);
}

#endif
