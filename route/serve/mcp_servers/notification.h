/*
 * Messages to a legacy server that get no JSON-RPC response. They are copied, and outlive their request. Their copies
 * count against the project's workspace.
 */
#ifndef ROUTE_SERVE_MCP_SERVERS_NOTIFICATION_H
#define ROUTE_SERVE_MCP_SERVERS_NOTIFICATION_H

#include "route/serve/mcp_servers/server.h"

/* These two drop a message for which there is no memory or room. */
void mcp_notification_post(struct mcp_server *server, const struct mcp_server_session *session, struct slice message);
void mcp_notification_delete(struct mcp_server *server, const struct mcp_server_session *session);
void mcp_notifications_cancel(struct mcp_servers *own);

/* Right after mcp_server_post(): `done` learns whether the server took that message, unless the request leaves first.
 */
void mcp_notification_await(struct request *request, void (*done)(struct request *request, bool is_taken));
void mcp_notification_leave(const struct request *request);

bool mcp_may_notify(const struct request *request); /* its key has room for one more */

#endif
