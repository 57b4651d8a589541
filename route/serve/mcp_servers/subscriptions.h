/*
 * What servers tell clients outside any call. Those that take a request answer it, errors included, and
 * take over the request's events and handler. The request is authenticated, and is no call. `id`, `caller` and
 * what they point to lie in the request's arena.
 */
#ifndef ROUTE_SERVE_MCP_SERVERS_SUBSCRIPTIONS_H
#define ROUTE_SERVE_MCP_SERVERS_SUBSCRIPTIONS_H

#include "route/serve/mcp_servers/exchange.h"

/* subscriptions/listen of a client of 2026-07-28. */
void mcp_listen(struct request *request, const struct project_settings *project, const struct mcp_caller *caller,
	struct slice id, const struct json_parser *json, json_ref params);

/*
 * Returns a legacy server's request or notification as the client is to see it, in memory from `arena`. `message` lies
 * in the view. NULL data: the client does not get it, and a request is answered with an error.
 */
typedef struct slice mcp_relay(void *context, struct arena *arena, const struct mcp_server_session *session,
	const struct mcp_message *message);

/* The GET stream of a legacy client. `relay` gets all but changes of lists and resources; `context` is in the arena. */
void mcp_stream_open(struct request *request, const struct project_settings *project, const struct mcp_caller *caller,
	mcp_relay *relay, void *context);

/* What the other nodes are told of a legacy client, since any of them may have its stream. These go over the wire. */
enum mcp_update_kind {
	MCP_UPDATE_SUBSCRIBED = 1,
	MCP_UPDATE_UNSUBSCRIBED = 2,
	MCP_UPDATE_ENDED = 3,
	MCP_UPDATE_AWAITED = 4,
	MCP_UPDATE_OPENED = 5
};

struct mcp_update {
	enum mcp_update_kind kind;
	struct slice key_id, name;
	struct slice body; /* the project's id, a NUL and a URI; or the id of the request that opened a stream */
};

/*
 * Takes an update to mcp_hear_update() on all nodes. `done` may be NULL; its `result` is 0 if that returned true on any
 * of them. False: out of memory.
 */
typedef void mcp_update_spread(struct request *request, int result, struct slice reply);
typedef bool mcp_spread(struct request *request, const struct mcp_update *update, mcp_update_spread *done);

/* True only for MCP_UPDATE_AWAITED, while the client's stream here does not yet serve its subscriptions. */
bool mcp_hear_update(struct worker *worker, const struct mcp_update *update);

/* resources/subscribe and resources/unsubscribe of a legacy client. `spread` is NULL without a cluster. */
void mcp_subscribe(struct request *request, const struct project_settings *project, const struct mcp_caller *caller,
	struct slice id, const struct mcp_request *asked, mcp_spread *spread);

/* After mcp_stream_open() in a cluster: ends the client's earlier streams on the other nodes. */
void mcp_client_opened(struct request *request, const struct project_settings *project, const struct mcp_caller *caller,
	mcp_spread *spread);

/* After DELETE: ends the client's stream, subscriptions and sessions with servers. It does not answer the request. */
void mcp_client_end(struct request *request, const struct project_settings *project, const struct mcp_caller *caller,
	mcp_spread *spread);

#endif
