/* How a call went, as its summary and its receipt tell it: whether a fallback served, and why it failed. */
#ifndef ROUTE_SERVE_MODEL_OUTCOME_H
#define ROUTE_SERVE_MODEL_OUTCOME_H

#include "route/serve/model/call.h"

/* The latest attempt went to another model than the one that was named. */
static inline bool call_is_at_fallback(const struct call *call)
{
	const struct attempt *attempt = call->attempts.latest;

	return attempt && attempt->candidate->model != call->choice.named && call->choice.named;
}

/* As a response's summary tells it. */
static inline bool call_used_fallback(const struct call *call)
{
	return call->receipt.attempt_count || call_is_at_fallback(call);
}

/* receipt_error.c: of a call whose status is 400 or above. */
struct receipt_error receipt_error_of(struct call *call);

#endif
