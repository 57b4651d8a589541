/* How long an attempt waits for its provider. A model that reasons for minutes may be silent before its first token. */
#include "route/serve/attempt/internal.h"

#include "route/serve/attempt/upload.h"

void timeouts_first_token_expired(struct timer *timer)
{
	struct attempt *attempt = container_of(timer, struct attempt, first_token_timer);

	if (request_postpones(attempt->request, timer))
		return;
	attempt_fail(attempt, FAILURE_FIRST_TOKEN_TIMEOUT, SLICE_NONE);
	attempt->failure.status = 0; /* a head alone is no answer */
	attempt_report(attempt);
}

bool candidate_reasons_for_minutes(const struct candidate *candidate)
{
	const struct model_traits *traits = &candidate->deployment->traits;

	if (traits->reasons_for_minutes)
		return true;
	return traits->thinking == THINKING_UNKNOWN && candidate->model->capabilities.count &&
	       dialect_model_lists(candidate->model, "reasoning");
}

/* A first-token timeout that the operator set applies to every model. */
static bool may_be_silent(const struct candidate *candidate)
{
	return !candidate->provider->has_first_token && candidate_reasons_for_minutes(candidate);
}

void timeouts_await_first_token(struct attempt *attempt)
{
	uint64_t wait_ns = attempt->candidate->provider->first_token_ns;

	if (attempt->payload->stream && wait_ns && !attempt->committed && !upload_is_open(attempt->payload->upload) &&
		!may_be_silent(attempt->candidate))
		timer_arm(request_timers(attempt->request), &attempt->first_token_timer,
			request_now_ns(attempt->request) + wait_ns);
}

struct http_timeouts timeouts_of(const struct attempt *attempt)
{
	const struct provider_settings *provider = attempt->candidate->provider;
	uint64_t left_ns = attempt_time_left_ns(attempt->payload, provider);
	uint64_t whole_head_ns = provider->head_ns ? provider->head_ns : left_ns;

	if (attempt->payload->stream && may_be_silent(attempt->candidate)) /* attempt.c adds idle_ns later */
		return (struct http_timeouts){.connect_ns = provider->connect_ns, .total_ns = left_ns};
	return (struct http_timeouts){.connect_ns = provider->connect_ns,
		.head_ns = attempt->payload->stream ? provider->first_token_ns : whole_head_ns,
		.idle_ns = provider->idle_ns,
		.total_ns = left_ns};
}
