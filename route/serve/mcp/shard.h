/* What the folders above see of the MCP gateway: its routes, and its state on a shard. */
#ifndef ROUTE_SERVE_MCP_SHARD_H
#define ROUTE_SERVE_MCP_SHARD_H

#include "route/serve/call/shard.h"
#include "route/serve/mcp/seal.h"

enum { MCP_CALL_BUCKETS = 512, MCP_SESSION_NOTES = 8192 };

/* The shard's thread owns this. */
struct mcp_shard {
	struct list calls[MCP_CALL_BUCKETS]; /* those that go to a server, by address: see post.h */
	struct tally detached;               /* the calls without a client, by core/share_tally.h */
	uint64_t notes[MCP_SESSION_NOTES];   /* what has changed in a session since its id was sealed: session.c */
	struct mcp_seal_keys keys;
	bool aborting;
};

extern const struct route *const mcp_routes[];

/* Sets calls->mcp. Returns 0 or -ENOMEM; call mcp_shard_close() either way. */
int mcp_shard_open(struct call_shard *calls);
void mcp_shard_close(struct call_shard *calls);

/* Call before the server is aborted. Ends the calls that have no client. */
void mcp_shard_abort(struct call_shard *calls);

/* Lets other nodes reach this node's calls. Call before cluster_start(). */
void mcp_serve_cluster(struct services *services);

#endif
