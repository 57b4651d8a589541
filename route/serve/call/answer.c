/* The ways out of a call that is not served, and the step that sends the response after the receipt. */
#include "route/serve/call/shared.h"

#include "route/serve/request/held.h"

#include <assert.h>

static void prepare_error(struct call *call)
{
	request_explain_error(call->request, &call->error);
	if (call->request->head_sent) {
		call->request->status = call->error.status;
		call->last_bytes = SLICE_NONE;
	} else {
		response_init_error(&call->response, call->request, &call->error);
		if (!call->error.relayed && !call->limits.is_undecided)
			limit_add_headers(call, &call->response.headers);
	}
	if (call->kind->end_with_error)
		call->kind->end_with_error(call);
}

static bool lacks_model(const struct call *call)
{
	return call->request->settings->routing.listable_names.count &&
	       slice_equal(call->error.code, SLICE("model_not_found"));
}

enum call_step step_refuse(struct call *call)
{
	assert(call->outcome == OUTCOME_OPEN && !call->request->head_sent);
	call->outcome = OUTCOME_REFUSED;
	if (lacks_model(call)) /* Not every call can wait for the providers' lists, but its repeat may find them. */
		list_rounds_want(&call->request->worker->services->list_rounds);
	call_cancel(call); /* the body may have been passing upstream */
	prepare_error(call);
	return CALL_RECEIPT;
}

enum call_step step_fail(struct call *call)
{
	call->outcome = OUTCOME_FAILED;
	prepare_error(call);
	return CALL_RECEIPT;
}

/* Nothing more is bought for a client that cannot be answered, and what was bought is on the receipt. */
enum call_step step_abandon(struct call *call)
{
	assert(call->outcome == OUTCOME_OPEN);
	call->outcome = OUTCOME_ABANDONED;
	call_cancel(call);
	return CALL_RECEIPT;
}

static void withhold(struct call *call)
{
	call->outcome = OUTCOME_FAILED;
	call->error = call_error_not_stored(
		call->receipt.stream
			? SLICE("The request's receipt could not be stored, so the stream was not completed.")
			: SLICE("The request's receipt could not be stored, so the response was withheld."));
	prepare_error(call);
}

/*
 * A stream ends in order after an error event too, and its connection stays: its head did not say "close", so the
 * client may have sent its next request by the time that a close would reach it.
 */
enum call_step step_answer(struct call *call)
{
	struct request *request = call->request;

	assert(call->outcome != OUTCOME_OPEN);
	if (call->outcome == OUTCOME_ABANDONED)
		return CALL_NEXT;
	if (call->outcome == OUTCOME_SERVED && call->receipt_lost)
		withhold(call);
	if (!request->head_sent) {
		request_send(request, &call->response);
	} else if (call->last_bytes.size) {
		request_write_lasting(request, call->last_bytes);
		request_end(request);
	} else {
		request_break(request);
	}
	return CALL_NEXT;
}
