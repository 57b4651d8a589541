/*
 * A call's guardrails (route/content/guardrails/). On the way in: limits, personal data, hooks. On the way out: the
 * screen for personal data and tools, hooks, and last the return of masked values, which nothing before it gets to see.
 */
#ifndef ROUTE_SERVE_MODEL_GUARD_H
#define ROUTE_SERVE_MODEL_GUARD_H

#include "route/serve/model/call.h"
#include "route/content/guardrails/events.h"
#include "route/content/guardrails/personal.h"

/* Of a call whose answer is looked at. */
struct answer_guard {
	struct pii_editor screen, restorer;
	struct event_filter screened_events, restored_events;
	struct text held;           /* events that wait for a hook */
	struct recording recording; /* of a stream, with its placeholders, for stored content */
	struct slice restored;      /* what the client has yet to get */
};

struct call_guard {
	struct guard guard;
	/* What is being checked, padded: the request's JSON, then the answer's JSON or its remaining events. */
	struct slice content;
	bool request_passed, hook_asked;
	struct answer_guard *answer; /* NULL: it passes untouched */
	struct kept *session_map;    /* NULL: no session has placeholders */
	unsigned next_level, next_hook;
	struct hook_turn *hook; /* that is being asked */
	void (*work)(struct model_call *call);
	struct patterns_wait *patterns_wait; /* NULL: it does not wait for patterns to be compiled */
};

static inline bool guard_watches_answer(const struct model_call *call)
{
	return call->guard && call->guard->answer;
}

/* The provider's own answer has something that the client was not to get, so it is not to be kept either. */
static inline bool guard_altered_answer(const struct model_call *call)
{
	return call->guard && call->guard->guard.answer_altered;
}

/* The call counts in its rate limits even if it is refused: it was blocked, or it made work for a hook. */
static inline bool guard_counts_refusal(const struct model_call *call)
{
	return call->guard && (call->guard->guard.refusal.status == 422 || call->guard->hook_asked);
}

/* guard_work.c: as call_offload(), with the thread's tools. The guard's refusal ends the call. */
enum call_step guard_run(
	struct model_call *call, size_t bytes, void (*work)(struct model_call *call), call_step_function *then);
enum call_step guard_result(struct model_call *call); /* CALL_NEXT, or the way out for the refusal */

/* Within such work. A search that would hold the shard too long gives up, and leaves no `content` and no counts. */
void guard_try_search(struct model_call *call, void (*search)(struct model_call *call));

/* guard_hooks.c: asks the current step's hooks in turn about `content`. Then `then` decides. */
enum call_step guard_ask_hooks(struct model_call *call, call_step_function *then);
call_step_function guard_hook_replied;

/* guard_answer.c */
void guard_watch_answer(struct model_call *call);
struct slice guard_pass_events(struct model_call *call, struct slice bytes); /* what may be sent now */
void guard_screen_error(struct model_call *call); /* the provider's words in call->base.error */
struct slice guard_pass_error(struct model_call *call, struct slice event);
void guard_mask_content(struct model_call *call, struct content *content);

#endif
