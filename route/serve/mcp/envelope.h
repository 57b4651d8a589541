/* What a post (post.h) carries, and its form between nodes. */
#ifndef ROUTE_SERVE_MCP_ENVELOPE_H
#define ROUTE_SERVE_MCP_ENVELOPE_H

#include "core/arena.h"
#include "core/pack.h"

/* These numbers are part of the cluster's wire format. */
enum mcp_verb {
	MCP_VERB_NOTE = 1,   /* to every shard: a session's new log level, or its end */
	MCP_VERB_CANCEL = 2, /* the client has cancelled the call */
	MCP_VERB_ANSWER = 3, /* a legacy client's response to the question of that number */
	MCP_VERB_RETRY = 4,  /* a new client's `inputResponses`; the reply is the call's next response */
	MCP_VERB_UPDATE = 5, /* to every shard: struct mcp_update, whose kind is the number */
};

struct mcp_address {
	uint64_t node; /* 0: unknown, or there is no cluster */
	uint64_t name[2];
};

static inline void pack_address(struct packer *p, const struct mcp_address *address)
{
	pack_u64(p, address->node);
	pack_u64(p, address->name[0]);
	pack_u64(p, address->name[1]);
}

static inline void unpack_address(struct unpacker *u, struct mcp_address *address)
{
	address->node = unpack_u64(u);
	address->name[0] = unpack_u64(u);
	address->name[1] = unpack_u64(u);
}

struct mcp_envelope {
	enum mcp_verb verb;
	struct mcp_address to;
	struct slice key_id; /* only a call of this key takes the post */
	uint32_t number;
	struct slice body; /* padded when it is delivered */
};

/* The envelope refers to `bytes`. False: they are too few. Its verb may be one of a later version. */
bool mcp_envelope_read(struct slice bytes, struct mcp_envelope *envelope);

/* The result is padded. NULL data: out of memory. */
struct slice mcp_envelope_write(struct arena *arena, const struct mcp_envelope *envelope);

#endif
