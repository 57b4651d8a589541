/*
 * State that a client carries for the gateway: its session id, the ids of servers' requests, and `requestState`. It is
 * encrypted under the master key, so any shard and node can open it, and only for the key, person and project that it
 * was sealed for. Equal state gives an equal text.
 */
#ifndef ROUTE_SERVE_MCP_SEAL_H
#define ROUTE_SERVE_MCP_SEAL_H

#include "core/arena_text.h"

enum { MCP_SEAL_KEY_BYTES = 32, MCP_MASTER_KEY_BYTES_MAX = 256 };

/* The keys that were derived last, and from what. It starts zeroed; its owner wipes it. */
struct mcp_seal_keys {
	char master_key[MCP_MASTER_KEY_BYTES_MAX + 1];
	uint8_t cipher[MCP_SEAL_KEY_BYTES], nonce[MCP_SEAL_KEY_BYTES];
};

/* Clients keep sealed texts across an upgrade, so these numbers never change. */
enum mcp_seal_purpose { MCP_SEAL_SESSION = 1, MCP_SEAL_REQUEST_ID = 2, MCP_SEAL_REQUEST_STATE = 3 };

/* A text opens only where all but the first member are the same. */
struct mcp_seal {
	struct mcp_seal_keys *keys;
	const char *master_key, *key_id, *project;
	enum mcp_seal_purpose purpose;
	uint64_t digest;     /* of whatever else it is bound to */
	struct slice person; /* empty unless the caller sent a token */
};

/* Returns hexadecimal digits. NULL data: out of memory. */
struct slice mcp_seal(const struct mcp_seal *seal, struct arena *arena, struct slice plain);

/* 0; -EBADMSG; -ENOMEM. */
int mcp_unseal(const struct mcp_seal *seal, struct arena *arena, struct slice sealed, struct slice *plain);

#endif
