/*
 * Where no other candidate is left, a call's remaining attempts go to a deployment that has failed it, each after a
 * pause. A long conversation also stays for one repeat before the other candidates, which lack its prompt cache.
 * A repeat is admitted like any other attempt, so it must fit the budgets and the credential's limits.
 */
#include "route/serve/model/billing/billing.h"
#include "route/serve/model/steps.h"

#include "core/clock.h"
#include "route/serve/call/revocation.h"
#include "route/serve/attempt/timeouts.h"

#include <sys/param.h>

enum { DOUBLINGS_MAX = 4, JITTER_PARTS = 4 };

/* A key may have ended while the failed attempt could not be cut. */
static void end_pause(struct timer *timer)
{
	struct model_call *call = container_of(timer, struct call_repeat, timer)->call;

	if (request_postpones(call->request, timer))
		return;
	revocation_check(&call->base);
	call_wake(&call->base, CALL_ATTEMPT);
}

/* A client may repeat a 503, so the gateway does not repeat what OpenAI's and Anthropic's SDKs mark as their repeat. */
static bool would_multiply(const struct model_call *call, const struct failure *failure)
{
	struct slice count;

	if (failure->kind != FAILURE_OVERLOADED || call->request->head_sent)
		return false;
	count = request_header(call->request, SLICE("x-stainless-retry-count"));
	return count.size && !slice_equal(count, SLICE("0"));
}

/* NULL: out of memory. */
static struct call_repeat *repeat_of(struct model_call *call)
{
	struct call_repeat *repeat = call->attempts.repeat;

	if (repeat)
		return repeat;
	repeat = call->attempts.repeat = arena_zalloc(&call->request->arena, sizeof(*repeat));
	if (repeat) {
		repeat->call = call;
		timer_init(&repeat->timer, end_pause);
	}
	return repeat;
}

static uint64_t draw_pause_ns(const struct request *request, unsigned repeats)
{
	uint64_t least_ns = (request->settings->routing.retry_pause_ms * NS_PER_MS) << MIN(repeats, DOUBLINGS_MAX);

	return least_ns + rand_below(&request->worker->shard->rand, least_ns / JITTER_PARTS + 1);
}

/* ---- before the other candidates ---- */

bool repeat_may_stay(const struct model_call *call)
{
	if (call->attempts.next_candidate != 1 || !call_next_candidate(call) || call_next_candidate(call)->last_resort)
		return false;
	return !call->request->settings->routing.fixed_attempts ||
	       call_attempts_left(call) >= (int)call->plan.candidate_count;
}

void repeat_stay(struct model_call *call)
{
	call->attempts.next_candidate = 0;
	budget_ask_anew(call);
}

void repeat_count_stay(struct model_call *call)
{
	call->attempts.excused_count += !call->attempts.has_stayed && !call->request->settings->routing.fixed_attempts;
	call->attempts.has_stayed = true;
}

/* The stated wait, or else the deployment's cooldown, says how long a 429 lasts. */
static bool may_pass_soon(const struct failure *failure)
{
	if (failure->only_this_call || failure->try_same_again || failure->forbids_repeat)
		return false;
	return failure->kind == FAILURE_RATE_LIMITED || failure->kind == FAILURE_OVERLOADED ||
	       failure->kind == FAILURE_STREAM_ERROR || failure_may_pass(failure);
}

/* A repeat that fails as slowly must leave most of total_ms to the other candidates. */
static bool has_time_to_stay(const struct model_call *call, const struct attempt *failed, uint64_t pause_ns)
{
	uint64_t took_ns = request_now_ns(call->request) - failed->started_ns;

	return pause_ns <= PLAN_PATIENCE_NS &&
	       pause_ns + took_ns <= attempt_time_left_ns(&call->payload, failed->candidate->provider) / 4;
}

/* With a `budget_percent` below its default, a long turn is repeated only after a 429. */
bool repeat_has_usual_budget(const struct model_call *call)
{
	enum { DEFAULT_PERCENT = 20 };

	return call->request->settings->routing.retry_budget_percent >= DEFAULT_PERCENT;
}

/* A lowered retry budget is left to the fallbacks. */
static bool take_retry_to_stay(struct model_call *call)
{
	return repeat_has_usual_budget(call) && attempts_try_retry(call);
}

/* The repeat and the attempt after it are one retry to the retry budget, from which a 429 is exempt. */
static void stay_for_cache(struct model_call *call, const struct attempt *failed)
{
	const struct deployment *deployment = deployment_for_api(failed->candidate->option->of, call->payload.api);
	unsigned shard = call->request->worker->shard->index;
	uint64_t now_ns = request_now_ns(call->request), ready_ns = now_ns + draw_pause_ns(call->request, 0);
	bool is_exempt = failed->failure.kind == FAILURE_RATE_LIMITED;
	struct call_repeat *repeat = repeat_of(call);

	if (failed->failure.retry_after_s)
		ready_ns = MAX(ready_ns, now_ns + failed->failure.retry_after_s * NS_PER_S);
	else if (is_exempt)
		ready_ns = MAX(ready_ns, plan_cooling_until_ns(deployment, shard));
	if (!repeat || deployment->health.states[shard].breaker.state != BREAKER_CLOSED ||
		!has_time_to_stay(call, failed, ready_ns - now_ns) || !(is_exempt || take_retry_to_stay(call)))
		return;
	repeat_stay(call);
	call->plan.candidates[0].ready_ns = ready_ns;
	repeat->pause_ns = ready_ns - now_ns;
	repeat->due = repeat->stays = true;
	repeat->stay_count++;
	repeat->prepaid |= !is_exempt;
}

/* A provider's accounts share its bad minutes, so a conversation that has no other provider stays a second time. */
static bool stays_again(const struct model_call *call, const struct attempt *failed)
{
	const struct call_repeat *repeat = call->attempts.repeat;
	const enum failure_kind kind = failed->failure.kind;

	if (!repeat->stays || repeat->stay_count > 1 || (kind != FAILURE_OVERLOADED && kind != FAILURE_STATUS))
		return false;
	for (unsigned i = 1; i < call->plan.candidate_count; i++)
		if (call->plan.candidates[i].provider != failed->candidate->provider)
			return false;
	return true;
}

bool repeat_await(struct model_call *call, const struct candidate *candidate)
{
	if (candidate->ready_ns <= request_now_ns(call->request) || !repeat_of(call))
		return false;
	timer_arm(request_timers(call->request), &call->attempts.repeat->timer, candidate->ready_ns);
	return true;
}

/* ---- after a failure ---- */

/* Claude Code retries for minutes, and outlasts errors that the gateway's repeats do not. Breakers bound its load. */
bool repeat_is_left_to_client(const struct model_call *call)
{
	return slice_starts_with_nocase(request_header(call->request, SLICE("user-agent")), SLICE("claude-cli/"));
}

/* Nobody waits for a shadow, an upload that passed as it came is gone, and an open breaker lets a call through once. */
void repeat_note_failure(struct model_call *call, const struct attempt *attempt)
{
	const struct failure *failure = &attempt->failure;
	struct call_repeat *repeat;

	if (call->shadow || call->payload.upload || attempt->connection.despite_breaker ||
		would_multiply(call, failure))
		return;
	if (call->body.survey.is_long && (!call->attempts.repeat || stays_again(call, attempt)) &&
		may_pass_soon(failure) && repeat_may_stay(call))
		stay_for_cache(call, attempt);
	repeat = failure_may_pass(failure) ? repeat_of(call) : NULL;
	if (repeat)
		repeat->candidate = attempt->candidate;
}

/* ---- when no candidate is left ---- */

bool repeat_is_better(const struct model_call *call, const struct candidate *candidate)
{
	const struct call_repeat *repeat = call->attempts.repeat;

	return candidate->skipped_for && repeat && repeat->candidate && !repeat->candidate->last_resort;
}

void repeat_rewind(struct model_call *call, const struct candidate *candidate)
{
	unsigned index = (unsigned)(candidate - call->plan.candidates);

	call->plan.candidates[index].last_resort = true; /* the failure may have opened the breaker */
	call->plan.candidates[index].skipped_for = 0;
	call->plan.candidate_count = index + 1;
	call->attempts.next_candidate = index;
	budget_ask_anew(call);
}

/* The retry budget is asked first, so that no call pauses for a repeat that it will not get. */
bool repeat_pause(struct model_call *call)
{
	struct call_repeat *repeat = call->attempts.repeat;
	const struct request *request = call->request;

	if (!repeat || !repeat->candidate || call->stream.first_content_ns || call_attempts_left(call) <= 0)
		return false;
	repeat->pause_ns = draw_pause_ns(request, repeat->count);
	if (attempt_last_time_left_ns(&call->payload, repeat->candidate->provider) <= repeat->pause_ns ||
		!attempts_take_retry(call))
		return false;
	repeat_rewind(call, repeat->candidate);
	repeat->candidate = NULL;
	repeat->due = true;
	repeat->stays = false;
	repeat->count++;
	timer_arm(request_timers(request), &repeat->timer, request_now_ns(request) + repeat->pause_ns);
	return true;
}

void repeat_note_launch(struct model_call *call, const struct candidate *candidate)
{
	struct call_repeat *repeat = call->attempts.repeat;
	const struct input_failure input = {.deployment = plan_attempt_name(candidate),
		.flags = FAILED_PAUSE | (repeat->stays ? FAILED_TRY_SAME : 0),
		.took_ns = repeat->pause_ns};

	if (repeat->stays)
		repeat_count_stay(call);
	repeat->due = false;
	INPUTS_NOTE(&call->inputs, INPUT_FAILURE, &input);
}
