/* What a client's greeting, `initialize` or server/discover, takes from the servers that its key may use. */
#ifndef ROUTE_SERVE_MCP_SERVERS_GREETING_H
#define ROUTE_SERVE_MCP_SERVERS_GREETING_H

#include "route/serve/mcp_servers/server.h"

/* A bit for each server of which the key may use anything. */
uint64_t mcp_usable_servers(const struct project_settings *project, const struct key_settings *key);

/* The second is also true of a server that has never answered. */
static inline bool mcp_server_keeps_sessions(const struct mcp_server *server)
{
	enum mcp_revision revision = server->shared->revision;

	return revision != MCP_REVISION_UNKNOWN && mcp_is_legacy(revision) && !server->shared->stateless;
}

static inline bool mcp_server_may_keep_sessions(const struct mcp_server *server)
{
	return server->shared->revision == MCP_REVISION_UNKNOWN || mcp_server_keeps_sessions(server);
}

/* Whether a client without a session may lose its state at a server after each request. */
bool mcp_needs_sessions(struct request *request, const struct project_settings *project);

#define MCP_LOST_STATE                                                                                                  \
	"a client of 2026-07-28 called this legacy server, and loses its state after each call; set shared_session if " \
	"the clients of a key may share that state"

/* Such a client has got a session for one request. The operator is told once. */
void mcp_note_lost_state(const struct mcp_server *server);

/* Returns `members`, with `instructions` if there are any. NULL data: out of memory. */
struct slice mcp_with_instructions(
	struct request *request, const struct project_settings *project, struct slice members);

#endif
