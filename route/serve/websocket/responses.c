/* The socket of GET /v1/responses: its call, which turn runs when, and its end. The turns have the receipts. */
#include "route/serve/websocket/responses.h"

#include "route/serve/request/page_events.h"
#include "route/serve/websocket/turn.h"

#include <assert.h>

static struct responses_socket *owner_of(struct client_socket *client)
{
	return container_of(client, struct responses_socket, client);
}

/* ---- turns ---- */

static bool takes_more(const struct responses_socket *owner)
{
	return !owner->close_code && !owner->reading && owner->turn_count < TURNS_MAX &&
	       owner->client.queued_bytes < owner->client.reader.message_bytes_max;
}

void responses_socket_advance(struct responses_socket *owner)
{
	struct client_socket *client = &owner->client;

	if (client->state != SOCKET_OPEN)
		return;
	list_for_each_safe (turn, &owner->turns, struct turn, link)
		if (!turn->started && !turn->lane->busy && owner->running_count < TURNS_RUNNING_MAX)
			turn_start(turn);
	client_socket_hold(client, !takes_more(owner));
	if (!owner->close_code || owner->turn_count)
		return;
	if (owner->because)
		client_socket_send_error(client, owner->because, SLICE_NONE);
	client_socket_close(client, owner->close_code, owner->because ? owner->because->code : SLICE("restarting"));
}

static void close_after_turns(struct responses_socket *owner, unsigned code, const struct api_error *because)
{
	owner->close_code = code;
	owner->because = because;
	responses_socket_advance(owner);
}

/* ---- the socket ---- */

static void on_message(struct client_socket *client, struct slice text)
{
	turn_receive(owner_of(client), text);
	responses_socket_advance(owner_of(client));
}

static void on_drained(struct client_socket *client)
{
	struct list *turns = &owner_of(client)->turns;

	list_for_each (turn, turns, struct turn, link)
		http_inner_pause(&turn->inner, false);
}

static void on_winding_down(struct client_socket *client)
{
	if (!owner_of(client)->close_code)
		close_after_turns(owner_of(client), WEBSOCKET_GOING_AWAY, NULL);
}

static void on_expired(struct client_socket *client)
{
	static const struct api_error error = {.status = 400,
		.code = SLICE_INIT("websocket_connection_limit_reached"),
		.message = SLICE_INIT("A WebSocket may stay open for 60 minutes. Open a new one.")};

	if (!owner_of(client)->close_code)
		close_after_turns(owner_of(client), WEBSOCKET_NORMAL, &error);
}

/* A turn that is on the offload thread ends when it is back. */
static void on_closed(struct client_socket *client)
{
	struct responses_socket *owner = owner_of(client);

	list_for_each_safe (turn, &owner->turns, struct turn, link) {
		if (turn->started)
			http_inner_cancel(&turn->inner);
		else
			turn_end(turn);
	}
	for (struct lane *lane = &owner->lanes; lane; lane = lane->next) {
		turn_inherit_history(owner, &lane->history);
		lane_history_drop(owner, &lane->history);
	}
	call_wake(&client->call, CALL_AWAIT);
}

static void on_done(struct request *request)
{
	if (client_socket_of(request_handler(request, HANDLER_CLIENT_SOCKET))->state == SOCKET_HANDSHAKE)
		call_request_done(request);
	else
		page_done(request);
}

/* ---- its call ---- */

static enum call_step open_socket(struct call *call)
{
	return client_socket_open(client_socket_of(call), HTTP_POST) ? CALL_NEXT : call_refuse_memory(call);
}

static enum call_step end_call(struct call *call)
{
	assert(client_socket_of(call)->state == SOCKET_CLOSED);
	return CALL_DONE;
}

/* The turns that run are cut by themselves, and each tells the client so. */
static enum call_step cut(struct call *call)
{
	struct client_socket *client = client_socket_of(call);

	if (client->state == SOCKET_HANDSHAKE)
		return step_cut(call);
	close_after_turns(owner_of(client), WEBSOCKET_POLICY, &call->error);
	return CALL_AWAIT;
}

/* clang-format off */
static const struct call_step_row steps[CALL_DONE] = {
	[CALL_AUTHENTICATE] = {step_authenticate, NULL,          TO(REFUSE)},
	[CALL_RECEIVE]      = {step_wait,         step_received, TO(REFUSE)},
	[CALL_ATTEMPT]      = {open_socket,       NULL,          TO(REFUSE)},
	[CALL_AWAIT]        = {step_wait,         end_call,      TO(DONE)},
	[CALL_RECEIPT]      = {step_receipt,      step_go_on,    0},
	[CALL_ANSWER]       = {step_answer,       NULL,          0},
	[CALL_REFUSE]       = {step_refuse,       NULL,          TO(RECEIPT)},
	[CALL_ABANDON]      = {step_abandon,      NULL,          TO(RECEIPT)},
	[CALL_CUT]          = {cut,               NULL,          TO(REFUSE) | TO(AWAIT)},
};
/* clang-format on */

enum call_work responses_socket_work(const struct call *)
{
	return WORK_NONE;
}

static bool can_be_cut(const struct call *call)
{
	return owner_of(client_socket_of(call))->close_code != WEBSOCKET_POLICY;
}

static void begin_socket(struct request *request)
{
	static const struct call_kind kind = {.steps = steps,
		.work = responses_socket_work,
		.can_be_cut = can_be_cut,
		.accept_head = client_socket_accept_head};
	static const struct client_socket_handler handler = {.message = on_message,
		.drained = on_drained,
		.winding_down = on_winding_down,
		.expired = on_expired,
		.closed = on_closed,
		.admission = turn_admission_of,
		.done = on_done};
	struct responses_socket *owner = arena_zalloc(&request->arena, sizeof(*owner));

	if (!owner) {
		request_refuse_memory(request);
		return;
	}
	list_init(&owner->turns);
	client_socket_begin(&owner->client, &kind, &handler, request);
}

static void on_head(struct request *request)
{
	if (http_inner_of(request->http))
		turn_admission_begin(request);
	else
		begin_socket(request);
}

static const struct route routes[] = {
	{HTTP_GET, SLICE_INIT("/v1/responses"), ACCESS_KEY, SCOPE_RESPONSES, .subject = API_RESPONSES, .begin = on_head,
		.handle = client_socket_received},
	{0},
};

const struct route *const responses_socket_routes[] = {routes, NULL};
