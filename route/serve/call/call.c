/* The driver: the only code that moves a call from one step to another. */
#include "route/serve/call/shared.h"

#include "route/serve/call/changes.h"
#include "route/serve/call/guard.h"
#include "route/serve/call/revocation.h"

#include <assert.h>

static enum call_step skip_empty_rows(const struct call_step_row *rows, enum call_step step)
{
	while (step < CALL_REFUSE && !rows[step].run)
		step++;
	return step < CALL_REFUSE ? step : CALL_DONE;
}

static void drive(struct call *call, call_step_function *function)
{
	const struct call_step_row *rows = call->kind->steps;
	enum call_step step = call->step, next;

	call->waiting = false;
	while ((next = function(call)) != CALL_WAIT) {
		assert(next == CALL_NEXT ? step < CALL_SHADOW : rows[step].jumps >> next & 1);
		step = next == CALL_NEXT ? step + 1 : next;
		if (__builtin_expect(next == CALL_NEXT && !rows[step].run, false))
			step = skip_empty_rows(rows, step);
		call->step = step;
		if (step == CALL_DONE)
			return;
		function = rows[step].run;
	}
	assert(rows[step].resume || call->request->offloaded || call->limits.admitting);
	call->waiting = true;
}

static void enter(struct call *call, enum call_step step)
{
	call->step = step;
	drive(call, call->kind->steps[step].run);
}

void call_start(struct call *call, enum call_step first)
{
	assert(call->step == CALL_AUTHENTICATE && !call->waiting && first < CALL_DONE);
	enter(call, first);
}

bool call_wake(struct call *call, enum call_step step)
{
	if (call->step != step)
		return false;
	assert(call->waiting); /* no reply comes from inside the step that asked */
	drive(call, call->kind->steps[step].resume);
	return true;
}

static void on_stored(struct stored_content *stored)
{
	struct call *call = request_handler(stored->scope.user, HANDLER_CALL);

	call_wake(call, call->stored_step);
}

stored_done *call_stored_waker(struct call *call)
{
	call->stored_step = call->step;
	return on_stored;
}

void call_resume(struct call *call, call_step_function *function)
{
	assert(call->waiting);
	drive(call, function);
}

void call_interrupt(struct call *call, enum call_step way_out)
{
	struct request *request = call->request;
	const bool held = call->guard && call->guard->hook && guard_stop_hook(call);

	assert(call->waiting && call_is_open(call) && !call->request->offloaded);
	assert(way_out == CALL_REFUSE || way_out == CALL_ABANDON || way_out == CALL_CUT);
	call->limits.is_undecided = call->step == CALL_LIMIT_ADDRESS || call->step == CALL_LIMIT_KEY;
	enter(call, way_out);
	if (held)
		request_release(request);
}

void call_client_left(struct request *request, unsigned status)
{
	struct call *call = request_handler(request, HANDLER_CALL);

	if (call->step <= CALL_SETTLE)
		request->status = status;
	if (call_is_open(call) && !(call->kind->outlives_client && call->kind->outlives_client(call)))
		call_interrupt(call, CALL_ABANDON);
}

void call_end_await(struct call *call, enum call_step next)
{
	call->after_await = next;
	call_wake(call, CALL_AWAIT);
}

enum call_step step_after_await(struct call *call)
{
	return call->after_await;
}

enum call_step step_wait(struct call *)
{
	return CALL_WAIT;
}

enum call_step step_go_on(struct call *)
{
	return CALL_NEXT;
}

void call_init(struct call *call, enum handler_type type, const struct call_kind *kind, struct request *request)
{
	assert(type >= HANDLER_CALL);
	memset(call, 0, offsetof(struct call, receipt.candidates));
	memset(&call->limits, 0, offsetof(struct call_limits, key));
	limit_request_clear(&call->limits.key);
	list_init(&call->link);
	call->kind = kind;
	call->request = request;
	call->shard = call_shard_of(request->worker);
	request_set_handler(request, type, call);
}

void call_fini(struct call *call)
{
	assert(!call->waiting);
	list_remove(&call->link);
	body_uncount(call);
	if (call->counts_as_socket)
		call_uncount_socket(call);
	for (const struct earlier_settings *earlier = call->earlier_settings; earlier; earlier = earlier->next)
		shard_snapshot_give(earlier->snapshot);
	request_set_handler(call->request, HANDLER_NONE, NULL);
}

void call_shard_init(struct call_shard *shard)
{
	pace_init(&shard->worker.pace, shard->worker.shard);
	revocation_init(&shard->revocation);
	list_init(&shard->bodies.calls);
	rand_system(&shard->bodies.by_workspace.seed, sizeof(shard->bodies.by_workspace.seed));
	shard->bodies.by_address.seed = shard->histories.by_workspace.seed = shard->bodies.by_workspace.seed;
	shard->sockets.seed = shard->questions.seed = shard->bodies.by_workspace.seed;
}

void call_shard_fini(struct call_shard *shard)
{
	guard_tools_close(shard->guard_tools);
	for (unsigned i = 0; i < OFFLOAD_LANES; i++)
		guard_tools_close(shard->offload_guard_tools[i]);
	freelist_fini(&shard->worker.spare_requests);
}
