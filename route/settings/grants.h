/* Which MCP servers of a project a glob of a key's `endpoints` can open. */
#ifndef ROUTE_SETTINGS_GRANTS_H
#define ROUTE_SETTINGS_GRANTS_H

#include "route/settings/features.h"

/* Whether it may match a name that begins with PROJECT/PREFIX. A server that needs a grant ignores the likes of "*". */
bool grant_may_reach(
	const char *glob, const struct project_settings *project, const struct mcp_server_settings *server);

#endif
