/*
 * A call's guardrails (route/content/guardrails/). Requests pass limits, the personal data search and hooks. Responses
 * pass the personal data and tool screen, then hooks. Masked values are restored last, so no earlier stage sees them.
 */
#ifndef ROUTE_SERVE_MODEL_GUARD_H
#define ROUTE_SERVE_MODEL_GUARD_H

#include "route/serve/model/call.h"
#include "route/content/guardrails/events.h"
#include "route/content/guardrails/personal.h"

/* The state of a call whose response is checked. */
struct answer_guard {
	struct pii_editor screen, restorer;
	struct event_filter screened_events, restored_events;
	struct text held;           /* events that wait for a hook */
	struct recording recording; /* the stream with its placeholders, for stored content */
	struct slice restored;      /* what the client has yet to get */
};

struct call_guard {
	struct guard guard;
	/* What is being checked, padded: the request's JSON, then the response's JSON or its remaining events. */
	struct slice content;
	bool request_passed, hook_asked;
	struct answer_guard *answer; /* NULL: the response passes unchanged */
	struct kept *session_map;    /* NULL: no session has placeholders */
	unsigned next_level, next_hook;
	struct hook_turn *hook; /* the hook in progress */
	void (*work)(struct model_call *call);
	size_t work_bytes;
	struct patterns_wait *patterns_wait; /* NULL: the call does not wait for patterns to be compiled */
};

static inline bool guard_watches_answer(const struct model_call *call)
{
	return call->guard && call->guard->answer;
}

/* Whether guardrails withheld part of the provider's response, which must then not be stored either. */
static inline bool guard_altered_answer(const struct model_call *call)
{
	return call->guard && call->guard->guard.answer_altered;
}

/* Whether a refused call still counts in its rate limits: a guardrail blocked it, or a hook was called. */
static inline bool guard_counts_refusal(const struct model_call *call)
{
	return call->guard && (call->guard->guard.refusal.status == 422 || call->guard->hook_asked);
}

/* guard_work.c: as call_offload(), with the thread's tools. The guard's refusal ends the call. */
enum call_step guard_run(
	struct model_call *call, size_t bytes, void (*work)(struct model_call *call), call_step_function *then);
/* The same for work that searches few of its bytes, or none. */
enum call_step guard_run_cheap(
	struct model_call *call, size_t bytes, void (*work)(struct model_call *call), call_step_function *then);
enum call_step guard_result(struct model_call *call); /* CALL_NEXT, or the step that handles the refusal */

/* Use inside guard_run(). A search that would block the shard gives up, and leaves no `content` and no trace. */
void guard_try_search(struct model_call *call, void (*search)(struct model_call *call));

/* guard_hooks.c: asks the current step's hooks in turn about `content`. Then `then` decides. */
enum call_step guard_ask_hooks(struct model_call *call, call_step_function *then);
call_step_function guard_hook_replied;

/* guard_answer.c */
void guard_watch_answer(struct model_call *call);
struct slice guard_pass_events(struct model_call *call, struct slice bytes); /* returns the bytes to send now */
void guard_screen_error(struct model_call *call);                            /* screens call->base.error */
struct slice guard_pass_error(struct model_call *call, struct slice event);
void guard_mask_content(struct model_call *call, struct content *content);

#endif
