/* Whether a fallback served a call, as its summary and its receipt report it. */
#ifndef ROUTE_SERVE_MODEL_OUTCOME_H
#define ROUTE_SERVE_MODEL_OUTCOME_H

#include "route/serve/model/call.h"

/* The latest attempt went to another model than the one that was named. */
static inline bool call_is_at_fallback(const struct model_call *call)
{
	const struct attempt *attempt = call->attempts.latest;

	return attempt && attempt->candidate->model != call->choice.named && call->choice.named;
}

/* As a response's summary tells it. */
static inline bool call_used_fallback(const struct model_call *call)
{
	return call->base.receipt.attempt_count || call_is_at_fallback(call);
}

#endif
