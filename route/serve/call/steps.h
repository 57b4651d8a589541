/*
 * The steps that a call of any kind may take, in their order. A kind's table has rows for those that it needs, so no
 * kind can change the order. A step returns the step that follows, CALL_WAIT or CALL_DONE. One that waits has asked
 * somebody who will call call_wake(), and then its `resume` function runs.
 */
#ifndef ROUTE_SERVE_CALL_STEPS_H
#define ROUTE_SERVE_CALL_STEPS_H

#include <stdint.h>

struct call;

enum call_step : uint8_t {
	CALL_AUTHENTICATE,
	CALL_RECEIVE,
	CALL_USER,
	CALL_CLAIM,
	CALL_ENDPOINT,
	CALL_READ,
	CALL_EXPAND_REFERENCES,
	CALL_GUARD,
	CALL_CACHE_KEY,
	CALL_CACHE_FIND,
	CALL_SEMANTIC,
	CALL_QUEUE,
	CALL_PLAN,
	CALL_PRICE,
	CALL_LIMIT_ADDRESS,
	CALL_LIMIT_KEY,
	CALL_BACKGROUND,
	CALL_COALESCE,
	CALL_LEAD,
	CALL_PLAY,
	CALL_ATTEMPT,
	CALL_AWAIT,
	/* From here on the cost is decided: the client's leaving interrupts nothing. */
	CALL_SETTLE,
	CALL_GUARD_ANSWER,
	CALL_CHECK_OUTPUT,
	CALL_CACHE_STORE,
	CALL_KEEP_TURN,
	CALL_EXTEND_CONVERSATION,
	CALL_KEEP_REPLAY,
	CALL_RECEIPT,
	CALL_ANSWER,
	CALL_SHADOW,
	/* The ways out, which join the others at the receipt. */
	CALL_REFUSE,
	CALL_FAIL,
	CALL_ABANDON,
	CALL_CUT,
	CALL_DONE,
	/* Results that are no step. */
	CALL_NEXT, /* the kind's next row; after its last one, CALL_DONE */
	CALL_WAIT
};

typedef enum call_step call_step_function(struct call *call);

struct call_step_row {
	call_step_function *run;
	call_step_function *resume; /* NULL: it waits only in call_offload() */
	uint64_t jumps;             /* 1 << enum call_step: where it may go besides the next row */
};

#define TO(step) (UINT64_C(1) << CALL_##step)

call_step_function step_wait, step_go_on, step_after_await;    /* call.c */
call_step_function step_authenticate, step_received;           /* intake.c */
call_step_function step_user, step_user_found;                 /* user.c */
call_step_function step_claim, step_claimed, step_keep_replay; /* idempotency.c */
call_step_function step_find_limits;                           /* limits.c: CALL_PRICE begins with it */
call_step_function step_limit_address, step_address_decided, step_limit_key, step_key_decided; /* limits.c */
call_step_function step_receipt;                                                               /* receipt.c */
call_step_function step_answer, step_refuse, step_fail, step_abandon;                          /* answer.c */
call_step_function step_cut;                                                                   /* revocation.c */

#endif
