/*
 * A server's questions to the client: elicitation, sampling and roots. A legacy server sends them as requests within
 * its stream, and a new one returns them in a result `input_required`. Either kind of client can answer either kind of
 * server.
 *
 *   server   client
 *   legacy   legacy   The request's id is sealed with the server's session. No state is kept.
 *   new      legacy   The call sends requests, waits for their responses, and then repeats its own request.
 *   legacy   new      The call returns `input_required` and goes on. The client's retry only fetches its response.
 *   new      new      The result passes, with its `requestState` sealed.
 */
#ifndef ROUTE_SERVE_MCP_INPUT_H
#define ROUTE_SERVE_MCP_INPUT_H

#include "route/serve/mcp/call.h"

enum { MCP_QUESTIONS_MAX = 16, MCP_ROUNDS_MAX = 32 };

struct mcp_question {
	uint32_t number; /* the gateway's own, within the call */
	enum mcp_method method;
	struct slice name;   /* JSON: a legacy server's id, or a new server's key */
	struct slice params; /* JSON */
};

/* A call's open questions, when client and server speak different MCP revisions. It lies in the request's arena. */
struct mcp_input {
	struct mcp_call *call;
	struct mcp_question questions[MCP_QUESTIONS_MAX]; /* those without an answer */
	unsigned question_count, round_count;
	uint32_t last_number;
	/* With a legacy client. */
	struct slice members, state; /* of the first request; the server's `requestState` as JSON */
	struct text responses;
	struct timer deadline;
	/* With a new client. */
	struct mcp_delivery *retry; /* waits for the next response */
};

/* ---- input.c ---- */

struct mcp_input *mcp_input_of(struct mcp_call *call); /* NULL: out of memory */

/* Copies a question out of the view. NULL: the call has too many, or memory is out. */
struct mcp_question *mcp_add_question(
	struct mcp_call *call, enum mcp_method method, struct slice name, json_ref params);
void mcp_remove_question(struct mcp_input *input, struct mcp_question *question);

bool mcp_client_can_answer(const struct mcp_call *call, enum mcp_method method, json_ref params);

/* Takes a message in the view. */
void mcp_take_server_request(struct mcp_call *call, const struct mcp_message *request);

void mcp_end_input(struct mcp_call *call); /* after the receipt */

/* ---- input_legacy.c: a legacy client ---- */

/* A legacy server's request or notification, as mcp_relay in subscriptions.h describes it. `context` is the call. */
struct slice mcp_relay_to_legacy(void *context, struct arena *arena, const struct mcp_server_session *session,
	const struct mcp_message *message);
enum call_step mcp_ask_legacy_client(struct mcp_call *call, json_ref result);
mcp_step mcp_pass_response;
void mcp_decline_question(struct mcp_call *call); /* the asker gets an error in place of the response */
int mcp_take_answer(struct mcp_call *call, const struct mcp_envelope *envelope); /* 0, -ENOMEM or -EDQUOT */

/* ---- input_state.c: a client of 2026-07-28 ---- */

enum call_step mcp_pass_input_required(struct mcp_call *call, json_ref result);
bool mcp_ask_new_client(struct mcp_call *call, const struct mcp_message *request);
bool mcp_digest_request(struct mcp_call *call); /* sets call->digest; false: out of memory */
mcp_step mcp_open_state, mcp_retry;
bool mcp_take_retry(struct mcp_call *call, struct mcp_delivery *delivery, struct slice responses);

#endif
