/*
 * Where no other candidate is left, a call's remaining attempts go to a deployment that has failed it, each after a
 * pause. A repeat is admitted like any other attempt, so it must fit the budgets and the credential's limits.
 */
#include "route/serve/model/steps.h"

#include "core/clock.h"
#include "route/serve/call/revocation.h"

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

/* Nobody waits for a shadow, and an upload that passed as it came is gone. */
void repeat_note_failure(struct model_call *call, const struct attempt *attempt)
{
	struct call_repeat *repeat = call->attempts.repeat;

	if (call->shadow || call->payload.upload || !failure_may_pass(&attempt->failure) ||
		would_multiply(call, &attempt->failure))
		return;
	if (!repeat) {
		repeat = call->attempts.repeat = arena_zalloc(&call->request->arena, sizeof(*repeat));
		if (!repeat)
			return;
		repeat->call = call;
		timer_init(&repeat->timer, end_pause);
	}
	repeat->candidate = attempt->candidate;
}

static uint64_t draw_pause_ns(const struct request *request, unsigned repeats)
{
	uint64_t least_ns = (request->settings->routing.retry_pause_ms * NS_PER_MS) << MIN(repeats, DOUBLINGS_MAX);

	return least_ns + rand_below(&request->worker->shard->rand, least_ns / JITTER_PARTS + 1);
}

void repeat_rewind(struct model_call *call, const struct candidate *candidate)
{
	unsigned index = (unsigned)(candidate - call->plan.candidates);

	call->plan.candidates[index].last_resort = true; /* the failure may have opened the breaker */
	call->plan.candidate_count = index + 1;
	call->attempts.next_candidate = index;
	call->budget.asked_for = call->budget.widened_for = NULL;
}

/* The retry budget is asked first, so that no call pauses for a repeat that it will not get. */
bool repeat_pause(struct model_call *call)
{
	struct call_repeat *repeat = call->attempts.repeat;
	const struct request *request = call->request;

	if (!repeat || !repeat->candidate || call->stream.first_content_ns || call_attempts_left(call) <= 0)
		return false;
	repeat->pause_ns = draw_pause_ns(request, repeat->count);
	if (attempt_time_left_ns(&call->payload, repeat->candidate->provider) <= repeat->pause_ns ||
		!attempts_take_retry(call))
		return false;
	repeat_rewind(call, repeat->candidate);
	repeat->candidate = NULL;
	repeat->due = true;
	repeat->count++;
	timer_arm(request_timers(request), &repeat->timer, request_now_ns(request) + repeat->pause_ns);
	return true;
}

void repeat_note_launch(struct model_call *call, const struct candidate *candidate)
{
	const struct input_failure input = {.deployment = plan_attempt_name(candidate),
		.flags = FAILED_PAUSE,
		.took_ns = call->attempts.repeat->pause_ns};

	call->attempts.repeat->due = false;
	INPUTS_NOTE(&call->inputs, INPUT_FAILURE, &input);
}
