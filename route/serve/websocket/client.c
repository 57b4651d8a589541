/* See client.h. Pings keep the path open, and let TCP notice a client that has vanished; no pong is waited for. */
#include "route/serve/websocket/client.h"

#include "core/clock.h"
#include "route/serve/request/room.h"

#include <assert.h>

#define LIFE_NS (3600 * NS_PER_S)
#define TICK_WITHOUT_PINGS_NS (15 * NS_PER_S)

/* A browser that offers its key as a subprotocol gives up unless the server chooses one. It is this other one. */
#define SUBPROTOCOL SLICE("realtime")

enum { ERROR_BYTES = 4096 };

static struct pace *pace_of(const struct client_socket *client)
{
	return &client->call.request->worker->pace;
}

/* ---- sending ---- */

static void send_frame(
	struct client_socket *client, enum websocket_opcode opcode, const struct iovec *pieces, unsigned count)
{
	LOCAL_TEXT(head, WEBSOCKET_HEAD_BYTES);
	struct holding *held = &client->call.request->held;
	bool was_paid = held->is_paid;

	if (client->state != SOCKET_OPEN)
		return;
	held->is_paid = true; /* Whatever sends holds back while the socket is blocked, so no share breaks it off. */
	websocket_add_head(&head, opcode, iovec_bytes(pieces, count), NULL);
	client->blocked |= !request_write(client->call.request, text_slice(&head));
	for (unsigned i = 0; i < count; i++)
		client->blocked |=
			!request_write(client->call.request, slice_of(pieces[i].iov_base, pieces[i].iov_len));
	held->is_paid = was_paid;
}

static void send_control(struct client_socket *client, enum websocket_opcode opcode, struct slice payload)
{
	const struct iovec piece = iovec_of(payload);

	send_frame(client, opcode, &piece, 1);
}

void client_socket_send(struct client_socket *client, const struct iovec *pieces, unsigned count)
{
	send_frame(client, WEBSOCKET_TEXT, pieces, count);
}

static void stall_if_blocked(struct client_socket *client)
{
	if (client->state != SOCKET_OPEN || !client->blocked)
		return;
	client->stalled = true;
	http_pause_body(client->call.request->http);
}

void client_socket_reply(struct client_socket *client, const struct iovec *pieces, unsigned count)
{
	client_socket_send(client, pieces, count);
	stall_if_blocked(client);
}

static struct slice print_error_head(const struct client_socket *client, unsigned status, struct text *head)
{
	struct shard *shard = client->call.request->worker->shard;
	const struct ulid id = ulid_make(&shard->rand, shard_wall_ns(shard));
	char id_text[ULID_TEXT_BYTES];

	text_append(head, "{\"type\":\"error\",\"status\":", status);
	if (client->handler->numbers_events) {
		ulid_print(&id, id_text);
		text_append(head, ",\"event_id\":\"event_", slice_of(id_text, sizeof(id_text)), "\"");
	}
	text_char(head, ',');
	return text_slice(head);
}

void client_socket_send_error_body(struct client_socket *client, unsigned status, struct slice body,
	struct slice members, struct slice event_members)
{
	LOCAL_TEXT(head, 128);
	bool is_whole = slice_starts_with(body, SLICE("{\"error\":{")) && slice_ends_with(body, SLICE("}}"));
	struct slice error = is_whole ? slice_of(body.data + 1, body.size - strlen("{}}"))
				      : SLICE("\"error\":{\"message\":\"The call was broken off.\",\"type\":"
					      "\"server_error\",\"param\":null,\"code\":null");
	const struct iovec pieces[] = {iovec_of(print_error_head(client, status, &head)), iovec_of(error),
		iovec_of(members), iovec_of(SLICE("}")), iovec_of(event_members), iovec_of(SLICE("}"))};

	client_socket_reply(client, pieces, countof(pieces));
}

void client_socket_send_error(struct client_socket *client, const struct api_error *error, struct slice event_members)
{
	LOCAL_TEXT(body, ERROR_BYTES);
	struct api_error explained = *error;

	request_explain_error(client->call.request, &explained);
	api_error_print(&explained, SLICE_NONE, &body);
	client_socket_send_error_body(client, explained.status, text_or(&body, SLICE_NONE), SLICE_NONE, event_members);
}

/* ---- the end ---- */

static void ask_turn_end(struct client_socket *client)
{
	shard_at_turn_end(client->call.request->worker->shard, &client->hook);
}

/* The server then waits a moment for the client's end, and drops its Close frame with whatever else still comes. */
void client_socket_close(struct client_socket *client, unsigned code, struct slice reason)
{
	char memory[WEBSOCKET_CONTROL_BYTES];

	if (client->state != SOCKET_OPEN)
		return;
	send_control(client, WEBSOCKET_CLOSE, websocket_close_payload(code, reason, memory));
	client->state = SOCKET_CLOSING;
	request_end(client->call.request);
	ask_turn_end(client);
}

static void report_closed(struct client_socket *client)
{
	assert(client->state != SOCKET_HANDSHAKE);
	if (client->state == SOCKET_CLOSED)
		return;
	client->state = SOCKET_CLOSED;
	turn_hook_withdraw(&client->hook);
	pace_withdraw(pace_of(client), &client->turn);
	timer_disarm(request_timers(client->call.request), &client->tick);
	websocket_reader_fini(&client->reader);
	body_uncount(&client->call);
	client->handler->closed(client);
}

/* ---- reading ---- */

static void close_for_room(struct client_socket *client, const struct api_error *error)
{
	struct api_error explained = *error;

	request_explain_error(client->call.request, &explained);
	client_socket_send_error(client, &explained, SLICE_NONE);
	client_socket_close(client, WEBSOCKET_TRY_LATER, explained.code);
}

static void close_for_frame(struct client_socket *client, const struct websocket_event *event)
{
	LOCAL_TEXT(too_large, 100);

	text_append(&too_large, "A message is larger than the ", (uint64_t)client->reader.message_bytes_max,
		" bytes of http.max_body_bytes.");
	client_socket_close(
		client, event->code, event->code == WEBSOCKET_TOO_LARGE ? text_slice(&too_large) : event->payload);
}

static void count_bytes(struct client_socket *client)
{
	size_t bytes = client->queued_bytes + client->reader.message.size + client->reader.backlog.size;

	if (bytes < client->call.body.counted_bytes)
		body_uncount(&client->call);
	if (!body_hold(&client->call, bytes))
		close_for_room(client, &client->call.error);
}

static void take_event(struct client_socket *client, const struct websocket_event *event)
{
	if (event->opcode == WEBSOCKET_TEXT) {
		client->call.body.arriving_since_ns = 0;
		client->handler->message(client, event->payload);
	} else if (event->opcode == WEBSOCKET_BINARY) {
		client_socket_close(client, WEBSOCKET_UNSUPPORTED_DATA, SLICE("Send JSON in text messages."));
	} else if (event->opcode == WEBSOCKET_CLOSE) {
		client_socket_close(client, event->code, SLICE_NONE);
	} else if (event->opcode == WEBSOCKET_PING) {
		send_control(client, WEBSOCKET_PONG, event->payload);
		stall_if_blocked(client);
	}
}

/* A message has the time of a body. */
static void begin_message(struct call *call)
{
	call->body.arriving_since_ns = request_now_ns(call->request);
	call->request->http->patient = !call->request->settings->http.fixed_body_timeout_ns;
}

static bool reads(const struct client_socket *client)
{
	return client->state == SOCKET_OPEN && !client->held && !client->stalled && !pace_is_postponed(&client->turn);
}

static void on_turn(struct paced_work *turn);

/* False: the socket has been postponed, and receives nothing until its turn. */
static bool has_time(struct client_socket *client)
{
	struct request *request = client->call.request;

	if (!client->reader.input.size || pace_has_time(pace_of(client)))
		return true;
	pace_postpone(pace_of(client), request_time_owner(request), &client->turn, on_turn);
	http_pause_body(request->http);
	return false;
}

/* `fed`: the reader has taken what came. */
static void read_on(struct client_socket *client, bool fed)
{
	const struct api_error no_memory = api_error_no_memory();
	enum websocket_result result = WEBSOCKET_EVENT;
	struct websocket_event event;

	while (fed && reads(client) && has_time(client) &&
		(result = websocket_next(&client->reader, &event)) == WEBSOCKET_EVENT)
		take_event(client, &event);
	if (result == WEBSOCKET_BAD && event.code == WEBSOCKET_TRY_LATER)
		fed = false;
	else if (result == WEBSOCKET_BAD)
		close_for_frame(client, &event);
	if (client->state != SOCKET_OPEN)
		return;
	if (!client->call.body.arriving_since_ns && websocket_is_within_message(&client->reader))
		begin_message(&client->call);
	if (fed && websocket_keep(&client->reader))
		count_bytes(client);
	else
		close_for_room(client, &no_memory);
}

static void on_bytes(struct request *request, struct slice bytes)
{
	struct client_socket *client = request_handler(request, HANDLER_CLIENT_SOCKET);

	if (client->state == SOCKET_OPEN)
		read_on(client, websocket_feed(&client->reader, bytes));
}

static void read_and_resume(struct client_socket *client)
{
	read_on(client, true);
	if (reads(client))
		http_resume_body(client->call.request->http);
}

static void on_turn(struct paced_work *turn)
{
	read_and_resume(container_of(turn, struct client_socket, turn));
}

static void on_turn_end(struct turn_hook *hook)
{
	struct client_socket *client = container_of(hook, struct client_socket, hook);

	if (client->state == SOCKET_CLOSING) {
		report_closed(client);
		return;
	}
	if (client->hears_wind_down)
		client->handler->winding_down(client);
	client->hears_wind_down = false;
	read_and_resume(client);
}

struct text client_socket_take_message(struct client_socket *client)
{
	struct text memory = client->reader.message;

	assert(!websocket_is_within_message(&client->reader));
	client->reader.message = (struct text){0};
	return memory;
}

void client_socket_hold(struct client_socket *client, bool held)
{
	if (client->state != SOCKET_OPEN)
		return;
	client->held = held;
	if (held)
		http_pause_body(client->call.request->http);
	ask_turn_end(client);
}

/* ---- time ---- */

static void arm_tick(struct client_socket *client)
{
	struct request *request = client->call.request;
	uint64_t period_ns = request->settings->http.keepalive_ns;

	timer_arm(request_timers(request), &client->tick,
		request_now_ns(request) + (period_ns ? period_ns : TICK_WITHOUT_PINGS_NS));
}

/* A message that has stalled loses its extra time as a body does. */
static bool gives_way(const struct client_socket *client)
{
	size_t bytes = client->reader.message.size;

	return bytes >= client->ticked_bytes && bytes - client->ticked_bytes < ROOM_PROGRESS_BYTES &&
	       room_is_in_the_way(client->call.request);
}

static void on_tick(struct timer *timer)
{
	struct client_socket *client = container_of(timer, struct client_socket, tick);
	const struct settings *settings = client->call.request->settings;
	uint64_t now_ns = request_now_ns(client->call.request), timeout_ns = settings->http.body_timeout_ns;

	assert(client->state != SOCKET_CLOSED);
	arm_tick(client);
	if (settings->http.keepalive_ns && !client->blocked)
		send_control(client, WEBSOCKET_PING, SLICE_NONE);
	if (!reads(client)) /* the delay is not the client's */
		client->call.body.arriving_since_ns = 0;
	if (client->call.request->http->patient && !gives_way(client))
		timeout_ns += client->reader.message.size * HTTP_PATIENCE_NS_PER_BYTE;
	client->ticked_bytes = client->reader.message.size;
	if (client->call.body.arriving_since_ns && timeout_ns &&
		now_ns - client->call.body.arriving_since_ns > timeout_ns)
		client_socket_close(client, WEBSOCKET_POLICY, SLICE("A message did not arrive in time."));
	if (client->state == SOCKET_OPEN && client->expires_ns && now_ns >= client->expires_ns) {
		client->expires_ns = 0;
		client->handler->expired(client);
	}
}

/* ---- the request ---- */

static void on_drained(struct request *request)
{
	struct client_socket *client = request_handler(request, HANDLER_CLIENT_SOCKET);

	client->blocked = client->stalled = false;
	ask_turn_end(client);
	client->handler->drained(client);
}

static void on_broken(struct request *request, unsigned status)
{
	struct client_socket *client = request_handler(request, HANDLER_CLIENT_SOCKET);

	if (client->state == SOCKET_HANDSHAKE)
		call_client_left(request, status);
	else
		report_closed(client);
}

static void on_done(struct request *request)
{
	const struct client_socket *client = request_handler(request, HANDLER_CLIENT_SOCKET);

	client->handler->done(request);
}

static void on_freed(struct request *request)
{
	struct client_socket *client = request_handler(request, HANDLER_CLIENT_SOCKET);

	assert(client->state == SOCKET_HANDSHAKE || client->state == SOCKET_CLOSED);
	call_fini(&client->call);
}

static const struct request_events events = {
	.body = on_bytes, .drained = on_drained, .broken = on_broken, .done = on_done, .freed = on_freed};

void client_socket_wind_down(struct request *request)
{
	struct client_socket *client =
		request->events == &events ? request_handler(request, HANDLER_CLIENT_SOCKET) : NULL;

	if (client && client->state == SOCKET_OPEN)
		client->handler->winding_down(client);
}

void client_socket_pass_admission(struct request *request)
{
	struct http_inner *inner = http_inner_of(request->http);
	const struct client_socket *client = request_handler(inner->outer->user, HANDLER_CLIENT_SOCKET);
	const struct limit_answer *answer = client->handler->admission ? client->handler->admission(inner) : NULL;
	struct limit_answer *copy = answer ? arena_alloc(&request->arena, sizeof(*copy)) : NULL;

	if (copy) /* without memory, the request counts twice */
		*copy = *answer;
	request->admission = copy;
}

void client_socket_begin(struct client_socket *client, const struct call_kind *kind,
	const struct client_socket_handler *handler, struct request *request)
{
	call_init(&client->call, HANDLER_CLIENT_SOCKET, kind, request);
	client->handler = handler;
	request->events = &events;
	call_start(&client->call, CALL_AUTHENTICATE);
}

void client_socket_received(struct request *request)
{
	call_wake(request_handler(request, HANDLER_CALL), CALL_RECEIVE);
}

/* ---- the handshake ---- */

enum call_step client_socket_accept_head(struct call *call)
{
	const struct http_head *head = &call->request->http->head;
	const char *objection = websocket_objection(head);
	struct api_error error = api_error_of(426, SLICE("upgrade_required"),
		SLICE("A GET request to this path has to open a WebSocket."), SLICE_NONE);

	if (websocket_is_named(head) && !objection)
		return call_count_socket(call);
	if (websocket_is_named(head))
		error = api_error_of(400, SLICE("invalid_handshake"), slice_of_string(objection), SLICE_NONE);
	error.headers = SLICE("Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n");
	return call_refuse(call, error);
}

/* With an Idempotency-Key, every message would get the first one's response. */
static bool is_of_handshake(struct slice name)
{
	return slice_equal_nocase(name, SLICE("idempotency-key")) || slice_equal_nocase(name, SLICE("upgrade")) ||
	       slice_equal_nocase(name, SLICE("content-type")) || slice_equal_nocase(name, SLICE("content-encoding"));
}

static void make_inner_head(struct client_socket *client, enum http_method method, struct http_header *headers)
{
	const struct http_head *outer = &client->call.request->http->head;
	struct http_head *head = &client->inner_head;

	*head = *outer;
	head->method = method;
	head->method_name = method == HTTP_POST ? SLICE("POST") : SLICE("GET");
	head->headers = headers;
	head->header_count = 0;
	for (unsigned i = 0; i < outer->header_count; i++)
		if (!is_of_handshake(outer->headers[i].name))
			headers[head->header_count++] = outer->headers[i];
}

bool client_socket_open(struct client_socket *client, enum http_method inner_method)
{
	struct request *request = client->call.request;
	struct http_request *http = request->http;
	struct http_header *inner_headers =
		arena_alloc(&request->arena, http->head.header_count * sizeof(*inner_headers));
	LOCAL_TEXT(headers, 2 * WEBSOCKET_HEADERS_BYTES);

	assert(client->state == SOCKET_HANDSHAKE);
	if (!inner_headers)
		return false;
	websocket_add_response_headers(&headers, &http->head);
	if (http_find_token(&http->head, SLICE("sec-websocket-protocol"), SUBPROTOCOL, slice_equal).data)
		header_add(&headers, SLICE("Sec-WebSocket-Protocol: "), SUBPROTOCOL);
	header_add(&headers, SLICE("x-request-id: "), request_id(request));
	assert(!headers.full && !request->gone);
	request->status = 101;
	request->head_sent = true;
	http_upgrade(http, text_slice(&headers));
	make_inner_head(client, inner_method, inner_headers);
	client->state = SOCKET_OPEN;
	client->reader = (struct websocket_reader){.pool = &request->worker->shard->arenas.large,
		.holding = &request->held,
		.message_bytes_max = http->body_max_bytes,
		.masked = true};
	client->expires_ns = request_now_ns(request) + LIFE_NS;
	client->hears_wind_down = http_is_winding_down(http);
	turn_hook_init(&client->hook, on_turn_end);
	ask_turn_end(client);
	timer_init(&client->tick, on_tick);
	arm_tick(client);
	return true;
}
