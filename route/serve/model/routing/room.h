/*
 * Where a call lacks room. A call that may wait notes each such place as it meets it, and no call takes room that
 * others wait for. ../queue/ does the waiting.
 */
#ifndef ROUTE_SERVE_MODEL_ROUTING_ROOM_H
#define ROUTE_SERVE_MODEL_ROUTING_ROOM_H

#include "route/serve/model/state/wait.h"

/* These three need call_busy_queue(). True: others wait there, so the call must not try. */
bool room_plan_is_taken(struct model_call *call, const struct candidate *candidate);
bool room_attempt_is_taken(struct model_call *call, const struct candidate *candidate);
bool room_limit_is_taken(struct model_call *call, struct limit_request *limit); /* fills in the answer */

void room_note_plan(struct model_call *call); /* after a plan that skipped candidates */
void room_note_full(struct model_call *call, const struct candidate *candidate);
void room_note_throttled(struct model_call *call, const struct candidate *candidate);
void room_note_limit(struct model_call *call, const struct limit_request *limit); /* which has refused */
void room_forget(struct model_call *call);

/* Looks again at a place of the call's ticket, without a new plan. False: it may have room. */
bool room_is_still_lacking(struct model_call *call, unsigned place);

/* The places of the call's ticket at which it takes room, as bits. `candidate` is NULL for a cached response. */
uint32_t room_taken_places(const struct model_call *call, const struct candidate *candidate);
uint64_t room_reserved_tokens(const struct model_call *call); /* the most in any of its limits */

/* For a step to return in place of `refusal`, which goes with call->error: CALL_QUEUE if the call lacks room. */
enum call_step room_or_refusal(struct model_call *call, enum call_step refusal);

#endif
