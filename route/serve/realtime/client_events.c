/* The client's events. Audio and its controls pass at once, and any other event goes through a part. */
#include "route/serve/realtime/session.h"

#include "proto/llm/chat/chat.h"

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

/* The provider might read the other of two members with one name. */
static bool parse(struct client_socket *client, struct json_parser *json, struct slice text)
{
	struct api_error error = api_error_of(400, SLICE("invalid_json"),
		SLICE("An event has to be one JSON object with a 'type', in which no member is repeated."), SLICE_NONE);
	struct json_error json_error;
	int result = json_parse(json, text, &json_error);

	if (!result)
		result = json_find_repeats(json);
	if (!result && chat_member_text(json, 0, SLICE("type")).data)
		return true;
	if (result == -ENOMEM)
		error = api_error_no_memory();
	client_socket_send_error(client, &error, SLICE_NONE);
	return false;
}

static void pass_audio(struct realtime_session *session, const struct json_parser *json, struct slice type)
{
	const struct iovec piece = iovec_of(json_document(json));
	json_ref audio = json_member(json, 0, SLICE("audio"));
	size_t bytes = audio == JSON_NONE ? 0 : json_raw(json, audio).size;

	session->state.buffered_audio_bytes += bytes;
	session->state.context_tokens += (bytes + AUDIO_BASE64_BYTES_PER_TOKEN - 1) / AUDIO_BASE64_BYTES_PER_TOKEN;
	if (slice_equal(type, SLICE("input_audio_buffer.clear")))
		session->state.buffered_audio_bytes = 0;
	provider_socket_send(session, &piece, 1);
}

static void start_part(struct realtime_session *session, const struct json_parser *json, struct slice type)
{
	struct slice event_id = chat_member_text(json, 0, SLICE("event_id"));
	struct part *part =
		part_start(session, slice_equal(type, SLICE("response.create")) ? PART_RESPONSE : PART_EVENT,
			json_document(json), SLICE_NONE);

	if (part && event_id.data)
		part->event_id = arena_copy(&part->arena, event_id);
	session->client_waits_for = part;
}

void session_take_client_event(struct client_socket *client, struct slice text)
{
	struct realtime_session *session = container_of(client, struct realtime_session, client);
	struct json_parser *json = session_request(session)->worker->json;
	struct slice type;

	if (session->end.cancels || !parse(client, json, text))
		return;
	type = chat_member_text(json, 0, SLICE("type"));
	if (holds_no_text(type))
		pass_audio(session, json, type);
	else if (!session->end.code)
		start_part(session, json, type);
	session_advance(session);
}
