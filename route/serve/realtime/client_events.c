/* The client's events. Audio and its controls pass at once if they hold no text, and any other goes through a part. */
#include "route/serve/realtime/session.h"

#include "proto/llm/chat/chat.h"

#include <assert.h>
#include <errno.h>

enum { EVENT_ID_BYTES_MAX = 512 };           /* as at OpenAI */
enum { AUDIO_BASE64_BYTES_PER_TOKEN = 500 }; /* at least: G.711 has 1,067 in the 100 ms of a token */
/* The frame of a longer event gets prepared room, with so much to spare for edits and for the frames before it. */
enum { UNPREPARED_BYTES = 2 << 20, ROOM_SPARE_BYTES = 256 << 10 };
enum { PLAIN_BYTES_MAX = 64, PLAIN_DIGITS_MAX = 8 };

void session_send_error_body(
	struct realtime_session *session, unsigned status, struct slice body, struct slice event_id)
{
	LOCAL_TEXT(member, 2 * EVENT_ID_BYTES_MAX);

	if (event_id.data)
		text_append(&member, ",\"event_id\":", QUOTED(event_id));
	client_socket_send_error_body(&session->client, status, body, text_or(&member, SLICE_NONE), SLICE_NONE);
}

/* ---- what an event holds ---- */

static bool is_spelt_with(struct slice text, const char *characters)
{
	if (!text.data || text.size > PLAIN_BYTES_MAX)
		return false;
	for (size_t i = 0; i < text.size; i++)
		if (!text.data[i] || !strchr(characters, text.data[i]))
			return false;
	return true;
}

static bool is_type(struct slice text)
{
	return is_spelt_with(text, "abcdefghijklmnopqrstuvwxyz_.0123456789") && text.size && text.data[0] >= 'a';
}

static bool is_id(struct slice text)
{
	return is_spelt_with(text, "abcdefghijklmnopqrstuvwxyz_-0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ");
}

static bool is_append(const struct json_parser *json)
{
	return slice_equal(chat_member_text(json, 0, SLICE("type")), SLICE("input_audio_buffer.append"));
}

/* Audio is told from text as it is within an item: see route/content/guardrails/walk.c. */
bool realtime_member_is_plain(const struct json_parser *json, json_ref member)
{
	struct slice name = json_key(json, member), string = json_string(json, member);

	if (slice_equal(name, SLICE("type")))
		return true; /* read_event() has seen to it */
	if (slice_equal(name, SLICE("audio")))
		return is_append(json) && string.data && !memchr(string.data, ' ', string.size) &&
		       !memchr(string.data, '@', string.size);
	if (slice_equal(name, SLICE("content_index")) || slice_equal(name, SLICE("audio_end_ms")))
		return json_type(json, member) < JSON_STRING && json_raw(json, member).size <= PLAIN_DIGITS_MAX;
	if (slice_equal(name, SLICE("event_id")) || slice_equal(name, SLICE("item_id")) ||
		slice_equal(name, SLICE("previous_item_id")) || slice_equal(name, SLICE("response_id")))
		return json_type(json, member) == JSON_NULL || is_id(string);
	return false;
}

static bool is_control(struct slice type)
{
	static const char *const types[] = {"input_audio_buffer.append", "input_audio_buffer.commit",
		"input_audio_buffer.clear", "output_audio_buffer.clear", "response.cancel",
		"conversation.item.truncate", "conversation.item.retrieve", "conversation.item.delete", NULL};

	return slice_is_among(type, types);
}

static bool is_bare(const struct json_parser *json, struct slice type)
{
	for (json_ref member = json_first(json, 0); member != JSON_NONE; member = json_next(json, member))
		if (!realtime_member_is_plain(json, member))
			return false;
	return is_control(type);
}

/* On any thread. A repeated member is refused, since the provider might read the other of the two. */
static struct client_event read_event(struct json_parser *json, struct slice text)
{
	struct client_event event = {.text = text};
	int result = json_try_parse(json, text);
	json_ref audio;

	if (!result)
		result = json_find_repeats(json);
	event.lacks_memory = result == -ENOMEM;
	if (result || !is_type(chat_member_text(json, 0, SLICE("type"))))
		return event;
	audio = json_member(json, 0, SLICE("audio"));
	event.type = chat_member_text(json, 0, SLICE("type"));
	event.id = chat_member_text(json, 0, SLICE("event_id"));
	event.audio.added_bytes = audio != JSON_NONE && is_append(json) ? json_raw(json, audio).size : 0;
	event.audio.clears = slice_equal(event.type, SLICE("input_audio_buffer.clear"));
	event.is_bare = is_bare(json, event.type);
	return event;
}

/* ---- where it goes ---- */

static void refuse(struct realtime_session *session, const struct client_event *event)
{
	struct api_error error = api_error_of(400, SLICE("invalid_json"),
		SLICE("An event has to be one JSON object with a valid 'type', in which no member is repeated."),
		SLICE_NONE);

	if (event->lacks_memory)
		error = api_error_no_memory();
	client_socket_send_error(&session->client, &error, SLICE_NONE);
}

void session_count_audio(struct realtime_session *session, struct audio_change change)
{
	size_t bytes = change.added_bytes;

	session->state.buffered_audio_bytes += bytes;
	session->state.context_tokens += (bytes + AUDIO_BASE64_BYTES_PER_TOKEN - 1) / AUDIO_BASE64_BYTES_PER_TOKEN;
	if (change.clears)
		session->state.buffered_audio_bytes = 0;
	if (bytes) {
		session->state.has_new_audio = true;
		session_spare(session, false);
	}
}

static void pass_bare(struct realtime_session *session, const struct client_event *event)
{
	session_count_audio(session, event->audio);
	provider_socket_send(session, event->text);
}

static void start_part(struct realtime_session *session, const struct client_event *event)
{
	enum part_kind kind = slice_equal(event->type, SLICE("response.create")) ? PART_RESPONSE : PART_EVENT;
	struct part *part = part_start(session, kind, event->text, SLICE_NONE);

	if (part)
		part->input_audio = event->audio;
	if (part && event->id.data && event->id.size <= EVENT_ID_BYTES_MAX)
		part->event_id = arena_copy(&part->arena, event->id);
	assert(!session->client_waits_for);
	session->client_waits_for = part;
}

static void take_event(struct realtime_session *session, const struct client_event *event)
{
	if (!event->type.data)
		refuse(session, event);
	else if (event->is_bare)
		pass_bare(session, event);
	else if (!session->end.code)
		start_part(session, event);
}

/* ---- large events ---- */

static void free_large(struct realtime_session *session)
{
	struct request *request = session_request(session);

	json_parser_close(session->large->json);
	session->large->json = NULL;
	large_text_free(&request->worker->shard->arenas.large, &request->held, &session->large->copy);
	large_text_free(&request->worker->shard->arenas.large, &request->held, &session->large->room.frame);
}

/* Most events pass unchanged. For the others, this at least makes the first write to the new memory, which is slow. */
static void fill_room(struct frame_room *room)
{
	websocket_add_head(&room->frame, WEBSOCKET_TEXT, room->event.size, (const uint8_t *)&room->mask);
	websocket_add_masked(&room->frame, room->event, (const uint8_t *)&room->mask, 0);
}

static void read_large(struct offload_job *job)
{
	struct large_event *large = container_of(job, struct large_event, job);

	if (large->room.frame.data)
		fill_room(&large->room);
	large->event = read_event(large->json, text_slice(&large->copy));
}

static void take_large(struct offload_job *job)
{
	struct realtime_session *session = container_of(job, struct large_event, job)->session;
	struct request *request = session_request(session);

	if (!session->end.finished && !session->provider.room.frame.data) {
		session->provider.room = session->large->room;
		session->large->room = (struct frame_room){0};
	}
	if (!session->end.cancels)
		take_event(session, &session->large->event);
	free_large(session);
	session_advance(session);
	request_release(request);
}

/* The text is taken over, since the socket may close meanwhile. False: out of memory. */
static bool offload_large(struct realtime_session *session)
{
	struct request *request = session_request(session);
	struct worker *worker = request->worker;
	struct large_event *large = session->large ? session->large : arena_zalloc(&request->arena, sizeof(*large));

	if (!large)
		return false;
	session->large = large;
	large->session = session;
	large->json = json_parser_open_like(worker->json);
	if (!large->json)
		return false;
	large->copy = client_socket_take_message(&session->client);
	large->room = (struct frame_room){
		.event = text_slice(&large->copy), .mask = (uint32_t)rand_u64(&worker->shard->rand)};
	if (large->copy.size > UNPREPARED_BYTES) /* without it, the frame takes its memory when it is sent */
		(void)large_text_reserve(&worker->shard->arenas.large, &request->held, &large->room.frame,
			large->copy.size + ROOM_SPARE_BYTES);
	large->job = (struct offload_job){.run = read_large, .done = take_large};
	request_hold(request);
	offload_start_for(&worker->services->offload, &worker->pace, request_time_owner(request), &large->job);
	return true;
}

void session_take_client_event(struct client_socket *client, struct slice text)
{
	struct realtime_session *session = container_of(client, struct realtime_session, client);

	if (session->end.cancels)
		return;
	if (text.size < OFFLOAD_BYTES || !offload_large(session)) {
		const struct client_event event = read_event(session_request(session)->worker->json, text);

		take_event(session, &event);
	}
	session_advance(session);
}
