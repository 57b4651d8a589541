/* The frames of the provider's socket. Nothing here calls session_advance(), but for the two events from outside. */
#include "route/serve/realtime/session.h"

#include <assert.h>

enum { WINDOW_BYTES = 64 * 1024 }; /* so much waits for the provider before the client is held */

static struct large_pool *pool_of(const struct realtime_session *session)
{
	return &session_request(session)->worker->shard->arenas.large;
}

static struct holding *holding_of(const struct realtime_session *session)
{
	return &session_request(session)->held;
}

void provider_socket_open(struct realtime_session *session)
{
	struct provider_socket *provider = &session->provider;

	assert(!provider->open && provider->upstream.http.active);
	provider->open = true;
	provider->upload.left = UINT64_MAX;
	provider->upstream.http.upload = &provider->upload;
	provider->reader = (struct websocket_reader){.pool = pool_of(session),
		.holding = holding_of(session),
		.message_bytes_max = session_request(session)->settings->http.max_body_bytes};
}

void provider_socket_drop(struct realtime_session *session)
{
	session->provider.open = false;
	upstream_cancel(&session->provider.upstream);
}

static void drop_for_memory(struct realtime_session *session)
{
	provider_socket_drop(session);
	session_fail(session, api_error_no_memory());
}

void provider_socket_free_room(struct realtime_session *session)
{
	large_text_free(pool_of(session), holding_of(session), &session->provider.room.frame);
}

void provider_socket_free(struct realtime_session *session)
{
	provider_socket_free_room(session);
	websocket_reader_fini(&session->provider.reader);
	large_text_free(pool_of(session), holding_of(session), &session->provider.upload.filling);
	large_text_free(pool_of(session), holding_of(session), &session->provider.upload.sending);
}

/* ---- sending ---- */

/* The frames that wait move into the prepared room, if the next one needs it. True: that frame is in it already. */
static bool take_room(struct realtime_session *session, struct slice payload)
{
	struct text *frames = &session->provider.upload.filling;
	struct frame_room *room = &session->provider.room;
	bool is_framed;

	if (payload.size < OFFLOAD_BYTES || frames->size + WEBSOCKET_HEAD_BYTES + payload.size > room->frame.capacity)
		return false;
	is_framed = !frames->size && payload.data == room->event.data && payload.size == room->event.size;
	if (!is_framed) {
		room->frame.size = 0;
		text_add(&room->frame, text_slice(frames));
	}
	large_text_free(pool_of(session), holding_of(session), frames);
	*frames = room->frame;
	*room = (struct frame_room){0};
	return is_framed;
}

static void send_frame(struct realtime_session *session, enum websocket_opcode opcode, struct slice payload)
{
	struct provider_socket *provider = &session->provider;
	struct text *frames = &provider->upload.filling;
	uint32_t mask = (uint32_t)rand_u64(&session_request(session)->worker->shard->rand);

	if (!provider->open || provider->close_sent)
		return;
	if (take_room(session, payload)) {
		upstream_push(&provider->upstream);
		return;
	}
	if (!large_text_reserve(pool_of(session), holding_of(session), frames, WEBSOCKET_HEAD_BYTES + payload.size)) {
		drop_for_memory(session);
		return;
	}
	websocket_add_head(frames, opcode, payload.size, (const uint8_t *)&mask);
	websocket_add_masked(frames, payload, (const uint8_t *)&mask, 0);
	upstream_push(&provider->upstream);
}

void provider_socket_send(struct realtime_session *session, struct slice payload)
{
	send_frame(session, WEBSOCKET_TEXT, payload);
}

void provider_socket_close(struct realtime_session *session, unsigned code)
{
	char memory[WEBSOCKET_CONTROL_BYTES];

	send_frame(session, WEBSOCKET_CLOSE, websocket_close_payload(code, SLICE_NONE, memory));
	session->provider.close_sent = true;
}

bool provider_socket_is_behind(const struct realtime_session *session)
{
	return session->provider.open && session->provider.upload.filling.size >= WINDOW_BYTES;
}

void provider_socket_sent(struct upstream_call *upstream)
{
	struct realtime_session *session = session_of_upstream(upstream);
	struct http_upload *upload = &session->provider.upload;

	if (!upload->filling.size)
		large_text_free(pool_of(session), holding_of(session), &upload->filling);
	if (!http_call_is_sending(&session->provider.upstream.http))
		large_text_free(pool_of(session), holding_of(session), &upload->sending);
	session_advance(session);
}

/* ---- reading ---- */

/* The client gets the provider's code. Its reason may quote the credential. */
static void take_close(struct realtime_session *session, unsigned code)
{
	if (session->provider.close_sent)
		provider_socket_drop(session);
	provider_socket_close(session, code);
	session_end(session, code, SLICE("The provider closed the session."), true);
}

static void take_event(struct realtime_session *session, const struct websocket_event *event)
{
	if (event->opcode == WEBSOCKET_TEXT)
		session_take_provider_event(session, event->payload);
	else if (event->opcode == WEBSOCKET_CLOSE)
		take_close(session, event->code);
	else if (event->opcode == WEBSOCKET_PING && !provider_socket_is_behind(session))
		send_frame(session, WEBSOCKET_PONG, event->payload);
}

/* A session that ends needs the usage, which lies behind all that a slow client has not taken. */
static bool reads(const struct realtime_session *session)
{
	return session->provider.open && !session->provider.waits_for && !session->provider.large.json &&
	       (!session->client.blocked || session->end.cancels);
}

void provider_socket_read_on(struct realtime_session *session)
{
	struct provider_socket *provider = &session->provider;
	enum websocket_result result = WEBSOCKET_EVENT;
	struct websocket_event event;

	holding_of(session)->is_paid = true; /* A slow client pauses the provider, so it is one message at a time. */
	while (reads(session) && (result = websocket_next(&provider->reader, &event)) == WEBSOCKET_EVENT)
		take_event(session, &event);
	if (result == WEBSOCKET_BAD && event.code == WEBSOCKET_TRY_LATER) {
		drop_for_memory(session);
	} else if (result == WEBSOCKET_BAD) {
		session_lose_provider(session, SLICE("The provider sent a bad frame, or too large a message."));
	}
	if (provider->open && !websocket_keep(&provider->reader))
		drop_for_memory(session);
	holding_of(session)->is_paid = false;
	if (provider->open && provider->upstream.http.paused == reads(session))
		upstream_pause(&provider->upstream, !reads(session));
}

void provider_socket_received(struct upstream_call *upstream, struct slice bytes)
{
	struct realtime_session *session = session_of_upstream(upstream);

	holding_of(session)->is_paid = true;
	if (!websocket_feed(&session->provider.reader, bytes))
		drop_for_memory(session);
	holding_of(session)->is_paid = false;
	session_advance(session);
}
