/*
 * One JSON-RPC request to one MCP server, in whichever revision the server speaks. The exchange finds the revision,
 * opens the caller's session with a legacy server, reads JSON or events, and resumes a stream that was closed.
 *
 * A tool call is sent a second time only after the server has refused it unread, for its session, revision or token.
 */
#ifndef ROUTE_SERVE_MCP_SERVERS_EXCHANGE_H
#define ROUTE_SERVE_MCP_SERVERS_EXCHANGE_H

#include "proto/mcp/mcp.h"
#include "route/serve/request/request.h"

struct mcp_exchange;

enum { MCP_SESSION_ID_BYTES_MAX = 1024, MCP_CLIENT_NAME_BYTES = 16 };

enum mcp_failure {
	MCP_FAILURE_UNREACHABLE,
	MCP_FAILURE_TIMEOUT,
	MCP_FAILURE_BROKEN, /* the stream ended before the response, and cannot be resumed */
	MCP_FAILURE_STATUS, /* an HTTP error without a JSON-RPC error, or 401 or 403 */
	MCP_FAILURE_SCOPE,  /* a 403 that the caller can mend by connecting their account again */
	MCP_FAILURE_MALFORMED,
	MCP_FAILURE_TOO_LARGE,
	MCP_FAILURE_MEMORY
};

/*
 * Each message lies in the worker's view. Exactly one of the last two is called, unless the exchange is cancelled. Any
 * of them may cancel it and free its arena.
 */
struct mcp_exchange_handler {
	/* A notification, or a legacy server's request, valid until the return. The exchange answers `ping` itself. */
	void (*on_message)(void *owner, const struct mcp_message *message);
	/* A result or an error, whose document lasts as long as the arena. NULL for MCP_INITIALIZE. */
	void (*on_response)(void *owner, const struct mcp_message *message);
	/* `why`, such as "connect timeout", lasts only for this callback. */
	void (*on_failed)(void *owner, enum mcp_failure failure, const char *why);
};

/* A session with a legacy server. */
struct mcp_server_session {
	uint32_t server; /* mcp_server_tag() */
	enum mcp_revision revision;
	struct slice id;    /* empty: there is no session */
	const char *key_id; /* in whose share its notifications count; NULL: the gateway's */
};

/* A hash of the server's name and URL, which is the same on every node. */
uint32_t mcp_server_tag(const struct mcp_server_settings *server);

/*
 * Whose session a legacy server sees. Where the caller brings none, or the server has ended it, the process keeps one.
 * Callers that differ in key, name or capabilities never share it.
 */
struct mcp_caller {
	const char *key_id;                  /* NULL: the gateway itself */
	uint8_t name[MCP_CLIENT_NAME_BYTES]; /* of a legacy client's session, or else of a person; else zeros */
	uint8_t capabilities;
	const struct mcp_server_session *sessions; /* its own, from MCP_INITIALIZE, in any order */
	unsigned session_count;
};

/* It is copied, but what it points to must last as long as the exchange. */
struct mcp_ask {
	const struct mcp_caller *caller;
	/* Its subject has no prefix. MCP_INITIALIZE only opens a session that is the caller's to keep and to end. */
	const struct mcp_request *request;
	struct slice param_headers; /* whole lines, for a server of 2026-07-28 */
	struct slice headers;       /* whole lines for any server, such as traceparent */
	uint64_t timeout_ns; /* from the start to the response; 0: the server's timeout_ms, anew at each progress */
};

struct mcp_exchange_report {
	bool sent;                         /* the server may have acted on the request */
	unsigned status;                   /* of its last HTTP response; 0: none */
	struct mcp_server_session session; /* has the server's revision, even without an id */
	struct slice id;                   /* the request's, as the server sees it: JSON */
	uint64_t sent_ns;
};

/*
 * `server` is an index into the project's servers. The exchange lies in the request's arena and never reads its `http`.
 * NULL: out of memory. No callback comes from inside any of these functions.
 */
struct mcp_exchange *mcp_exchange_start(struct request *request, const struct project_settings *project,
	unsigned server, const struct mcp_ask *ask, const struct mcp_exchange_handler *handler, void *owner);

/* Closes the stream, and sends a legacy server notifications/cancelled. It accepts NULL, and one that has ended. */
void mcp_exchange_cancel(struct mcp_exchange *exchange);

/* For a client that reads slowly. Messages of the piece that is being read still come, and the timeout goes on. */
void mcp_exchange_pause(struct mcp_exchange *exchange, bool paused);

/* Gives the server `wait_ns` from now, as while it waits for a person's answer. 0: its timeout_ms. */
void mcp_exchange_set_timeout(struct mcp_exchange *exchange, uint64_t wait_ns);

const struct mcp_exchange_report *mcp_exchange_report(const struct mcp_exchange *exchange); /* also after the end */

/*
 * Posts a response or notification into a session, from any shard or node. It outlives the request. A large message
 * is taken out of the request's arena, so the caller must not read it afterwards. Returns 0, -ENOMEM, or -EDQUOT if the
 * caller has used up its share of memory or of such messages.
 */
int mcp_server_post(struct request *request, const struct project_settings *project, unsigned server,
	const struct mcp_server_session *session, struct slice message);

#endif
