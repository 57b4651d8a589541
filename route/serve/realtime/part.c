/* A part as its session sees it: what it may cost, its admission or refusal, and its end. */
#include "route/serve/realtime/session.h"

#include <assert.h>
#include <sys/param.h>

/* In base64: PCM has 24,000 samples of two bytes a second, and G.711 has 8,000 of one. */
enum { PCM_BYTES_PER_S = 64000, NARROW_BYTES_PER_S = 10667 };
enum { INPUT_MS_PER_TOKEN = 100, OUTPUT_MS_PER_TOKEN = 50, TRANSCRIPT_MS_PER_TOKEN = 250 };

static uint64_t duration_ms(uint64_t base64_bytes, bool narrow)
{
	return base64_bytes * 1000 / (narrow ? NARROW_BYTES_PER_S : PCM_BYTES_PER_S);
}

/* ---- what it may use ---- */

static void size_transcription(struct part *part, const struct session_state *state)
{
	enum { SPARE_TIMES = 4, SPARE_TOKENS = 256 };
	uint64_t ms = duration_ms(state->buffered_audio_bytes, state->narrow_input);

	part->model = state->transcriber;
	part->most = (struct usage){.prompt_tokens = SPARE_TIMES * ms / INPUT_MS_PER_TOKEN + SPARE_TOKENS,
		.completion_tokens = SPARE_TIMES * ms / TRANSCRIPT_MS_PER_TOKEN + SPARE_TOKENS,
		.audio_ms = ms + 1000};
	part->usage = (struct usage){.audio_ms = ms, .estimated = true};
	if (part->model && !part->model->price.per_minute_nusd)
		part->usage = (struct usage){.prompt_tokens = ms / INPUT_MS_PER_TOKEN,
			.completion_tokens = ms / TRANSCRIPT_MS_PER_TOKEN,
			.audio.prompt_tokens = (uint32_t)(ms / INPUT_MS_PER_TOKEN),
			.estimated = true};
}

/* A token has at least one byte. */
static void size_response(struct part *part, const struct session_state *state, struct slice event)
{
	uint64_t text_tokens = (state->unreported_text_bytes + event.size) / USAGE_BYTES_PER_TOKEN;

	part->model = part->session->model;
	part->session_limits_output = state->limits_output;
	part->most = realtime_response_most(part->model, state->context_tokens + event.size);
	part->usage = state->context;
	part->usage.prompt_tokens += realtime_response_most(part->model, text_tokens).prompt_tokens;
	part->usage.estimated = true;
}

static void estimate_output(struct part *part)
{
	struct usage *usage = &part->usage;

	usage->audio.completion_tokens =
		(uint32_t)(duration_ms(part->audio_bytes, part->session->state.narrow_output) / OUTPUT_MS_PER_TOKEN);
	usage->completion_tokens = usage->audio.completion_tokens + part->text_bytes / USAGE_BYTES_PER_TOKEN;
}

/* ---- its end ---- */

static void part_free(struct part *part)
{
	struct request *request = session_request(part->session);
	struct arena arena = part->arena;

	assert(part->session->part_count > 0);
	assert(part->session->client_waits_for != part && part->session->provider.waits_for != part);
	list_remove(&part->link);
	part->session->part_count--;
	large_text_free(&request->worker->shard->arenas.large, &request->held, &part->event_memory);
	arena_fini(&arena);
}

bool part_is_running(const struct part *part)
{
	return part->state == PART_ADMITTED || part->state == PART_UNPAID;
}

void part_settle(struct part *part)
{
	enum part_state state = part->state;

	if (part->kind == PART_RESPONSE && part->usage.estimated)
		estimate_output(part);
	part->over = true;
	if (state == PART_ADMITTED) {
		assert(part->call);
		part->state = PART_SETTLING;
		call_wake(part->call, CALL_AWAIT);
	} else if (state == PART_UNPAID) {
		part->session->client.call.charge.cost.incomplete |= part->cut;
		if (part->id.data)
			realtime_charge(&part->session->client.call, part->model, part);
		part_free(part);
	}
}

void part_cancel(struct part *part)
{
	LOCAL_TEXT(event, 2048);

	if (part->kind != PART_RESPONSE || !part->id.data || part->over)
		return;
	text_append(&event, "{\"type\":\"response.cancel\",\"response_id\":", QUOTED(part->id), "}");
	provider_socket_send(part->session, text_slice(&event));
}

/* ---- its inner request ---- */

static struct part *part_of(struct http_inner *inner)
{
	return container_of(inner, struct part, inner);
}

static void release_provider(struct realtime_session *session, const struct part *part, bool passes)
{
	const struct iovec piece = iovec_of(session->provider.held_event);

	if (session->provider.waits_for != part)
		return;
	session->provider.waits_for = NULL;
	if (passes)
		client_socket_send(&session->client, &piece, 1);
}

static void forward(struct part *part)
{
	struct realtime_session *session = part->session;
	size_t text_bytes = part->forward.size - MIN(part->forward.size, part->input_audio.added_bytes);

	assert(part->state == PART_ADMITTED && !part->id.data);
	session->client_waits_for = NULL;
	part->over = part->kind == PART_EVENT || session->end.code;
	if (session->end.code)
		return;
	part->event_id = part->forward_id;
	session_count_audio(session, part->input_audio);
	session->state.context_tokens += text_bytes;
	session->state.unreported_text_bytes += text_bytes;
	if (part->transcriber)
		session->state.asked_transcriber = part->transcriber;
	provider_socket_send(session, part->forward);
}

static void on_head(struct http_inner *inner, unsigned status, struct slice)
{
	struct part *part = part_of(inner);
	struct realtime_session *session = part->session;

	part->status = status;
	if (status != 200)
		return;
	assert(part->call && part->state == PART_ASKING);
	part->state = PART_ADMITTED;
	if (session->client_waits_for == part)
		forward(part);
	if (part->over)
		part_settle(part);
	else
		release_provider(session, part, true);
	session_advance(session);
}

static void on_data(struct http_inner *inner, struct slice bytes)
{
	struct part *part = part_of(inner);

	if (arena_text_reserve(&part->arena, &part->refusal, bytes.size))
		text_add(&part->refusal, bytes);
}

/* Nothing was bought. Only the end of the key or of its money ends the session. */
static void refuse_event(struct part *part, unsigned status)
{
	struct realtime_session *session = part->session;

	session->client_waits_for = NULL;
	session_send_error_body(session, status, text_slice(&part->refusal), part->event_id);
	if (status == 401 || status == 402)
		session_end(session, WEBSOCKET_POLICY, SLICE("refused"), true);
	part_free(part);
}

static void leave_unpaid(struct part *part, unsigned status)
{
	part->state = PART_UNPAID;
	session_refuse(part->session, status, text_slice(&part->refusal));
	release_provider(part->session, part, true);
	if (part->over)
		part_settle(part);
}

static void on_end(struct http_inner *inner, bool whole)
{
	struct part *part = part_of(inner);
	struct realtime_session *session = part->session;
	unsigned status = part->status >= 400 ? part->status : 503;

	if (part->state == PART_ASKING && session->client_waits_for == part) {
		refuse_event(part, status);
	} else if (part->state == PART_ASKING) {
		leave_unpaid(part, status);
	} else {
		if (!whole)
			session_fail(
				session, api_error_overloaded(SLICE("store_not_writable"),
						 SLICE("A receipt could not be stored, so the session was ended.")));
		release_provider(session, part, whole);
		part_free(part);
	}
	session_advance(session);
}

/* Returns the event, padded, for the life of the part. NULL data: out of memory. */
static struct slice keep_event(struct part *part, struct slice event)
{
	struct large_event *large = part->session->large;

	if (!event.data || !large || event.data != large->copy.data)
		return arena_copy_padded(&part->arena, event.data ? event : SLICE(""));
	part->event_memory = large->copy;
	large->copy = (struct text){0};
	return event;
}

static bool start(struct part *part, struct slice event, struct slice id)
{
	struct realtime_session *session = part->session;

	event = keep_event(part, event);
	if (id.data)
		part->id = arena_copy(&part->arena, id);
	if (part->kind == PART_TRANSCRIPTION)
		size_transcription(part, &session->state);
	else
		size_response(part, &session->state, event);
	return event.data && !part->id.data == !id.data && session->part_count < 2 * PARTS_MAX &&
	       http_inner_start(&part->inner, session_request(session)->http, &session->client.inner_head, event);
}

struct part *part_start(struct realtime_session *session, enum part_kind kind, struct slice event, struct slice id)
{
	static const struct http_inner_handler handler = {.on_head = on_head, .on_data = on_data, .on_end = on_end};
	struct arena arena;
	struct part *part;

	arena_init(&arena, &session_request(session)->worker->shard->arenas, REQUEST_ARENA_BYTES_MAX);
	arena.holding = &session_request(session)->held;
	arena.starts_small = true;
	part = arena_alloc(&arena, sizeof(*part));
	if (part) {
		*part = (struct part){.arena = arena, .session = session, .kind = kind, .inner.handler = &handler};
		list_init(&part->link);
		list_append(&session->parts, &part->link);
		session->part_count++;
		if (start(part, event, id))
			return part;
		part_free(part);
	}
	provider_socket_drop(session);
	session_fail(session, api_error_no_memory());
	return NULL;
}

struct part *part_find(const struct realtime_session *session, enum part_kind kind, struct slice id)
{
	list_for_each (part, &session->parts, struct part, link)
		if (part->kind == kind && part_is_running(part) && !part->id.data == !id.data &&
			slice_equal(part->id, id))
			return part;
	return NULL;
}
