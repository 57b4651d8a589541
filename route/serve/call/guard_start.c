/* Opens a call's guard, and waits for patterns of the store or of another node, which may not be compiled yet. */
#include "route/serve/call/guard.h"

#include "core/clock.h"
#include "route/serve/call/guard_policy.h"

#define PATTERNS_LOOK_NS (5 * NS_PER_MS)
#define PATTERNS_WAIT_NS (60 * NS_PER_S)

/* The wait holds the request while its timer is armed. */
struct patterns_wait {
	struct timer timer;
	struct call *call;
	uint64_t until_ns;
	const struct patterns *hurried;
	call_step_function *then;
};

static void on_patterns_timer(struct timer *timer)
{
	struct call *call = container_of(timer, struct patterns_wait, timer)->call;
	struct request *request = call->request;

	call_wake(call, CALL_GUARD);
	request_release(request);
}

static enum call_step wait_for_patterns(struct call *call, const struct patterns *unready, call_step_function *then)
{
	struct request *request = call->request;
	struct patterns_wait *wait = call->guard->patterns_wait;

	if (!wait) {
		wait = call->guard->patterns_wait = arena_zalloc(&request->arena, sizeof(*wait));
		if (!wait)
			return call_refuse_memory(call);
		*wait = (struct patterns_wait){
			.call = call, .then = then, .until_ns = request_now_ns(request) + PATTERNS_WAIT_NS};
		timer_init(&wait->timer, on_patterns_timer);
	}
	if (unready->state == PATTERNS_FAILED || request_now_ns(request) >= wait->until_ns)
		return call_refuse(call, api_error_overloaded(SLICE("guardrail_unavailable"),
						 SLICE("The patterns of a guardrail are not compiled. Try again in a "
						       "moment, or tell the gateway's operator.")));
	if (wait->hurried != unready)
		patterns_hurry(unready);
	wait->hurried = unready;
	request_hold(request);
	timer_arm(request_timers(request), &wait->timer, request_now_ns(request) + PATTERNS_LOOK_NS);
	return CALL_WAIT;
}

static enum call_step go_on_when_ready(struct call *call, call_step_function *then)
{
	const struct patterns *unready = guard_find_unready(&call->guard->guard.policy);

	if (unready)
		return wait_for_patterns(call, unready, then);
	call->guard->patterns_wait = NULL;
	return then(call);
}

enum call_step guard_start(struct call *call, guard_walk *walk, call_step_function *then)
{
	struct request *request = call->request;
	struct guard *guard;

	if (!call->shard->guard_tools)
		call->shard->guard_tools = guard_tools_open(request->worker->json);
	call->guard = arena_zalloc(&request->arena, sizeof(*call->guard));
	if (!call->guard || !call->shard->guard_tools)
		return call_refuse_memory(call);
	call->guard->snapshot = request->shard_snapshot;
	call->guard->walk = walk;
	call->guard->endpoint = call->endpoint ? call->endpoint->name : SLICE_NONE;
	guard = &call->guard->guard;
	guard->arena = &request->arena;
	guard->tools = call->shard->guard_tools;
	guard->master_key = request->settings->admin.master_key;
	guard->workspace = request->key->workspace;
	call_init_guard(call, guard, rand_u64(&request->worker->shard->rand));
	return go_on_when_ready(call, then);
}

enum call_step step_guard_resume(struct call *call)
{
	const struct patterns_wait *wait = call->guard->patterns_wait;

	return wait ? go_on_when_ready(call, wait->then) : guard_hook_replied(call);
}
