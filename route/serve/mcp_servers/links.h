/*
 * A resource is read from the server that named it. Where a URI by itself would lead elsewhere or nowhere, clients get
 * it with a mark at its end: "#mcp-server=NAME", or "&mcp-server=NAME" behind a fragment. Nothing is remembered, so a
 * marked URI works on every node. No server sees its own mark.
 */
#ifndef ROUTE_SERVE_MCP_SERVERS_LINKS_H
#define ROUTE_SERVE_MCP_SERVERS_LINKS_H

#include "route/serve/mcp_servers/view.h"

#define MCP_LINK_MARK SLICE("mcp-server=")

enum { MCP_LINK_MARK_BYTES_MAX = 128 }; /* a server's name has at most 64 */

struct mcp_link {
	struct slice uri; /* without the mark */
	unsigned server;  /* MCP_NO_SERVER: there was none */
};

struct mcp_link mcp_link_read(const struct project_settings *project, struct slice uri);
void mcp_link_print_mark(struct text *text, struct slice uri, const struct mcp_server_settings *server);

/*
 * The first takes a padded response of that server, and the second the members of a page of tools. Both take the view.
 * NULL data: out of memory.
 */
struct slice mcp_mark_links(
	struct request *request, const struct project_settings *project, unsigned server, struct slice response);
struct slice mcp_mark_views(struct request *request, const struct project_settings *project, struct slice members);

/* For a link that a client hands back among a request's members. False: out of memory. */
bool mcp_unmark_links(struct arena *arena, const struct mcp_server_settings *server, struct slice *members);

#endif
