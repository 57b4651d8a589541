#include "route/serve/mcp_servers/feed.h"

#include "core/json_write.h"
#include "route/serve/mcp_servers/sessions.h"

#include <assert.h>
#include <stdlib.h>

enum { LISTEN_FRAME_BYTES = 128, ARENA_BYTES_MAX = 8 * 1024 * 1024 };
#define PAUSE_MIN_NS (100 * NS_PER_MS)
#define PAUSE_MAX_NS (10 * NS_PER_S)
#define NO_STREAM_PAUSE_NS (600 * NS_PER_S)
#define TOUCH_NS (MCP_SESSION_IDLE_NS / 4)
#define OPEN_NS (365 * 24 * 3600 * NS_PER_S)

static void step_after(struct mcp_feed *feed, uint64_t wait_ns)
{
	timer_arm(mcp_timers(feed->server->own), &feed->timer, mcp_now_ns(feed->server->own) + wait_ns);
}

static void change(struct mcp_feed *feed, bool is_open)
{
	feed->handler->on_change(feed, is_open);
	feed->is_open = is_open;
}

static void lose(struct mcp_feed *feed)
{
	unsigned status = feed->exchange ? mcp_exchange_report(feed->exchange)->status : 0;
	bool has_lasted = feed->is_open && mcp_now_ns(feed->server->own) - feed->opened_ns > PAUSE_MAX_NS;

	change(feed, false);
	feed->was_tried |= status != 409; /* the server has not yet seen that the session's last stream is closed */
	feed->needs_ping = true;
	feed->subscribed_bytes = 0;
	feed->pause_ns = has_lasted || !feed->pause_ns ? PAUSE_MIN_NS : 2 * feed->pause_ns;
	if (feed->pause_ns > PAUSE_MAX_NS)
		feed->pause_ns = PAUSE_MAX_NS;
	if (status == 405)
		feed->pause_ns = NO_STREAM_PAUSE_NS;
	step_after(feed, feed->pause_ns);
}

static void on_message(void *owner, const struct mcp_message *message)
{
	struct mcp_feed *feed = owner;

	if (message->method != MCP_ACKNOWLEDGED) {
		if (!feed->handler->on_message(feed, message))
			mcp_exchange_refuse(feed->exchange, message);
	} else if (feed->request.method == MCP_LISTEN && !feed->is_open) {
		change(feed, true);
		feed->was_tried = true;
		feed->opened_ns = mcp_now_ns(feed->server->own);
		mcp_exchange_set_timeout(feed->exchange, OPEN_NS);
		step_after(feed, TOUCH_NS);
	}
}

/* A URI that the server refuses does not keep it from serving the others. */
static void on_response(void *owner, const struct mcp_message *)
{
	struct mcp_feed *feed = owner;

	if (feed->request.method == MCP_LISTEN)
		lose(feed);
	else
		step_after(feed, 0);
}

static void on_failed(void *owner, enum mcp_failure, const char *)
{
	lose(owner);
}

void mcp_uris_print(struct text *json, struct slice uris)
{
	text_char(json, '[');
	while (uris.size)
		json_put_text(json, NULL, slice_cut(&uris, '\0'));
	text_char(json, ']');
}

static struct slice write_filter(struct mcp_feed *feed)
{
	struct text json = arena_text(&feed->arena, LISTEN_FRAME_BYTES + MCP_URIS_JSON_BYTES(feed->uris));

	text_literal(&json, "\"notifications\":{");
	if (feed->caller->key_id)
		mcp_uris_print(json_put(&json, "resourceSubscriptions"), feed->uris);
	else
		text_literal(
			&json, "\"toolsListChanged\":true,\"promptsListChanged\":true,\"resourcesListChanged\":true");
	text_char(&json, '}');
	return text_or(&json, SLICE_NONE);
}

/* Only a POST shows that a legacy server has lost the session, so a feed that has broken begins with one. */
static bool choose_request(struct mcp_feed *feed)
{
	bool may_be_legacy = mcp_is_legacy(feed->server->shared->revision);
	struct slice rest = slice_after(feed->uris, feed->subscribed_bytes);
	struct mcp_request *request = &feed->request;

	*request = (struct mcp_request){.method = MCP_LISTEN, .capabilities = feed->caller->capabilities};
	if (may_be_legacy && rest.size) {
		request->method = MCP_SUBSCRIBE;
		request->subject = slice_cut(&rest, '\0');
		feed->subscribed_bytes += request->subject.size + 1;
	} else if (may_be_legacy && feed->needs_ping) {
		request->method = MCP_PING;
	} else {
		request->members = write_filter(feed);
	}
	feed->needs_ping = false;
	return request->method != MCP_LISTEN || request->members.data;
}

static void step(struct timer *timer)
{
	static const struct mcp_exchange_handler handler = {on_message, on_response, on_failed};
	struct mcp_feed *feed = container_of(timer, struct mcp_feed, timer);
	const struct mcp_ask ask = {.caller = feed->caller, .request = &feed->request};

	if (feed->is_open) {
		mcp_sessions_touch(feed->server, feed->caller);
		step_after(feed, TOUCH_NS);
		return;
	}
	arena_fini(&feed->arena);
	arena_init(&feed->arena, &feed->server->own->worker->shard->arenas, ARENA_BYTES_MAX);
	feed->exchange =
		choose_request(feed) ? mcp_exchange_open(feed->server, &feed->arena, &ask, &handler, feed) : NULL;
	if (feed->exchange)
		mcp_feed_pause(feed, feed->paused);
	else
		lose(feed);
}

bool mcp_feed_set_uris(struct mcp_feed *feed, struct slice uris)
{
	char *copy;

	if (slice_equal(uris, feed->uris) && feed->uris.data)
		return true;
	copy = malloc(uris.size + 1);
	if (!copy)
		return false;
	if (uris.size)
		memcpy(copy, uris.data, uris.size);
	if (!feed->is_open || !mcp_is_legacy(mcp_exchange_report(feed->exchange)->session.revision)) {
		mcp_exchange_cancel(feed->exchange);
		feed->is_open = feed->was_tried = false;
		feed->subscribed_bytes = 0;
		step_after(feed, 0);
	}
	free((void *)(uintptr_t)feed->uris.data);
	feed->uris = slice_of(copy, uris.size);
	return true;
}

struct mcp_feed *mcp_feed_open(struct mcp_server *server, const struct mcp_caller *caller, struct slice uris,
	const struct mcp_feed_handler *handler, void *owner)
{
	struct mcp_feed *feed = malloc(sizeof(*feed));

	if (!feed)
		return NULL;
	*feed = (struct mcp_feed){.server = server, .owner = owner, .handler = handler, .caller = caller};
	server->holds++;
	list_init(&feed->link);
	timer_init(&feed->timer, step);
	arena_init(&feed->arena, &server->own->worker->shard->arenas, ARENA_BYTES_MAX);
	if (mcp_feed_set_uris(feed, uris))
		return feed;
	mcp_feed_close(feed);
	return NULL;
}

void mcp_feed_close(struct mcp_feed *feed)
{
	mcp_exchange_cancel(feed->exchange);
	timer_disarm(mcp_timers(feed->server->own), &feed->timer);
	list_remove(&feed->link);
	arena_fini(&feed->arena);
	assert(feed->server->holds > 0);
	feed->server->holds--;
	free((void *)(uintptr_t)feed->uris.data);
	free(feed);
}

void mcp_feed_pause(struct mcp_feed *feed, bool paused)
{
	feed->paused = paused;
	if (feed->exchange)
		mcp_exchange_pause(feed->exchange, paused);
}
