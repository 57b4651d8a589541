/*
 * What one kind of call provides to the simulation. What its upstream served is a `struct attempt` in the book, as for
 * a model call. Responses and receipts are judged against that, never against the gateway's own records.
 */
#ifndef FUZZ_SIM_KINDS_KIND_H
#define FUZZ_SIM_KINDS_KIND_H

#include "fuzz/sim/answer.h"
#include "fuzz/sim/plan.h"
#include "store/receipt.h"

enum { ONE_IN_2 = 32768, ONE_IN_4 = 16384, ONE_IN_8 = 8192, ONE_IN_16 = 4096 }; /* of 65,536 */

/* A client's request. A message on a WebSocket has only a body. */
struct outgoing {
	const char *method;
	struct bytes target, headers, body;
};

/* A request as an upstream has it. A message on a WebSocket has the head of its handshake. */
struct incoming {
	unsigned provider;
	const struct wire *head;
	struct slice method, target, body;
	unsigned refusal; /* the status with which the upstream refuses it; 0: it does the work */
};

/* A member that a kind does not need is NULL. A function that finds a fault breaks an invariant. */
struct kind {
	const char *name;
	const char *models; /* entries of the configuration's list */
	void (*print_project)(const struct scenario *s, struct bytes *yaml);

	/* The client. */
	struct call *(*add_call)(struct scenario *s);
	struct call *(*add_message)(struct scenario *s);
	void (*write_request)(struct scenario *s, struct call *call, struct outgoing *request);
	void (*read_head)(struct scenario *s, struct call *call, const struct wire *head);
	void (*read_body)(struct scenario *s, struct call *call, struct slice body);
	void (*read_part)(struct scenario *s, struct call *call, struct slice body); /* of a response that has no end */
	/* `call` is NULL when the client waits for nothing. True: the message ends the call. */
	bool (*read_message)(struct scenario *s, struct call *call, struct answer *answer, struct slice json);
	/* What the contract allows this kind beyond what it allows a model call. */
	bool (*explains_status)(const struct scenario *s, const struct call *call);
	bool (*explains_break)(const struct scenario *s, const struct call *call);

	/* The upstream. Both functions return NULL, or what is wrong with the request. */
	const char *paths[2]; /* that its requests begin with */
	const char *(*serve)(struct scenario *s, const struct incoming *request, struct reply *reply);
	const char *(*serve_message)(struct scenario *s, const struct incoming *message, struct reply *reply);

	/* The receipts. A receipt has the tag of `tagged`, and may be for another call. NULL: it is for no call. */
	struct call *(*find_billed)(struct scenario *s, struct call *tagged, const struct receipt *receipt);
	/* Takes the place of the checks of a model call. */
	void (*check_receipt)(struct scenario *s, const struct call *call, const struct receipt *receipt);
	void (*check_end)(struct scenario *s, const struct call *call);
};

extern const struct kind kind_http, kind_mcp, kind_batches, kind_websocket, kind_realtime, kind_background;

/* ---- For the kinds ---- */

#define WRONG_RECEIPT(s, call, ...) answer_wrong((s), (call), "receipts say what happened", __VA_ARGS__)
#define WRONG_BYTES(s, call, ...) answer_wrong((s), (call), "the client gets its upstream's bytes", __VA_ARGS__)

/* The client's text of a call: as the inside of a JSON string, and whether such a string has it. */
void kind_print_text(struct bytes *json, const struct call *call);
bool kind_has_text(const struct call *call, struct slice string);

/* All pieces of an attempt's text, and whether a JSON string has them. */
void kind_add_content(struct bytes *text, const struct attempt *attempt);
bool kind_has_content(const struct attempt *attempt, struct slice string);

/* The call that the first marker in `text` names. NULL: there is none, or it is not of this kind. */
struct call *kind_find_call(const struct scenario *s, const struct kind *kind, struct slice text);

/* Notes in the book that the upstream has the call. The pointer lasts until the next attempt is added. */
struct attempt *kind_add_attempt(
	struct scenario *s, struct call *call, const struct incoming *request, struct reply *reply);

/* Of provider `index`: its URL up to the path, and the members that each upstream of a project has. */
void kind_print_origin(const struct scenario *s, unsigned index, struct bytes *yaml);
void kind_print_access(const struct scenario *s, struct bytes *yaml);
bool kind_has_access(const struct incoming *request); /* the configured secret, and not the client's key */

char kind_credential(const struct incoming *request); /* which of the provider's two it has; 0: neither */

bool kind_names_request(const struct call *call, const struct receipt *receipt); /* by the id that its client has */
int64_t kind_with_fee_nusd(const struct scenario *s, int64_t price_nusd);

/* The receipt has the attempt's tokens, and their price. */
void kind_check_tokens(
	struct scenario *s, const struct call *call, const struct attempt *attempt, const struct receipt *receipt);

/* An upstream may close an idle connection at any time, and a request that may have an effect is not sent again. */
bool call_may_have_met_close(const struct scenario *s, const struct call *call);

/* The client's side of a WebSocket's handshake. */
void kind_write_handshake(struct outgoing *request, const char *target);
void kind_read_handshake(struct scenario *s, struct call *call, const struct wire *head);
void kind_read_refusal(struct scenario *s, struct call *call, struct slice body); /* if it is one */

/* Ends a call with an `error` event of the gateway. False: the message is something else. */
bool kind_read_error_event(struct scenario *s, struct call *call, struct slice json);

/* background.c: the call whose end no client has seen. NULL: there is none. */
const struct call *background_find_open(const struct scenario *s);

#endif
