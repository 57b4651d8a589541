/* Runs a guard's work on the shard, or on the offload thread: see guard.h. */
#include "route/call/guard.h"

enum { COST_FACTOR = 8 }; /* text that is full of numbers costs far more to search than to parse */

enum call_step guard_result(struct call *call)
{
	const struct guard *guard = &call->guard->guard;

	if (!guard_refuses(guard))
		return CALL_NEXT;
	return call->step == CALL_GUARD ? call_refuse(call, guard->refusal) : call_fail(call, guard->refusal);
}

static enum call_step work_with_tools(struct call *call)
{
	struct guard *guard = &call->guard->guard;
	struct guard_tools *of_shard = guard->tools;

	if (call->request->offloaded)
		guard->tools = guard_tools_open(call->payload.json);
	if (!guard->tools)
		guard_refuse(guard, api_error_no_memory());
	if (!guard_refuses(guard))
		call->guard->work(call);
	if (guard->tools != of_shard)
		guard_tools_close(guard->tools);
	guard->tools = of_shard;
	return guard_result(call);
}

enum call_step guard_run(struct call *call, size_t bytes, void (*work)(struct call *call), call_step_function *then)
{
	call->guard->work = work;
	return call_offload(call, bytes * COST_FACTOR, work_with_tools, then);
}
