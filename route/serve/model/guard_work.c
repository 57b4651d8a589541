/* Runs a guard's work on the shard, or on the offload thread: see guard.h. */
#include "route/serve/model/guard.h"

enum { COST_FACTOR = 8 };                /* text that is full of numbers costs far more to search than to parse */
enum { SHARD_DECIDED_BYTES_MAX = 4096 }; /* the worst text costs 500 ns per byte */

enum call_step guard_result(struct model_call *call)
{
	const struct guard *guard = &call->guard->guard;

	if (!guard_refuses(guard))
		return CALL_NEXT;
	return call->base.step == CALL_GUARD ? call_refuse(&call->base, guard->refusal)
					     : call_fail(&call->base, guard->refusal);
}

static enum call_step work_with_tools(struct call *base)
{
	struct model_call *call = model_call_of(base);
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

void guard_try_search(struct model_call *call, void (*search)(struct model_call *call))
{
	struct guard *guard = &call->guard->guard;
	struct pii_scanner *scanner = &guard->tools->scanner;

	for (struct found_kind *kind = guard->kinds; kind; kind = kind->next)
		kind->count_before = kind->count;
	scanner->decided_bytes = 0;
	scanner->decided_bytes_max = call->request->offloaded ? 0 : SHARD_DECIDED_BYTES_MAX;
	search(call);
	if (pii_scanner_is_exhausted(scanner)) {
		call->guard->content = SLICE_NONE;
		guard->refusal = (struct api_error){0};
		for (struct found_kind *kind = guard->kinds; kind; kind = kind->next)
			kind->count = kind->count_before;
	}
	scanner->decided_bytes_max = 0;
}

enum call_step guard_run(
	struct model_call *call, size_t bytes, void (*work)(struct model_call *call), call_step_function *then)
{
	call->guard->work = work;
	return call_offload(&call->base, bytes * COST_FACTOR, work_with_tools, then);
}
