/*
 * The older HTTP+SSE transport, in which a session is one GET stream that carries all of the server's messages. The
 * shard that opens the session keeps that stream, its channel. A transfer on any shard joins the channel as a reader,
 * and looks into its inbox now and then. The registry's lock guards the channels' readers and their inboxes.
 *
 * Such a session's id is a space, which begins no id of a server's, a random word, and the path for its POSTs.
 */
#ifndef ROUTE_SERVE_MCP_SERVERS_CHANNEL_H
#define ROUTE_SERVE_MCP_SERVERS_CHANNEL_H

#include "route/serve/mcp_servers/exchange.h"

struct mcp_channel;
struct mcp_server;

enum { MCP_CHANNEL_WORD_BYTES = 1 + 2 * sizeof(uint64_t) };

static inline bool mcp_is_channel(struct slice session_id)
{
	return session_id.size && session_id.data[0] == ' ';
}

struct mcp_letter {
	struct list link;
	size_t size;
	char message[];
};

struct mcp_reader {
	struct mcp_server *server; /* NULL: it has not joined */
	struct slice id, meta;     /* of its request; without an id it listens */
	/* Private. */
	struct list link, inbox;
	size_t inbox_bytes;
	bool has_ended;
	atomic_bool has_news;
};

/* It leads to mcp_handshake_connected() or mcp_exchange_fail(), unless it is closed first. NULL: out of memory. */
struct mcp_channel *mcp_channel_open(struct mcp_exchange *opener);
void mcp_channel_close(struct mcp_channel *channel); /* on its own shard */

/* Any shard may call these. `server` must be held until the reader leaves. False: this process has no such channel. */
bool mcp_channel_join(struct mcp_server *server, struct slice session_id, struct mcp_reader *reader);
void mcp_channel_leave(struct mcp_reader *reader);
void mcp_channel_end(struct mcp_server *server, struct slice session_id); /* once its readers have left */

/* Returns the next letter, which the caller frees. NULL: there is none, and with `*has_ended` none will come. */
struct mcp_letter *mcp_channel_read(struct mcp_reader *reader, bool *has_ended);

#endif
