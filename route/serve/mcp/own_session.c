/*
 * The session of a client that has none, with a legacy server. Nothing tells such a client from others of its key, so
 * each request gets a session of its own, unless the server has `shared_session`. A server may ask its questions on the
 * session's GET stream, so that is open while a client with capabilities waits.
 */
#include "route/serve/mcp/input.h"

#include "core/rand.h"
#include "route/serve/mcp_servers/feed.h"
#include "route/serve/mcp_servers/greeting.h"
#include "route/serve/mcp_servers/sessions.h"
#include "route/serve/mcp_servers/view.h"

#define LISTEN_WITHIN_NS MCP_PATIENCE_NS /* some servers send a stream's head only with its first event */

/* It lies in the arena of a request that it holds. A feed's handler may not close it, so the timer takes each step. */
struct mcp_own_session {
	struct mcp_call *call;
	struct mcp_server *server; /* held */
	struct mcp_request request;
	struct mcp_exchange *greeting; /* NULL: the session is shared */
	struct mcp_feed *feed;
	struct timer timer;
	enum { OPENING, IN_USE, CLOSED } state;
	bool has_met_conflict;
};

static void step_after(struct mcp_own_session *own, uint64_t wait_ns)
{
	timer_arm(request_timers(own->call->request), &own->timer, request_now_ns(own->call->request) + wait_ns);
}

static void step(struct timer *timer)
{
	struct mcp_own_session *own = container_of(timer, struct mcp_own_session, timer);

	if (own->state == OPENING) {
		own->state = IN_USE;
		mcp_resume(own->call, mcp_start_exchange);
		return;
	}
	if (own->feed)
		mcp_feed_close(own->feed);
	if (own->greeting)
		mcp_sessions_end(own->server, &own->call->client.caller);
	own->server->holds--;
	request_release(own->call->request);
}

static bool on_feed_message(struct mcp_feed *feed, const struct mcp_message *message)
{
	struct mcp_call *call = ((struct mcp_own_session *)feed->owner)->call;

	if (message->kind != MCP_REQUEST || !call->upstream.is_running)
		return false;
	mcp_take_server_request(call, message);
	return true;
}

/*
 * A session has one stream. At a 409 the server may not yet have seen the last call close it, so the call waits for the
 * feed's next try. After a second one, another call has the stream, and hears the questions.
 */
static void on_feed_change(struct mcp_feed *feed, bool is_open)
{
	struct mcp_own_session *own = feed->owner;

	if (!is_open && !own->has_met_conflict && feed->exchange && mcp_exchange_report(feed->exchange)->status == 409)
		own->has_met_conflict = true;
	else if (own->state == OPENING)
		step_after(own, 0);
}

static void listen_then_ask(struct mcp_own_session *own)
{
	static const struct mcp_feed_handler handler = {on_feed_message, on_feed_change};
	const struct mcp_caller *caller = &own->call->client.caller;

	if (caller->capabilities && mcp_server_keeps_sessions(own->server))
		own->feed = mcp_feed_open(own->server, caller, SLICE_NONE, &handler, own);
	step_after(own, own->feed ? LISTEN_WITHIN_NS : 0);
}

static void on_greeted(void *owner, const struct mcp_message *)
{
	struct mcp_own_session *own = owner;

	own->call->client.caller.sessions = &mcp_exchange_report(own->greeting)->session;
	own->call->client.caller.session_count = 1;
	if (own->call->client.caller.sessions->id.size && !mcp_client_is_legacy(own->call))
		mcp_note_lost_state(own->server);
	listen_then_ask(own);
}

static void on_failed(void *owner, enum mcp_failure failure, const char *why)
{
	struct mcp_call *call = ((struct mcp_own_session *)owner)->call;

	mcp_break(call, mcp_server_error(call, call->upstream.server, failure, why));
}

static enum call_step greet(struct mcp_own_session *own)
{
	static const struct mcp_exchange_handler handler = {mcp_ignore_message, on_greeted, on_failed};
	struct mcp_call *call = own->call;
	const struct mcp_ask ask = {.caller = &call->client.caller, .request = &own->request};

	rand_system(call->client.caller.name, sizeof(call->client.caller.name));
	own->greeting = mcp_exchange_start(call->request, call->project, mcp_server_index(call), &ask, &handler, own);
	return own->greeting ? CALL_WAIT : call_fail(&call->base, api_error_no_memory());
}

enum call_step mcp_open_own_session(struct mcp_call *call)
{
	const struct mcp_view view = mcp_view_of(call->request, call->project);
	struct mcp_server *server = mcp_view_server(&view, mcp_server_index(call));
	bool is_shared = call->upstream.server->shared_session;
	struct mcp_own_session *own;

	if (server && (!mcp_server_may_keep_sessions(server) || (is_shared && !call->client.caller.capabilities)))
		return mcp_start_exchange(call);
	own = call->own_session = server ? arena_alloc(&call->request->arena, sizeof(*own)) : NULL;
	if (!own)
		return call_fail(&call->base, api_error_no_memory());
	*own = (struct mcp_own_session){.call = call, .server = server, .request.method = MCP_INITIALIZE};
	timer_init(&own->timer, step);
	server->holds++;
	request_hold(call->request);
	if (!is_shared)
		return greet(own);
	listen_then_ask(own);
	return CALL_WAIT;
}

void mcp_close_own_session(struct mcp_call *call)
{
	struct mcp_own_session *own = call->own_session;

	call->own_session = NULL;
	mcp_exchange_cancel(own->greeting);
	own->state = CLOSED;
	step_after(own, 0);
}
