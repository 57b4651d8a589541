/*
 * The ways to be served (proto/llm/chat/way.h) under a budget. A call reserves for the way that it asks for, and for
 * the one in which its deployment has served calls unasked. A way that has no price and may cost more is refused.
 */
#ifndef ROUTE_SERVE_MODEL_BILLING_SERVICE_TIER_H
#define ROUTE_SERVE_MODEL_BILLING_SERVICE_TIER_H

#include "route/serve/model/state/call.h"

/* Sets call->budget.way, from call->body.prompt and the plan. */
void service_tier_choose(struct model_call *call);

/* The part of a request's way that the candidate's provider gets. */
struct way service_tier_as_sent(const struct model_call *call, const struct candidate *candidate, struct way way);

/* What the request asks of this candidate that its price does not cover. */
enum price_gap service_tier_gap_of_request(const struct model_call *call, const struct candidate *candidate);
struct api_error service_tier_refusal(enum price_gap gap);

/* Whether the request names a way or a time in the cache. Only then can it have a gap. */
static inline bool service_tier_is_named(const struct model_call *call)
{
	return way_pack(call->body.prompt.way) || call->body.prompt.cache_time;
}

/* Either thread, for a charged attempt with a reservation. True: its way may cost more than its charge. */
bool service_tier_note_served(struct model_call *call, const struct attempt *attempt);
void service_tier_warn(const struct model_call *call); /* on the shard, if that has set call->bill.unpriced */

#endif
