#include "route/settings/grants.h"

#include "core/text.h"

enum { START_BYTES_MAX = 512 };

/* Whether the glob agrees with `start` up to its first wildcard, or to the end of either. */
static bool may_begin_with(const char *glob, struct slice start)
{
	size_t at = 0;

	while (at < start.size && glob[at] == start.data[at])
		at++;
	return at == start.size || !glob[at] || glob[at] == '*' || glob[at] == '?';
}

bool grant_may_reach(const char *glob, const struct project_settings *project, const struct mcp_server_settings *server)
{
	LOCAL_TEXT(start, START_BYTES_MAX);

	text_append(&start, project->id, "/");
	if (server->needs_grant && strncmp(glob, start.data, start.size) != 0)
		return false;
	text_append(&start, server->prefix);
	return may_begin_with(glob, text_slice(&start));
}
