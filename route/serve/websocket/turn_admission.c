/*
 * A short message may name a long conversation, so a costly turn is admitted before its request is written. It asks in
 * an inner request to the socket's own route, and so meets the key and the limits of its moment.
 */
#include "route/serve/websocket/turn.h"

#include "route/serve/request/max_wait.h"

static struct turn *turn_of(const struct call *call)
{
	return container_of(http_inner_of(call->request->http), struct turn, inner);
}

static enum call_step pass(struct call *call)
{
	if (call->request->admission)
		turn_of(call)->admission = *call->request->admission;
	call->outcome = OUTCOME_SERVED;
	response_init(&call->response, call->request, TURN_ADMITTED, MEDIA_JSON);
	return CALL_ANSWER;
}

/* A turn that generates is a model call, and meets its limits later if it may wait. */
static enum call_step admit(struct call *call)
{
	return turn_of(call)->message.generates && request_max_wait_ms(call->request) ? pass(call)
										      : call_admit(call, pass);
}

/* clang-format off */
static const struct call_step_row steps[CALL_DONE] = {
	[CALL_AUTHENTICATE] = {step_authenticate, NULL,          TO(REFUSE)},
	[CALL_RECEIVE]      = {step_wait,         step_received, TO(REFUSE)},
	[CALL_READ]         = {admit,             NULL,          TO(REFUSE) | TO(ANSWER)},
	[CALL_RECEIPT]      = {step_receipt,      step_go_on,    0},
	[CALL_ANSWER]       = {step_answer,       NULL,          0},
	[CALL_REFUSE]       = {step_refuse,       NULL,          TO(RECEIPT)},
	[CALL_ABANDON]      = {step_abandon,      NULL,          TO(RECEIPT)},
	[CALL_CUT]          = {step_cut,          NULL,          TO(REFUSE)},
};
/* clang-format on */

/* The request of a turn that has passed is counted and logged in its place. */
static void on_done(struct request *request)
{
	const struct call *call = request_handler(request, HANDLER_CALL);

	if (call->outcome != OUTCOME_SERVED)
		call_request_done(request);
}

static void on_freed(struct request *request)
{
	call_fini(request_handler(request, HANDLER_CALL));
}

void turn_admission_begin(struct request *request)
{
	static const struct call_kind kind = {.steps = steps, .work = responses_socket_work};
	static const struct request_events events = {.broken = call_client_left, .done = on_done, .freed = on_freed};
	struct call *call = arena_alloc(&request->arena, sizeof(*call));

	if (!call) {
		request_refuse_memory(request);
		return;
	}
	call_init(call, HANDLER_CALL, &kind, request);
	request->events = &events;
	call_start(call, CALL_AUTHENTICATE);
}

void turn_admit(struct turn *turn, void (*admitted)(struct turn *turn))
{
	struct client_socket *client = &turn->owner->client;
	struct http_head head = client->inner_head;

	head.method = HTTP_GET;
	head.method_name = SLICE("GET");
	turn->admitted = admitted;
	if (http_inner_start(&turn->inner, client->call.request->http, &head, SLICE("")))
		return;
	turn->error = api_error_no_memory();
	turn_end(turn);
}

const struct limit_answer *turn_admission_of(struct http_inner *inner)
{
	const struct turn *turn = container_of(inner, struct turn, inner);

	return turn->admission.admitted ? &turn->admission : NULL;
}
