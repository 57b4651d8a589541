/* The session's own call, and its end: parts settle first, then the client is told, and the receipt comes last. */
#include "route/serve/realtime/session.h"

#include "core/clock.h"
#include "route/metering/money/budget_recovery.h"
#include "route/serve/call/guard.h"
#include "route/serve/realtime/realtime.h"

#include <assert.h>

/* For the provider's last usage. After that, parts are charged by their estimates. */
#define LINGER_NS (5 * NS_PER_S)
#define LINGER_IN_DRAIN_NS NS_PER_S

static bool is_draining(const struct realtime_session *session)
{
	return atomic_load(&session_request(session)->worker->services->draining);
}

/* ---- its reservation ---- */

void session_spare(struct realtime_session *session, bool spared)
{
	const struct limit_request *key = &session->client.call.limits.key;

	if (spared == session->spared || !key->admitted)
		return;
	session->spared = spared;
	budget_spare(key->subject->budgets, key->subject->budget_count + (key->ask.hosted && key->subject->has_balance),
		key->ask.moment, spared ? key->ask.nusd : -key->ask.nusd);
}

/* Whether the provider may have begun work that no part has reserved for. */
static bool may_owe(const struct realtime_session *session)
{
	list_for_each (part, &session->parts, struct part, link)
		if (part->id.data && (part->state == PART_ASKING || part->state == PART_UNPAID))
			return true;
	return session->state.has_new_audio || session->end.cut || session->client.call.charge.cost.total_nusd;
}

/* ---- the end ---- */

static void on_linger_over(struct timer *timer)
{
	struct realtime_session *session = container_of(timer, struct realtime_session, end.timer);

	provider_socket_drop(session);
	session_advance(session);
}

static void linger(struct realtime_session *session)
{
	struct request *request = session_request(session);

	if (!timer_armed(&session->end.timer))
		timer_arm(request_timers(request), &session->end.timer,
			request_now_ns(request) + (is_draining(session) ? LINGER_IN_DRAIN_NS : LINGER_NS));
}

void session_end(struct realtime_session *session, unsigned code, struct slice reason, bool cancels)
{
	struct session_end *end = &session->end;

	if (!end->code) {
		end->code = code;
		end->reason = reason;
	}
	if (!cancels || end->cancels)
		return;
	end->cancels = true;
	linger(session);
	list_for_each (part, &session->parts, struct part, link)
		part_cancel(part);
}

static unsigned close_code_of(unsigned status)
{
	if (status == 429 || status == 503)
		return WEBSOCKET_TRY_LATER;
	return status >= 500 ? WEBSOCKET_INTERNAL_ERROR : WEBSOCKET_POLICY;
}

void session_refuse(struct realtime_session *session, unsigned status, struct slice error_body)
{
	if (!session->end.code) {
		session->end.status = status;
		session->end.error_body = arena_copy(&session_request(session)->arena, error_body);
	}
	session_end(session, close_code_of(status), status >= 500 ? SLICE("failed") : SLICE("refused"), true);
}

void session_fail(struct realtime_session *session, struct api_error error)
{
	LOCAL_TEXT(body, 4096);

	api_error_print(&error, request_id(session_request(session)), &body);
	session_refuse(session, error.status, text_or(&body, SLICE("")));
}

static void settle_by_estimates(struct realtime_session *session)
{
	list_for_each_safe (part, &session->parts, struct part, link) {
		if (!part_is_running(part))
			continue;
		part->cut = true;
		session->end.cut |= part->state == PART_UNPAID;
		part_settle(part);
	}
}

static void finish(struct realtime_session *session)
{
	struct request *request = session_request(session);

	assert(!session->end.finished && !upstream_is_running(&session->provider.upstream));
	session->end.finished = true;
	timer_disarm(request_timers(request), &session->end.timer);
	provider_socket_free(session);
	call_end_await(&session->client.call, CALL_NEXT);
	http_unpin(request->http);
}

static void close_in_order(struct realtime_session *session)
{
	struct session_end *end = &session->end;

	if (session->provider.large.json) /* it may have a usage */
		return;
	if (!session->provider.open)
		settle_by_estimates(session);
	if (session->part_count)
		return;
	if (end->status)
		session_send_error_body(session, end->status, end->error_body, SLICE_NONE);
	client_socket_close(&session->client, end->code, end->reason);
	provider_socket_close(session, WEBSOCKET_NORMAL);
	linger(session);
	if (!session->provider.open && session->client.state == SOCKET_CLOSED)
		finish(session);
}

void session_advance(struct realtime_session *session)
{
	if (session->end.finished)
		return;
	provider_socket_read_on(session);
	if (session->provider.room.frame.data && !session->client_waits_for) /* its event was not sent */
		provider_socket_free_room(session);
	session_spare(session, !may_owe(session));
	client_socket_hold(&session->client, session->client_waits_for || (session->large && session->large->json) ||
						     session->part_count >= PARTS_MAX ||
						     provider_socket_is_behind(session));
	if (session->end.code)
		close_in_order(session);
}

/* ---- the client's socket ---- */

static void on_drained(struct client_socket *client)
{
	session_advance(session_of(&client->call));
}

/* A process that a successor has replaced serves its sessions to their end, as it does its streams. */
static void on_winding_down(struct client_socket *client)
{
	struct realtime_session *session = session_of(&client->call);

	if (is_draining(session))
		session_end(session, WEBSOCKET_GOING_AWAY, SLICE("restarting"), false);
	session_advance(session);
}

static void on_expired(struct client_socket *client)
{
	struct realtime_session *session = session_of(&client->call);

	session_fail(session, api_error_of(400, SLICE("session_expired"),
				      SLICE("A session may last 60 minutes. Open a new one."), SLICE_NONE));
	session_advance(session);
}

static void on_closed(struct client_socket *client)
{
	struct realtime_session *session = session_of(&client->call);

	session_end(session, WEBSOCKET_NORMAL, SLICE_NONE, true);
	session_advance(session);
}

/* ---- its call ---- */

static enum call_step check_guardrails(struct call *call)
{
	return call_has_guardrails(call) ? guard_start(call, NULL, realtime_check_policy) : CALL_NEXT;
}

/* A response that is refused later may have any prompt that fits the model. */
static enum call_step set_price(struct call *call)
{
	const struct realtime_session *session = session_of(call);
	const struct usage most = realtime_response_most(session->model, UINT64_MAX);

	return realtime_set_price(call, session->model, &most, session->candidates, session->candidate_count);
}

static enum call_step settle(struct call *call)
{
	call->outcome = OUTCOME_SERVED;
	return CALL_NEXT;
}

static enum call_step answer(struct call *call)
{
	return call->request->head_sent ? CALL_NEXT : step_answer(call);
}

static enum call_step cut(struct call *call)
{
	struct realtime_session *session = session_of(call);

	if (session->client.state == SOCKET_HANDSHAKE)
		return step_cut(call);
	session_fail(session, call->error);
	session_advance(session);
	return CALL_AWAIT;
}

/* clang-format off */
static const struct call_step_row steps[CALL_DONE] = {
	[CALL_AUTHENTICATE]  = {step_authenticate,  NULL,                 TO(REFUSE)},
	[CALL_RECEIVE]       = {step_wait,          step_received,        TO(REFUSE)},
	[CALL_USER]          = {step_user,          step_user_found,      TO(REFUSE)},
	[CALL_GUARD]         = {check_guardrails,   step_guard_resume,    TO(REFUSE)},
	[CALL_PLAN]          = {session_plan,       NULL,                 TO(REFUSE)},
	[CALL_PRICE]         = {set_price,          NULL,                 TO(REFUSE)},
	[CALL_LIMIT_ADDRESS] = {step_limit_address, step_address_decided, TO(REFUSE)},
	[CALL_LIMIT_KEY]     = {step_limit_key,     step_key_decided,     TO(REFUSE) | TO(USER) | TO(PRICE)},
	[CALL_ATTEMPT]       = {session_connect,    NULL,                 TO(FAIL)},
	[CALL_AWAIT]         = {step_wait,          step_after_await,     TO(ATTEMPT) | TO(FAIL)},
	[CALL_SETTLE]        = {settle,             NULL,                 0},
	[CALL_RECEIPT]       = {step_receipt,       step_go_on,           0},
	[CALL_ANSWER]        = {answer,             NULL,                 0},
	[CALL_REFUSE]        = {step_refuse,        NULL,                 TO(RECEIPT)},
	[CALL_FAIL]          = {step_fail,          NULL,                 TO(RECEIPT)},
	[CALL_ABANDON]       = {step_abandon,       NULL,                 TO(RECEIPT)},
	[CALL_CUT]           = {cut,                NULL,                 TO(REFUSE) | TO(FAIL) | TO(AWAIT)},
};
/* clang-format on */

static enum call_work work(const struct call *call)
{
	return session_candidate(session_of(call)) ? WORK_UPSTREAM : WORK_NONE;
}

/* So the client's socket is still open, and the session cannot finish inside cut(). */
static bool can_be_cut(const struct call *call)
{
	const struct realtime_session *session = session_of(call);

	return !session->end.cancels && session->client.state != SOCKET_CLOSED;
}

static void settle_use(struct call *call, struct limit_use *use)
{
	use->hosted = work(call) == WORK_UPSTREAM && session_of(call)->model->hosted;
	session_spare(session_of(call), false);
}

static void fill_receipt(struct call *call)
{
	realtime_fill_receipt(call, session_of(call)->model, session_of(call)->provider.candidate);
}

static void begin_session(struct request *request)
{
	static const struct call_kind kind = {.steps = steps,
		.work = work,
		.can_be_cut = can_be_cut,
		.cancel = session_cancel_connect,
		.accept_head = client_socket_accept_head,
		.admit_again = session_admit_again,
		.settle = settle_use,
		.fill_receipt = fill_receipt};
	static const struct client_socket_handler handler = {.message = session_take_client_event,
		.drained = on_drained,
		.winding_down = on_winding_down,
		.expired = on_expired,
		.closed = on_closed,
		.done = call_request_done,
		.numbers_events = true};
	struct realtime_session *session = arena_zalloc(&request->arena, sizeof(*session));

	if (!session) {
		request_refuse_memory(request);
		return;
	}
	list_init(&session->parts);
	timer_init(&session->end.timer, on_linger_over);
	client_socket_begin(&session->client, &kind, &handler, request);
}

/* A part's request has the head of its session, and so comes to the same route. */
static void on_head(struct request *request)
{
	struct http_inner *inner = http_inner_of(request->http);

	if (inner)
		part_call_begin(request, container_of(inner, struct part, inner));
	else
		begin_session(request);
}

static const struct route routes[] = {
	{HTTP_GET, SLICE_INIT("/v1/realtime"), ACCESS_KEY, SCOPE_REALTIME, .subject = API_REALTIME, .begin = on_head,
		.handle = client_socket_received},
	{0},
};

const struct route *const realtime_routes[] = {routes, NULL};
