/*
 * Messages to a legacy server whose fate nobody waits for. They are copied. Their copies count against the project's
 * workspace.
 */
#ifndef ROUTE_SERVE_MCP_SERVERS_NOTIFICATION_H
#define ROUTE_SERVE_MCP_SERVERS_NOTIFICATION_H

#include "route/serve/mcp_servers/server.h"

/* These two drop a message for which there is no memory or room. */
void mcp_notification_post(struct mcp_server *server, const struct mcp_server_session *session, struct slice message);
void mcp_notification_delete(struct mcp_server *server, const struct mcp_server_session *session);
void mcp_notifications_cancel(struct mcp_servers *own);

bool mcp_may_notify(const struct request *request); /* its key has room for one more */

#endif
