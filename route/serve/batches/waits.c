/* How a call waits for the store, a job or a provider. See call.h. */
#include "route/serve/batches/call.h"

#include <assert.h>

void object_wake(struct object_call *call)
{
	enum call_step step = call->base.step;

	if (!call->pending && (step == CALL_ATTEMPT || step == CALL_SETTLE))
		call_wake(&call->base, step);
}

void object_replied(struct object_call *call)
{
	assert(call->pending > 0);
	call->pending--;
	object_wake(call);
	request_release(call->base.request);
}

static enum call_step await_reply(struct object_call *call, object_step *then)
{
	assert(!call->pending);
	call->then = then;
	call->pending++;
	request_hold(call->base.request);
	return CALL_WAIT;
}

static void on_stored(struct records_work *work)
{
	object_replied(object_call_of_work(work));
}

enum call_step object_store(struct object_call *call, int (*work)(struct records_work *work), object_step *then)
{
	const struct worker *worker = call->base.request->worker;

	call->work = (struct records_work){.shard = worker->shard, .work = work, .done = on_stored};
	records_work_start(worker->services->store, &call->work);
	return await_reply(call, then);
}

enum call_step object_fail_store(struct object_call *call)
{
	return call_fail(&call->base, api_error_overloaded(SLICE("store_failed"),
					      SLICE("The gateway cannot use its store at the moment. Try again.")));
}

static void on_queried(struct object_query *query)
{
	object_replied(container_of(query, struct object_call, query));
}

struct object_query *object_new_query(struct object_call *call)
{
	call->query = (struct object_query){.scope = request_stored_scope(call->base.request), .done = on_queried};
	return &call->query;
}

enum call_step object_await_query(struct object_call *call, bool started, object_step *then)
{
	return started ? await_reply(call, then) : object_fail_memory(call);
}

static void on_told(struct job_message *message)
{
	object_replied(container_of(message, struct object_call, message));
}

enum call_step object_tell_job(struct object_call *call, enum job_event event, const struct ulid *id, object_step *then)
{
	call->message = (struct job_message){
		.event = event, .id = *id, .row = call->row, .moment = call_moment(&call->base), .done = on_told};
	job_tell(call->base.request, &call->message);
	return await_reply(call, then);
}

static void on_transfer(struct transfer *transfer)
{
	object_wake(container_of(transfer, struct object_call, transfer));
}

void object_ask(struct object_call *call, struct transfer_ask ask)
{
	ask.kind = call->kind;
	call->transfer.done = call->transfer.room = on_transfer;
	call->asked_provider = true;
	transfer_start(&call->transfer, &ask);
}
