/*
 * Fuzzes the events of a realtime session in both directions. A client's event is either refused or passed on, once,
 * and then names only what its key may use. A provider's event reaches the client unchanged, or ends the session. A
 * reported usage has no part that is larger than its whole, and every part of the session ends.
 *
 * An input: a byte of choices, then an event on each line. A line that begins with "<" is the provider's.
 */
#include "fuzz/fixture.h"
#include "proto/llm/chat/chat.h"
#include "route/serve/call/guard.h"
#include "route/serve/call/interim.h"
#include "route/serve/call/user.h"
#include "route/serve/realtime/session.h"

enum { CHOICE_KEY = 3, CHOICE_NO_MONEY = 4 };
enum { KEY_FREE, KEY_BUDGET, KEY_MASKED, KEY_LISTED };

#define CREDENTIAL "sk-of-the-provider"
#define ADDRESS "ann@example.org"

const char fixture_yaml[] =
	"providers:\n"
	"- { name: a, kind: openai, base_url: 'http://127.0.0.1:1/v1', credentials: [{ api_key: " CREDENTIAL " }] }\n"
	"- { name: b, kind: openai, base_url: 'http://127.0.0.1:1/v1', credentials: [{ api_key: k }] }\n"
	"models:\n"
	"- { id: voice, provider: a, upstream_model: up-voice, price: { input: 1, output: 2 } }\n"
	"- { id: ears, provider: a, upstream_model: up-ears, price: { input: 1, output: 2 } }\n"
	"- { id: elsewhere, provider: b }\n"
	"keys:\n"
	"- { name: free, secret: free }\n"
	"- { name: budget, secret: budget, budget: { daily_usd: 100 } }\n"
	"- { name: masked, secret: masked,\n"
	"    guardrails: { pii_detection_enabled: true, pii_action: mask, pii_types: [email] } }\n"
	"- { name: listed, secret: listed, models: [voice] }\n";

static struct {
	unsigned key;
	bool has_money;
	struct realtime_session session;
	struct slice event; /* the current one */
	bool from_provider;
	unsigned passed_count, refused_count; /* of that event */
} run;

static struct request *socket_request(void)
{
	return session_request(&run.session);
}

/* ---- what the provider gets ---- */

static void check_transcription(const struct json_parser *json, json_ref transcription)
{
	struct slice model = chat_member_text(json, transcription, SLICE("model"));

	if (json_is(json, transcription, JSON_OBJECT))
		assert(slice_equal(model, SLICE("up-voice")) ||
			(slice_equal(model, SLICE("up-ears")) && run.key != KEY_LISTED));
}

/* Of a session or a response. */
static void check_object(const struct json_parser *json, json_ref object)
{
	json_ref input = json_member(json, json_member(json, object, SLICE("audio")), SLICE("input"));
	json_ref tools = json_member(json, object, SLICE("tools"));

	assert(!chat_given(json, json_member(json, object, SLICE("model"))) ||
		slice_equal(chat_member_text(json, object, SLICE("model")), SLICE("up-voice")));
	check_transcription(json, json_member(json, input, SLICE("transcription")));
	check_transcription(json, json_member(json, object, SLICE("input_audio_transcription")));
	if (run.key == KEY_MASKED)
		assert(!slice_equal(chat_member_text(json, object, SLICE("instructions")), SLICE(ADDRESS)));
	if (run.key != KEY_BUDGET)
		return;
	assert(!chat_given(json, json_member(json, object, SLICE("prompt"))));
	for (json_ref tool = chat_first(json, tools); tool != JSON_NONE; tool = json_next(json, tool))
		assert(!slice_equal(chat_member_text(json, tool, SLICE("type")), SLICE("mcp")));
}

/* Without guardrails, the gateway edits three members and no other. */
static void check_members(const struct json_parser *given, const struct json_parser *sent)
{
	for (json_ref member = json_first(given, 0); member != JSON_NONE; member = json_next(given, member)) {
		struct slice name = json_key(given, member);
		json_ref twin = json_member(sent, 0, name);

		assert(twin != JSON_NONE);
		assert(slice_equal(json_raw(given, member), json_raw(sent, twin)) ||
			slice_equal(name, SLICE("session")) || slice_equal(name, SLICE("response")) ||
			slice_equal(name, SLICE("event_id")));
	}
}

void provider_socket_send(struct realtime_session *session, struct slice payload)
{
	const struct iovec piece = iovec_of(payload);
	struct request *request = session_request(session);
	struct json_parser *sent = fixture_parse(request, 1, fixture_join(request, &piece, 1));
	struct slice type;

	assert(sent && json_find_repeats(sent) == 0);
	type = chat_member_text(sent, 0, SLICE("type"));
	if (session->end.cancels) {
		assert(slice_equal(type, SLICE("response.cancel")));
		return;
	}
	assert(type.data && !run.from_provider);
	run.passed_count++;
	if (run.key != KEY_MASKED)
		check_members(fixture_parse(request, 0, run.event), sent);
	if (slice_equal(type, SLICE("session.update")))
		check_object(sent, json_member(sent, 0, SLICE("session")));
	if (slice_equal(type, SLICE("response.create"))) {
		check_object(sent, json_member(sent, 0, SLICE("response")));
		assert(chat_member_text(sent, 0, SLICE("event_id")).data);
	}
}

/* ---- what the client gets ---- */

void client_socket_send(struct client_socket *client, const struct iovec *pieces, unsigned count)
{
	struct request *request = client->call.request;
	const struct json_parser *json = fixture_parse(request, 1, run.event);

	assert(run.from_provider && json && slice_equal(fixture_join(request, pieces, count), run.event));
	assert(!slice_equal(chat_member_text(json, json_member(json, 0, SLICE("error")), SLICE("message")),
		       SLICE(CREDENTIAL)) ||
		slice_contains(run.event, SLICE("\\u")));
	run.passed_count++;
}

void client_socket_send_error(struct client_socket *, const struct api_error *error, struct slice)
{
	assert(error->status == 400);
	run.refused_count++;
}

void client_socket_send_error_body(
	struct client_socket *client, unsigned status, struct slice, struct slice members, struct slice)
{
	const struct iovec pieces[] = {iovec_of(SLICE("{\"code\":0")), iovec_of(members), iovec_of(SLICE("}"))};
	struct request *request = client->call.request;

	assert(status / 100 == 4 && fixture_parse(request, 1, fixture_join(request, pieces, 3)));
	run.refused_count++;
}

/* ---- twins of the session's own call ---- */

void session_end(struct realtime_session *session, unsigned code, struct slice, bool cancels)
{
	session->end.code = code;
	session->end.cancels |= cancels;
	for (struct list *link = session->parts.next; cancels && link != &session->parts; link = link->next)
		part_cancel(container_of(link, struct part, link));
}

void session_refuse(struct realtime_session *session, unsigned, struct slice)
{
	session_end(session, WEBSOCKET_POLICY, SLICE_NONE, true);
}

void session_fail(struct realtime_session *session, struct api_error error)
{
	session_refuse(session, error.status, SLICE_NONE);
}

void session_advance(struct realtime_session *)
{
}

void session_spare(struct realtime_session *session, bool spared)
{
	session->spared = spared;
}

void provider_socket_drop(struct realtime_session *session)
{
	session->provider.open = false;
}

/* ---- twins of a part's call: its steps run when the event has been taken ---- */

bool http_inner_start(struct http_inner *inner, struct http_request *, const struct http_head *, struct slice body)
{
	inner->body = body;
	return true;
}

/* No session here names an end user. */
bool call_user_has_budget(const struct call *call)
{
	assert(!call->user);
	return false;
}

void call_begin_interim(const struct call *, struct receipt *receipt)
{
	*receipt = (struct receipt){0};
}

void call_keep_interim(struct call *, struct receipt *, const struct charge *)
{
}

bool call_wake(struct call *call, enum call_step step)
{
	assert(step == CALL_AWAIT && part_call_of(call)->part->state == PART_SETTLING);
	return true;
}

bool call_start_offload(struct call *, call_step_function *, call_step_function *)
{
	return false;
}

enum call_step guard_ask_hooks(struct call *call, call_step_function *then)
{
	return then(call);
}

NOT_REACHED(guard_hook_replied)
NOT_REACHED(request_lane)
NOT_REACHED(request_open_parser)
NOT_REACHED(request_time_owner)
NOT_REACHED(client_socket_take_message)
NOT_REACHED(call_do_costly)
NOT_REACHED(step_find_limits)
NOT_REACHED(call_subject_for_model)
NOT_REACHED(limit_refuse_per_request)
NOT_REACHED(unpriced_warn)

static void end_call(struct part *part)
{
	struct request *request = part->call->request;

	part->inner.handler->on_end(&part->inner, true);
	fixture_close_request(request);
}

static void begin_call(struct part *part)
{
	static const struct limit_subject subject = {.reserve_zero = 1}; /* Its budget refuses unbounded input. */
	struct request *request = fixture_open_request(run.key);
	struct part_call *call = arena_zalloc(&request->arena, sizeof(*call));
	enum call_step next;
	unsigned status;

	assert(call);
	call->base = (struct call){.request = request, .shard = call_shard_of(request->worker), .step = CALL_GUARD};
	call->part = part;
	part->call = &call->base;
	part->session->client.call.limits.key.subject = &subject;
	request->http->body = part->inner.body;
	next = part_guard_event(&call->base);
	if (next == CALL_NEXT && part->forward.size)
		next = part_edit_event(&call->base);
	assert(next == CALL_NEXT || (next == CALL_REFUSE && call->base.error.status / 100 == 4));
	status = next == CALL_REFUSE ? call->base.error.status : part->kind == PART_EVENT || run.has_money ? 200 : 402;
	part->inner.handler->on_head(&part->inner, status, SLICE_NONE);
	if (status != 200)
		end_call(part);
}

static void check_usage(const struct part *part)
{
	const struct usage *usage = &part->usage;
	const struct usage_medium *audio = &usage->audio, *image = &usage->image;

	assert((uint64_t)audio->prompt_tokens + image->prompt_tokens <= usage->prompt_tokens || usage->estimated);
	assert((uint64_t)audio->completion_tokens + image->completion_tokens <= usage->completion_tokens);
	assert((uint64_t)audio->cached_tokens + image->cached_tokens <= usage->cached_tokens);
	assert(usage->cached_tokens <= usage->prompt_tokens && usage->reasoning_tokens <= usage->completion_tokens);
	realtime_charge(part->call, part->model, part);
	assert(part->call->charge.cost.total_nusd >= 0);
}

static struct part *find_part(enum part_state state)
{
	for (struct list *link = run.session.parts.next; link != &run.session.parts; link = link->next)
		if (container_of(link, struct part, link)->state == state)
			return container_of(link, struct part, link);
	return NULL;
}

static void run_calls(void)
{
	struct part *part;

	while ((part = find_part(PART_ASKING)))
		begin_call(part);
	while ((part = find_part(PART_SETTLING))) {
		check_usage(part);
		end_call(part);
	}
}

/* ---- a run ---- */

static void take_line(struct slice line)
{
	struct realtime_session *session = &run.session;
	bool had_ended = session->end.code;

	run.from_provider = slice_starts_with(line, SLICE("<"));
	run.event = arena_copy_padded(&socket_request()->arena, slice_after(line, run.from_provider));
	run.passed_count = run.refused_count = 0;
	if (run.from_provider)
		session_take_provider_event(session, run.event);
	else
		session_take_client_event(&session->client, run.event);
	run_calls();
	assert(!session->client_waits_for && !session->provider.waits_for);
	if (run.from_provider)
		assert(!run.refused_count && (run.passed_count == 1 || !session->provider.open));
	else
		assert(run.passed_count + run.refused_count == !had_ended);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct realtime_session *session = &run.session;
	struct input input = {data, data + size};
	uint8_t choices = input_byte(&input);
	const struct settings *settings;
	struct candidate candidate;
	struct part *part;

	if (size > FIXTURE_INPUT_BYTES_MAX)
		return 0;
	fixture_reset();
	memset(&run, 0, sizeof(run));
	run.key = choices & CHOICE_KEY;
	run.has_money = !(choices & CHOICE_NO_MONEY);
	session->client.call.request = fixture_open_request(run.key);
	settings = socket_request()->settings;
	session->model = settings->models;
	candidate = (struct candidate){.deployment = session->model->deployments,
		.provider = settings->providers,
		.credential = settings->providers[0].credentials};
	session->provider.candidate = &candidate;
	session->provider.open = true;
	list_init(&session->parts);
	for (struct slice lines = input_rest(&input); lines.size && session->provider.open;)
		take_line(slice_cut(&lines, '\n'));
	while ((part = find_part(PART_ADMITTED)) || (part = find_part(PART_UNPAID)))
		part_settle(part);
	run_calls();
	assert(!session->part_count);
	fixture_close_request(socket_request());
	return 0;
}
