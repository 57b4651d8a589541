/* The client's events. Audio and its controls pass at once, and any other event goes through a part. */
#include "route/serve/realtime/session.h"

#include "proto/llm/chat/chat.h"

#include <assert.h>
#include <errno.h>

enum { EVENT_ID_BYTES_MAX = 512 };           /* as at OpenAI */
enum { AUDIO_BASE64_BYTES_PER_TOKEN = 500 }; /* at least: G.711 has 1,067 in the 100 ms of a token */

static struct slice print_event_id(struct slice event_id, struct text *member)
{
	if (!event_id.data)
		return SLICE_NONE;
	text_literal(member, ",\"event_id\":");
	text_json(member, event_id);
	return text_or(member, SLICE_NONE);
}

void session_send_error_body(
	struct realtime_session *session, unsigned status, struct slice body, struct slice event_id)
{
	char memory[2 * EVENT_ID_BYTES_MAX];
	struct text member = text_over(memory, sizeof(memory));

	client_socket_send_error_body(&session->client, status, body, print_event_id(event_id, &member), SLICE_NONE);
}

static bool holds_no_text(struct slice type)
{
	static const struct slice types[] = {SLICE_INIT("input_audio_buffer.append"),
		SLICE_INIT("input_audio_buffer.commit"), SLICE_INIT("input_audio_buffer.clear"),
		SLICE_INIT("output_audio_buffer.clear"), SLICE_INIT("response.cancel"),
		SLICE_INIT("conversation.item.truncate"), SLICE_INIT("conversation.item.retrieve"),
		SLICE_INIT("conversation.item.delete")};

	for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++)
		if (slice_equal(type, types[i]))
			return true;
	return false;
}

/* On any thread. A repeated member is refused, since the provider might read the other of the two. */
static struct client_event read_event(struct json_parser *json, struct slice text)
{
	struct client_event event = {.text = text};
	struct json_error error;
	int result = json_parse(json, text, &error);
	json_ref audio;

	if (!result)
		result = json_find_repeats(json);
	event.lacks_memory = result == -ENOMEM;
	if (result)
		return event;
	audio = json_member(json, 0, SLICE("audio"));
	event.type = chat_member_text(json, 0, SLICE("type"));
	event.id = chat_member_text(json, 0, SLICE("event_id"));
	event.audio_bytes = audio == JSON_NONE ? 0 : json_raw(json, audio).size;
	return event;
}

static void refuse(struct realtime_session *session, const struct client_event *event)
{
	struct api_error error = api_error_of(400, SLICE("invalid_json"),
		SLICE("An event has to be one JSON object with a 'type', in which no member is repeated."), SLICE_NONE);

	if (event->lacks_memory)
		error = api_error_no_memory();
	client_socket_send_error(&session->client, &error, SLICE_NONE);
}

static void pass_audio(struct realtime_session *session, const struct client_event *event)
{
	const struct iovec piece = iovec_of(event->text);
	size_t bytes = event->audio_bytes;

	session->state.buffered_audio_bytes += bytes;
	session->state.context_tokens += (bytes + AUDIO_BASE64_BYTES_PER_TOKEN - 1) / AUDIO_BASE64_BYTES_PER_TOKEN;
	if (slice_equal(event->type, SLICE("input_audio_buffer.clear")))
		session->state.buffered_audio_bytes = 0;
	if (bytes) {
		session->state.has_new_audio = true;
		session_spare(session, false);
	}
	provider_socket_send(session, &piece, 1);
}

static void start_part(struct realtime_session *session, const struct client_event *event)
{
	enum part_kind kind = slice_equal(event->type, SLICE("response.create")) ? PART_RESPONSE : PART_EVENT;
	struct part *part = part_start(session, kind, event->text, SLICE_NONE);

	if (part && event->id.data)
		part->event_id = arena_copy(&part->arena, event->id);
	assert(!session->client_waits_for);
	session->client_waits_for = part;
}

static void take_event(struct realtime_session *session, const struct client_event *event)
{
	if (!event->type.data)
		refuse(session, event);
	else if (holds_no_text(event->type))
		pass_audio(session, event);
	else if (!session->end.code)
		start_part(session, event);
}

/* ---- large events ---- */

static void free_large(struct realtime_session *session)
{
	json_parser_close(session->large.json);
	session->large.json = NULL;
	large_text_free(&session_request(session)->worker->shard->arenas.large, &session->large.copy);
}

static void read_large(struct offload_job *job)
{
	struct large_event *large = container_of(job, struct large_event, job);

	large->event = read_event(large->json, text_slice(&large->copy));
}

static void take_large(struct offload_job *job)
{
	struct realtime_session *session = container_of(job, struct realtime_session, large.job);
	struct request *request = session_request(session);

	if (!session->end.cancels)
		take_event(session, &session->large.event);
	free_large(session);
	session_advance(session);
	request_release(request);
}

/* The text is copied, since the socket may close meanwhile. False: out of memory. */
static bool offload_large(struct realtime_session *session, struct slice text)
{
	struct request *request = session_request(session);
	struct worker *worker = request->worker;
	struct large_event *large = &session->large;

	large->json = json_parser_open_like(worker->json);
	if (!large->json)
		return false;
	if (!large_text_add(&worker->shard->arenas.large, &large->copy, text)) {
		free_large(session);
		return false;
	}
	large->job = (struct offload_job){.run = read_large, .done = take_large};
	request_hold(request);
	offload_start(&worker->services->offload, worker->shard, &large->job);
	return true;
}

void session_take_client_event(struct client_socket *client, struct slice text)
{
	struct realtime_session *session = container_of(client, struct realtime_session, client);

	if (session->end.cancels)
		return;
	if (text.size < OFFLOAD_BYTES || !offload_large(session, text)) {
		const struct client_event event = read_event(session_request(session)->worker->json, text);

		take_event(session, &event);
	}
	session_advance(session);
}
