/*
 * The steps of a model call that lie in this folder itself, and their table. A step_model_*() wraps the shared step. A
 * function that returns a step returns CALL_NEXT on success, and otherwise the step that its caller must return.
 */
#ifndef ROUTE_SERVE_MODEL_STEPS_H
#define ROUTE_SERVE_MODEL_STEPS_H

#include "route/serve/model/shard.h"
#include "route/serve/model/state/queries.h"

extern const struct call_step_row model_call_steps[CALL_DONE];

/* attempts.c */
call_step_function step_attempt, step_attempt_ended;
void model_cancel(struct call *base);
/* These reorder the candidates left after a failure. The second returns false if none can continue a stream. */
void attempts_reorder(struct model_call *call, const struct candidate *failed, const struct failure *failure);
bool attempts_keep_prefill(struct model_call *call);
bool attempts_try_retry(struct model_call *call);  /* as the next, but a refusal leaves no trace */
bool attempts_take_retry(struct model_call *call); /* from the retry budget */

/* repeat.c */
struct call_repeat {
	struct model_call *call;
	const struct candidate *candidate; /* the latest whose failure may pass; NULL: none is left */
	bool due;                          /* the next attempt is a repeat, and has its share of the retry budget */
	bool stays;                        /* that repeat goes before the other candidates */
	bool prepaid;                      /* the attempt after it has its share too */
	unsigned count;
	uint64_t pause_ns;
	struct timer timer; /* armed during the pause */
	uint8_t stay_count;
};

void repeat_note_failure(struct model_call *call, const struct attempt *attempt); /* before any content */
bool repeat_pause(struct model_call *call); /* when no candidate is left; true: CALL_ATTEMPT will be woken */
/* Whether the candidate is a last resort, and a healthy one can be repeated. */
bool repeat_is_better(const struct model_call *call, const struct candidate *candidate);
bool repeat_has_usual_budget(const struct model_call *call); /* false: the operator has lowered the retry budget */
void repeat_rewind(struct model_call *call, const struct candidate *candidate); /* makes it the next and last */
bool repeat_await(struct model_call *call, const struct candidate *candidate);  /* true: as repeat_pause() */
bool repeat_may_stay(const struct model_call *call); /* whether repeating the first candidate costs no other its turn */
void repeat_stay(struct model_call *call);           /* makes the first candidate the next again */
void repeat_count_stay(struct model_call *call);     /* once that attempt is made */
bool repeat_is_left_to_client(const struct model_call *call);
void repeat_note_launch(struct model_call *call, const struct candidate *candidate);

static inline bool repeat_is_due(const struct model_call *call)
{
	return call->attempts.repeat && call->attempts.repeat->due;
}

/* hedge.c */
uint64_t hedge_due_ns(struct model_call *call, const struct attempt *first);                   /* 0: never */
const struct candidate *hedge_candidate(struct model_call *call, const struct attempt *first); /* NULL: none now */
bool hedge_may_help(const struct model_call *call, const struct attempt *first);

/* answer.c */
call_step_function step_settle, step_model_answer, step_model_refuse, step_model_fail, step_model_abandon;
void model_end_with_error(struct call *base);

/* receipt.c */
call_step_function step_model_receipt;
void receipt_add_attempt(struct model_call *call, const struct attempt *attempt); /* for a failure or a lost hedge */
void model_fill_receipt(struct call *base);

call_step_function step_shadow; /* shadow.c */

/* metrics.c */
void call_count_usage(const struct model_call *call);
void call_count_and_log(struct model_call *call);

#endif
