/*
 * A stream of notifications from one server: subscriptions/listen, or a legacy server's GET stream with
 * resources/subscribe. A feed that breaks is opened again, with growing pauses.
 */
#ifndef ROUTE_SERVE_MCP_SERVERS_FEED_H
#define ROUTE_SERVE_MCP_SERVERS_FEED_H

#include "route/serve/mcp_servers/server.h"

struct mcp_feed;

/* Neither may close the feed. */
struct mcp_feed_handler {
	/* False: a request was not passed on, and the feed answers it with an error. */
	bool (*on_message)(struct mcp_feed *feed, const struct mcp_message *message);
	void (*on_change)(struct mcp_feed *feed, bool is_open); /* it has opened or failed */
};

/* Opening, open, and pausing after a failure, in turn. Its owner frees it with mcp_feed_close(). */
struct mcp_feed {
	struct mcp_server *server; /* held */
	void *owner;
	struct list link;  /* the owner's */
	struct slice uris; /* each ends with NUL */
	bool is_open;
	bool was_tried;                /* it has opened or failed since its URIs were set */
	struct mcp_exchange *exchange; /* the latest, or NULL */
	/* Private. */
	const struct mcp_feed_handler *handler;
	const struct mcp_caller *caller;
	struct arena arena;
	struct mcp_request request;
	struct timer timer;
	size_t subscribed_bytes; /* of `uris` */
	uint64_t pause_ns, opened_ns;
	bool needs_ping, paused;
};

/* The gateway's own caller listens for changes of lists, and any other for `uris`. NULL: out of memory. */
struct mcp_feed *mcp_feed_open(struct mcp_server *server, const struct mcp_caller *caller, struct slice uris,
	const struct mcp_feed_handler *handler, void *owner);
void mcp_feed_close(struct mcp_feed *feed);

/* An open feed of a legacy server only notes them: its client has subscribed in the session. False: out of memory. */
bool mcp_feed_set_uris(struct mcp_feed *feed, struct slice uris);
void mcp_feed_pause(struct mcp_feed *feed, bool paused);

/* Appends URIs that end with NUL as a JSON array, which takes at most MCP_URIS_JSON_BYTES(). */
#define MCP_URIS_JSON_BYTES(uris) (6 * (uris).size + 2)
void mcp_uris_print(struct text *json, struct slice uris);

#endif
