/*
 * How long an attempt waits for its provider. A model may be silent for minutes while it reasons or writes a tool call,
 * and may write for an hour. So streams get longer timeouts than the defaults, but never than the operator has set.
 */
#include "route/serve/attempt/internal.h"

#include "core/clock.h"
#include "route/serve/attempt/upload.h"

#include <sys/param.h>

#define LONG_SILENCE_NS (600 * NS_PER_S)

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
	return !candidate->provider->written.first_token && candidate_reasons_for_minutes(candidate);
}

/* A model of which neither the catalog nor the operator says anything may reason too. */
static bool may_reason(const struct candidate *candidate)
{
	const struct model_traits *traits = &candidate->deployment->traits;

	if (traits->thinking == THINKING_UNKNOWN && !candidate->model->capabilities.count)
		return true;
	return (traits->thinking != THINKING_UNKNOWN && traits->thinking != THINKING_NEVER) ||
	       traits->reasons_beyond_limit || candidate_reasons_for_minutes(candidate);
}

static bool has_tools(const struct payload *payload)
{
	return (payload->tools.size && memchr(payload->tools.data, '{', payload->tools.size)) ||
	       (payload->chat && payload->chat->tools);
}

static bool may_take_long(const struct attempt *attempt)
{
	return attempt->payload->stream && payload_wants_text(attempt->payload) && !attempt->connection.is_hurried;
}

/* Whether the first content may be a long tool call, of which nothing comes before its end. */
static bool may_begin_with_whole_call(const struct attempt *attempt)
{
	const struct provider_settings *provider = attempt->candidate->provider;

	return provider->kind->streams.hold_tool_calls && !provider->written.first_token && may_take_long(attempt) &&
	       has_tools(attempt->payload);
}

/* Without a response's head the provider may be hung, so another candidate gets its turn as soon as usual. */
static uint64_t first_token_timeout_ns(const struct attempt *attempt)
{
	if ((attempt->options.last || attempt->state == ATTEMPT_STREAMING) && may_begin_with_whole_call(attempt))
		return LONG_SILENCE_NS;
	return attempt->candidate->provider->first_token_ns;
}

static uint64_t idle_timeout_ns(const struct attempt *attempt)
{
	const struct candidate *candidate = attempt->candidate;

	if (may_take_long(attempt) && !candidate->provider->written.idle &&
		(has_tools(attempt->payload) || may_reason(candidate)))
		return LONG_SILENCE_NS;
	return candidate->provider->idle_ns;
}

/* A provider with an hourly price keeps its total_ms, since budgets reserve the cost of that time. */
static uint64_t total_timeout_ns(const struct payload *payload, const struct provider_settings *provider)
{
	if (provider->written.total || provider->gpu_price_per_hour_nusd)
		return provider->total_ns;
	if (payload->has_content)
		return LONG_STREAM_S * NS_PER_S;
	/* A provider that hangs behind its head would otherwise leave no time for a fallback. */
	return provider->total_ns + (payload->awaited_whole_call ? LONG_SILENCE_NS : 0);
}

uint64_t attempt_time_left_ns(const struct payload *payload, const struct provider_settings *provider)
{
	uint64_t spent_ns = request_now_ns(payload->request) - payload->complete_ns;
	uint64_t total_ns = total_timeout_ns(payload, provider);

	return spent_ns < total_ns ? total_ns - spent_ns : 0;
}

/* ---- from the request to the end ---- */

struct http_timeouts timeouts_of(const struct attempt *attempt)
{
	const struct provider_settings *provider = attempt->candidate->provider;
	uint64_t left_ns = attempt_time_left_ns(attempt->payload, provider);
	/* A request that continues a stream gets the longer time only once it has content itself. */
	struct http_timeouts timeouts = {
		.connect_ns = provider->connect_ns, .total_ns = MIN(left_ns, provider->total_ns)};

	if (!attempt->payload->stream) {
		timeouts.head_ns = provider->head_ns ? provider->head_ns : left_ns;
		timeouts.idle_ns = provider->idle_ns;
	} else if (!may_be_silent(attempt->candidate)) {
		timeouts.head_ns = first_token_timeout_ns(attempt);
		timeouts.idle_ns = idle_timeout_ns(attempt);
	}
	return timeouts;
}

void timeouts_await_first_token(struct attempt *attempt)
{
	if (attempt->payload->stream && attempt->candidate->provider->first_token_ns && !attempt->committed &&
		!upload_is_open(attempt->payload->upload) && !may_be_silent(attempt->candidate))
		timer_arm(request_timers(attempt->request), &attempt->first_token_timer,
			request_now_ns(attempt->request) + first_token_timeout_ns(attempt));
}

static void move_first_token_timer(struct attempt *attempt)
{
	if (timer_armed(&attempt->first_token_timer))
		timer_arm(request_timers(attempt->request), &attempt->first_token_timer,
			attempt->http.started_ns + first_token_timeout_ns(attempt));
}

void timeouts_take_head(struct attempt *attempt)
{
	if (!timer_armed(&attempt->first_token_timer) || !may_begin_with_whole_call(attempt))
		return;
	attempt->payload->awaited_whole_call = true;
	move_first_token_timer(attempt);
}

/* `total_ns` counts from the call's start. The HTTP client counts from the start of its request, and takes 0 as none.
 */
static void change_timeouts(struct attempt *attempt, uint64_t idle_ns, uint64_t total_ns)
{
	struct http_call *http = &attempt->http;

	http->timeouts.total_ns =
		MAX(attempt->payload->complete_ns + total_ns, http->started_ns + 1) - http->started_ns;
	http_call_set_idle(http, idle_ns);
}

void timeouts_take_content(struct attempt *attempt)
{
	const struct provider_settings *provider = attempt->candidate->provider;

	attempt->connection.has_content = true;
	if (!may_take_long(attempt)) {
		http_call_set_idle(&attempt->http, provider->idle_ns);
		return;
	}
	attempt->payload->has_content = true;
	change_timeouts(attempt, idle_timeout_ns(attempt), total_timeout_ns(attempt->payload, provider));
}

void attempt_hurry(struct attempt *attempt, uint64_t grace_ns)
{
	const struct provider_settings *provider = attempt->candidate->provider;
	const struct http_timeouts before = attempt->http.timeouts;
	uint64_t spent_ns = request_now_ns(attempt->request) - attempt->payload->complete_ns;
	uint64_t total_ns = total_timeout_ns(attempt->payload, provider);
	bool took_long = may_take_long(attempt) && attempt->connection.in_use;
	bool awaited_call =
		took_long && !attempt->committed && first_token_timeout_ns(attempt) > provider->first_token_ns;

	attempt->connection.is_hurried = true;
	if (!took_long)
		return;
	if (awaited_call)
		move_first_token_timer(attempt);
	change_timeouts(attempt, MIN(before.idle_ns, provider->idle_ns),
		MIN(total_ns, MAX(provider->total_ns, spent_ns + grace_ns)));
	attempt->connection.shortened = (uint64_t)awaited_call << FAILURE_FIRST_TOKEN_TIMEOUT |
					(uint64_t)(before.idle_ns > provider->idle_ns) << FAILURE_IDLE_TIMEOUT |
					(uint64_t)(total_ns > provider->total_ns) << FAILURE_TOTAL_TIMEOUT;
}

bool timeouts_ended_early(const struct attempt *attempt)
{
	return attempt->connection.shortened >> attempt->failure.kind & 1;
}
