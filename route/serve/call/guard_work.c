/* Runs a guard's work on the shard, or on the offload thread: see guard.h. */
#include "route/serve/call/guard.h"

enum { COST_FACTOR = 8 };                /* text that is full of numbers costs far more to search than to parse */
enum { SHARD_DECIDED_BYTES_MAX = 4096 }; /* the worst text costs 500 ns per byte */
enum { SHARD_SEARCHED_BYTES_MAX = OFFLOAD_BYTES / COST_FACTOR };
enum { KEPT_TOOLS_BYTES_MAX = 1 << 20 }; /* the offload thread's tools are closed after larger work, which grows them */

enum call_step guard_result(struct call *call)
{
	const struct guard *guard = &call->guard->guard;

	if (!guard_refuses(guard))
		return CALL_NEXT;
	return call->step == CALL_GUARD ? call_refuse(call, guard->refusal) : call_fail(call, guard->refusal);
}

static void work_offloaded(struct call *call)
{
	struct guard *guard = &call->guard->guard;
	struct guard_tools *of_shard = guard->tools;
	struct guard_tools **tools = &call->shard->offload_guard_tools[request_lane(call->request)];

	if (!*tools)
		*tools = guard_tools_open(call_parser(call));
	if (!*tools) {
		guard_refuse(guard, api_error_no_memory());
		return;
	}
	guard->tools = *tools;
	call->guard->work(call);
	guard->tools = of_shard;
	if (call->guard->work_bytes > KEPT_TOOLS_BYTES_MAX) {
		guard_tools_close(*tools);
		*tools = NULL;
	}
}

static enum call_step work_with_tools(struct call *call)
{
	if (!guard_refuses(&call->guard->guard))
		(call->request->offloaded ? work_offloaded : call->guard->work)(call);
	return guard_result(call);
}

static void undo_search(struct call *call, size_t placeholder_count)
{
	struct guard *guard = &call->guard->guard;

	call->guard->content = SLICE_NONE;
	guard->refusal = (struct api_error){0};
	placeholders_truncate(&guard->placeholders, placeholder_count);
	for (struct found_kind *kind = guard->kinds; kind; kind = kind->next) {
		kind->count = kind->count_before;
		kind->last_number = kind->last_number_before;
	}
}

static void try_search(struct call *call)
{
	struct guard *guard = &call->guard->guard;
	struct pii_scanner *scanner = &guard->tools->scanner;
	const size_t placeholder_count = guard->placeholders.count;

	for (struct found_kind *kind = guard->kinds; kind; kind = kind->next) {
		kind->count_before = kind->count;
		kind->last_number_before = kind->last_number;
	}
	guard->searched_bytes = scanner->decided_bytes = 0;
	guard->searched_bytes_max = call->request->offloaded ? 0 : SHARD_SEARCHED_BYTES_MAX;
	scanner->decided_bytes_max = call->request->offloaded ? 0 : SHARD_DECIDED_BYTES_MAX;
	call->guard->search(call);
	if (pii_scanner_is_exhausted(scanner) || guard_is_exhausted(guard))
		undo_search(call, placeholder_count);
	guard->searched_bytes_max = scanner->decided_bytes_max = 0;
}

enum call_step guard_run_cheap(struct call *call, size_t bytes, guard_work *work, call_step_function *then)
{
	call->guard->work = work;
	call->guard->work_bytes = bytes;
	return call_offload(call, bytes, work_with_tools, then);
}

enum call_step guard_run(struct call *call, size_t bytes, guard_work *work, call_step_function *then)
{
	call->guard->work = work;
	call->guard->work_bytes = bytes;
	return call_offload(call, bytes * COST_FACTOR, work_with_tools, then);
}

static enum call_step finish_search(struct call *call)
{
	const struct call_guard *own = call->guard;

	return own->content.data ? own->after_search(call)
				 : guard_run(call, OFFLOAD_BYTES, own->search, own->after_search);
}

enum call_step guard_search(struct call *call, size_t bytes, guard_work *search, call_step_function *then)
{
	bool has_memo = call->step == CALL_GUARD && call->guard->guard.memo.memo;

	call->guard->search = search;
	call->guard->after_search = then;
	return (has_memo ? guard_run_cheap : guard_run)(call, bytes, try_search, finish_search);
}
