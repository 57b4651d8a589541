/* One hook's turn in a call: guard_hooks.c leads it, and guard_send.c sends its questions. */
#ifndef ROUTE_SERVE_CALL_GUARD_TURN_H
#define ROUTE_SERVE_CALL_GUARD_TURN_H

#include "core/share_tally.h"
#include "route/content/guardrails/hook_check.h"
#include "route/content/guardrails/quota.h"
#include "route/serve/call/guard.h"
#include "route/serve/upstream/upstream.h"

struct hook_turn {
	struct call *call;
	enum call_step step;
	call_step_function *then;
	const struct hook_settings *settings;
	struct hook_check check;
	struct hook_message
		whole; /* the one question to a hook of the operator's, which is too large for the shard to write */
	struct backend backend; /* if the hook has a URL */
	uint64_t began_ns;      /* 0: nothing was sent */
	struct hook_report report;
	struct api_error refusal;           /* which reading the replies has led to */
	char failure[UPSTREAM_CAUSE_BYTES]; /* why a question got no reply; empty: all got one */
	bool met_quota;                     /* a question had to wait for the service's quota */
	unsigned unanswered_count;
	/* While questions are under way. The request is held as long as the timer is armed. */
	struct timer deadline;
	struct hook_question *unsent;
	struct hook_lane *lanes;
	struct share_owner owner; /* of a place in the shard's `questions` for each lane whose upstream call runs */
	struct guard_quota_user quota;
	unsigned lane_count, busy_count;
};

/* Replaces what `message` holds. It may run on the offload thread. */
void hook_turn_write(struct hook_turn *turn, struct hook_question *question, struct hook_message *message);

/* There must be questions. The turn's step is woken when each has a reply or has failed. False: out of memory. */
bool hook_turn_send(struct hook_turn *turn);
void hook_turn_cancel(struct hook_turn *turn); /* of one that is sending; the caller gets its hold of the request */

static inline const struct provider_settings *hook_turn_provider(const struct hook_turn *turn)
{
	return &turn->call->guard->snapshot->shared->settings->providers[turn->settings->service.provider_index];
}

#endif
