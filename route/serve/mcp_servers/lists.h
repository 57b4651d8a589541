/*
 * The tools, prompts, resources and templates of a project's servers, as one key sees them. Each server's lists are
 * cached for the whole process, and fetched again after a change, at the end of their TTL, and after a reload.
 */
#ifndef ROUTE_SERVE_MCP_SERVERS_LISTS_H
#define ROUTE_SERVE_MCP_SERVERS_LISTS_H

#include "proto/mcp/mcp.h"
#include "route/serve/request/request.h"

enum mcp_list_kind { MCP_TOOLS, MCP_PROMPTS, MCP_RESOURCES, MCP_TEMPLATES, MCP_LIST_KINDS };

struct mcp_lists_wait {
	void (*ready)(struct mcp_lists_wait *wait); /* the owner's; the rest is private */
	struct request *request;
	const struct project_settings *project;
	enum mcp_list_kind kind;
	struct slice name;
	struct list link;
	struct timer timer;
	uint64_t since_ns;
};

/*
 * True: the cache can answer mcp_view_find() for `name`, or with NULL data mcp_lists_page(). False: `ready` is called
 * once, when the servers have answered or had their time, and `name` must last until then. Cancelling is harmless for
 * a zeroed wait, or one that is over.
 */
bool mcp_lists_prepare(struct mcp_lists_wait *wait, struct request *request, const struct project_settings *project,
	enum mcp_list_kind kind, struct slice name);
void mcp_lists_cancel(struct mcp_lists_wait *wait);

/* The same for an operator, who needs no key: it fetches all lists of the project anew, and waits for each. */
bool mcp_lists_renew(struct mcp_lists_wait *wait, struct request *request, const struct project_settings *project);

/*
 * Appends the members of a JSON object that say what this process knows of a server. `with_tools` adds the tools
 * themselves, for which 8 MiB and a little more are enough.
 */
void mcp_server_print_state(struct request *request, const struct project_settings *project, unsigned index,
	bool with_tools, struct text *json);

struct mcp_found {
	unsigned server;     /* an index into the project's servers */
	struct slice name;   /* the server's own: the end of the slice that was asked for */
	struct slice marks;  /* of a tool, as mcp_marks_read() wrote them; valid until the next call of this module */
	const char *problem; /* with -EHOSTDOWN, and valid as long: why the last fetch failed; empty: none has */
};

/* Appends a sentence that sends the user to this button of their page. */
void mcp_print_connect_link(
	const struct request *request, const struct mcp_server_settings *server, const char *button, struct text *text);

/* The response to a call of `connect`, where that is the server's only tool for this caller. NULL data: no memory. */
struct slice mcp_connect_reply(
	struct request *request, const struct mcp_server_settings *server, struct slice id, enum mcp_revision revision);

struct mcp_page {
	struct slice members; /* "tools":[...] and perhaps ,"nextCursor":"...", in the request's arena */
	uint64_t ttl_ms;
};

/* `cursor` has NULL data for the first page. 0, -EINVAL for an unknown cursor, or -ENOMEM. */
int mcp_lists_page(struct request *request, const struct project_settings *project, enum mcp_list_kind kind,
	struct slice cursor, struct mcp_page *page);

#endif
