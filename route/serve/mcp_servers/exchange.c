/* Sends the caller's request once handshake.c has found the revision and the session, and follows it to its end. */
#include "core/seeded_hash.h"
#include "route/serve/mcp_servers/notification.h"
#include "route/serve/mcp_servers/exchange_internal.h"

#include <assert.h>
#include <stdio.h>
#include <sys/param.h>

enum { REFUSALS_MAX = 3, FAILED_RESUMPTIONS_MAX = 2, NOTICE_BYTES = 256 + MCP_ID_BYTES_MAX };
#define RESUME_DEFAULT_NS (250 * NS_PER_MS)
#define RESUME_MIN_NS (20 * NS_PER_MS)
#define PROBE_NS (3 * NS_PER_S)
#define CHECK_NS (10 * NS_PER_S)
#define SAME_FAILURE_NS (10 * NS_PER_S)

static struct mcp_exchange *exchange_of(struct mcp_transfer *transfer)
{
	return container_of(transfer, struct mcp_exchange, transfer);
}

void mcp_exchange_wake_after(struct mcp_exchange *exchange, uint64_t wait_ns)
{
	struct mcp_servers *own = exchange->server->own;

	timer_arm(mcp_timers(own), &exchange->wake, mcp_now_ns(own) + wait_ns);
}

uint64_t mcp_exchange_patience_ns(const struct mcp_exchange *exchange, enum exchange_phase phase)
{
	return MIN(phase == DISCOVERING ? PROBE_NS : CHECK_NS, exchange->server->settings->upstream.timeout_ns / 2);
}

/* ---- the end ---- */

static void note_progress(struct mcp_exchange *exchange)
{
	const struct mcp_transfer *transfer = &exchange->transfer;

	exchange->report.status = transfer->status;
	if (exchange->phase != ASKING)
		return;
	exchange->report.sent = transfer->upstream.http.handed_over; /* any byte of it may have left */
	exchange->report.sent_ns = transfer->upstream.http.sent_ns;
}

static void end(struct mcp_exchange *exchange)
{
	struct timers *timers = mcp_timers(exchange->server->own);

	assert(exchange->phase != ENDED && exchange->server->holds > 0);
	note_progress(exchange);
	if (exchange->channel)
		mcp_channel_close(exchange->channel);
	if ((exchange->phase == INITIALIZING || exchange->phase == CONFIRMING) && exchange->report.session.id.size)
		mcp_notification_delete(exchange->server, &exchange->report.session);
	mcp_handshake_give_up_claim(exchange);
	exchange->phase = ENDED;
	timer_disarm(timers, &exchange->deadline);
	timer_disarm(timers, &exchange->wake);
	mcp_transfer_close(&exchange->transfer);
	exchange->server->holds--;
}

static void respond(struct mcp_exchange *exchange, const struct mcp_message *response)
{
	end(exchange);
	exchange->handler->on_response(exchange->owner, response);
}

void mcp_exchange_cancel(struct mcp_exchange *exchange)
{
	LOCAL_TEXT(notice, NOTICE_BYTES);

	if (!exchange || exchange->phase == ENDED)
		return;
	note_progress(exchange);
	if (exchange->report.sent && is_legacy(exchange) && !asks(exchange, MCP_LISTEN)) {
		text_literal(&notice,
			"{\"jsonrpc\":\"2.0\",\"method\":\"notifications/cancelled\",\"params\":{\"requestId\":");
		text_append(&notice, exchange->report.id, "}}");
		mcp_notification_post(exchange->server, &exchange->report.session, text_slice(&notice));
	}
	end(exchange);
}

/* A fetch reports its own failures, and many servers have no stream to listen to. */
static void report_failure(struct mcp_exchange *exchange, enum mcp_failure failure, const char *why)
{
	struct mcp_server *server = exchange->server;
	struct log_writer *log = server->own->worker->log;
	uint64_t warning = seeded_hash(mcp_now_ns(server->own) / SAME_FAILURE_NS, slice_of_string(why));

	if (log && exchange->ask.caller->key_id && !asks(exchange, MCP_LISTEN) &&
		atomic_exchange(&server->shared->last_warning, warning) != warning)
		log_event(log, LOG_WARN, "a request to an MCP server failed",
			LOG_TEXT("server", slice_of_string(server->shared->name)),
			LOG_TEXT("method", mcp_methods[exchange->ask.request->method].name),
			LOG_TEXT("cause", slice_of_string(why)));
	exchange->handler->on_failed(exchange->owner, failure, why);
}

static void give_up_session(struct mcp_exchange *exchange)
{
	if (exchange->report.session.id.size)
		mcp_notification_delete(exchange->server, &exchange->report.session);
	mcp_handshake_forget(exchange, false);
}

void mcp_exchange_fail(struct mcp_exchange *exchange, enum mcp_failure failure, const char *why)
{
	struct mcp_server *server = exchange->server;

	/* Its tools leave the list as soon as a caller finds it gone. The gateway's lack of ports is no sign of that.
	 */
	if (failure == MCP_FAILURE_UNREACHABLE && exchange->transfer.upstream.problem != UPSTREAM_NO_SOCKET &&
		exchange->ask.caller->key_id && !mcp_server_cached(server, MCP_TOOLS)->failed)
		mcp_shared_expire_all(server->own->registry, server->shared);
	/* A lost session may also get silence or nonsense. The one for lists has no state that would be missed. */
	if (failure != MCP_FAILURE_UNREACHABLE && asks(exchange, MCP_TOOLS_LIST) && exchange->phase >= ASKING &&
		exchange->report.session.id.size)
		give_up_session(exchange);
	mcp_exchange_cancel(exchange);
	report_failure(exchange, failure, why);
}

static const char *meaning_of(const struct mcp_exchange *exchange, unsigned status)
{
	const struct upstream_settings *upstream = &exchange->server->settings->upstream;

	if (exchange->transfer.lacks_scope)
		return upstream->credential.identity.scope ? ", since it needs more than its identity.scope"
							   : ", since the account lacks a scope";
	if (status == 401)
		return upstream->header_count || upstream->credential.identity.given
			       ? ", so it does not take the gateway's credentials"
			       : ", so it wants credentials, and has no headers or identity in its settings";
	if (status == 403)
		return ", so a right is missing or a firewall is in the way";
	return "";
}

void mcp_exchange_fail_by_status(struct mcp_exchange *exchange)
{
	unsigned status = exchange->transfer.status;
	bool may_consent =
		exchange->transfer.lacks_scope && !exchange->server->settings->upstream.credential.identity.scope;
	char why[UPSTREAM_CAUSE_BYTES];

	snprintf(why, sizeof(why), "it refused %s with %s %d%s",
		exchange->phase < CHECKING ? "the handshake" : "the request", status < 300 ? "the error" : "status",
		status < 300 ? exchange->refusal.code : (int)status,
		exchange->phase == CONNECTING && (status == 404 || status == 405) ? ", so its url may be wrong"
										  : meaning_of(exchange, status));
	end(exchange);
	report_failure(exchange, may_consent ? MCP_FAILURE_SCOPE : MCP_FAILURE_STATUS, why);
}

static void on_deadline(struct timer *timer)
{
	struct mcp_exchange *exchange = container_of(timer, struct mcp_exchange, deadline);
	bool is_last = exchange->last_deadline_ns && mcp_now_ns(exchange->server->own) >= exchange->last_deadline_ns;

	mcp_exchange_fail(exchange, MCP_FAILURE_TIMEOUT,
		is_last ? "it did not finish within total_timeout_ms" : "it did not respond in time");
}

/* ---- sending ---- */

/*
 * It is random, since other shards and nodes share the session. It is a number, as those of the SDKs are, of 14 digits
 * at most, which every language prints exactly.
 */
static struct slice draw_id(const struct mcp_exchange *exchange, char memory[ID_BYTES])
{
	struct text id = text_over(memory, ID_BYTES);

	text_u64(&id, (rand_u64(&exchange->transfer.worker->shard->rand) >> 18) + 1);
	return text_slice(&id);
}

static void post(struct mcp_exchange *exchange, enum exchange_phase phase, const struct mcp_request *request)
{
	struct mcp_outgoing outgoing = {.method = HTTP_POST,
		.session = exchange->report.session,
		.request = request,
		.id = phase == CONFIRMING ? SLICE_NONE : exchange->report.id,
		.once = request->method == MCP_TOOLS_CALL};

	/* No id may be used twice in a session. */
	if (phase == INITIALIZING || phase == TRYING)
		outgoing.id = SLICE("0");
	if (phase == TRYING)
		outgoing.session.id = SLICE("");
	if (phase == CHECKING)
		outgoing.id = draw_id(exchange, exchange->refusal.check_id);
	if (phase == ASKING) {
		outgoing.lines[0] = exchange->ask.headers;
		outgoing.lines[1] = is_legacy(exchange) ? SLICE_NONE : exchange->ask.param_headers;
	}
	outgoing.body = mcp_request_pieces(exchange->transfer.arena, request, outgoing.session.revision, outgoing.id);
	if (!outgoing.session.id.data)
		outgoing.body.count = 0;
	assert(exchange->phase != ENDED);
	exchange->phase = phase;
	mcp_transfer_start(&exchange->transfer, &outgoing);
}

static void get(struct mcp_exchange *exchange, enum exchange_phase phase)
{
	const struct mcp_outgoing outgoing = {.method = HTTP_GET,
		.session = exchange->report.session,
		.id = asks(exchange, MCP_LISTEN) ? SLICE_NONE : exchange->report.id,
		.body = mcp_one_piece(exchange->report.session.id.data ? SLICE("") : SLICE_NONE),
		.resumes = phase == RESUMING};

	exchange->phase = phase;
	mcp_transfer_start(&exchange->transfer, &outgoing);
}

void mcp_exchange_post_own(struct mcp_exchange *exchange, enum exchange_phase phase, enum mcp_method method)
{
	exchange->own_request =
		(struct mcp_request){.method = method, .capabilities = exchange->ask.caller->capabilities};
	post(exchange, phase, &exchange->own_request);
	if (phase == CHECKING || phase == TRYING || (phase == DISCOVERING && !exchange->probes_again))
		mcp_exchange_wake_after(exchange, mcp_exchange_patience_ns(exchange, phase));
}

void mcp_exchange_ask(struct mcp_exchange *exchange)
{
	if (asks(exchange, MCP_INITIALIZE) || exchange->refusal.stands) {
		exchange->phase = exchange->refusal.stands ? CHECKING : ASKING;
		mcp_exchange_wake_after(exchange, 0);
	} else if (asks(exchange, MCP_LISTEN) && is_legacy(exchange)) {
		get(exchange, ASKING);
	} else {
		post(exchange, ASKING, exchange->ask.request);
	}
}

/* ---- the response to the caller's request ---- */

static void resume_later(struct mcp_exchange *exchange)
{
	uint64_t wait_ns = exchange->transfer.retry_ms ? exchange->transfer.retry_ms * NS_PER_MS : RESUME_DEFAULT_NS;

	note_progress(exchange);
	exchange->phase = RESUMING;
	mcp_exchange_wake_after(exchange, wait_ns < RESUME_MIN_NS ? RESUME_MIN_NS : wait_ns);
}

static void fail_to_resume(struct mcp_exchange *exchange, const char *why)
{
	if (++exchange->failed_resumptions < FAILED_RESUMPTIONS_MAX && !asks(exchange, MCP_LISTEN))
		resume_later(exchange);
	else
		mcp_exchange_fail(exchange, MCP_FAILURE_BROKEN, why);
}

/* The server has refused the request unread, or it is one that may be repeated. */
static void ask_again(struct mcp_exchange *exchange, bool is_for_revision)
{
	bool knew_better = exchange->has_opened || (exchange->has_discovered && !is_legacy(exchange));

	mcp_handshake_forget(exchange, is_for_revision);
	exchange->phase = CHECKING;
	exchange->report.sent = false;
	if (!knew_better && exchange->refusals++ < REFUSALS_MAX)
		mcp_handshake_advance(exchange);
	else
		mcp_exchange_fail_by_status(exchange);
}

/* A hash of an error's message if that speaks of a session or its start, and else 0. */
static uint64_t session_words(const struct mcp_message *response)
{
	struct slice text = response && response->kind == MCP_ERROR
				    ? mcp_string(response->json, response->body, SLICE("message"))
				    : SLICE_NONE;

	if (!text.size || !(slice_contains(text, SLICE("ession")) || slice_contains(text, SLICE("nitializ"))))
		return 0;
	return seeded_hash(0, text) | 1;
}

/* For a session that has ended the protocol says 404. Servers also say 400, 401, 500, or an error within a 200. */
static bool may_mean_lost_session(const struct mcp_exchange *exchange, const struct mcp_message *response)
{
	unsigned status = exchange->transfer.status;

	/* A 404 for a GET may only mean that the server has no stream, so it says nothing of the session. */
	if ((status < 400 && !(response && response->kind == MCP_ERROR)) || status == 429 ||
		exchange->transfer.lacks_scope || exchange->transfer.outgoing.method != HTTP_POST)
		return false;
	if (is_legacy(exchange) && session_words(response))
		return true;
	if (has_code(response, MCP_METHOD_NOT_FOUND))
		return false;
	if (status == 400 || (status == 404 && is_legacy(exchange)))
		return true;
	return exchange->report.session.id.size && !exchange->has_opened &&
	       (status >= 400 ||
		       !(has_code(response, MCP_INVALID_PARAMS) || has_code(response, MCP_RESOURCE_NOT_FOUND)));
}

/*
 * A tool that has run can fail in each of those ways. So a request without an effect follows, to see if it is refused
 * alike. A server with tools surely serves their list, while it may not know `ping`.
 */
static void check_refusal(struct mcp_exchange *exchange, const struct mcp_message *response)
{
	struct mcp_transfer *transfer = &exchange->transfer;
	bool has_tools = asks(exchange, MCP_TOOLS_CALL) || exchange->server->shared->offers & MCP_OFFERS_TOOLS;

	note_progress(exchange);
	exchange->refusal = (struct refusal){.status = transfer->status,
		.code = response ? response->code : 0,
		.error = response && !denies_access(transfer->status) ? text_slice(&transfer->document) : SLICE_NONE,
		.words = session_words(response)};
	transfer->document = (struct text){0};
	mcp_exchange_post_own(exchange, CHECKING,
		!is_legacy(exchange) ? MCP_DISCOVER
		: has_tools          ? MCP_TOOLS_LIST
				     : MCP_PING);
}

/* The refusal was the answer to the request itself. */
static void pass_refusal(struct mcp_exchange *exchange)
{
	struct json_parser *json = exchange->transfer.worker->json;
	struct mcp_message response;
	struct mcp_error error;

	exchange->transfer.status = exchange->refusal.status;
	if (exchange->refusal.error.data && json_try_parse(json, exchange->refusal.error) == 0 &&
		mcp_read(json, &response, &error))
		respond(exchange, &response);
	else
		mcp_exchange_fail_by_status(exchange);
}

/* Any other status may also be an outage or a bad token, after which the session goes on. So a new one is tried. */
static void checked(struct mcp_exchange *exchange, const struct mcp_message *response)
{
	struct refusal *refusal = &exchange->refusal;

	if (refusal->words != session_words(response))
		refusal->words = 0;
	if (exchange->transfer.status != refusal->status || (response ? response->code : 0) != refusal->code ||
		(response && response->kind == MCP_RESULT))
		pass_refusal(exchange);
	else if (refusal->status == 400 || refusal->status == 404)
		ask_again(exchange, false);
	else
		mcp_exchange_post_own(exchange, TRYING, MCP_INITIALIZE);
}

/*
 * The session is lost if a new one opens. But a 5xx or a vague error may have come from a tool that brought it down,
 * and a 408 from a timeout around a tool that ran.
 */
static void tried(struct mcp_exchange *exchange, const struct mcp_message *response)
{
	struct refusal *refusal = &exchange->refusal;
	bool may_have_run = exchange->has_begun || refusal->status >= 500 || refusal->status == 408;
	bool is_unread = !may_have_run && (refusal->status >= 400 || refusal->words);
	struct mcp_server_session trial = exchange->report.session;

	if (!response || response->kind != MCP_RESULT) {
		pass_refusal(exchange);
		return;
	}
	trial.id = exchange->transfer.session_id;
	if (trial.id.size)
		mcp_notification_delete(exchange->server, &trial);
	give_up_session(exchange);
	refusal->stands = exchange->has_opened || (!is_unread && asks(exchange, MCP_TOOLS_CALL));
	if (refusal->stands) {
		exchange->server->shared->loses_unclearly = true;
		mcp_handshake_advance(exchange);
	} else {
		ask_again(exchange, false);
	}
}

static void answered(struct mcp_exchange *exchange, const struct mcp_message *response)
{
	const struct mcp_transfer *transfer = &exchange->transfer;

	if (has_code(response, MCP_UNSUPPORTED_VERSION) && (transfer->status == 400 || transfer->status == 404) &&
		transfer->outgoing.method == HTTP_POST)
		ask_again(exchange, true);
	else if (may_mean_lost_session(exchange, response))
		check_refusal(exchange, response);
	else if (exchange->phase == RESUMING && transfer->status >= 300)
		fail_to_resume(exchange, "it refused to resume its stream");
	else if (response && !denies_access(transfer->status))
		respond(exchange, response);
	else if (transfer->status >= 300)
		mcp_exchange_fail_by_status(exchange);
	else if (transfer->is_stream && is_legacy(exchange) && transfer->last_event_id.size)
		resume_later(exchange);
	else if (transfer->has_bad_event)
		mcp_exchange_fail(exchange, MCP_FAILURE_MALFORMED, "it sent an event that is no JSON-RPC message");
	else
		mcp_exchange_fail(exchange, MCP_FAILURE_BROKEN, "its stream ended before the response");
}

static void on_end(struct mcp_transfer *transfer, const struct mcp_message *response)
{
	struct mcp_exchange *exchange = exchange_of(transfer);

	timer_disarm(mcp_timers(exchange->server->own), &exchange->wake);
	if (exchange->phase < CHECKING)
		mcp_handshake_continue(exchange, response);
	else if (exchange->phase == CHECKING)
		checked(exchange, response);
	else if (exchange->phase == TRYING)
		tried(exchange, response);
	else
		answered(exchange, response);
}

static void on_failed(struct mcp_transfer *transfer, enum mcp_failure failure, const char *why)
{
	struct mcp_exchange *exchange = exchange_of(transfer);

	if (exchange->phase == DISCOVERING && failure != MCP_FAILURE_UNREACHABLE && failure != MCP_FAILURE_MEMORY)
		on_end(transfer, NULL);
	else if (exchange->phase == CHECKING || exchange->phase == TRYING)
		pass_refusal(exchange);
	else if (exchange->phase == RESUMING && (failure == MCP_FAILURE_UNREACHABLE || failure == MCP_FAILURE_BROKEN))
		fail_to_resume(exchange, why);
	else
		mcp_exchange_fail(exchange, failure, why);
}

static void on_wake(struct timer *timer)
{
	struct mcp_exchange *exchange = container_of(timer, struct mcp_exchange, wake);

	if (exchange->phase == PREPARING) {
		mcp_handshake_advance(exchange);
	} else if (exchange->phase == RESUMING) {
		get(exchange, RESUMING);
	} else if (exchange->phase == ASKING) {
		exchange->phase = PREPARING; /* the session is open, and nothing was asked */
		respond(exchange, NULL);
	} else if (exchange->phase == CHECKING || exchange->phase == TRYING) {
		pass_refusal(exchange);
	} else if (exchange->phase == CONNECTING) {
		mcp_handshake_connected(exchange, SLICE_NONE, 0);
	} else {
		mcp_transfer_stop(&exchange->transfer);
		exchange->transfer.status = 0;
		on_end(&exchange->transfer, NULL);
	}
}

/* ---- what comes before the response ---- */

void mcp_answer_alone(
	struct mcp_server *server, const struct mcp_server_session *session, const struct mcp_message *request)
{
	const struct mcp_error error = {
		MCP_METHOD_NOT_FOUND, SLICE("No client can be asked on this stream."), SLICE_NONE};
	LOCAL_TEXT(reply, NOTICE_BYTES);

	if (request->method == MCP_PING)
		text_append(&reply, "{\"jsonrpc\":\"2.0\",\"result\":{},\"id\":", request->id, "}");
	else
		mcp_error_print(&reply, request->id, &error);
	mcp_notification_post(server, session, text_or(&reply, SLICE_NONE));
}

void mcp_exchange_refuse(struct mcp_exchange *exchange, const struct mcp_message *message)
{
	if (message->kind == MCP_REQUEST && is_legacy(exchange))
		mcp_answer_alone(exchange->server, &exchange->report.session, message);
}

/* Progress never shortens the time, which may be that for a person's answer. */
static void extend_deadline(struct mcp_exchange *exchange)
{
	const struct mcp_server *server = exchange->server;
	uint64_t due_ns = mcp_now_ns(server->own) + server->settings->upstream.timeout_ns;

	exchange->last_deadline_ns = exchange->report.sent_ns + server->settings->total_timeout_ns;
	due_ns = MIN(due_ns, exchange->last_deadline_ns);
	if (due_ns > exchange->deadline.deadline_ns)
		timer_arm(mcp_timers(server->own), &exchange->deadline, due_ns);
}

static void on_message(struct mcp_transfer *transfer, const struct mcp_message *message)
{
	struct mcp_exchange *exchange = exchange_of(transfer);
	struct mcp_server *server = exchange->server;

	if (exchange->phase < ASKING || (message->kind == MCP_REQUEST && !is_legacy(exchange)))
		return;
	if (message->kind == MCP_REQUEST && message->method == MCP_PING) {
		mcp_exchange_refuse(exchange, message);
		return;
	}
	/* The watch hears of the same change as a client's stream. Fetching for both would tell clients twice. */
	if (exchange->ask.caller->key_id && !(asks(exchange, MCP_LISTEN) && server->shared->watched))
		mcp_shared_notice(server->own->registry, server->shared, message->method, false);
	note_progress(exchange);
	exchange->has_begun = true;
	if (message->method == MCP_PROGRESS && !exchange->ask.timeout_ns)
		extend_deadline(exchange);
	exchange->handler->on_message(exchange->owner, message);
}

/* A legacy server acknowledges a stream by its head. One that opens a stream for a notification may never end it. */
static void on_events(struct mcp_transfer *transfer)
{
	struct mcp_exchange *exchange = exchange_of(transfer);
	const struct mcp_message acknowledgement = {
		.kind = MCP_NOTIFICATION, .method = MCP_ACKNOWLEDGED, .body = JSON_NONE};

	exchange->failed_resumptions = 0;
	if (exchange->phase == CONFIRMING) {
		mcp_transfer_stop(transfer);
		on_end(transfer, NULL);
	} else if (exchange->phase == ASKING && asks(exchange, MCP_LISTEN) && is_legacy(exchange)) {
		exchange->handler->on_message(exchange->owner, &acknowledgement);
	}
}

/* ---- the owner's side ---- */

struct mcp_exchange *mcp_exchange_open(struct mcp_server *server, struct arena *arena, const struct mcp_ask *ask,
	const struct mcp_exchange_handler *handler, void *owner)
{
	static const struct mcp_transfer_handler transfer_handler = {on_events, on_message, on_end, on_failed, NULL};
	struct mcp_exchange *exchange = arena_alloc(arena, sizeof(*exchange));

	if (!exchange)
		return NULL;
	memset(&exchange->server, 0, sizeof(*exchange) - offsetof(struct mcp_exchange, server));
	mcp_transfer_init(&exchange->transfer, server, arena, &transfer_handler);
	exchange->server = server;
	server->holds++;
	exchange->ask = *ask;
	exchange->handler = handler;
	exchange->owner = owner;
	exchange->report.id = draw_id(exchange, exchange->id);
	timer_init(&exchange->deadline, on_deadline);
	timer_init(&exchange->wake, on_wake);
	mcp_exchange_set_timeout(exchange, ask->timeout_ns);
	mcp_handshake_advance(exchange);
	return exchange;
}

struct mcp_exchange *mcp_exchange_start(struct request *request, const struct project_settings *project,
	unsigned server, const struct mcp_ask *ask, const struct mcp_exchange_handler *handler, void *owner)
{
	struct mcp_server *known = mcp_server_of(request, project, server);

	return known ? mcp_exchange_open(known, &request->arena, ask, handler, owner) : NULL;
}

void mcp_exchange_pause(struct mcp_exchange *exchange, bool paused)
{
	mcp_transfer_pause(&exchange->transfer, paused);
}

void mcp_exchange_set_timeout(struct mcp_exchange *exchange, uint64_t wait_ns)
{
	const struct mcp_server *server = exchange->server;

	if (exchange->phase != ENDED)
		timer_arm(mcp_timers(server->own), &exchange->deadline,
			mcp_now_ns(server->own) + (wait_ns ? wait_ns : server->settings->upstream.timeout_ns));
}

const struct mcp_exchange_report *mcp_exchange_report(const struct mcp_exchange *exchange)
{
	return &exchange->report;
}
