/*
 * Lets a call wait for room in place of its refusal. The call gives back all that it has reserved, and parks in
 * CALL_QUEUE. At its turn it is planned, priced and held to its limits anew. If it lacks room again, it comes back.
 */
#ifndef ROUTE_SERVE_MODEL_QUEUE_QUEUE_H
#define ROUTE_SERVE_MODEL_QUEUE_QUEUE_H

#include "route/serve/model/state/wait.h"

/* wait.c */
call_step_function step_queue, step_queue_woken;
void wait_begin_call(struct model_call *call, const struct candidate *candidate); /* NULL: the response is cached */
void wait_end(struct model_call *call);                                           /* these two need call->wait */
void wait_drain(struct model_shard *shard);
enum call_step wait_take_settings(struct model_call *call); /* the present ones, as changes_take() */

/* limits.c */
call_step_function step_model_limit_key;
enum call_step limits_wait_or_refuse(struct model_call *call); /* for a call that a limit or its prices refuse */
void limits_give_back(struct model_call *call);                /* CALL_QUEUE is woken as each reservation is back */
enum call_step limits_free_room(struct model_call *call, call_step_function *settle); /* returns its result */

/* money.c */
enum { MONEY_LINES = 2 * (LIMIT_BUDGETS_MAX + 1) };
unsigned money_lines(const struct model_call *call, uint64_t lines[static MONEY_LINES]); /* of all that pays for it */
uint32_t money_taken_entries(const struct model_call *call); /* as capacity_taken_entries() */
bool money_is_awaited(const struct model_call *call);        /* in one of those lines, or as lone_waits.h tells */
enum call_step money_keep_behind(struct model_call *call);   /* CALL_NEXT: it may try */
void money_end_wait(struct model_call *call);                /* needs call->wait */
void money_skip_prices(struct call *base, unsigned count);   /* model_skip_prices() for a call that can wait */
enum call_step money_wait_for_rest(struct model_call *call, const struct candidate *candidate);
enum call_step money_wait_or_refuse(struct model_call *call); /* for a call that no rate limit has refused */

/* new_model.c: whether a provider's next list may have the call's unknown model, and the wait for that list. */
bool new_model_is_possible(const struct model_call *call);
enum call_step new_model_wait(struct model_call *call);  /* in CALL_GUARD */
enum call_step new_model_go_on(struct model_call *call); /* once that is woken */

/* owner.c. The first three send the call's ticket to the queue's owner. */
void owner_ask_turn(struct call_wait *wait); /* wait->replied() follows, unless the call has left */
void owner_tell_begun(struct call_wait *wait);
void owner_tell_left(struct call_wait *wait); /* releases the request once the owner knows */
void owner_tell_freed(const struct model_call *call, uint64_t line);

#endif
