/* Sends the caller's request once handshake.c has found the revision and the session, and follows it to its end. */
#include "route/serve/mcp_servers/notification.h"
#include "route/serve/mcp_servers/exchange_internal.h"

#include <assert.h>

enum { REFUSALS_MAX = 3, NOTICE_BYTES = 256 + MCP_ID_BYTES_MAX };
#define RESUME_DEFAULT_NS (250 * NS_PER_MS)
#define RESUME_MIN_NS (20 * NS_PER_MS)

static struct mcp_exchange *exchange_of(struct mcp_transfer *transfer)
{
	return container_of(transfer, struct mcp_exchange, transfer);
}

void mcp_exchange_wake_after(struct mcp_exchange *exchange, uint64_t wait_ns)
{
	struct mcp_servers *own = exchange->server->own;

	timer_arm(mcp_timers(own), &exchange->wake, mcp_now_ns(own) + wait_ns);
}

/* ---- the end ---- */

static void note_progress(struct mcp_exchange *exchange)
{
	const struct mcp_transfer *transfer = &exchange->transfer;

	exchange->report.status = transfer->status;
	if (exchange->phase != ASKING)
		return;
	exchange->report.sent = mcp_transfer_was_sent(transfer);
	exchange->report.sent_ns = transfer->upstream.http.sent_ns;
	exchange->report.head_received_ns = transfer->upstream.http.head_received_ns;
}

static void end(struct mcp_exchange *exchange)
{
	struct timers *timers = mcp_timers(exchange->server->own);

	assert(exchange->phase != ENDED && exchange->server->holds > 0);
	note_progress(exchange);
	if (exchange->phase == CONFIRMING && exchange->report.session.id.size)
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
	char memory[NOTICE_BYTES];
	struct text notice = text_over(memory, sizeof(memory));

	if (!exchange || exchange->phase == ENDED)
		return;
	note_progress(exchange);
	if (exchange->report.sent && is_legacy(exchange) && !asks(exchange, MCP_LISTEN)) {
		text_literal(&notice,
			"{\"jsonrpc\":\"2.0\",\"method\":\"notifications/cancelled\",\"params\":{\"requestId\":");
		text_add(&notice, exchange->report.id);
		text_literal(&notice, "}}");
		mcp_notification_post(exchange->server, &exchange->report.session, text_slice(&notice));
	}
	end(exchange);
}

void mcp_exchange_fail(struct mcp_exchange *exchange, enum mcp_failure failure, const char *why)
{
	struct mcp_server *server = exchange->server;

	/* Its tools leave the list as soon as a caller finds it gone. */
	if (failure == MCP_FAILURE_UNREACHABLE && exchange->ask.caller->key_id &&
		!mcp_server_cached(server, MCP_TOOLS)->failed)
		mcp_shared_expire_all(server->own->registry, server->shared);
	mcp_exchange_cancel(exchange);
	exchange->handler->on_failed(exchange->owner, failure, why);
}

void mcp_exchange_fail_by_status(struct mcp_exchange *exchange)
{
	unsigned status = exchange->transfer.status;

	end(exchange);
	exchange->handler->on_failed(exchange->owner, MCP_FAILURE_STATUS,
		status == 401 || status == 403 ? "it refused the gateway's credentials" : "it refused the request");
}

static void on_deadline(struct timer *timer)
{
	mcp_exchange_fail(
		container_of(timer, struct mcp_exchange, deadline), MCP_FAILURE_TIMEOUT, "it did not respond in time");
}

/* ---- sending ---- */

/* It is random, since other shards and nodes share the session. */
static struct slice draw_id(const struct mcp_exchange *exchange, char memory[ID_BYTES])
{
	uint64_t number = rand_u64(&exchange->transfer.worker->shard->rand);
	struct text id = text_over(memory, ID_BYTES);

	text_char(&id, '"');
	text_hex(&id, &number, sizeof(number));
	text_char(&id, '"');
	return text_slice(&id);
}

static void post(struct mcp_exchange *exchange, enum phase phase, const struct mcp_request *request)
{
	struct mcp_outgoing outgoing = {.method = HTTP_POST,
		.session = exchange->report.session,
		.request = request,
		.id = phase == CONFIRMING ? SLICE_NONE : exchange->report.id,
		.once = request->method == MCP_TOOLS_CALL};

	/* No id may be used twice in a session. */
	if (phase == INITIALIZING)
		outgoing.id = SLICE("0");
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

static void get(struct mcp_exchange *exchange, enum phase phase)
{
	const struct mcp_outgoing outgoing = {.method = HTTP_GET,
		.session = exchange->report.session,
		.id = asks(exchange, MCP_LISTEN) ? SLICE_NONE : exchange->report.id,
		.body = mcp_one_piece(exchange->report.session.id.data ? SLICE("") : SLICE_NONE),
		.resumes = phase == RESUMING};

	exchange->phase = phase;
	mcp_transfer_start(&exchange->transfer, &outgoing);
}

void mcp_exchange_post_own(struct mcp_exchange *exchange, enum phase phase, enum mcp_method method)
{
	exchange->own_request =
		(struct mcp_request){.method = method, .capabilities = exchange->ask.caller->capabilities};
	post(exchange, phase, &exchange->own_request);
}

void mcp_exchange_ask(struct mcp_exchange *exchange)
{
	if (asks(exchange, MCP_INITIALIZE)) {
		exchange->phase = ASKING;
		mcp_exchange_wake_after(exchange, 0);
	} else if (asks(exchange, MCP_LISTEN) && is_legacy(exchange)) {
		get(exchange, ASKING);
	} else {
		post(exchange, ASKING, exchange->ask.request);
	}
}

static void on_wake(struct timer *timer)
{
	struct mcp_exchange *exchange = container_of(timer, struct mcp_exchange, wake);

	if (exchange->phase == PREPARING) {
		mcp_handshake_advance(exchange);
	} else if (exchange->phase == RESUMING) {
		get(exchange, RESUMING);
	} else {
		exchange->phase = PREPARING; /* the session is open, and nothing was asked */
		respond(exchange, NULL);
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

/* The server has refused the request unread. */
static void ask_again(struct mcp_exchange *exchange, bool is_for_revision)
{
	bool knew_better = exchange->has_opened || (exchange->has_discovered && !is_legacy(exchange));

	mcp_handshake_forget(exchange, is_for_revision);
	exchange->phase = PREPARING;
	exchange->report.sent = false;
	if (!knew_better && exchange->refusals++ < REFUSALS_MAX)
		mcp_handshake_advance(exchange);
	else
		mcp_exchange_fail_by_status(exchange);
}

/*
 * For a session that has ended the protocol says 404, and many servers say 400, as they do for a revision. But a tool
 * that has run can fail with either. So a request that has no effect goes the same way, to see if it is refused alike.
 */
static void check_refusal(struct mcp_exchange *exchange, const struct mcp_message *response)
{
	struct mcp_transfer *transfer = &exchange->transfer;

	note_progress(exchange);
	exchange->refusal = (struct refusal){.status = transfer->status,
		.code = response ? response->code : 0,
		.error = response ? text_slice(&transfer->document) : SLICE_NONE};
	transfer->document = (struct text){0};
	mcp_exchange_post_own(exchange, CHECKING, is_legacy(exchange) ? MCP_PING : MCP_DISCOVER);
}

/* The refusal was the answer to the request itself. */
static void pass_refusal(struct mcp_exchange *exchange)
{
	struct json_parser *json = exchange->transfer.worker->json;
	struct mcp_message response;
	struct json_error syntax;
	struct mcp_error error;

	exchange->transfer.status = exchange->refusal.status;
	if (exchange->refusal.error.data && json_parse(json, exchange->refusal.error, &syntax) == 0 &&
		mcp_read(json, &response, &error))
		respond(exchange, &response);
	else
		mcp_exchange_fail_by_status(exchange);
}

static void checked(struct mcp_exchange *exchange, const struct mcp_message *response)
{
	if (exchange->transfer.status == exchange->refusal.status &&
		(response ? response->code : 0) == exchange->refusal.code)
		ask_again(exchange, false);
	else
		pass_refusal(exchange);
}

static void answered(struct mcp_exchange *exchange, const struct mcp_message *response)
{
	const struct mcp_transfer *transfer = &exchange->transfer;
	/* A 404 for a GET may only mean that the server has no stream, so it says nothing of the session. */
	bool may_be_unread = transfer->outgoing.method == HTTP_POST && !has_code(response, MCP_METHOD_NOT_FOUND) &&
			     (transfer->status == 400 || (transfer->status == 404 && exchange->report.session.id.size));

	if (may_be_unread && has_code(response, MCP_UNSUPPORTED_VERSION))
		ask_again(exchange, true);
	else if (may_be_unread)
		check_refusal(exchange, response);
	else if (exchange->phase == RESUMING && transfer->status != 200)
		mcp_exchange_fail(exchange, MCP_FAILURE_BROKEN, "it refused to resume its stream");
	else if (response)
		respond(exchange, response);
	else if (transfer->status != 200)
		mcp_exchange_fail_by_status(exchange);
	else if (transfer->is_stream && is_legacy(exchange) && transfer->last_event_id.size)
		resume_later(exchange);
	else
		mcp_exchange_fail(exchange, MCP_FAILURE_BROKEN, "its stream ended before the response");
}

static void on_end(struct mcp_transfer *transfer, const struct mcp_message *response)
{
	struct mcp_exchange *exchange = exchange_of(transfer);

	if (transfer->status == 401 || transfer->status == 403)
		mcp_exchange_fail_by_status(exchange);
	else if (exchange->phase < CHECKING)
		mcp_handshake_continue(exchange, response);
	else if (exchange->phase == CHECKING)
		checked(exchange, response);
	else
		answered(exchange, response);
}

static void on_failed(struct mcp_transfer *transfer, enum mcp_failure failure, const char *why)
{
	struct mcp_exchange *exchange = exchange_of(transfer);

	if (exchange->phase == DISCOVERING && failure == MCP_FAILURE_MALFORMED && transfer->status)
		mcp_handshake_continue(exchange, NULL);
	else if (exchange->phase == CHECKING)
		pass_refusal(exchange);
	else
		mcp_exchange_fail(exchange, failure, why);
}

/* ---- what comes before the response ---- */

void mcp_exchange_refuse(struct mcp_exchange *exchange, const struct mcp_message *message)
{
	const struct mcp_error error = {
		MCP_METHOD_NOT_FOUND, SLICE("No client can be asked on this stream."), SLICE_NONE};
	char memory[NOTICE_BYTES];
	struct text reply = text_over(memory, sizeof(memory));

	if (message->kind != MCP_REQUEST || !is_legacy(exchange))
		return;
	mcp_error_print(&reply, message->id, &error);
	mcp_notification_post(exchange->server, &exchange->report.session, text_or(&reply, SLICE_NONE));
}

static void answer_ping(struct mcp_exchange *exchange, struct slice id)
{
	char memory[NOTICE_BYTES];
	struct text reply = text_over(memory, sizeof(memory));

	text_literal(&reply, "{\"jsonrpc\":\"2.0\",\"result\":{},\"id\":");
	text_add(&reply, id);
	text_char(&reply, '}');
	mcp_notification_post(exchange->server, &exchange->report.session, text_or(&reply, SLICE_NONE));
}

static void on_message(struct mcp_transfer *transfer, const struct mcp_message *message)
{
	struct mcp_exchange *exchange = exchange_of(transfer);
	struct mcp_server *server = exchange->server;

	if (exchange->phase < ASKING || (message->kind == MCP_REQUEST && !is_legacy(exchange)))
		return;
	if (message->kind == MCP_REQUEST && message->method == MCP_PING) {
		answer_ping(exchange, message->id);
		return;
	}
	/* The watch hears of the same change as a client's stream. Fetching for both would tell clients twice. */
	if (exchange->ask.caller->key_id && !(asks(exchange, MCP_LISTEN) && server->shared->watched))
		mcp_shared_notice(server->own->registry, server->shared, message->method, false);
	note_progress(exchange);
	exchange->handler->on_message(exchange->owner, message);
}

/* A legacy server acknowledges a stream by its head. */
static void on_events(struct mcp_transfer *transfer)
{
	struct mcp_exchange *exchange = exchange_of(transfer);
	const struct mcp_message acknowledgement = {
		.kind = MCP_NOTIFICATION, .method = MCP_ACKNOWLEDGED, .body = JSON_NONE};

	if (exchange->phase == ASKING && asks(exchange, MCP_LISTEN) && is_legacy(exchange))
		exchange->handler->on_message(exchange->owner, &acknowledgement);
}

/* ---- the owner's side ---- */

struct mcp_exchange *mcp_exchange_open(struct mcp_server *server, struct arena *arena, const struct mcp_ask *ask,
	const struct mcp_exchange_handler *handler, void *owner)
{
	static const struct mcp_transfer_handler transfer_handler = {on_events, on_message, on_end, on_failed};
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
	struct mcp_server *known = mcp_server_get(mcp_servers_of(request), request->shard_snapshot, project, server);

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
