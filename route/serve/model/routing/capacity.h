/*
 * Where a call lacks room. A call that may wait notes each such place as it meets it, and no call takes room that
 * others wait for. ../queue/ does the waiting.
 */
#ifndef ROUTE_SERVE_MODEL_ROUTING_CAPACITY_H
#define ROUTE_SERVE_MODEL_ROUTING_CAPACITY_H

#include "route/serve/model/state/wait.h"

/* These three need call_busy_queue(). True: others wait there, so the call must not try. */
bool capacity_plan_is_taken(struct model_call *call, const struct candidate *candidate);
bool capacity_attempt_is_taken(struct model_call *call, const struct candidate *candidate);
bool capacity_limit_is_taken(struct model_call *call, struct limit_request *limit); /* fills in the answer */

uint64_t capacity_max_wait_ns(const struct model_call *call); /* 0: the call does not queue for room, or no longer */

void capacity_note_plan(struct model_call *call); /* after a plan that skipped candidates */
void capacity_note_full(struct model_call *call, const struct candidate *candidate);
void capacity_note_throttled(struct model_call *call, const struct candidate *candidate);
void capacity_note_limit(struct model_call *call, const struct limit_request *limit); /* which has refused */
void capacity_forget(struct model_call *call);
bool capacity_is_lacking(const struct model_call *call); /* whether anything was noted since */

/* For the line of a budget, a balance or a run, where a call waits whatever `max_wait_ms` says. */
bool capacity_money_is_taken(const struct model_call *call, uint64_t line);
bool capacity_open_money_wait(struct model_call *call); /* comes before the next; false: out of memory */
enum call_step capacity_note_money(struct model_call *call, uint64_t line, enum queue_need need); /* CALL_QUEUE */

/* Looks again at an entry of the call's ticket, without a new plan. False: it may have room. */
bool capacity_is_still_lacking(struct model_call *call, unsigned entry);

/* The entries of the call's ticket at which it takes room, as bits. `candidate` is NULL for a cached response. */
uint32_t capacity_taken_entries(const struct model_call *call, const struct candidate *candidate);
uint64_t capacity_reserved_tokens(const struct model_call *call); /* the most in any of its limits */

/* For a step to return in place of `refusal`, which goes with call->error: CALL_QUEUE if the call lacks room. */
enum call_step capacity_or_refusal(struct model_call *call, enum call_step refusal);

#endif
