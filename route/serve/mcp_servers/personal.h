/*
 * A server with `per_caller` has an instance for each caller, with lists, sessions, a watch and a token of its own. So
 * the rest of this folder keeps callers apart as it keeps servers apart.
 */
#ifndef ROUTE_SERVE_MCP_SERVERS_PERSONAL_H
#define ROUTE_SERVE_MCP_SERVERS_PERSONAL_H

#include "core/share_tally.h"
#include "route/serve/accounts/accounts.h"
#include "route/serve/mcp_servers/server.h"

#define MCP_CONNECT_TOOL "connect"

struct mcp_personal {
	struct upstream_caller upstream; /* its lines are those of the caller's latest request, from malloc() */
	struct credential_settings credential;
	char key_id[sizeof(((struct key_settings *)NULL)->id)];
	struct share_owner sharer;
	uint64_t used_ns;
	bool has_left; /* it is not found any more, and goes when nothing holds it */
	/* Of `token_exchange`: that token of the person which lasts longest, from malloc(). */
	char *subject_token;
	uint64_t subject_expires_at_ns;
	/* Of `user_oauth`. Another connection gets another instance. */
	struct account_id account;
	uint64_t connection, accounts_generation;
	uint64_t retry_ns; /* a stranger's account is not asked for before then */
};

void mcp_personal_sweep(struct mcp_server *server);
void mcp_personal_free(struct mcp_server *server); /* accepts any server */

/* personal_token.c, for upstream_caller.renew. */
void mcp_personal_renew(void *server);

/* A stranger may have an account that its issuer has refused to renew. This tries again, and nobody waits for it. */
void mcp_personal_retry(struct mcp_server *server);

/* connect.c: stands in for the fetch of a stranger's list. */
void mcp_stranger_publish(struct mcp_server *server, enum mcp_list_kind kind);
bool mcp_has_connect_tool(const struct mcp_server *server); /* accepts NULL */

static inline bool mcp_is_stranger(const struct mcp_server *server)
{
	return server && server->shared->owner.is_stranger;
}

/* The caller of a transfer, which holds the server until it is given back. NULL: there is none, or no memory. */
static inline const struct upstream_caller *mcp_personal_borrow(const struct mcp_server *server, struct arena *arena)
{
	struct upstream_caller *caller = server->personal ? arena_alloc(arena, sizeof(*caller)) : NULL;

	if (!caller)
		return NULL;
	*caller = server->personal->upstream;
	caller->lines = arena_copy(arena, caller->lines);
	if (!caller->lines.data)
		return NULL;
	((struct mcp_server *)caller->owner)->holds++;
	return caller;
}

static inline void mcp_personal_give(const struct upstream_caller *caller)
{
	if (caller)
		((struct mcp_server *)caller->owner)->holds--;
}

#endif
