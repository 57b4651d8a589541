/* The life of a client's stream: its opening, what is written to it, and its end. */
#include "route/serve/mcp_servers/stream.h"

#include "core/json_write.h"
#include "proto/http/server_upgrade.h"
#include "route/control/endpoints/endpoint_table.h"
#include "route/serve/call/revocation.h"
#include "route/serve/mcp_servers/feed.h"
#include "route/serve/mcp_servers/links.h"
#include "route/serve/mcp_servers/sessions.h"
#include "route/serve/request/authenticate.h"
#include "route/serve/request/page_events.h"
#include "route/serve/request/respond.h"

#include <errno.h>

enum { FRAME_BYTES = 512 };
#define TICK_NS (50 * NS_PER_MS)
#define REVIEW_NS NS_PER_S
#define BEGIN_WITHIN_NS (MCP_PATIENCE_NS + NS_PER_S)

static const struct slice filter_names[] = {
	SLICE_INIT("toolsListChanged"), SLICE_INIT("promptsListChanged"), SLICE_INIT("resourcesListChanged")};

void mcp_answer_error(struct request *request, unsigned status, struct slice id, int32_t code, struct slice message)
{
	const struct mcp_error error = {code, message, SLICE_NONE};

	request_answer(request, status, MEDIA_JSON, mcp_error_write(&request->arena, id, &error));
}

/* ---- writing ---- */

static void set_congested(struct mcp_stream *stream, bool is_congested)
{
	stream->is_congested = is_congested;
	list_for_each (feed, &stream->feeds, struct mcp_feed, link)
		mcp_feed_pause(feed, is_congested);
}

static void write_bytes(struct mcp_stream *stream, struct slice bytes)
{
	stream->written_ns = request_now_ns(stream->request);
	if (!request_write(stream->request, bytes))
		set_congested(stream, true);
}

/* A stream lasts long, so a message has an arena of its own. */
static struct arena scratch_of(const struct mcp_stream *stream)
{
	struct arena arena;

	arena_init(&arena, &stream->request->worker->shard->arenas, REQUEST_ARENA_BYTES_MAX);
	return arena;
}

static struct slice write_subscription_id(const struct mcp_stream *stream, struct arena *arena)
{
	struct text json = arena_text(arena, FRAME_BYTES + stream->id.size);

	text_literal(&json, "\"_meta\":{\"" MCP_META "subscriptionId\":");
	text_append(&json, stream->id, "}");
	return text_or(&json, SLICE_NONE);
}

static void notify(struct mcp_stream *stream, enum mcp_method method, struct slice members)
{
	struct arena arena = scratch_of(stream);
	struct text json = arena_text(&arena, 2 * FRAME_BYTES + members.size + stream->id.size);

	text_literal(&json, "{\"jsonrpc\":\"2.0\"");
	json_put_text(&json, "method", mcp_methods[method].name);
	json_put_object(&json, "params");
	text_add(&json, members);
	if (stream->id.data)
		text_add(json_put(&json, NULL), write_subscription_id(stream, &arena));
	text_literal(&json, "}}");
	write_bytes(stream, mcp_event_write(&arena, text_or(&json, SLICE_NONE)));
	arena_fini(&arena);
}

/* An update may name a part of the resource that was subscribed to. */
static bool is_subscribed(struct slice uris, struct slice uri)
{
	while (uris.size) {
		struct slice whole = slice_cut(&uris, '\0'), rest = slice_after(uri, whole.size);

		if (slice_starts_with(uri, whole) &&
			(!rest.size || slice_ends_with(whole, SLICE("/")) || memchr("/?#", rest.data[0], 3)))
			return true;
	}
	return false;
}

static bool is_watched(struct mcp_stream *stream, struct slice uri)
{
	list_for_each (feed, &stream->feeds, struct mcp_feed, link)
		if (is_subscribed(feed->uris, mcp_link_read(stream->project, uri).uri))
			return true;
	return false;
}

/* Confirms the subscription, and drops the URIs that no server watches. */
static void acknowledge(struct mcp_stream *stream)
{
	struct arena arena = scratch_of(stream);
	struct text json = arena_text(&arena, FRAME_BYTES + MCP_URIS_JSON_BYTES(stream->uris));
	struct text granted = arena_text(&stream->request->arena, stream->uris.size);

	for (struct slice rest = stream->uris; rest.size;) {
		struct slice uri = slice_cut(&rest, '\0');

		if (is_watched(stream, uri))
			text_add(&granted, slice_of(uri.data, uri.size + 1));
	}
	stream->uris = text_slice(&granted);
	json_put_object(&json, "notifications");
	for (unsigned kind = 0; kind < MCP_TEMPLATES; kind++)
		if (stream->wants[kind])
			json_put_bool(&json, filter_names[kind].data, true);
	if (stream->uris.size)
		mcp_uris_print(json_put(&json, "resourceSubscriptions"), stream->uris);
	text_char(&json, '}');
	notify(stream, MCP_ACKNOWLEDGED, text_slice(&json));
	arena_fini(&arena);
}

/* False: out of memory. */
static bool begin(struct mcp_stream *stream)
{
	struct response response;

	if (stream->request->head_sent)
		return true;
	response_init(&response, stream->request, 200, MEDIA_EVENTS);
	text_literal(&response.headers, "Cache-Control: no-cache\r\nX-Accel-Buffering: no\r\n");
	if (response.headers.full)
		return false;
	request_send_head(stream->request, &response);
	if (stream->id.data)
		acknowledge(stream);
	else
		write_bytes(stream, SLICE(": open\n\n"));
	return true;
}

/* ---- what the servers say ---- */

/* NULL key: it has ended, or its token has. NULL project: it is gone. */
static struct mcp_view current_view(const struct mcp_stream *stream)
{
	struct request *request = stream->request;
	struct mcp_servers *own = mcp_servers_of(request);
	const struct snapshot *current = own->current->shared;
	const struct key_settings *key =
		revocation_find_key(current, slice_of_string(request->key->id), request->key->secret_sha256);
	uint64_t wall_ns = shard_wall_ns(request->worker->shard);
	const struct project_settings *project;

	if (revocation_key_end(key, wall_ns) != KEY_END_NONE || !(key->scopes & SCOPE_ENDPOINTS) ||
		(request->person && request->person->expires_at_ns <= wall_ns))
		return (struct mcp_view){own, own->current, NULL, NULL, NULL};
	project = project_find(current->endpoints, slice_of_string(stream->project->id), key);
	return (struct mcp_view){
		own, own->current, project && project->kind == PROJECT_MCP ? project : NULL, key, request};
}

/* A legacy client may have subscribed in its own session through another node, so that session needs no filter. */
static bool hears_update(const struct mcp_stream *stream, const struct mcp_feed *feed, struct slice uri)
{
	const struct mcp_view view = current_view(stream);

	if (!view.project || !project_allows(view.project, view.key, feed->server->settings, SLICE_NONE))
		return false;
	return is_subscribed(feed->uris, uri) || mcp_caller_session(&stream->caller, feed->server);
}

/* A client that has subscribed to the URI with its server's mark gets it so. */
static void tell_update(struct mcp_stream *stream, const struct mcp_feed *feed, struct arena *arena, struct slice uri)
{
	struct text marked = arena_text(arena, uri.size + MCP_LINK_MARK_BYTES_MAX);
	struct text member = arena_text(arena, FRAME_BYTES + 6 * uri.size);
	LOCAL_TEXT(uris, MCP_URIS_BYTES_MAX);

	text_add(&marked, uri);
	mcp_link_print_mark(&marked, uri, feed->server->settings);
	if (!stream->id.data)
		mcp_subscriber_read(feed->server->own->registry, stream->subscriber, &uris);
	for (struct slice rest = stream->id.data ? stream->uris : text_slice(&uris); rest.size;)
		if (slice_equal(slice_cut(&rest, '\0'), text_slice(&marked)))
			uri = text_slice(&marked);
	json_put_text(&member, "uri", uri);
	if (!member.full)
		notify(stream, MCP_RESOURCE_UPDATED, text_slice(&member));
}

static bool is_list_change(enum mcp_method method)
{
	return method == MCP_TOOLS_CHANGED || method == MCP_PROMPTS_CHANGED || method == MCP_RESOURCES_CHANGED;
}

static bool on_feed_message(struct mcp_feed *feed, const struct mcp_message *message)
{
	struct mcp_stream *stream = feed->owner;
	const struct json_parser *json = stream->request->worker->json;
	const struct mcp_server_session *session = &mcp_exchange_report(feed->exchange)->session;
	struct arena arena = scratch_of(stream);
	struct slice event = SLICE_NONE, uri = mcp_string(json, message->body, SLICE("uri"));

	if (message->method == MCP_RESOURCE_UPDATED) {
		if (uri.data && stream->request->head_sent && hears_update(stream, feed, uri))
			tell_update(stream, feed, &arena, uri);
	} else if (stream->relay && mcp_is_legacy(session->revision) && !is_list_change(message->method) &&
		   begin(stream)) {
		event = mcp_event_write(&arena, stream->relay(stream->relay_context, &arena, session, message));
		write_bytes(stream, event);
	}
	arena_fini(&arena);
	return event.data != NULL;
}

static void on_feed_change(struct mcp_feed *feed, bool)
{
	if (!feed->was_tried)
		mcp_streams_wake(feed->server->own);
}

const struct mcp_feed_handler mcp_stream_feed_handler = {on_feed_message, on_feed_change};

/* ---- the end ---- */

static void release(struct mcp_stream *stream)
{
	struct mcp_servers *own = mcp_servers_of(stream->request);

	if (!stream->subscriber)
		return;
	list_take_each (feed, &stream->feeds, struct mcp_feed, link) {
		struct mcp_server *server = feed->server;

		mcp_feed_close(feed);
		if (stream->has_own_sessions)
			mcp_sessions_end(server, &stream->caller);
	}
	list_remove(&stream->link);
	mcp_subscriber_detach(own->registry, stream->subscriber, stream->number, mcp_now_ns(own));
	stream->subscriber = NULL;
}

/* A legacy client's stream has no message for this: the client learns the cause when it opens the next. */
static void end_with_error(struct mcp_stream *stream, unsigned status, struct slice message)
{
	const struct mcp_error error = {status == 401 ? MCP_INVALID_REQUEST : MCP_INTERNAL_ERROR, message, SLICE_NONE};
	struct request *request = stream->request;

	release(stream);
	if (!request->head_sent) {
		mcp_answer_error(request, status, stream->id, error.code, message);
		return;
	}
	if (stream->id.data)
		request_write(request,
			mcp_event_write(&request->arena, mcp_error_write(&request->arena, stream->id, &error)));
	request_end(request);
}

static void complete(struct mcp_stream *stream)
{
	struct request *request = stream->request;
	struct arena *arena = &request->arena;

	if (!begin(stream)) {
		end_with_error(stream, 503, SLICE("The gateway is out of memory."));
		return;
	}
	release(stream);
	if (stream->id.data)
		request_write(request, mcp_event_write(arena, mcp_result_write(arena, stream->id, MCP_2026_07_28,
								      write_subscription_id(stream, arena))));
	request_end(request);
}

static void on_drained(struct request *request)
{
	set_congested(request_handler(request, HANDLER_MCP_STREAM), false);
}

static void on_broken(struct request *request, unsigned status)
{
	release(request_handler(request, HANDLER_MCP_STREAM));
	page_broken(request, status);
}

/* ---- each tick ---- */

/* It begins when nothing that happens afterwards can be missed, or when a server has had its time. */
static void review(struct mcp_stream *stream, const struct mcp_view *view)
{
	bool has_begun = stream->request->head_sent;
	bool is_late = mcp_now_ns(view->own) >= stream->request->received_ns + BEGIN_WITHIN_NS;
	bool has_lists = has_begun || mcp_stream_has_lists(stream, view);
	int changed;

	/* A legacy client's first call may come at once, and its server's question must find the feed open. */
	if (!has_lists && !is_late && !stream->relay)
		return;
	changed = mcp_stream_review(stream, view);
	if (changed < 0 || (((has_lists && !stream->is_settling) || is_late) && !begin(stream))) {
		end_with_error(stream, 503, SLICE("The gateway is out of memory."));
		return;
	}
	if (changed & 1 << MCP_TEMPLATES)
		changed |= 1 << MCP_RESOURCES;
	for (unsigned kind = 0; has_begun && kind < MCP_TEMPLATES; kind++)
		if (changed & 1 << kind)
			notify(stream, mcp_list_traits[kind].changed, SLICE_NONE);
}

static bool needs_review(const struct mcp_stream *stream, const struct mcp_servers *own)
{
	return !stream->request->head_sent || stream->is_settling || stream->generation != own->registry->generation ||
	       stream->version != stream->subscriber->version || mcp_now_ns(own) >= stream->review_ns;
}

static void tick(struct mcp_stream *stream)
{
	struct mcp_servers *own = mcp_servers_of(stream->request);
	struct mcp_view view;
	struct api_error refusal;

	/* A retired process sees no change of keys or projects, so its clients have to listen at its successor. */
	if (own->draining || http_is_winding_down(stream->request->http) ||
		stream->subscriber->stream != stream->number) {
		complete(stream);
		return;
	}
	if (stream->request->head_sent && !stream->is_congested &&
		mcp_now_ns(own) >= stream->written_ns + own->current->shared->settings->http.keepalive_ns)
		write_bytes(stream, SLICE(": keep-alive\n\n"));
	if (!needs_review(stream, own))
		return;
	stream->generation = own->registry->generation;
	stream->review_ns = mcp_now_ns(own) + REVIEW_NS;
	view = current_view(stream);
	if (!view.key || !request_key_stands(stream->request, own->current->shared, view.key, &refusal))
		end_with_error(stream, 401, SLICE("This virtual key or token is no longer valid for this project."));
	else if (!view.project)
		complete(stream);
	else if (!stream->is_congested)
		review(stream, &view);
}

void mcp_streams_tick(struct timer *timer)
{
	struct mcp_servers *own = container_of(timer, struct mcp_servers, stream_timer);

	list_for_each_safe (stream, &own->streams, struct mcp_stream, link)
		tick(stream);
	if (!list_empty(&own->streams))
		timer_arm(mcp_timers(own), timer, mcp_now_ns(own) + TICK_NS);
}

void mcp_streams_wake(struct mcp_servers *own)
{
	if (!list_empty(&own->streams))
		timer_arm(mcp_timers(own), &own->stream_timer, mcp_now_ns(own));
}

/* ---- opening ---- */

/* A session has one GET stream, so only one subscriptions/listen of a key can use the sessions of its calls. */
static int attach(struct mcp_stream *stream)
{
	struct mcp_servers *own = mcp_servers_of(stream->request);
	const struct mcp_subscriber_key client = {
		own->registry, stream->project, &stream->caller, mcp_now_ns(own), stream->request->key->team};
	int rc = -EBUSY;

	if (!stream->id.data || stream->uris.size)
		rc = mcp_subscriber_attach(
			&client, &stream->request->id, !stream->id.data, &stream->subscriber, &stream->number);
	if (rc != -EBUSY)
		return rc;
	_Static_assert(sizeof(stream->caller.name) == sizeof(stream->request->id), "a request's id is a name");
	memcpy(stream->caller.name, &stream->request->id, sizeof(stream->caller.name));
	stream->has_own_sessions = true;
	return mcp_subscriber_attach(&client, &stream->request->id, false, &stream->subscriber, &stream->number);
}

static void start(struct mcp_stream *stream)
{
	static const struct request_events events = {
		.drained = on_drained, .broken = on_broken, .done = page_done, .freed = page_freed};
	struct request *request = stream->request;
	struct mcp_servers *own = mcp_servers_of(request);
	int rc = own->draining ? -ESHUTDOWN : attach(stream);

	if (rc < 0) {
		mcp_answer_error(request, rc == -EMFILE ? 429 : 503, stream->id, MCP_INTERNAL_ERROR,
			rc == -EMFILE
				? SLICE("too_many_streams: This key has its share of the project's max_streams. Close a stream, or try again later.")
			: rc == -ENOMEM ? SLICE("The gateway is out of memory.")
					: SLICE("draining: This gateway is shutting down. Try again."));
		return;
	}
	request->events = &events;
	request_set_handler(request, HANDLER_MCP_STREAM, stream);
	list_append(&own->streams, &stream->link);
	if (!timer_armed(&own->stream_timer))
		timer_arm(mcp_timers(own), &own->stream_timer, mcp_now_ns(own) + TICK_NS);
	tick(stream);
}

/* NULL: the request has been answered. */
static struct mcp_stream *make(
	struct request *request, const struct project_settings *project, const struct mcp_caller *caller)
{
	struct mcp_stream *stream = arena_alloc(&request->arena, sizeof(*stream));

	if (!stream) {
		request_refuse_memory(request);
		return NULL;
	}
	*stream = (struct mcp_stream){.request = request, .project = project, .caller = *caller};
	list_init(&stream->feeds);
	return stream;
}

void mcp_stream_open(struct request *request, const struct project_settings *project, const struct mcp_caller *caller,
	mcp_relay *relay, void *context)
{
	struct mcp_stream *stream = make(request, project, caller);

	if (!stream)
		return;
	stream->relay = relay;
	stream->relay_context = context;
	for (unsigned kind = 0; kind < MCP_LIST_KINDS; kind++)
		stream->wants[kind] = true;
	start(stream);
}

/* 0, -EINVAL or -ENOMEM. */
static int read_uris(struct mcp_stream *stream, const struct json_parser *json, json_ref list)
{
	struct text uris;

	if (list == JSON_NONE)
		return 0;
	if (!json_is(json, list, JSON_ARRAY) || json_count(json, list) > MCP_URIS_MAX ||
		json_raw(json, list).size > MCP_URIS_BYTES_MAX)
		return -EINVAL;
	uris = arena_text(&stream->request->arena, json_raw(json, list).size);
	for (json_ref item = json_first(json, list); item != JSON_NONE; item = json_next(json, item)) {
		struct slice uri = json_string(json, item);

		if (!uri.size || memchr(uri.data, '\0', uri.size))
			return -EINVAL;
		text_add(&uris, uri);
		text_char(&uris, '\0');
	}
	stream->uris = text_slice(&uris);
	return uris.full ? -ENOMEM : 0;
}

void mcp_listen(struct request *request, const struct project_settings *project, const struct mcp_caller *caller,
	struct slice id, const struct json_parser *json, json_ref params)
{
	json_ref filter = json_member(json, params, SLICE("notifications"));
	struct mcp_stream *stream = make(request, project, caller);
	int rc = -EINVAL;

	if (!stream)
		return;
	stream->id = id;
	for (unsigned kind = 0; kind < MCP_TEMPLATES; kind++)
		stream->wants[kind] = json_is(json, json_member(json, filter, filter_names[kind]), JSON_TRUE);
	stream->wants[MCP_TEMPLATES] = stream->wants[MCP_RESOURCES];
	if (json_is(json, filter, JSON_OBJECT))
		rc = read_uris(stream, json, json_member(json, filter, SLICE("resourceSubscriptions")));
	if (rc == -EINVAL)
		mcp_answer_error(request, 400, id, MCP_INVALID_PARAMS,
			SLICE("`params.notifications` must be an object, and its `resourceSubscriptions` a list of at most 256 URIs and 32 KiB."));
	else if (rc < 0)
		request_refuse_memory(request);
	else
		start(stream);
}
