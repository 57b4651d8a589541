/* What exchange.c, handshake.c and channel.c share. */
#ifndef ROUTE_SERVE_MCP_SERVERS_EXCHANGE_INTERNAL_H
#define ROUTE_SERVE_MCP_SERVERS_EXCHANGE_INTERNAL_H

#include "core/clock.h"
#include "route/serve/mcp_servers/server.h"
#include "route/serve/mcp_servers/transfer.h"

enum { ID_BYTES = 16 };

enum exchange_phase {
	PREPARING,
	DISCOVERING,
	CONNECTING,
	INITIALIZING,
	CONFIRMING,
	CHECKING,
	TRYING,
	ASKING,
	RESUMING,
	ENDED
};

/* A refusal of the caller's request or of `initialize`, while the exchange finds out what it means. */
struct refusal {
	unsigned status;
	int32_t code;       /* 0: it had no JSON-RPC error */
	struct slice error; /* that error's document, in the arena */
	uint64_t words;     /* a hash of that error's message, if it speaks of the session; else 0 */
	bool stands;        /* the caller gets it, once a new session is open for its next request */
	char check_id[ID_BYTES];
};

/* It lies in its owner's arena. Its phases run in order, but for a new start after a refusal; ENDED is final. */
struct mcp_exchange {
	struct mcp_transfer transfer;
	struct mcp_server *server; /* held until the end */
	struct mcp_ask ask;
	const struct mcp_exchange_handler *handler;
	void *owner;
	struct mcp_exchange_report report;
	struct mcp_request own_request; /* of the handshake, or the check */
	enum exchange_phase phase;
	struct timer deadline, wake;
	struct refusal refusal;
	struct mcp_channel *channel; /* while it is CONNECTING */
	uint64_t last_deadline_ns;   /* progress gains no time beyond it */
	unsigned refusals, failed_resumptions;
	bool has_claim, has_discovered, has_opened; /* has_opened: the session is new */
	bool own_session_ended;
	bool has_begun; /* the server has sent a message for the caller's request, so it has read that */
	bool probe_has_failed, probes_again; /* server/discover told nothing; it is sent again, with all the time */
	char id[ID_BYTES];
};

static inline bool is_legacy(const struct mcp_exchange *exchange)
{
	return mcp_is_legacy(exchange->report.session.revision);
}

static inline bool asks(const struct mcp_exchange *exchange, enum mcp_method method)
{
	return exchange->ask.request->method == method;
}

static inline bool has_code(const struct mcp_message *response, int32_t code)
{
	return response && response->kind == MCP_ERROR && response->code == code;
}

/* The body of such a response may quote the credentials, so it is not passed on. */
static inline bool denies_access(unsigned status)
{
	return status == 401 || status == 403;
}

/* exchange.c. The first two send the caller's request, or one of the gateway's, in `report.session`. */
void mcp_exchange_ask(struct mcp_exchange *exchange);
void mcp_exchange_post_own(struct mcp_exchange *exchange, enum exchange_phase phase, enum mcp_method method);
void mcp_exchange_wake_after(struct mcp_exchange *exchange, uint64_t wait_ns);
void mcp_exchange_fail(struct mcp_exchange *exchange, enum mcp_failure failure, const char *why);
void mcp_exchange_fail_by_status(struct mcp_exchange *exchange);
uint64_t mcp_exchange_patience_ns(
	const struct mcp_exchange *exchange, enum exchange_phase phase); /* before the next way is tried */

/* Answers a legacy server's request without a client: `ping` with a result, any other with an error. */
void mcp_answer_alone(
	struct mcp_server *server, const struct mcp_server_session *session, const struct mcp_message *request);

/* handshake.c. The first two lead to mcp_exchange_ask() or to a failure. `response` may be NULL. */
void mcp_handshake_advance(struct mcp_exchange *exchange);
void mcp_handshake_continue(struct mcp_exchange *exchange, const struct mcp_message *response);
void mcp_handshake_give_up_claim(struct mcp_exchange *exchange);

/* The end of CONNECTING. NULL data: the GET, which got `status`, has opened no channel. */
void mcp_handshake_connected(struct mcp_exchange *exchange, struct slice session_id, unsigned status);

/* The server has refused `report.session`. Where that has no id, the revision was wrong in any case. */
void mcp_handshake_forget(struct mcp_exchange *exchange, bool revision_too);

#endif
