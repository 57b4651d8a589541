/* The driver: the only code that moves a call from one step to another. */
#include "route/serve/model/call.h"

#include <assert.h>

static void drive(struct call *call, call_step_function *function)
{
	const struct call_step_row *rows = call->shard->steps;
	enum call_step step = call->step, next;

	call->waiting = false;
	while ((next = function(call)) != CALL_WAIT) {
		assert(next == CALL_NEXT ? step < CALL_SHADOW : rows[step].jumps >> next & 1);
		step = next == CALL_NEXT ? step + 1 : next;
		call->step = step;
		if (step == CALL_DONE)
			return;
		function = rows[step].run;
	}
	assert(rows[step].resume || call->request->offloaded);
	call->waiting = true;
}

static void enter(struct call *call, enum call_step step)
{
	call->step = step;
	drive(call, call->shard->steps[step].run);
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
	drive(call, call->shard->steps[step].resume);
	return true;
}

void call_resume(struct call *call, call_step_function *function)
{
	assert(call->waiting);
	drive(call, function);
}

void call_interrupt(struct call *call, enum call_step way_out)
{
	assert(call->waiting && call_is_open(call) && !call->request->offloaded);
	assert(way_out == CALL_REFUSE || way_out == CALL_ABANDON || way_out == CALL_CUT);
	enter(call, way_out);
}

enum call_step step_wait(struct call *call)
{
	(void)call;
	return CALL_WAIT;
}

enum call_step step_go_on(struct call *call)
{
	(void)call;
	return CALL_NEXT;
}

struct call *call_make(struct request *request, enum api api)
{
	struct call_shard *shard = container_of(request->worker, struct call_shard, worker);
	struct call *call = spares_take(&shard->spare_calls, sizeof(*call));

	request->dialect = dialect_of_api(api);
	if (!call)
		return NULL;
	memset(call, 0, offsetof(struct call, receipt.candidates));
	memset(&call->limits, 0, offsetof(struct call_limits, key));
	limit_request_clear(&call->limits.key);
	limit_request_clear(&call->limits.address);
	limit_request_clear(&call->limits.credential);
	facts_begin(&call->facts);
	list_init(&call->link);
	call->request = request;
	call->shard = shard;
	call->payload.request = request;
	call->payload.json = request->worker->json;
	call->payload.api = api;
	call->attempts.unused = &call->first_attempt;
	request->handler = call;
	return call;
}

void call_free(struct request *request)
{
	struct call *call = request->handler;

	assert(!call->waiting && !timer_armed(&call->stream.keepalive_timer) &&
		!timer_armed(&call->attempts.hedge_timer));
	if (call->attempts.latest)
		attempt_forget_answer(call->attempts.latest);
	list_remove(&call->link);
	body_uncount(call);
	spares_give(&call->shard->spare_calls, call);
	request->handler = NULL;
}
