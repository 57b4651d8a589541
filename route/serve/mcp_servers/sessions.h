/*
 * The sessions that the process keeps with legacy servers, one for each server and caller. A shard remembers those that
 * it has used for a few seconds, so that a steady caller takes no lock.
 */
#ifndef ROUTE_SERVE_MCP_SERVERS_SESSIONS_H
#define ROUTE_SERVE_MCP_SERVERS_SESSIONS_H

#include "core/clock.h"
#include "route/serve/mcp_servers/exchange.h"

struct mcp_server;

#define MCP_SESSION_IDLE_NS (30 * 60 * NS_PER_S)

/* The id of a session that these two find is valid until the next call of this module. */
bool mcp_sessions_recall(
	struct mcp_server *server, const struct mcp_caller *caller, struct mcp_server_session *session);

enum mcp_claim {
	MCP_CLAIM_FOUND,
	MCP_CLAIM_GRANTED, /* the caller is to open it, and then to call mcp_sessions_settle() */
	MCP_CLAIM_WAIT,    /* somebody else is opening it */
	MCP_CLAIM_NO_MEMORY
};

enum mcp_claim mcp_sessions_claim(
	struct mcp_server *server, const struct mcp_caller *caller, struct mcp_server_session *session);

/* `session` is NULL, or has no id, if none was opened. */
void mcp_sessions_settle(
	struct mcp_server *server, const struct mcp_caller *caller, const struct mcp_server_session *session);

/* The server has ended the session of that id. */
void mcp_sessions_forget(struct mcp_server *server, const struct mcp_caller *caller, struct slice id);

/* Keeps the caller's session from counting as idle. */
void mcp_sessions_touch(struct mcp_server *server, const struct mcp_caller *caller);

/* These send DELETE. The first also ends a session that the caller brings. The second ends only some at a time. */
void mcp_sessions_end(struct mcp_server *server, const struct mcp_caller *caller);
void mcp_sessions_end_idle(struct mcp_server *server, uint64_t idle_ns);

/* The session with that server among those that the caller brings; NULL: none. */
const struct mcp_server_session *mcp_caller_session(const struct mcp_caller *caller, const struct mcp_server *server);

/* The team of the caller's key, as the owner of memory. The gateway's own sessions belong to the workspace. */
struct held_owner mcp_session_owner(const struct mcp_server *server, const struct mcp_caller *caller);

void mcp_sessions_free(struct list *sessions);

#endif
