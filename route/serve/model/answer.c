/* The steps that decide a call's outcome and make its answer ready, and the one that sends it behind the receipt. */
#include "route/serve/model/guard.h"
#include "route/serve/model/internal.h"
#include "route/serve/model/unfinished.h"

#include <assert.h>

/* It was charged when its summary was written into it. */
static bool prepare_whole(struct call *call, const struct attempt *attempt)
{
	struct response *response = &call->response;

	response_init(response, call->request, 200, attempt->answer.media_type);
	headers_add(call, &response->headers);
	headers_add_cost(call, &response->headers);
	response->body = attempt->pieces;
	response->body_count = attempt->answer.piece_count;
	return !response->headers.full;
}

static bool prepare_stream_end(struct call *call, struct attempt *attempt)
{
	enum { SUMMARY_BYTES = 1024 };
	struct text end =
		arena_text(&call->request->arena, SUMMARY_BYTES + attempt->model_json.size + attempt->answer.last.size);

	bill_charge(call, attempt);
	if (call->payload.stream) {
		text_literal(&end, ": x-llm-gateway ");
		bill_print_summary(call, attempt, &end);
		text_literal(&end, "\n\n");
	}
	text_add(&end, attempt->answer.last);
	call->last_bytes = text_slice(&end);
	return !end.full;
}

enum call_step step_settle(struct call *call)
{
	struct attempt *attempt = call->attempts.latest;
	bool ready;

	assert(attempt->state == ATTEMPT_SERVED && !call->attempts.rival);
	call->outcome = OUTCOME_SERVED;
	ready = call->request->head_sent ? prepare_stream_end(call, attempt) : prepare_whole(call, attempt);
	return ready ? CALL_NEXT : call_fail(call, failure_error(&(struct failure){.kind = FAILURE_NO_MEMORY}));
}

/* Once the head is out, a stream ends with an error event, and sound is broken off. */
static void prepare_error(struct call *call)
{
	struct request *request = call->request;

	client_stream_stop_keepalive(call); /* which would begin another answer while the receipt is under way */
	if (!request->head_sent) {
		response_init_error(&call->response, request, &call->error);
		headers_add(call, &call->response.headers);
		return;
	}
	request->status = call->error.status;
	call->last_bytes =
		call->payload.stream ? events_error(&call->payload, call->attempts.latest, call->error) : SLICE_NONE;
	if (guard_watches_answer(call))
		call->last_bytes = guard_pass_error(call, call->last_bytes);
}

/* It asks for one request, and for neither tokens nor money. */
static enum call_step count_refusal(struct call *call)
{
	struct call_limits *limits = &call->limits;

	limits->only_counted = true;
	limits->prompt_tokens = limits->output_tokens = 0;
	limits->output_guessed = false;
	call->plan.candidate_count = 0;
	limit_request_init(&limits->key, call->request->worker->limits, call_key_subject(call), 0);
	limits->key.ask = (struct limit_ask){0};
	return CALL_LIMIT_ADDRESS;
}

static bool refusal_counts(const struct call *call)
{
	if (call->limits.asked || call->shadow)
		return false;
	return guard_counts_refusal(call) ||
	       (call->payload.body.size > BODY_UNCOUNTED_BYTES && call->error.status < 500);
}

enum call_step step_refuse(struct call *call)
{
	assert(call->outcome == OUTCOME_OPEN && !call->request->head_sent);
	if (refusal_counts(call))
		return count_refusal(call);
	call->outcome = OUTCOME_REFUSED;
	attempts_cancel(call); /* of a form that was passing */
	prepare_error(call);
	return CALL_RECEIPT;
}

enum call_step step_fail(struct call *call)
{
	assert(!call->attempts.latest || !attempt_is_running(call->attempts.latest));
	call->outcome = OUTCOME_FAILED;
	if (call->guard)
		guard_screen_error(call);
	prepare_error(call);
	return CALL_RECEIPT;
}

/* Nothing more is bought for a client that cannot be answered, and what was bought is on the receipt. */
enum call_step step_abandon(struct call *call)
{
	assert(call->outcome == OUTCOME_OPEN);
	if (unfinished_await_usage(call))
		return CALL_AWAIT;
	call->outcome = OUTCOME_ABANDONED;
	attempts_cancel(call);
	return CALL_RECEIPT;
}

static void withhold(struct call *call)
{
	call->outcome = OUTCOME_FAILED;
	call->error = call_error_not_stored(
		call, call->payload.stream
			      ? SLICE("The answer's receipt could not be stored, so the stream was not completed.")
			      : SLICE("The answer's receipt could not be stored, so the answer was withheld."));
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
	client_stream_stop_keepalive(call);
	if (call->body.usage_wait)
		unfinished_end(call);
	if (call->outcome == OUTCOME_ABANDONED)
		return CALL_NEXT;
	if (call->outcome == OUTCOME_SERVED && call->receipt_lost)
		withhold(call);
	if (!request->head_sent) {
		request_send(request, &call->response);
	} else if (call->last_bytes.size) {
		request_write(request, call->last_bytes);
		request_end(request);
	} else {
		request_break(request);
	}
	return CALL_NEXT;
}
