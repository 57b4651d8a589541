/*
 * The provider's events pass as they are. One that begins a part waits for its admission, and one that ends a part
 * waits for its receipt.
 */
#include "route/serve/realtime/session.h"

#include "proto/llm/chat/chat.h"
#include "route/routing/deployments/allowed.h"

#include <sys/param.h>

enum { ID_BYTES_MAX = 256 };

/* ---- usage ---- */

static uint32_t count_of(const struct json_parser *json, json_ref object, struct slice name, uint64_t most)
{
	json_ref value = json_member(json, object, name);
	int64_t count;

	if (value == JSON_NONE || !json_integer(json, value, &count) || count < 0)
		return 0;
	return (uint32_t)MIN((uint64_t)count, most);
}

/* `rest` has the tokens that no medium has claimed, so parts never add up to more than their whole. */
static struct usage_medium read_medium(
	const struct json_parser *json, json_ref usage, struct slice name, struct usage_medium *rest)
{
	json_ref input = json_member(json, usage, SLICE("input_token_details"));
	struct usage_medium medium = {.prompt_tokens = count_of(json, input, name, rest->prompt_tokens),
		.completion_tokens = count_of(
			json, json_member(json, usage, SLICE("output_token_details")), name, rest->completion_tokens)};

	medium.cached_tokens = count_of(json, json_member(json, input, SLICE("cached_tokens_details")), name,
		MIN(rest->cached_tokens, medium.prompt_tokens));
	rest->prompt_tokens -= medium.prompt_tokens;
	rest->cached_tokens -= medium.cached_tokens;
	rest->completion_tokens -= medium.completion_tokens;
	return medium;
}

/* Leaves the estimate if the event has no usage. */
static void read_usage(const struct json_parser *json, json_ref value, struct usage *usage)
{
	enum { SECONDS_MAX = 86400 };
	json_ref time = json_member(json, value, SLICE("seconds"));
	struct usage_medium rest;
	double seconds;

	if (time != JSON_NONE && json_number(json, time, &seconds) && seconds >= 0 && seconds <= SECONDS_MAX)
		*usage = (struct usage){.audio_ms = (uint64_t)(seconds * 1000 + 0.5), .present = true};
	if (!json_is(json, json_member(json, value, SLICE("input_tokens")), JSON_INTEGER))
		return;
	rest.prompt_tokens = count_of(json, value, SLICE("input_tokens"), INT32_MAX);
	rest.completion_tokens = count_of(json, value, SLICE("output_tokens"), INT32_MAX);
	rest.cached_tokens = count_of(json, json_member(json, value, SLICE("input_token_details")),
		SLICE("cached_tokens"), rest.prompt_tokens);
	*usage = (struct usage){.prompt_tokens = rest.prompt_tokens,
		.completion_tokens = rest.completion_tokens,
		.cached_tokens = rest.cached_tokens,
		.reasoning_tokens = count_of(json, json_member(json, value, SLICE("output_token_details")),
			SLICE("reasoning_tokens"), rest.completion_tokens),
		.present = true};
	usage->audio = read_medium(json, value, SLICE("audio_tokens"), &rest);
	usage->image = read_medium(json, value, SLICE("image_tokens"), &rest);
}

/* ---- responses and transcriptions: each of these returns the part that the event waits for, or NULL ---- */

static struct slice id_of(const struct json_parser *json, json_ref object, struct slice name)
{
	struct slice id = chat_member_text(json, object, name);

	return id.data ? api_error_excerpt(id, ID_BYTES_MAX) : SLICE("");
}

static struct part *take_created(struct realtime_session *session, const struct json_parser *json)
{
	struct slice id = id_of(json, json_member(json, 0, SLICE("response")), SLICE("id"));
	struct part *asked = part_find(session, PART_RESPONSE, SLICE_NONE), *part = asked;

	session->state.has_new_audio = false;
	if (asked)
		asked->id = arena_copy(&asked->arena, id);
	if (!asked || !asked->id.data)
		part = part_start(session, PART_RESPONSE, SLICE_NONE, id);
	if (part && session->end.cancels)
		part_cancel(part);
	return part == asked ? NULL : part;
}

/* A part that has not begun is started now, and settled as soon as it is admitted. */
static struct part *take_end(
	struct realtime_session *session, enum part_kind kind, struct slice id, const struct usage *usage)
{
	struct part *part = part_find(session, kind, id);

	if (!part)
		part = part_start(session, kind, SLICE_NONE, id);
	if (part && usage->present)
		part->usage = *usage;
	return part;
}

static void note_context(struct session_state *state, const struct usage *usage)
{
	uint64_t tokens = usage->prompt_tokens + usage->completion_tokens;

	state->context_tokens = MAX(state->context_tokens + usage->completion_tokens, tokens);
	state->context = (struct usage){.prompt_tokens = tokens,
		.audio.prompt_tokens = usage->audio.prompt_tokens + usage->audio.completion_tokens};
	state->unreported_text_bytes = 0;
}

static struct part *end_part(struct part *part)
{
	bool waits = part && part->state != PART_UNPAID;

	if (part)
		part_settle(part);
	return waits ? part : NULL;
}

static struct part *take_done(struct realtime_session *session, const struct json_parser *json)
{
	json_ref response = json_member(json, 0, SLICE("response"));
	struct usage usage = {0};
	struct part *part;

	read_usage(json, json_member(json, response, SLICE("usage")), &usage);
	part = take_end(session, PART_RESPONSE, id_of(json, response, SLICE("id")), &usage);
	if (part)
		part->finish_reason =
			arena_copy(&part->arena, api_error_excerpt(id_of(json, response, SLICE("status")), 32));
	if (usage.present)
		note_context(&session->state, &usage);
	return end_part(part);
}

static struct part *take_delta(struct realtime_session *session, const struct json_parser *json)
{
	struct part *part = part_find(session, PART_RESPONSE, id_of(json, 0, SLICE("response_id")));
	json_ref delta = json_member(json, 0, SLICE("delta"));
	bool is_audio = slice_ends_with(chat_member_text(json, 0, SLICE("type")), SLICE("audio.delta"));

	if (!part || delta == JSON_NONE)
		return NULL;
	*(is_audio ? &part->audio_bytes : &part->text_bytes) += json_raw(json, delta).size;
	if (!part->first_delta_ns)
		part->first_delta_ns = request_now_ns(session_request(session));
	return NULL;
}

static struct part *take_committed(struct realtime_session *session, const struct json_parser *json)
{
	struct part *part = session->state.transcribes ? part_start(session, PART_TRANSCRIPTION, SLICE_NONE,
								 id_of(json, 0, SLICE("item_id")))
						       : NULL;

	session->state.buffered_audio_bytes = 0;
	return part;
}

static struct part *take_transcript(struct realtime_session *session, const struct json_parser *json)
{
	struct usage usage = {0};

	read_usage(json, json_member(json, 0, SLICE("usage")), &usage);
	return end_part(take_end(session, PART_TRANSCRIPTION, id_of(json, 0, SLICE("item_id")), &usage));
}

static struct part *take_no_transcript(struct realtime_session *session, const struct json_parser *json)
{
	struct part *part = part_find(session, PART_TRANSCRIPTION, id_of(json, 0, SLICE("item_id")));

	if (part)
		part->id = SLICE_NONE; /* nothing was bought */
	return end_part(part);
}

/* The provider refuses a `response.create`, for instance while another response runs. */
static struct part *take_error(struct realtime_session *session, const struct json_parser *json)
{
	struct slice event_id = chat_member_text(json, json_member(json, 0, SLICE("error")), SLICE("event_id"));

	if (!event_id.data)
		return NULL;
	list_for_each (part, &session->parts, struct part, link)
		if (part_is_running(part) && !part->id.data && slice_equal(part->event_id, event_id))
			return end_part(part);
	return NULL;
}

/* ---- the session ---- */

static const struct model_settings *find_transcriber(const struct realtime_session *session, struct slice name)
{
	const struct request *request = session_request(session);
	const struct model_settings *asked = session->state.asked_transcriber, *models = request->settings->models;

	if (asked && slice_equal(realtime_upstream_name(session, asked), name))
		return asked;
	for (unsigned i = 0; name.size && i < request->settings->model_count; i++)
		if (slice_equal(realtime_upstream_name(session, &models[i]), name) &&
			key_allows_model(request->snapshot->model_index, request->key, &models[i]))
			return &models[i];
	return NULL;
}

static bool is_narrow(const struct json_parser *json, json_ref direction)
{
	struct slice type = chat_member_text(json, json_member(json, direction, SLICE("format")), SLICE("type"));

	return slice_equal(type, SLICE("audio/pcmu")) || slice_equal(type, SLICE("audio/pcma"));
}

/* The provider's word counts, since it may have refused what the client asked for. */
static struct part *take_session(struct realtime_session *session, const struct json_parser *json)
{
	json_ref object = json_member(json, 0, SLICE("session")), audio = json_member(json, object, SLICE("audio"));
	json_ref transcription = realtime_transcription(json, object);
	struct session_state *state = &session->state;

	state->narrow_input = is_narrow(json, json_member(json, audio, SLICE("input")));
	state->narrow_output = is_narrow(json, json_member(json, audio, SLICE("output")));
	state->limits_output = realtime_limits_output(json, object);
	state->transcribes = transcription != JSON_NONE;
	if (state->transcribes)
		state->transcriber = find_transcriber(session, chat_member_text(json, transcription, SLICE("model")));
	return NULL;
}

static const struct {
	struct slice type;
	struct part *(*take)(struct realtime_session *session, const struct json_parser *json);
} readers[] = {
	{SLICE_INIT("response.output_audio.delta"), take_delta},
	{SLICE_INIT("response.output_audio_transcript.delta"), take_delta},
	{SLICE_INIT("response.output_text.delta"), take_delta},
	{SLICE_INIT("response.function_call_arguments.delta"), take_delta},
	{SLICE_INIT("response.created"), take_created},
	{SLICE_INIT("response.done"), take_done},
	{SLICE_INIT("input_audio_buffer.committed"), take_committed},
	{SLICE_INIT("conversation.item.input_audio_transcription.completed"), take_transcript},
	{SLICE_INIT("conversation.item.input_audio_transcription.failed"), take_no_transcript},
	{SLICE_INIT("session.created"), take_session},
	{SLICE_INIT("session.updated"), take_session},
	{SLICE_INIT("error"), take_error},
};

/* OpenAI accepts the handshake with a wrong key, and then quotes a part of it. */
static bool concerns_credential(const struct realtime_session *session, const struct json_parser *json)
{
	const struct credential_settings *credential = session->provider.candidate->credential;
	json_ref error = json_member(json, 0, SLICE("error"));

	if (error == JSON_NONE)
		return false;
	return slice_equal(chat_member_text(json, error, SLICE("code")), SLICE("invalid_api_key")) ||
	       (credential && credential->api_key && credential->api_key[0] &&
		       slice_contains(json_raw(json, error), slice_of_string(credential->api_key)));
}

void session_lose_provider(struct realtime_session *session, struct slice message)
{
	provider_socket_drop(session);
	session_fail(session, api_error_of(502, SLICE("upstream_error"), message, SLICE_NONE));
}

static void take_event(struct realtime_session *session, const struct json_parser *json, struct slice text, int parsed)
{
	const struct iovec piece = iovec_of(text);
	struct part *waits_for = NULL;
	struct slice type;

	if (parsed < 0) { /* it may have held a usage */
		session_lose_provider(session, SLICE("The provider sent an event that the gateway cannot read."));
		return;
	}
	if (concerns_credential(session, json)) {
		session_lose_provider(
			session, SLICE("The provider rejected the gateway's credential. Tell the gateway's operator."));
		return;
	}
	type = chat_member_text(json, 0, SLICE("type"));
	for (size_t i = 0; i < countof(readers); i++) {
		if (slice_equal(type, readers[i].type)) {
			waits_for = readers[i].take(session, json);
			break;
		}
	}
	session->provider.waits_for = waits_for;
	session->provider.held_event = text;
	if (!waits_for && !(session->end.cancels && session->client.blocked)) /* nothing holds the provider back then */
		client_socket_send(&session->client, &piece, 1);
}

/* ---- parsing ---- */

static void parse_large(struct offload_job *job)
{
	struct large_provider_event *large = container_of(job, struct large_provider_event, job);

	large->result = json_try_parse(large->json, large->text);
}

/* The session does not finish while the event is away. */
static void take_large(struct offload_job *job)
{
	struct realtime_session *session = container_of(job, struct realtime_session, provider.large.job);
	struct large_provider_event *large = &session->provider.large;

	take_event(session, large->json, large->text, large->result);
	json_parser_close(large->json);
	large->json = NULL;
	session_advance(session);
}

void session_take_provider_event(struct realtime_session *session, struct slice text)
{
	struct request *request = session_request(session);
	struct worker *worker = request->worker;
	struct json_parser *own = text.size >= OFFLOAD_BYTES ? json_parser_open_like(worker->json) : NULL;
	struct large_provider_event *large = &session->provider.large;

	if (!own) {
		take_event(session, worker->json, text, json_try_parse(worker->json, text));
		return;
	}
	*large = (struct large_provider_event){{.run = parse_large, .done = take_large}, .json = own, .text = text};
	offload_start_for(&worker->services->offload, &worker->pace, request_time_owner(request), &large->job);
}
