/*
 * What the guardrails (route/content/guardrails/) of any kind of call need: their state, a thread for their work, the
 * wait for patterns, and the operator's hooks. The kind says what is checked, in CALL_GUARD and CALL_GUARD_ANSWER.
 */
#ifndef ROUTE_SERVE_CALL_GUARD_H
#define ROUTE_SERVE_CALL_GUARD_H

#include "route/content/guardrails/walk.h"
#include "route/serve/call/shared.h"

typedef void guard_work(struct call *call);

/* Shows the texts of `content` to the editor, and returns `content` or an edited copy. */
typedef struct slice guard_walk(struct call *call, struct guard_editor *editor);

struct call_guard {
	struct guard guard;
	struct shard_snapshot *snapshot; /* which has its policy and its hooks; the call keeps it */
	/* The kind's. */
	struct slice content; /* what is being checked, padded */
	guard_walk *walk;
	struct slice endpoint;     /* for hooks; NULL data: none */
	const struct slice *model; /* likewise; NULL: none */
	/* Whether a later step is certain to refuse a request that has so many characters. May be NULL. */
	bool (*foresees_refusal)(struct call *call, size_t characters);
	bool is_unchecked; /* It was, so no service was paid. The kind must send nothing of the request. */
	bool request_passed;
	bool is_event;                       /* of a session: unless it is refused, it counts as no request */
	struct text reports;                 /* the receipt's `checks` */
	size_t category_bytes;               /* in those */
	struct answer_guard *answer;         /* of a model call; NULL: the response passes unchanged */
	struct stored_content *restored_row; /* of a model call; NULL: it is not being read */
	/* The work in progress. */
	bool hook_asked;
	unsigned next_level, next_hook;
	struct hook_turn *hook;
	guard_work *work, *search;
	call_step_function *after_search;
	size_t work_bytes;
	struct patterns_wait *patterns_wait; /* NULL: the call does not wait for patterns to be compiled */
};

/* Whether a refused call still counts in its rate limits: a guardrail blocked it, or a hook was called. */
static inline bool guard_counts_refusal(const struct call *call)
{
	return call->guard && (call->guard->guard.refusal.status == 422 || call->guard->hook_asked);
}

static inline bool guard_left_unchecked(const struct call *call)
{
	return call->guard && call->guard->is_unchecked;
}

void call_count_guardrails(const struct call *call); /* report.c; call_done() does it */

/* ---- guard_start.c ---- */

/* For CALL_GUARD to return: sets call->guard, and goes on with `then` once its patterns are compiled. */
enum call_step guard_start(struct call *call, guard_walk *walk, call_step_function *then);

/* The `resume` of both steps, where the kind waits for nothing of its own. */
call_step_function step_guard_resume;

/* ---- guard_work.c ---- */

/* The parser of the thread that has the call. */
static inline struct json_parser *call_parser(const struct call *call)
{
	return call->request->offloaded ? request_open_parser(call->request) : call->request->worker->json;
}

/* The guard_walk of content that is one JSON document. */
static inline struct slice guard_walk_document(struct call *call, struct guard_editor *editor)
{
	struct json_parser *json = call_parser(call);
	struct slice content = call->guard->content;

	return guard_parse(editor->guard, json, content) ? edit_document(editor, json) : content;
}

/* As call_offload(), with the thread's tools. The guard's refusal ends the call. */
enum call_step guard_run(struct call *call, size_t bytes, guard_work *work, call_step_function *then);
/* The same for work that searches few of its bytes, or none. */
enum call_step guard_run_cheap(struct call *call, size_t bytes, guard_work *work, call_step_function *then);
enum call_step guard_result(struct call *call); /* CALL_NEXT, or the step that handles the refusal */

/*
 * The same for a search, which sets `content`. One that would block the shard gives up there, leaves no trace, and runs
 * again on the offload thread. With the guard's memo, the shard tries larger ones.
 */
enum call_step guard_search(struct call *call, size_t bytes, guard_work *search, call_step_function *then);

/* ---- guard_hooks.c ---- */

/* Asks the current step's hooks in turn about `content`. Then `then` decides. */
enum call_step guard_ask_hooks(struct call *call, call_step_function *then);
call_step_function guard_hook_replied;
/* For a call with a `hook` that is taken out of its step. True: the caller has to release the request once. */
bool guard_stop_hook(struct call *call);

#endif
