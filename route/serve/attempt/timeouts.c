/*
 * How long an attempt waits for its provider. A model may be silent for minutes while it reasons or writes a tool call,
 * and may write for an hour. So streams get longer timeouts than the defaults, but never than the operator has set.
 *
 * A default timeout is only a guess that another candidate would do better. So the last candidate gets two hours, as
 * long as a stream shows some sign of life, and the usual timeout only tells its deployment's health.
 */
#include "route/serve/attempt/internal.h"

#include "core/clock.h"
#include "route/serve/attempt/upload.h"
#include "route/serve/attempt/timeouts.h"

#include <sys/param.h>

#define LONG_SILENCE_NS (600 * NS_PER_S)

bool candidate_reasons_for_minutes(const struct candidate *candidate)
{
	const struct model_traits *traits = &candidate->deployment->traits;

	if (traits->reasons_for_minutes)
		return true;
	return traits->thinking == THINKING_UNKNOWN && candidate->model->capabilities.count &&
	       dialect_model_lists(candidate->model, "reasoning");
}

/* An image takes minutes too. A first-token timeout that the operator set applies to every model. */
static bool may_be_silent(const struct attempt *attempt)
{
	return !attempt->candidate->provider->fixed.first_token_ns &&
	       (candidate_reasons_for_minutes(attempt->candidate) || payload_wants_images(attempt->payload));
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

/* These APIs send a stream's head before the model reasons. Chat Completions, Converse and Gemini's may not. */
static bool sends_head_at_once(const struct candidate *candidate)
{
	return candidate->dialect->chat == &chat_anthropic || candidate->dialect->chat == &chat_responses;
}

/* The stream that ran out of time may have been reasoning. This one would take as long, and be paid for in vain too. */
static bool follows_cut_reasoning(const struct attempt *attempt)
{
	for (const struct attempt *other = attempt->earlier; other; other = other->earlier)
		if (other->state == ATTEMPT_FAILED && other->failure.kind == FAILURE_TOTAL_TIMEOUT)
			return attempt->payload->stream && may_be_silent(attempt);
	return false;
}

/* Budgets reserve the cost of all the time that a provider with an hourly price may take. */
static bool is_patient(const struct attempt *attempt)
{
	return (attempt->options.last || follows_cut_reasoning(attempt)) && !attempt->options.unawaited &&
	       !attempt->connection.is_hurried && !attempt->candidate->provider->gpu_price_per_hour_nusd;
}

static bool has_first_token_timeout(const struct attempt *attempt)
{
	return attempt->payload->stream && !may_be_silent(attempt) &&
	       (attempt->candidate->provider->fixed.first_token_ns || !is_patient(attempt));
}

static bool has_tools(const struct payload *payload)
{
	return (payload->tools.size && memchr(payload->tools.data, '{', payload->tools.size)) ||
	       (payload->chat && payload->chat->tools);
}

static bool may_take_long(const struct attempt *attempt)
{
	return attempt->payload->stream && !attempt->connection.is_hurried &&
	       (payload_wants_text(attempt->payload) || payload_wants_images(attempt->payload));
}

/* Whether the first content may be a long tool call, of which nothing comes before its end. */
static bool may_begin_with_whole_call(const struct attempt *attempt)
{
	const struct provider_settings *provider = attempt->candidate->provider;

	return provider->kind->streams.hold_tool_calls && !provider->fixed.first_token_ns && may_take_long(attempt) &&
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

	if (may_take_long(attempt) && !candidate->provider->fixed.idle_ns &&
		(has_tools(attempt->payload) || may_reason(candidate) || payload_wants_images(attempt->payload)))
		return LONG_SILENCE_NS;
	return candidate->provider->idle_ns;
}

/* A provider with an hourly price keeps its total_ms, since budgets reserve the cost of that time. */
static bool has_fixed_total(const struct provider_settings *provider)
{
	return provider->fixed.total_ns || provider->gpu_price_per_hour_nusd;
}

static uint64_t longest_total_ns(const struct provider_settings *provider)
{
	return has_fixed_total(provider) ? provider->total_ns : LONG_STREAM_S * NS_PER_S;
}

/* Counts from the call's start. Each attempt gets the default anew, or a hang would leave its fallbacks no time. */
static uint64_t total_timeout_ns(const struct attempt *attempt)
{
	const struct provider_settings *provider = attempt->candidate->provider;
	uint64_t earlier_ns = attempt->whole.begun_ns - attempt->payload->complete_ns;

	if (attempt->payload->has_content)
		return longest_total_ns(provider);
	return MIN(earlier_ns + provider->total_ns, longest_total_ns(provider));
}

static uint64_t left_of_ns(const struct payload *payload, uint64_t total_ns)
{
	uint64_t spent_ns = request_now_ns(payload->request) - payload->complete_ns;

	return spent_ns < total_ns ? total_ns - spent_ns : 0;
}

uint64_t attempt_time_left_ns(const struct payload *payload, const struct provider_settings *provider)
{
	return left_of_ns(payload, payload->has_content ? longest_total_ns(provider) : provider->total_ns);
}

uint64_t attempt_last_time_left_ns(const struct payload *payload, const struct provider_settings *provider)
{
	return left_of_ns(payload, longest_total_ns(provider));
}

uint64_t attempt_own_time_left_ns(const struct attempt *attempt)
{
	return left_of_ns(attempt->payload,
		is_patient(attempt) ? longest_total_ns(attempt->candidate->provider) : total_timeout_ns(attempt));
}

/* ---- from the request to the end ---- */

/* For a stream that has no timeout for its first token. A written total_ms is how long a silent model may be so. */
static void bound_silence(const struct attempt *attempt, struct http_timeouts *timeouts)
{
	const struct candidate *candidate = attempt->candidate;
	const struct provider_settings *provider = candidate->provider;
	bool is_silent = may_be_silent(attempt);

	if (!attempt->options.last && sends_head_at_once(candidate))
		timeouts->head_ns = provider->first_token_ns;
	if (!is_patient(attempt) || (is_silent && provider->fixed.total_ns))
		return;
	if (!timeouts->head_ns)
		timeouts->head_ns = LONG_SILENCE_NS;
	timeouts->idle_ns = provider->fixed.idle_ns && !is_silent ? provider->idle_ns : LONG_SILENCE_NS;
}

struct http_timeouts timeouts_of(const struct attempt *attempt)
{
	const struct provider_settings *provider = attempt->candidate->provider;
	uint64_t left_ns = attempt_own_time_left_ns(attempt);
	/* A request that continues a stream gets the longer time only once it has content itself. */
	struct http_timeouts timeouts = {.connect_ns = provider->connect_ns,
		.last_connect_ns = attempt->options.last ? provider_last_connect_ns(provider) : 0,
		.total_ns = is_patient(attempt) ? left_ns : MIN(left_ns, provider->total_ns)};

	if (!attempt->payload->stream) {
		timeouts.head_ns = provider->head_ns ? provider->head_ns : left_ns;
		timeouts.idle_ns = provider->idle_ns;
	} else if (has_first_token_timeout(attempt)) {
		timeouts.head_ns = first_token_timeout_ns(attempt);
		timeouts.idle_ns = idle_timeout_ns(attempt);
	} else {
		bound_silence(attempt, &timeouts);
	}
	return timeouts;
}

/* When a patient attempt that seems hung counts against its deployment. 0: a written timeout ends it instead. */
static uint64_t overdue_after_ns(const struct attempt *attempt)
{
	const struct candidate *candidate = attempt->candidate;
	const struct provider_settings *provider = candidate->provider;

	if (attempt->payload->stream && sends_head_at_once(candidate))
		return provider->first_token_ns;
	if (attempt->payload->stream && !may_be_silent(attempt))
		return first_token_timeout_ns(attempt);
	return provider->fixed.total_ns || (provider->head_ns && !attempt->payload->stream) ? 0 : provider->total_ns;
}

void timeouts_await_first_token(struct attempt *attempt)
{
	uint64_t wait_ns = 0;

	if (attempt->committed || upload_is_open(attempt->payload->upload))
		return;
	if (has_first_token_timeout(attempt))
		wait_ns = first_token_timeout_ns(attempt);
	else if (is_patient(attempt))
		wait_ns = overdue_after_ns(attempt);
	if (wait_ns)
		timer_arm(request_timers(attempt->request), &attempt->first_token_timer,
			request_now_ns(attempt->request) + wait_ns);
}

/* Silence behind a stream's head is usual while a model reasons, or writes a tool call that comes in one piece. */
static bool seems_hung(const struct attempt *attempt)
{
	if (!attempt->http.head_received_ns)
		return true;
	return attempt->state == ATTEMPT_STREAMING && attempt->payload->stream && !may_be_silent(attempt) &&
	       !may_begin_with_whole_call(attempt);
}

void timeouts_first_token_expired(struct timer *timer)
{
	struct attempt *attempt = container_of(timer, struct attempt, first_token_timer);

	if (request_postpones(attempt->request, timer))
		return;
	if (!has_first_token_timeout(attempt)) {
		if (seems_hung(attempt) && !attempt->deployment_call.is_overdue)
			deployment_count_overdue(attempt);
		return;
	}
	attempt_fail(attempt, FAILURE_FIRST_TOKEN_TIMEOUT, SLICE_NONE);
	attempt->failure.status = 0; /* a head alone is no answer */
	attempt_report(attempt);
}

static void move_first_token_timer(struct attempt *attempt)
{
	if (timer_armed(&attempt->first_token_timer))
		timer_arm(request_timers(attempt->request), &attempt->first_token_timer,
			attempt->http.started_ns + first_token_timeout_ns(attempt));
}

void timeouts_take_head(struct attempt *attempt)
{
	if (!timer_armed(&attempt->first_token_timer) || !has_first_token_timeout(attempt) ||
		!may_begin_with_whole_call(attempt))
		return;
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
	change_timeouts(attempt, idle_timeout_ns(attempt), total_timeout_ns(attempt));
}

/* Gives a patient attempt that has no content yet the timeouts of any other. Returns the kinds that became shorter. */
static uint64_t end_patience(struct attempt *attempt)
{
	const struct provider_settings *provider = attempt->candidate->provider;
	struct timers *timers = request_timers(attempt->request);

	if (!attempt->payload->stream || provider->fixed.first_token_ns || attempt->committed)
		return 0;
	if (!has_first_token_timeout(attempt)) {
		attempt->http.timeouts.idle_ns = 0;
		return 0;
	}
	timer_arm(timers, &attempt->first_token_timer, attempt->http.started_ns + provider->first_token_ns);
	return UINT64_C(1) << FAILURE_FIRST_TOKEN_TIMEOUT;
}

void attempt_lose_client(struct attempt *attempt)
{
	const bool was_patient = is_patient(attempt);

	attempt->options.unawaited = true;
	if (!was_patient || !attempt->connection.in_use || attempt->committed)
		return;
	end_patience(attempt);
	change_timeouts(attempt, attempt->http.timeouts.idle_ns, total_timeout_ns(attempt));
}

void attempt_hurry(struct attempt *attempt, uint64_t grace_ns)
{
	const struct provider_settings *provider = attempt->candidate->provider;
	uint64_t spent_ns = request_now_ns(attempt->request) - attempt->payload->complete_ns;
	uint64_t total_ns = total_timeout_ns(attempt), shortened = 0, idle_ns;
	bool was_patient = is_patient(attempt), took_long = may_take_long(attempt);
	bool awaited_call = took_long && !attempt->committed && has_first_token_timeout(attempt) &&
			    first_token_timeout_ns(attempt) > provider->first_token_ns;

	attempt->connection.is_hurried = true;
	if (!attempt->connection.in_use || !(took_long || was_patient))
		return;
	if (was_patient)
		shortened = end_patience(attempt);
	if (awaited_call)
		move_first_token_timer(attempt);
	idle_ns = attempt->http.timeouts.idle_ns;
	change_timeouts(
		attempt, MIN(idle_ns, provider->idle_ns), MIN(total_ns, MAX(provider->total_ns, spent_ns + grace_ns)));
	attempt->connection.shortened =
		shortened | (uint64_t)awaited_call << FAILURE_FIRST_TOKEN_TIMEOUT |
		(uint64_t)(idle_ns > provider->idle_ns) << FAILURE_IDLE_TIMEOUT |
		(uint64_t)((attempt->payload->has_content || was_patient) && !has_fixed_total(provider))
			<< FAILURE_TOTAL_TIMEOUT;
}

void attempt_read_on(struct attempt *attempt)
{
	const struct provider_settings *provider = attempt->candidate->provider;
	struct http_timeouts *timeouts = &attempt->http.timeouts;

	if (attempt_has_finished(attempt) ||
		!(attempt->connection.has_content || candidate_reasons_for_minutes(attempt->candidate))) {
		attempt_hurry(attempt, ATTEMPT_GRACE_NS);
		return;
	}
	attempt_lose_client(attempt);
	if (!attempt->connection.in_use || attempt->connection.has_content)
		return;
	if (attempt->payload->stream ? may_be_silent(attempt) && !sends_head_at_once(attempt->candidate)
				     : !provider->head_ns)
		timeouts->head_ns = 0;
	change_timeouts(attempt, timeouts->idle_ns, longest_total_ns(provider));
}

bool timeouts_ended_early(const struct attempt *attempt)
{
	return attempt->connection.shortened >> attempt->failure.kind & 1;
}
