/*
 * What a call's body may take of its shard. Its bytes count for the shard, the workspace and the client's address from
 * their arrival until they are parsed, and steps work on a large body on another thread.
 */
#ifndef ROUTE_SERVE_MODEL_BODY_H
#define ROUTE_SERVE_MODEL_BODY_H

#include "route/serve/model/steps.h"
#include "route/metering/money/budget_bound.h"
#include "route/serve/request/offload.h"

/* As much as a head may have. Such calls pass while large ones are refused, and their refusal counts in no limit. */
enum { BODY_UNCOUNTED_BYTES = 32 * 1024 };

/* What planning needs of a payload, and only a walk through all of it can tell: plan.c. */
struct survey {
	struct slice reference; /* NULL data: it names nothing that a provider stores, or there is one workspace */
	struct slice beginning; /* of the prompt */
	const uint8_t *provider_ranks;
	struct side_models *side_models; /* NULL: no side call names a model, or the key may use all */
	uint64_t conversation; /* as route/routing/deployments/sticky.h has it; 0: a small payload, which is searched on
				  demand */
	bool sticky;
	bool excludes; /* its hints exclude a provider */
};

/* What a provider may do besides answering, as far as money is concerned: side_calls.h. */
struct side_bound {
	int64_t nusd;                    /* at most, at the dearest candidate, for the call's least output */
	const struct sides *growing;     /* NULL: a longer answer makes them no dearer */
	const struct api_error *refusal; /* NULL: there is such a bound */
	struct slice field;              /* static: what the refusal is about */
};

struct call_body {
	uint64_t counted_bytes, address_id;
	struct usage_wait *usage_wait; /* which keeps the body after the client has left; NULL: none. unfinished.c */
	struct survey survey;
	struct prompt_bound prompt; /* price.c */
	struct side_bound side;
	/* Of call_offload(). */
	call_step_function *work, *then;
	enum call_step step, result;
};

/* So many bytes of the body are there. CALL_NEXT, or CALL_REFUSE. */
enum call_step body_count(struct call *call, size_t bytes);
/* The same for what a call holds later, until it is freed. False: there is no room. */
bool body_hold(struct call *call, size_t bytes);
void body_uncount(struct call *call);

/* The work of two steps, which explain.c does too: read.c, plan.c. plan_candidates() follows them. */
call_step_function call_read, plan_survey;

bool call_start_offload(struct call *call, call_step_function *work, call_step_function *then);

/*
 * For a step to return. work() handles so many bytes, and runs on the offload thread if they are many, under the rules
 * of route/serve/request/offload.h. The view may hold another document there. Its result is the step's; but after
 * CALL_NEXT, then() decides on the shard, unless it is NULL.
 */
static inline enum call_step call_offload(
	struct call *call, size_t bytes, call_step_function *work, call_step_function *then)
{
	enum call_step next;

	if (bytes >= OFFLOAD_BYTES && call_start_offload(call, work, then))
		return CALL_WAIT;
	next = work(call);
	return next == CALL_NEXT && then ? then(call) : next;
}

#endif
