/* A kind of call that has no model: see tool_call.h. Copy it to begin another kind. */
#include "route/serve/call/tests/tool_call.h"

static enum call_step price(struct call *call)
{
	return limits_set_price(call, TOOL_MOST_NUSD);
}

static enum call_step start_tool(struct call *call)
{
	tool_call_of(call)->started = tool_call_of(call)->running = true;
	return CALL_WAIT;
}

static void stop_tool(struct call *call)
{
	if (tool_call_of(call)->running)
		call->charge.cost = price_with_fee(TOOL_COST_NUSD, call_fee_ppm(call));
	tool_call_of(call)->running = false;
}

static enum call_step settle(struct call *call)
{
	stop_tool(call);
	call->outcome = OUTCOME_SERVED;
	response_init(&call->response, call->request, 200, MEDIA_JSON);
	limit_add_headers(call, &call->response.headers);
	response_set_body(&call->response, call->request, SLICE(TOOL_RESULT));
	return CALL_NEXT;
}

static const struct call_step_row steps[CALL_DONE] = {
	[CALL_AUTHENTICATE] = {step_authenticate, NULL, TO(REFUSE)},
	[CALL_RECEIVE] = {step_wait, step_received, TO(REFUSE)},
	[CALL_USER] = {step_user, step_user_found, TO(REFUSE)},
	[CALL_CLAIM] = {step_claim, step_claimed, TO(REFUSE) | TO(RECEIPT)},
	[CALL_PRICE] = {price, NULL, TO(REFUSE)},
	[CALL_LIMIT_ADDRESS] = {step_limit_address, step_address_decided, TO(REFUSE)},
	[CALL_LIMIT_KEY] = {step_limit_key, step_key_decided, TO(REFUSE)},
	[CALL_AWAIT] = {start_tool, step_go_on, 0},
	[CALL_SETTLE] = {settle, NULL, 0},
	[CALL_KEEP_REPLAY] = {step_keep_replay, step_go_on, 0},
	[CALL_RECEIPT] = {step_receipt, step_go_on, 0},
	[CALL_ANSWER] = {step_answer, NULL, 0},
	[CALL_REFUSE] = {step_refuse, NULL, TO(RECEIPT)},
	[CALL_FAIL] = {step_fail, NULL, TO(RECEIPT)},
	[CALL_ABANDON] = {step_abandon, NULL, TO(RECEIPT)},
	[CALL_CUT] = {step_cut, NULL, TO(REFUSE) | TO(FAIL)},
};

static enum call_work work(const struct call *call)
{
	return tool_call_of(call)->started ? WORK_UPSTREAM : WORK_NONE;
}

static void fill_receipt(struct call *call)
{
	call->receipt.provider = SLICE("toolbox");
}

static void on_body_piece(struct request *request, struct slice)
{
	struct call *call = request_handler(request, HANDLER_CALL);

	if (call_is_open(call))
		body_count(call, request->http->body.size);
}

static void on_body_end(struct request *request)
{
	call_wake(request_handler(request, HANDLER_CALL), CALL_RECEIVE);
}

static void on_done(struct request *request)
{
	struct log_field fields[REQUEST_LOG_FIELDS_MAX];

	call_done(request_handler(request, HANDLER_CALL), fields, 0);
}

static void on_freed(struct request *request)
{
	call_fini(request_handler(request, HANDLER_CALL));
}

static void on_head(struct request *request)
{
	static const struct call_kind kind = {
		.steps = steps, .work = work, .cancel = stop_tool, .fill_receipt = fill_receipt};
	static const struct request_events events = {
		.body = on_body_piece, .broken = call_client_left, .done = on_done, .freed = on_freed};
	struct tool_call *tool = arena_zalloc(&request->arena, sizeof(*tool));

	if (!tool) {
		request_refuse_memory(request);
		return;
	}
	call_init(&tool->base, HANDLER_CALL, &kind, request);
	request->events = &events;
	call_start(&tool->base, CALL_AUTHENTICATE);
}

const struct route tool_routes[] = {
	{HTTP_POST, SLICE_INIT("/tool"), ACCESS_KEY, SCOPE_ENDPOINTS, .subject = API_ENDPOINT, .begin = on_head,
		.handle = on_body_end},
	{0},
};
