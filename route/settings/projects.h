/* The settings of MCP and HTTP projects: their tables, and the checks that the file and the admin API share. */
#ifndef ROUTE_SETTINGS_PROJECTS_H
#define ROUTE_SETTINGS_PROJECTS_H

#include "core/schema.h"
#include "route/settings/settings.h"

extern const struct schema mcp_server_schema, http_route_schema;
extern const char *const project_kind_names[], *const route_method_names[]; /* both end with NULL */

/* For schema_field.check. */
bool check_server_url(struct slice text);
bool check_upstream_url(struct slice text);
bool check_tool_prefix(struct slice text);
bool check_route_path(struct slice text);

bool settings_server_header_is_valid(const char *name, const char *value, bool has_identity); /* headers.c */

struct settings_load;
void settings_check_caller_headers(
	struct settings_load *load, const struct mcp_server_settings *server, const struct config_node *node);

/* Checks a struct project_settings that has been read, and derives the rest of its servers and routes. */
void project_finish(struct schema_walk *walk, const struct config_node *node, void *target);

static inline const struct proxy_rules *upstream_proxy_rules(
	const struct settings *settings, const struct upstream_settings *upstream)
{
	return upstream->proxy_url ? upstream->proxy_rules : settings->proxy.rules;
}

#endif
