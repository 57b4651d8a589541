/* One HTTP request to an MCP server, and the JSON-RPC messages of its response, which is JSON or a stream of events. */
#ifndef ROUTE_SERVE_MCP_SERVERS_TRANSFER_H
#define ROUTE_SERVE_MCP_SERVERS_TRANSFER_H

#include "proto/http/sse.h"
#include "route/serve/request/room.h"
#include "route/serve/mcp_servers/channel.h"
#include "route/serve/upstream/upstream.h"

struct mcp_server;
struct mcp_transfer;

/* Any of these may stop the transfer, start it again, or free it once it is closed. Messages lie in the view,
 * and `why` lasts only for the callback. */
struct mcp_transfer_handler {
	void (*on_events)(struct mcp_transfer *transfer); /* a stream has begun; may be NULL */
	void (*on_message)(struct mcp_transfer *transfer, const struct mcp_message *message);
	void (*on_end)(struct mcp_transfer *transfer, const struct mcp_message *response); /* NULL: it had none */
	void (*on_failed)(struct mcp_transfer *transfer, enum mcp_failure failure, const char *why);
	/* Only a channel has it, and then gets responses as messages too. NULL data: the path is of another origin. */
	void (*on_endpoint)(struct mcp_transfer *transfer, struct slice path);
};

/* What it points to must last until the transfer ends. */
struct mcp_outgoing {
	enum http_method method;
	struct mcp_server_session session;
	const struct mcp_request *request; /* for the headers that repeat it; NULL: it is no request */
	struct slice id;                   /* of the response that is expected; NULL data: none is */
	struct slice lines[2];
	struct mcp_pieces body; /* without any, it could not be written, and the transfer fails */
	bool resumes;           /* it sends the id of the last event */
	bool once;              /* it may have an effect */
};

struct mcp_transfer {
	const struct mcp_transfer_handler *handler;
	struct worker *worker;
	struct arena *arena;
	uint64_t message_bytes_max, timeout_ns; /* 0: the owner watches the time */
	/* What the server has said. */
	unsigned status;
	struct slice session_id; /* only in response to MCP_INITIALIZE */
	struct text document;    /* the last message, or the body */
	struct text last_event_id;
	uint64_t retry_ms; /* 0: it named none */
	bool lacks_scope;  /* it has refused the caller's account for that */
	/* Private. */
	struct mcp_outgoing outgoing;
	struct mcp_server *server; /* only for starting, unless the owner holds it */
	struct shard_snapshot *snapshot;
	const struct backend *backend;
	const struct upstream_caller *caller; /* NULL: the server does not learn who calls */
	struct upstream_call upstream;
	struct text lines; /* of the request's head */
	struct text spare; /* memory for the next document that has to be mended */
	struct sse_parser events;
	struct sse_resumption resumption;
	struct slice path; /* after a redirect, or in a channel; NULL data: that of the server's URL */
	unsigned redirect_count;
	struct mcp_reader reader;
	struct timer timer; /* ends the response, or looks into the reader's inbox */
	uint64_t look_ns;
	uint64_t generation; /* of the view, when it held `document` */
	bool *stopped;       /* tells a loop over events to leave the transfer alone */
	struct room_wait room;
	uint64_t received_bytes;
	bool waits_for_room; /* `room` is in use */
	bool is_stream, has_response, has_bad_event, is_redirected, paused;
};

/* Borrows the server's snapshot until mcp_transfer_close(). */
void mcp_transfer_init(struct mcp_transfer *transfer, struct mcp_server *server, struct arena *arena,
	const struct mcp_transfer_handler *handler);
void mcp_transfer_close(struct mcp_transfer *transfer);

/* No callback comes from inside these. */
void mcp_transfer_start(struct mcp_transfer *transfer, const struct mcp_outgoing *outgoing);
void mcp_transfer_stop(struct mcp_transfer *transfer);
void mcp_transfer_pause(struct mcp_transfer *transfer, bool paused);

#endif
