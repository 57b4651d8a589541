/*
 * When to hedge, and with which candidate. If the first attempt is slower than most, a second goes to the next
 * candidate beside it. The first to deliver content or a whole response wins; the other is cancelled and charged.
 * It reserves for itself, and starts only if that money is free. Credentials with limits of their own are not hedged,
 * since a call asks only one of them at a time.
 */
#include "route/serve/model/billing/billing.h"
#include "route/serve/model/steps.h"
#include "route/serve/attempt/timeouts.h"

static struct hedge_share *share_of(const struct model_call *call)
{
	const struct request *request = call->request;

	return model_hedge_share(
		request->snapshot->deployments, request->worker->shard->index, call->plan.candidates[0].model);
}

uint64_t hedge_due_ns(struct model_call *call, const struct attempt *first)
{
	const struct routing_features *routing = &call->request->settings->routing.more;
	enum balance_kind kind = call->payload.stream ? BALANCE_STREAM : BALANCE_UNARY;
	const struct deployment_state *state;
	uint64_t after_ns;

	if (!routing->hedge || !call_may_pay_twice(call) || credential_subject(call, first->candidate))
		return 0;
	hedge_share_request(share_of(call));
	state = deployment_for_api(first->candidate->option->of, call->payload.api)->states +
		call->request->worker->shard->index;
	after_ns = hedge_after_ns(&state->times[kind][hedge_class(payload_tokens_by_size(&call->payload))],
		routing->hedge_after_percentile);
	return after_ns ? first->started_ns + after_ns : 0;
}

/* Only the latest attempt can be withdrawn, so a body that may yet outgrow its reservation gets no hedge. */
bool hedge_may_help(const struct model_call *call, const struct attempt *first)
{
	if (!attempt_is_running(first) || first->committed || first->state == ATTEMPT_COLLECTING)
		return false; /* the response is arriving */
	if (call->shadow || call->body.usage_wait)
		return false; /* no client waits */
	return !call->request->offloaded && (first->connection.in_use || !first->options.text_limit.text_bytes);
}

const struct candidate *hedge_candidate(struct model_call *call, const struct attempt *first)
{
	struct plan *plan = &call->plan;
	const struct candidate *candidate;

	if (!hedge_may_help(call, first))
		return NULL;
	plan_other_provider_first(plan, (unsigned)(first->candidate - plan->candidates), call->attempts.next_candidate);
	candidate = call_next_candidate(call);
	if (!candidate || candidate->ready_ns || candidate->last_resort || credential_subject(call, candidate) ||
		!attempt_time_left_ns(&call->payload, candidate->provider))
		return NULL;
	return hedge_share_take(share_of(call)) ? candidate : NULL;
}
